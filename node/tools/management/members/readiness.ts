/** Waits until a server is ready for a membership change, and explains why it is not. */
import { setTimeout as delay } from 'node:timers/promises';
import { formatHostPort } from '../../../client/session/connect-string.ts';
import type { Endpoint } from '../../../client/session/transport.ts';
import type { Membership } from '../../../core/zab/membership/configuration.ts';
import type { ServerSpec } from '../../../core/zab/membership/server-line.ts';
import { counterOf } from '../../../core/zxid.ts';
import { queryEndpoint, type Report } from '../../../server/ensemble/member-queries.ts';
import { probePort } from '../../../server/ensemble/probe-port.ts';
import { ExitCode } from '../../../server/runtime/exit-codes.ts';
import { CommandError } from '../command/command-error.ts';
import { POLL_MS } from '../command/poll.ts';
import { notify } from '../command/report.ts';
import type { EnsembleAccess } from './ensemble-access.ts';

/** Why a server is not ready. A plain reason means that it has not been started properly. */
type Obstacle = string | { readonly reason: string; readonly remedy: string };

const START_REMEDY =
  'check its line, and start it with a zoo.cfg that lists the members and itself, and has ' +
  'reconfigEnabled=true';
const WAIT_REMEDY = 'give it more time with --wait';
const IS_BEHIND = { reason: 'is behind the leader', remedy: WAIT_REMEDY };
const IS_UNTESTED = { reason: 'has not been dialed by the leader yet', remedy: WAIT_REMEDY };
const IS_NOT_FOUND = {
  reason: 'has not been found at its new address',
  remedy: 'start it, and put its new line into zoo.cfg on every board',
};
const HAS_OTHER_KEY = {
  reason: "does not have the leader's cluster keys",
  remedy: 'give it the same keys as the members, also the second one, and run sudo picket restart',
};
const HAS_CLOSED_PORT = {
  reason: 'does not accept connections on its quorum port or election port',
  remedy: 'check its line and its firewall',
};

export function awaitCaughtUp(
  ensemble: EnsembleAccess,
  server: ServerSpec,
  isNew: boolean,
  waitMs: number,
  startRemedy?: string,
): Promise<void> {
  return awaitReady(ensemble, server, waitMs, async (leader) => {
    const report = offlineIfIncomplete(await ensemble.query(server));
    const mismatch = isNew ? explainMismatch(server, report) : null;
    const reason = mismatch ?? explainLag(server, report, leader);
    return typeof reason === 'string' && startRemedy ? { reason, remedy: startRemedy } : reason;
  });
}

/**
 * Waits until the member with the line `listed` runs at the address of `server`, or will move there
 * when that is stored. It need not serve: the others may still dial its old address.
 */
export function awaitMovable(
  ensemble: EnsembleAccess,
  listed: ServerSpec,
  server: ServerSpec,
  waitMs: number,
): Promise<void> {
  const { sid, host, quorumPort, electionPort } = server;
  const keepsHost = host === listed.host;
  const keepsPeerAddress =
    keepsHost && quorumPort === listed.quorumPort && electionPort === listed.electionPort;
  return awaitReady(ensemble, server, waitMs, async (leader) => {
    const [atOld, atNew] = await Promise.all([
      ensemble.queryMember(listed),
      ensemble.query(server).then(offlineIfIncomplete),
    ]);
    const absence = `does not serve at ${formatHostPort(atNew.endpoint)}`;
    const isServing = atOld.mode !== undefined && (atOld.boards?.askedSid ?? sid) === sid;
    if (keepsPeerAddress) {
      if (atNew.mode !== undefined) return explainStranger(server, atNew, leader);
      if (!isServing) return absence;
      const remedy = 'if its client port changes, add its current address to --server';
      throw new CommandError(`server ${sid} ${absence}; ${remedy}`);
    }
    const hasLineInFile = (report: Report): boolean =>
      report.boards?.askedSid === sid &&
      explainMismatch(server, report) === null &&
      (keepsHost || ownHosts(report).includes(host));
    if (isServing && !hasLineInFile(atOld)) {
      const remedy = 'stop it first, or if this board has moved, put the line into its zoo.cfg';
      throw new CommandError(`server ${sid} is still serving; ${remedy}`);
    }
    const report = hasLineInFile(atOld) ? atOld : atNew;
    const problem = explainStranger(server, report, leader) ?? explainMismatch(server, report);
    if (problem !== null || hasLineInFile(report)) return problem;
    // A ZooKeeper server reports nothing until it serves.
    return (await probePort({ host, port: electionPort })) === 'open' ? null : absence;
  });
}

