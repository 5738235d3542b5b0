/** `picket members add`, `remove`, `promote` and `replace`: reconfiguration with safety checks. */
import fs from 'node:fs';
import process from 'node:process';
import { setTimeout as delay } from 'node:timers/promises';
import { formatHostPort } from '../../client/connect-string.ts';
import type { Endpoint } from '../../client/transport.ts';
import { readConfig, readConfigText } from '../../config/load-config.ts';
import { memberLines } from '../../config/members-in-force.ts';
import { normalizePunctuation } from '../../config/text-file.ts';
import type { Domains } from '../../core/boards/domains.ts';
import { CONFIG_PATH } from '../../core/tree/special-znodes.ts';
import { MembershipProblem, parseMembership } from '../../core/zab/membership/parse-membership.ts';
import type { ServerSpec } from '../../core/zab/membership/server-line.ts';
import { parseConfigVersion } from '../../core/zab/voter-list.ts';
import { counterOf } from '../../core/zxid.ts';
import { type Client, isError } from '../../library/index.ts';
import { ExitCode } from '../../runtime/exit-codes.ts';
import { BOARD_CONFIG_DEFAULT } from '../connection/board-access.ts';
import type { ConnectionOptions } from '../connection/connection-options.ts';
import { resolveTarget } from '../connection/target.ts';
import { Failure, notify, reportingFailure } from '../script/failure.ts';
import { findRisks, planChange } from './change-plan.ts';
import { COMMAND, EnsembleAccess, POLL_MS, queryEndpoint, type Report } from './ensemble-access.ts';

export interface ChangeRequest {
  readonly leaving?: number;
  /** A `server.N=…` line. */
  readonly joining?: string;
  readonly promoted?: number;
}

export interface ChangeOptions extends ConnectionOptions {
  /** In milliseconds. */
  readonly wait: number;
  readonly force: boolean;
}

/**
 * A version that always fails with BadVersion. No configuration has it, because as a zxid it is in
 * epoch 0, and neither does the config znode.
 */
const UNUSED_VERSION = 2 ** 31 - 1;
const START_REMEDY =
  'check its line, and start it with a zoo.cfg that lists the members and itself, and has ' +
  'reconfigEnabled=true';

const printNotice = (message: string): void => notify(COMMAND, message);

export function runChange(request: ChangeRequest, options: ChangeOptions): Promise<number> {
  return reportingFailure(COMMAND, async () => {
    const joining = request.joining === undefined ? undefined : parseLine(request.joining);
    const target = await resolveTarget(options, { warn: printNotice, opensSession: true });
    const ensemble = new EnsembleAccess(target);
    await ensemble.identifyNamedServers();
    const { current, leader } = await ensemble.findLeader();
    await ensemble.withClient(leader, checkPermission);
    const online = await ensemble.findOnline(current);
    const steps = planChange(current, online, { ...request, joining });
    const risks = findRisks(current, online, steps, readDomains(options.config, joining));
    if (risks.length > 0 && !options.force) {
      throw new Failure(
        `${risks.join('; ')}. To go ahead anyway, add --force`,
        ExitCode.boardNeeded,
      );
    }
    if (joining !== undefined && online.has(joining.sid)) await checkReachable(ensemble, joining);
    let version = current.configVersion;
    for (const [index, { members, awaited, summary, command }] of steps.entries()) {
      // Print this before the step, so that the user also has it after a failure or Ctrl-C.
      if (index > 0) printNotice(`one step is left; if it does not complete, run ${command}`);
      if (awaited !== undefined)
        await awaitCaughtUp(ensemble, awaited, !online.has(awaited.sid), options.wait);
      const change = { members: memberLines(members), version };
      // The leader may have changed during the wait, or through the previous step.
      const { leader: server } = await ensemble.findLeader();
      const result = await ensemble
        .withClient(server, (client) => client.reconfig(change))
        .catch(explainRefusal);
      version = parseConfigVersion(result.text());
      printNotice(summary);
    }
    const lines = memberLines(steps.at(-1)?.members ?? current);
    printNotice('put these lines into zoo.cfg on every board; no restart is needed');
    process.stdout.write(`${lines.join('\n')}\n`);
    return ExitCode.ok;
  });
}

/**
 * Checks up front that reconfiguration is enabled and permitted, so that a denial does not come
 * after the wait for the new server. Both requests use a wrong version, so they change nothing.
 * `reconfig` fails on that version before it checks the ACL, so the ACL is tested separately, with
 * a `set` on the config znode.
 */
async function checkPermission(client: Client): Promise<void> {
  const version = UNUSED_VERSION;
  try {
    await client.reconfig({ version }).catch(ignoreBadVersion);
    await client.set(CONFIG_PATH, '', { version }).catch(ignoreBadVersion);
  } catch (error) {
    if (isError(error, 'ReconfigDisabled')) {
      const remedy = 'set reconfigEnabled=true on every server, and restart them one at a time';
      throw new Failure(`dynamic reconfiguration is off; ${remedy}`, ExitCode.rejected);
    }
    if (!isError(error, 'NoAuth')) throw error;
    const remedy = "give --login-file a file with the super user's name and password";
    throw new Failure(`this login may not change the members; ${remedy}`, ExitCode.denied);
  }
}

/**
 * To change the `server.N` line of a running member, the command removes the member and adds it
 * again. This checks before the removal that the member is reachable at its new address.
 */
async function checkReachable(ensemble: EnsembleAccess, server: ServerSpec): Promise<void> {
  const { mode, endpoint } = await ensemble.query(server);
  if (mode !== undefined) return;
  const remedy = 'if its client port changes, add its current address to --server';
  throw new Failure(
    `server ${server.sid} does not serve at ${formatHostPort(endpoint)}; ${remedy}`,
  );
}

