/**
 * `picket revert PATH`: puts a subtree back with ordinary writes. Its present state also comes from
 * the board's files, because replies show neither the type of a znode nor one consistent moment.
 */
import { randomUUID } from 'node:crypto';
import process from 'node:process';
import { setTimeout as delay } from 'node:timers/promises';
import { MultiError, ZooKeeperError } from '../../../client/session/client-error.ts';
import { ZooKeeperClient } from '../../../client/session/zookeeper-client.ts';
import { CONFIG_DEFAULT } from '../../../common/config/default-config.ts';
import { picket } from '../../../common/formats/command-text.ts';
import { formatLocalTime } from '../../../common/formats/local-time.ts';
import { shellQuote } from '../../../common/formats/shell-quote.ts';
import { printable } from '../../../core/printable.ts';
import { ErrorCode } from '../../../core/request/error-code.ts';
import { OpCode } from '../../../core/request/op-code.ts';
import { isInSubtree } from '../../../core/tree/path.ts';
import { formatZxid, type Zxid } from '../../../core/zxid.ts';
import { listSteps } from '../../../server/changes/steps.ts';
import { Writer } from '../../../server/changes/writer.ts';
import { ExitCode } from '../../../server/runtime/exit-codes.ts';
import type { Timeline } from '../../../storage/history/timeline.ts';
import { OsDisk } from '../../../storage/log/os-disk.ts';
import { peekJournalId } from '../../../storage/replica/ensemble-file.ts';
import { confirmWrite } from '../../management/command/ask.ts';
import { CommandError } from '../../management/command/command-error.ts';
import { POLL_MS } from '../../management/command/poll.ts';
import type { Progress } from '../../management/command/progress.ts';
import { print } from '../../management/command/report.ts';
import { runTool } from '../../management/command/tool-errors.ts';
import { boardAccessOf } from '../../management/connection/board-access.ts';
import {
  type ConnectionOptions,
  connectionOptions,
} from '../../management/connection/connection-options.ts';
import { messageWithLoginHint } from '../../management/connection/login-hint.ts';
import { loadLocalConfig, PermissionDeniedError } from '../../management/connection/own-config.ts';
import { resolveCommandTarget, type Target } from '../../management/connection/target.ts';
import { formatAgo, parseWhen, settleNumber } from '../common/when.ts';
import { BoardPast, type NamedBackup, type PastOptions } from './board-past.ts';
import { countZnodes, describeJournalStart } from './history-text.ts';
import { planRevert, type RevertPlan } from './revert-plan.ts';
import { describeStored, findTarget, type RevertTarget, SKEW_MS_MAX } from './revert-target.ts';
import {
  describeActions,
  describeInterim,
  describeLimits,
  describeObstacles,
  describeSkipped,
} from './revert-text.ts';

export interface RevertOptions extends PastOptions, Omit<ConnectionOptions, 'config'> {
  readonly to?: string;
  readonly exact: boolean;
  readonly deleteNew: boolean;
  readonly dryRun: boolean;
  readonly yes: boolean;
}

interface Server {
  readonly target: Target;
  readonly requestBytesMax: number;
  /** For an interim ACL if there is no other login. It is secret, and the same in the next run. */
  readonly fallbackLogin: string;
}

const TIMEOUT_MS = 10_000;
const BATCH_STEPS_MAX = 200;
const BATCH_BYTES_MAX = 256 * 1024;
const OTHER_BOARD = 'Run this command on a board that serves';

