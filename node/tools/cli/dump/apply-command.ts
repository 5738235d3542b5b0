/** `picket apply PATH FILE`: shows how a subtree differs from a file, and writes the changes. */
import { randomUUID } from 'node:crypto';
import process from 'node:process';
import { ZooKeeperError } from '../../../client/session/client-error.ts';
import { ZooKeeperClient } from '../../../client/session/zookeeper-client.ts';
import { TextFileError } from '../../../common/config/text-file.ts';
import { ErrorCode } from '../../../core/request/error-code.ts';
import type { Steps } from '../../../server/changes/steps.ts';
import { splitIntoBatches, Writer } from '../../../server/changes/writer.ts';
import { ExitCode } from '../../../server/runtime/exit-codes.ts';
import { confirmWrite } from '../../management/command/ask.ts';
import { CommandError } from '../../management/command/command-error.ts';
import { Progress } from '../../management/command/progress.ts';
import { print } from '../../management/command/report.ts';
import { runClientCommand } from '../../management/connection/failure.ts';
import { LOGIN_OPTIONS } from '../../management/connection/login-hint.ts';
import type { SessionOptions } from '../../management/connection/session.ts';
import { countZnodes } from '../history/history-text.ts';
import { describeActions, describeInterim } from '../history/revert-text.ts';
import { type ApplyPlan, isAnonymous, planApply, REQUEST_BYTES_MAX } from './apply-plan.ts';
import { describeLines } from './line-diff.ts';
import { findPlace, type Place, withReader } from './subtree-reader.ts';
import { readWantedFile } from './wanted-file.ts';

export interface ApplyOptions extends SessionOptions {
  readonly delete: boolean;
  readonly dryRun: boolean;
  readonly exitCode: boolean;
  readonly yes: boolean;
}

const WRITER_OPTIONS = { batchStepsMax: 1000, batchBytesMax: REQUEST_BYTES_MAX, isStrict: true };

export function runApply(path: string, file: string, options: ApplyOptions): Promise<number> {
  // Other commands exit with 0 when their output is closed, which here would pass for success.
  if (options.exitCode || !options.dryRun)
    for (const it of [process.stdout, process.stderr])
      it.removeAllListeners('error').on('error', () => {});
  const progress = new Progress();
  return runClientCommand('apply', () =>
    apply(path, file, options, progress).finally(() => progress.clear()),
  );
}

async function apply(
  path: string,
  file: string,
  options: ApplyOptions,
  progress: Progress,
): Promise<number> {
  const place = await findPlace('apply', path, options);
  const wanted = await readWantedFile(file, place.root, progress).catch((error) => {
    throw error instanceof TextFileError ? new CommandError(error.message) : error;
  });
  if (wanted.isExport && options.delete) {
    const problem = 'an export omits unreadable and TTL znodes, which --delete would then delete';
    throw new CommandError(problem, undefined, 'Omit --delete, or use a file of picket dump');
  }
  const plan = await withReader(place, (connection) =>
    planApply(connection, place, wanted, options.delete, progress),
  );
  progress.clear();
  if (plan.actions.length === 0) {
    print('Nothing to change.', ...plan.notes);
    return ExitCode.ok;
  }
  const isDryRun = options.dryRun || options.exitCode;
  const steps = joinPhases(plan.steps);
  print(`Apply ${wanted.name} to ${place.root} on ${place.target.server}.`, '');
  for (const line of describeActions(plan, isDryRun, describeLines)) print(line);
  print(...plan.notes, describeTransactions(steps));
  if (isDryRun) return options.exitCode ? ExitCode.differs : ExitCode.ok;
  if (!options.yes) await confirmWrite('apply');
  await write(place, { ...plan, steps }, progress);
  progress.clear();
  print(`Changed ${countZnodes(plan.actions.length)}.`);
  return ExitCode.ok;
}

function joinPhases(steps: Steps): Steps {
  const all = steps.writes.flat();
  return splitIntoBatches(all, WRITER_OPTIONS).length > 1 ? steps : { ...steps, writes: [all] };
}

function describeTransactions({ interimAcls, writes, finalAcls }: Steps): string {
  const aclCount = interimAcls.length + finalAcls.length;
  const count = aclCount + writes.flatMap((it) => splitIntoBatches(it, WRITER_OPTIONS)).length;
  if (count === 1) return 'This is one transaction.';
  const reason =
    aclCount > 0 ? 'No transaction can include an ACL change' : 'It is too large for one';
  return `This takes ${count} transactions, so clients may see a part of it. ${reason}.`;
}

/** The library would repeat requests in a new session; this client reports what was interrupted. */
async function write(
  { target, timeoutMs }: Place,
  plan: ApplyPlan,
  progress: Progress,
): Promise<void> {
  const { server: connectString, dial } = target;
  const client = new ZooKeeperClient({ connectString, dial, sessionTimeoutMs: timeoutMs });
  const writer = new Writer(client, WRITER_OPTIONS);
  let isWriting = false;
  try {
    await client.connect();
    // An interim ACL grants its rights to a login.
    if (isAnonymous(target) && plan.steps.finalAcls.length > 0)
      await client.addAuth('digest', `picket-apply:${randomUUID()}`);
    await writer.check(plan.expected);
    isWriting = writer.firstError === undefined;
    if (isWriting) await writer.run(plan.steps, (fraction) => progress.show('Writing', fraction));
  } catch (error) {
    if (!(error instanceof ZooKeeperError)) throw error;
    if (REFUSALS.has(error.code) || !isWriting) throw failure(error, writer);
    const problem = `the changes may have been made, in full or in part (${error.message})`;
    throw partialFailure(problem, writer);
  } finally {
    await client.close();
  }
  if (writer.firstError !== undefined) throw failure(writer.firstError, writer);
}

const CHANGED = [
  'has changed since the preview, or its parent or children have',
  ExitCode.conflict,
] as const;
/** By error code: what is said about the znode, and the exit code if nothing was written. */
const REFUSALS = new Map<number, readonly [string, ExitCode]>([
  [ErrorCode.badVersion, CHANGED],
  [ErrorCode.noNode, CHANGED],
  [ErrorCode.nodeExists, CHANGED],
  [ErrorCode.notEmpty, CHANGED],
  [ErrorCode.noChildrenForEphemerals, CHANGED],
  [ErrorCode.noAuth, [`is protected by an ACL; log in with ${LOGIN_OPTIONS}`, ExitCode.denied]],
  [
    ErrorCode.invalidAcl,
    [
      'cannot get its ACL. For a sasl entry, add the user first; to inherit a password hash, log ' +
        "in with the parent's admin permission; or give it another acl in the file",
      ExitCode.rejected,
    ],
  ],
  [ErrorCode.quotaExceeded, ['would exceed a quota; raise it', ExitCode.rejected]],
  [ErrorCode.systemError, ['does not fit into the tree; free up space', ExitCode.rejected]],
]);

function failure({ code, path, message }: ZooKeeperError, writer: Writer): CommandError {
  const [text, exitCode = ExitCode.unreachable] = REFUSALS.get(code) ?? [];
  const cause = text === undefined || path === undefined ? message : `${path} ${text}`;
  if (writer.writtenCount > 0) return partialFailure(`it stopped partway: ${cause}`, writer);
  return new CommandError(`nothing was changed: ${cause}`, exitCode);
}

function partialFailure(problem: string, { withInterimAcl }: Writer): CommandError {
  const lines = [problem, ...describeInterim(withInterimAcl), 'To see what is left, run it again'];
  return CommandError.multiline(lines.join('\n'), ExitCode.outcomeUnknown);
}