/**
 * After two boards have swapped addresses, a leader that has not moved needs a few seconds to find
 * them. Until then, it reports the other member at the new address of `server`.
 */
export async function awaitSwapFound(
  ensemble: EnsembleAccess,
  current: Membership,
  server: ServerSpec,
  waitMs: number,
): Promise<void> {
  const { sid, host, electionPort } = server;
  const other = current.servers.find(
    (it) => it.sid !== sid && it.host === host && it.electionPort === electionPort,
  );
  if (other === undefined || (await ensemble.query(server)).boards?.askedSid !== sid) return;
  await awaitReady(ensemble, other, waitMs, async ({ boards }) =>
    boards?.boards.find((it) => it.sid === other.sid)?.host === host ? IS_NOT_FOUND : null,
  );
}

export function awaitServing(
  ensemble: EnsembleAccess,
  server: ServerSpec,
  waitMs: number,
): Promise<void> {
  return awaitReady(ensemble, server, waitMs, async (leader) => {
    const report = await ensemble.query(server);
    return report.mode === undefined ? explainLag(server, report, leader) : null;
  });
}

/** A server can follow without ever being dialed, but a voter that nobody can dial cannot lead. */
export function awaitDialable(
  ensemble: EnsembleAccess,
  server: ServerSpec,
  waitMs: number,
): Promise<void> {
  return awaitReady(ensemble, server, waitMs, (leader) =>
    explainUndialable(ensemble, server, leader),
  );
}

async function explainUndialable(
  ensemble: EnsembleAccess,
  server: ServerSpec,
  leader: Report,
): Promise<Obstacle | null> {
  const report = offlineIfIncomplete(await ensemble.query(server));
  const { boards, mode } = report;
  // Keys are compared only while the server is connected to a leader.
  if (mode === undefined || leader.mode !== 'leader') return explainLag(server, report, leader);
  // A ZooKeeper server opens its quorum port only while it leads.
  if (boards === undefined || mode === 'leader') return null;
  if (boards.otherKeySids?.length || leader.boards?.otherKeySids?.includes(server.sid))
    return HAS_OTHER_KEY;
  if (leader.boards?.keyTestedSids?.includes(server.sid) === false) return IS_UNTESTED;
  if (await arePortsOpen(server)) return null;
  // A firewall may admit only the members, and then closes the leader's ports to this computer too.
  const { current } = await ensemble.findLeader();
  const leaderLine = current.servers.find(({ sid }) => sid === leader.boards?.askedSid);
  const isComparable = leaderLine !== undefined && (await arePortsOpen(leaderLine));
  return isComparable ? HAS_CLOSED_PORT : null;
}

async function arePortsOpen({ host, quorumPort, electionPort }: ServerSpec): Promise<boolean> {
  const states = await Promise.all(
    [quorumPort, electionPort].map((port) => probePort({ host, port })),
  );
  return states.every((state) => state === 'open');
}