export function runRevert(root: string, options: RevertOptions): Promise<number> {
  // Other commands exit with 0 when their output is closed, which here would pass for success.
  if (!options.dryRun) process.stdout.removeAllListeners('error').on('error', () => {});
  return runTool('revert', async (progress) => {
    if (isInSubtree(root, '/zookeeper'))
      throw new CommandError('/zookeeper belongs to the servers, and cannot be reverted');
    const scope = { path: root, hasDescendants: true, hasAncestors: true };
    const past = new BoardPast(scope, options, progress);
    const named = await past.readNamedBackup();
    if (named?.isForeign && options.to !== undefined)
      throw new CommandError(`${named.stored.file} is not known to be of this ensemble; omit --to`);
    const server = await findServer(past, options);
    const timeline = await readPresent(past, server, named);
    const { endMs, end } = timeline;
    const when = options.to ? settleNumber(parseWhen(options.to), endMs, end) : undefined;
    const target =
      named !== null && options.to === undefined
        ? describeStored(named, named.isForeign ? [FOREIGN_NOTE] : [])
        : await findTarget(timeline, root, when);
    if (options.exact && target.isSubstitute) {
      const remedy = 'Try another board, or omit --exact to see the nearest earlier one';
      throw new CommandError('this board no longer has that state', ExitCode.rejected, remedy);
    }
    const present = timeline.current.znodes;
    const plan = planRevert(root, target.state.znodes, present, {
      deletesNew: options.deleteNew,
      requestBytesMax: server.requestBytesMax,
      changes: timeline.changes,
    });
    progress.clear();
    print(...describeTarget(root, target, endMs), '');
    const obstacles = describeObstacles(plan);
    if (plan.actions.length === 0 && plan.counters.length === 0) {
      const history = formatCommand(`history -r ${quote(root)}`, options);
      const remedy =
        target.state === named
          ? 'An older backup may differ'
          : `To find another moment for --to, run: ${history}`;
      if (target.isSubstitute) {
        const problem = `this board cannot tell what ${root} held then, so nothing was reverted`;
        throw new CommandError(problem, ExitCode.rejected, describeJournalStart(timeline));
      }
      if (!present.has(root) && !target.state.znodes.has(root) && !options.deleteNew)
        throw new CommandError(`${root} did not exist then`, ExitCode.noZnode, remedy);
      if (obstacles.length > 0) {
        const lines = ['nothing was reverted', ...obstacles, ...describeLimits(plan)];
        throw failure(lines, ExitCode.conflict);
      }
      print('Nothing to change.', ...describeLimits(plan), remedy);
      return ExitCode.ok;
    }
    const preview = [...describeActions(plan, options.dryRun), ...describeLimits(plan)];
    for (const line of [...preview, ...obstacles]) print(line);
    if (target.isSubstitute && options.yes && !options.dryRun) {
      const remedy = `To take this one, run: ${formatFinish(root, target.state.zxid, options)}`;
      const problem = 'nothing was changed, because this may not be the state that you asked for';
      throw failure([problem, remedy], ExitCode.rejected);
    }
    if (options.dryRun) return ExitCode.ok;
    const finish = formatFinish(root, target.state === named ? null : target.state.zxid, options);
    print('', `To finish after an interruption: ${finish}`);
    print(`To undo this revert: ${formatUndo(root, plan, end, options)}`);
    if (!options.yes) await confirmWrite('revert');
    await write(plan, server, finish, progress);
    const count = countZnodes(plan.actions.length);
    if (obstacles.length > 0)
      throw failure(
        [`the revert has changed ${count}, but is incomplete`, ...obstacles],
        ExitCode.conflict,
      );
    print(`Reverted ${count}.`);
    return ExitCode.ok;
  });
}

const FOREIGN_NOTE = 'This backup is not known to be of this ensemble.';

function describeTarget(root: string, target: RevertTarget, nowMs: number): string[] {
  const ago = Number.isFinite(target.timeMs) ? `, ${formatAgo(target.timeMs, nowMs)}` : '';
  const clock = `Times count on the leader's clock, which shows ${formatLocalTime(nowMs)}.`;
  const notes = Math.abs(nowMs - Date.now()) > SKEW_MS_MAX ? [clock] : [];
  return [`Revert ${root} to ${target.description}${ago}.`, ...target.notes, ...notes];
}

async function findServer(past: BoardPast, options: RevertOptions): Promise<Server> {
  if (!past.isServerRunning)
    throw new CommandError("this board's server is not running", ExitCode.unreachable, OTHER_BOARD);
  try {
    const config = loadLocalConfig(options.config);
    const context = { opensSession: true, isManaging: true, board: boardAccessOf(config) };
    return {
      target: await resolveCommandTarget('revert', options, context),
      requestBytesMax: config.juteMaxBufferBytes,
      fallbackLogin: `picket-revert:${peekJournalId(new OsDisk(), config) ?? randomUUID()}`,
    };
  } catch (error) {
    throw error instanceof PermissionDeniedError ? new CommandError(error.message) : error;
  }
}

/** Reading blocks the event loop, so no session stays open meanwhile. */
async function readPresent(
  past: BoardPast,
  server: Server,
  named: NamedBackup | null,
): Promise<Timeline> {
  const zxid = await withClient(server, async (client) => {
    // Unlike a sync, this puts the leader's time into the journal, even if it is denied.
    await client
      .multi([{ type: OpCode.check, path: '/', version: -1 }])
      .catch((error) => error instanceof MultiError || Promise.reject(error));
    return client.lastZxid;
  });
  for (const deadlineMs = performance.now() + TIMEOUT_MS; ; await delay(POLL_MS)) {
    const isLastTry = performance.now() > deadlineMs;
    const timeline = await past.readTimeline(zxid, named);
    // The others may commit a write before this board's disk has it.
    if (timeline.end >= zxid) return timeline;
    if (isLastTry) {
      const remedy = 'Run this command on another board';
      throw new CommandError("this board's journal lags behind", ExitCode.unreachable, remedy);
    }
  }
}