function ignoreBadVersion(error: unknown): void {
  if (!isError(error, 'BadVersion')) throw error;
}

function explainRefusal(error: unknown): never {
  if (isError(error, 'NewConfigNoQuorum')) {
    const remedy = 'start or remove the servers that picket status shows as offline first';
    throw new Failure(`too few of the new voters are online; ${remedy}`, ExitCode.rejected);
  }
  if (isError(error, 'BadArguments')) {
    const remedy = 'its log has the reason, such as a voter without reconfigEnabled=true';
    throw new Failure(`the leader has refused the new list; ${remedy}`);
  }
  if (!isError(error, 'BadVersion') && !isError(error, 'ReconfigInProgress')) throw error;
  const remedy = 'run picket status, and repeat the command if it still applies';
  throw new Failure(`the members have changed meanwhile; ${remedy}`, ExitCode.conflict);
}

async function awaitCaughtUp(
  ensemble: EnsembleAccess,
  server: ServerSpec,
  isNew: boolean,
  waitMs: number,
): Promise<void> {
  const deadlineMs = performance.now() + waitMs;
  let leader: Endpoint | undefined;
  let lastReason = '';
  for (;;) {
    leader ??= (await ensemble.findLeader()).leader;
    // Query the leader first. In the other order, a follower under load would always appear to lag.
    const leaderReport = await queryEndpoint(leader);
    if (leaderReport.mode !== 'leader') leader = undefined;
    const report = await ensemble.query(server);
    const mismatch = isNew ? explainMismatch(server, report) : null;
    const reason = mismatch ?? explainLag(server, report, leaderReport);
    if (reason === null) return;
    if (performance.now() >= deadlineMs) {
      const remedy = reason === IS_BEHIND ? 'give it more time with --wait' : START_REMEDY;
      throw new Failure(`server ${server.sid} ${reason}; ${remedy}`, ExitCode.unreachable);
    }
    if (reason !== lastReason) printNotice(`waiting: server ${server.sid} ${reason}`);
    lastReason = reason;
    await delay(POLL_MS);
    await ensemble.identifyNamedServers();
  }
}

const IS_BEHIND = 'is behind the leader';

/**
 * Returns how a new Picket server's zoo.cfg contradicts the requested line, or null. With a
 * mistyped port, the server would follow the leader and look healthy, but might be unable to take
 * part in the next election.
 */
function explainMismatch(server: ServerSpec, { boards }: Report): string | null {
  if (boards?.askedSid !== server.sid) return null;
  if (boards.reconfigurable === undefined) return 'runs without dynamic reconfiguration';
  const [inFile, inLine] = [boards.reconfigurable, server].map(
    ({ quorumPort, electionPort }) => `${quorumPort}:${electionPort}`,
  );
  return inFile === inLine ? null : `has the ports ${inFile} in its zoo.cfg, not ${inLine}`;
}

/** Why the server is not ready to be added, or null. */
function explainLag(server: ServerSpec, report: Report, leader: Report): string | null {
  const { mode, zxid, boards } = report;
  const address = formatHostPort(report.endpoint);
  if (boards !== undefined) {
    const { askedSid, ensembleId, hasVote, waitsFor } = boards;
    if (askedSid !== server.sid) return `is not at ${address}, which has the id ${askedSid}`;
    if (mode === undefined) return `runs, but does not serve (${waitsFor ?? 'it has no leader'})`;
    if (ensembleId !== (leader.boards?.ensembleId ?? ensembleId))
      return 'belongs to another ensemble';
    // A server with a new disk has no vote until the next write (see core/zab/amnesia.ts). An
    // observer need not wait for one, because its promotion is a write.
    if (!hasVote && mode === 'follower') return 'has no vote yet; it gets one with the next write';
  }
  if (mode === undefined) return `does not serve at ${address}`;
  if (mode !== 'follower' && (mode !== 'observer' || server.role !== 'observer'))
    return `is not a follower: its mode is ${mode}`;
  // Until the first write of an epoch, the leader reports a zxid with counter 0. No transaction has
  // that zxid, so a follower that is up to date may still report a lower one.
  const isBehind = leader.mode !== 'leader' || (counterOf(leader.zxid) > 0 && zxid < leader.zxid);
  return isBehind ? IS_BEHIND : null;
}

function parseLine(line: string): ServerSpec {
  const parsed = parseMembership(normalizePunctuation(line), 0);
  const [server, other] = parsed instanceof MembershipProblem ? [] : parsed.servers;
  if (server !== undefined && other === undefined) return server;
  let reason = parsed instanceof MembershipProblem ? parsed.reason : 'give one server';
  if (!line.includes('server.')) reason = 'the line must start with server.ID=';
  throw new Failure(`${reason}; write the line like server.4=board4:2888:3888`);
}

/** Failure domains are declared only in zoo.cfg, not in the dynamic configuration. */
function readDomains(configOption: string | undefined, joining: ServerSpec | undefined): Domains {
  const file = configOption ?? BOARD_CONFIG_DEFAULT;
  try {
    fs.accessSync(file, fs.constants.R_OK);
  } catch {
    printNotice('failure domains are not checked without a zoo.cfg (--config)');
    return new Map();
  }
  const { domains } = readConfig(readConfigText(file), { file, allowsRemoteCheck: true }).config;
  if (joining !== undefined && domains.size > 0 && !domains.has(joining.sid))
    printNotice(
      `${file} has no picket.domain.${joining.sid}, so that server counts as independent`,
    );
  return domains;
}