/** Polls until `explain`, which gets the leader's report, returns null. */
async function awaitReady(
  ensemble: EnsembleAccess,
  { sid }: ServerSpec,
  waitMs: number,
  explain: (leader: Report) => Promise<Obstacle | null>,
): Promise<void> {
  const deadlineMs = performance.now() + waitMs;
  let leader: Endpoint | undefined;
  let lastReason = '';
  for (;;) {
    leader ??= (await ensemble.findLeader()).leader;
    // Query the leader first. In the other order, a follower under load would always appear to lag.
    const leaderReport = offlineIfIncomplete(await queryEndpoint(leader));
    if (leaderReport.mode !== 'leader') leader = undefined;
    const obstacle = await explain(leaderReport);
    if (obstacle === null) return;
    // A setup command has written the server's files itself.
    const general = ensemble.target.isFixed ? 'run sudo picket doctor on its board' : START_REMEDY;
    const { reason, remedy } =
      typeof obstacle === 'string' ? { reason: obstacle, remedy: general } : obstacle;
    if (performance.now() >= deadlineMs)
      throw new CommandError(`server ${sid} ${reason}; ${remedy}`, ExitCode.unreachable);
    // The leader's first dial is a normal delay of about a second.
    if (reason !== lastReason && obstacle !== IS_UNTESTED)
      notify(ensemble.command, `waiting: server ${sid} ${reason}`);
    lastReason = reason;
    await delay(POLL_MS);
    await ensemble.identifyNamedServers();
  }
}

/** An incomplete report looks like a ZooKeeper server's, which is exempt from most checks. */
function offlineIfIncomplete(report: Report): Report {
  return report.response.kind === 'noResponse' ? { ...report, mode: undefined } : report;
}

/** The host that a server uses, and the one in its zoo.cfg if it could use that. */
function ownHosts({ boards }: Report): (string | undefined)[] {
  return [
    boards?.boards.find(({ sid }) => sid === boards.askedSid)?.host,
    boards?.reconfigurable?.host,
  ];
}

/** Why the report is not from this server of the leader's ensemble, or null. */
function explainStranger(server: ServerSpec, report: Report, leader: Report): string | null {
  const { askedSid = server.sid, ensembleId } = report.boards ?? {};
  if (askedSid !== server.sid)
    return `is not at ${formatHostPort(report.endpoint)}, which has the id ${askedSid}`;
  const isForeign =
    ensembleId !== undefined && ensembleId !== (leader.boards?.ensembleId ?? ensembleId);
  return isForeign ? 'belongs to another ensemble' : null;
}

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
function explainLag(server: ServerSpec, report: Report, leader: Report): Obstacle | null {
  const { mode, zxid, boards } = report;
  const address = formatHostPort(report.endpoint);
  if (boards !== undefined) {
    const { askedSid, ensembleId, hasVote, waitsFor } = boards;
    if (askedSid !== server.sid) return explainStranger(server, report, leader);
    if (mode === undefined) return `runs, but does not serve (${waitsFor ?? 'it has no leader'})`;
    if (ensembleId !== (leader.boards?.ensembleId ?? ensembleId))
      return 'belongs to another ensemble';
    // A server with a new disk has no vote until the next write (see core/zab/amnesia.ts). An
    // observer need not wait for one, because its promotion is a write.
    if (!hasVote && mode === 'follower') return 'has no vote yet; it gets one with the next write';
  }
  if (report.lookupError) return `was not reached: ${report.lookupError.message}`;
  if (mode === undefined) return `does not serve at ${address}`;
  if (mode === 'leader' && address === formatHostPort(leader.endpoint)) return null;
  if (mode !== 'follower' && (mode !== 'observer' || server.role !== 'observer'))
    return `is not a follower: its mode is ${mode}`;
  // Until the first write of an epoch, the leader reports a zxid with counter 0. No transaction has
  // that zxid, so a follower that is up to date may still report a lower one.
  const isBehind = leader.mode !== 'leader' || (counterOf(leader.zxid) > 0 && zxid < leader.zxid);
  return isBehind ? IS_BEHIND : null;
}