/** Rejects with a CommandError unless every step was applied. */
async function write(
  plan: RevertPlan,
  server: Server,
  finish: string,
  progress: Progress,
): Promise<void> {
  const { requestBytesMax, fallbackLogin } = server;
  const skipped = await withClient(server, async (client) => {
    const schemes = (await client.whoAmI()).map(({ scheme }) => scheme);
    const steps = listSteps(plan, { isSuper: schemes.includes('super'), requestBytesMax });
    const isAnonymous = schemes.every((it) => it === 'ip' || it === 'world');
    if (isAnonymous && steps.finalAcls.length > 0) await client.addAuth('digest', fallbackLogin);
    const writer = new Writer(client, {
      batchStepsMax: BATCH_STEPS_MAX,
      batchBytesMax: Math.min(BATCH_BYTES_MAX, requestBytesMax),
      // One busy znode must not keep the rest from coming back.
      isStrict: false,
    });
    const cause = await writer
      .run(steps, (fraction) => progress.show('Writing', fraction))
      .catch((error) => (error instanceof ZooKeeperError ? error.message : Promise.reject(error)));
    if (cause === null) return writer.skipped;
    const lines = [
      `the revert stopped partway: ${cause}`,
      ...describeInterim(writer.withInterimAcl),
    ];
    throw failure([...lines, `To finish it, run: ${finish}`], ExitCode.outcomeUnknown);
  });
  progress.clear();
  if (skipped.size === 0) return;
  const reasons = new Set(skipped.values());
  const login = reasons.has('denied')
    ? ", with the super user's --login-file or another login"
    : '';
  const remedy = `The revert is incomplete. To see what is left${login}: ${finish}`;
  const exitCode = reasons.has('invalidAcl') ? ExitCode.rejected : ExitCode.conflict;
  throw failure([...describeSkipped(skipped), remedy], login ? ExitCode.denied : exitCode);
}

function failure(lines: readonly string[], exitCode: number): CommandError {
  return CommandError.multiline(lines.join('\n'), exitCode);
}

async function withClient<T>(
  { target, requestBytesMax }: Server,
  work: (client: ZooKeeperClient) => Promise<T>,
): Promise<T> {
  const client = new ZooKeeperClient({
    connectString: target.server,
    dial: target.dial,
    sessionTimeoutMs: TIMEOUT_MS,
    requestBytesMax,
  });
  try {
    await client.connect();
    return await work(client);
  } catch (error) {
    if (!(error instanceof ZooKeeperError)) throw error;
    if (error.constructor === ZooKeeperError && error.code === ErrorCode.connectionLoss) {
      const remedy = `${OTHER_BOARD}; ${picket('status')} shows which do`;
      throw new CommandError("this board's server does not serve", ExitCode.unreachable, remedy);
    }
    throw new CommandError(messageWithLoginHint(error), ExitCode.denied);
  } finally {
    await client.close();
  }
}

/** `zxid` is null for the backup that `--backup` names, whose zxid may mean another state here. */
function formatFinish(root: string, zxid: Zxid | null, options: RevertOptions): string {
  const flags = [
    ...(zxid === null ? [] : ['--to', formatZxid(zxid), '--exact']),
    ...(options.backup === undefined ? [] : ['--backup', options.backup]),
    ...(options.deleteNew ? ['--delete-new'] : []),
  ];
  return formatCommand(`revert ${[root, ...flags].map(quote).join(' ')}`, options);
}

/** It leaves restored ancestors, which may have other children by then. */
function formatUndo(root: string, plan: RevertPlan, zxid: Zxid, options: RevertOptions): string {
  const flag = plan.actions.some(({ kind }) => kind === 'create' || kind === 'recreate')
    ? ' --delete-new'
    : '';
  return formatCommand(`revert ${quote(root)} --to ${formatZxid(zxid)} --exact${flag}`, options);
}

/** Repeats the options with which this command reaches its server. */
function formatCommand(words: `${'history' | 'revert'} ${string}`, options: RevertOptions): string {
  const groups = words.startsWith('revert') ? (['tls', 'login'] as const) : (['tls'] as const);
  const flags = connectionOptions(groups).flatMap((option) => {
    const value: unknown = Reflect.get(options, option.attributeName());
    if (!value) return [];
    return typeof value === 'string' ? [`--${option.name()}`, value] : [`--${option.name()}`];
  });
  if (options.config !== CONFIG_DEFAULT) flags.unshift('--config', options.config);
  return [picket(words), ...flags.map(quote)].join(' ');
}

/** The output escapes characters such as U+202E, so Bash gets the bytes of such a word. */
function quote(word: string): string {
  if (printable(word) === word) return shellQuote(word);
  return `$'${Buffer.from(word).toString('hex').replace(/../g, '\\x$&')}'`;
}
