/** Connects a setup command to this board's server and its ensemble, and summarizes their state. */

import { formatHostPort, type HostPort } from '../../../client/session/connect-string.ts';
import { findSimilarDomains } from '../../../common/config/keys/domain-keys.ts';
import type { PeerConfig } from '../../../common/config/peer-config.ts';
import { boardCommand } from '../../../common/config/remedies.ts';
import { toleranceText } from '../../../core/boards/board-format.ts';
import { isServingRole } from '../../../core/boards/board-report.ts';
import { formatCriticalDomain, formatServers } from '../../../core/boards/domains.ts';
import { clientAddressOf } from '../../../core/zab/membership/client-address.ts';
import { sidsWithRole } from '../../../core/zab/membership/configuration.ts';
import type { ServerSpec } from '../../../core/zab/membership/server-line.ts';
import type { BrdsResponse } from '../../../server/admin/words/boards.ts';
import { queryServer, type StatusResponse } from '../../../server/ensemble/query-server.ts';
import { reportedDomains } from '../../../server/ensemble/reported-members.ts';
import { ExitCode } from '../../../server/runtime/exit-codes.ts';
import type { LocalBoard } from '../board/local-board.ts';
import { exposureLines, listExposures } from '../checks/exposures.ts';
import { CommandError } from '../command/command-error.ts';
import { poll } from '../command/poll.ts';
import { boardAccessOf } from '../connection/board-access.ts';
import { withReserve } from '../connection/reserve.ts';
import { resolveCommandTarget } from '../connection/target.ts';
import { EnsembleAccess } from './ensemble-access.ts';

/** With root's logins: through `servers`, or by default through this board's server. */
export async function accessEnsemble(
  board: Pick<LocalBoard, 'config' | 'command'>,
  servers?: readonly ServerSpec[],
): Promise<EnsembleAccess> {
  const { config, command } = board;
  const options = { server: servers && connectString(config, servers) };
  const context = { opensSession: true, isManaging: true, board: boardAccessOf(config) };
  const target = await resolveCommandTarget(command, options, { ...context, members: servers });
  return new EnsembleAccess(command, { ...target, isFixed: true });
}

/** Undefined if this board's server does not respond. */
export async function queryOwnServer(board: LocalBoard): Promise<BrdsResponse | undefined> {
  const response = await queryOwnPort(board);
  const isOwn = response?.kind === 'boards' && response.boards.askedSid === board.config.sid;
  return isOwn ? response.boards : undefined;
}

/** Queries whatever listens on this board's client port. */
export async function queryOwnPort({
  config,
  command,
}: LocalBoard): Promise<StatusResponse | undefined> {
  const context = { opensSession: false, board: boardAccessOf(config) };
  const target = await resolveCommandTarget(command, {}, context);
  const [endpoint] = withReserve(target, config.dataDir);
  return endpoint && (await queryServer(endpoint));
}

/** Waits until this board's server serves, and has all data that a vote needs. */
export async function awaitOwnServer(
  board: LocalBoard,
  waitMs: number,
  isVoter = false,
): Promise<void> {
  let reason = '';
  const isReady = await poll(waitMs, async () => {
    const view = await queryOwnServer(board);
    const role = view?.boards.find(({ sid }) => sid === view.askedSid)?.role;
    reason = view === undefined ? 'it does not respond' : (view.waitsFor ?? 'it has not caught up');
    return view?.hasVote === true && isServingRole(role) && !(isVoter && role === 'observing');
  });
  if (isReady) return;
  throw new CommandError(
    `the server is not serving: ${reason}`,
    ExitCode.unreachable,
    `Run ${boardCommand(board, 'doctor')}, and then repeat this command, ` +
      `or undo it with ${boardCommand(board, 'leave')}`,
  );
}

/** What the ensemble tolerates, how to connect, and what this board's settings leave open. */
export async function summarize(board: LocalBoard, ensemble: EnsembleAccess): Promise<string[]> {
  const read = board.read();
  const { current, leader } = await ensemble.findLeader();
  const { serving, mayFail, view: boards } = await ensemble.survey(current, leader);
  const voters = sidsWithRole(current.servers, 'participant');
  const observers = sidsWithRole(current.servers, 'observer');
  const offline = [...voters, ...observers].filter((sid) => !serving.includes(sid));
  const { max } = read.config.voters;
  const mayGrow = voters.length < max && serving.length >= max;
  // The leader may not have this board's report yet.
  const domains = new Map([...reportedDomains(boards?.boards ?? []), ...read.config.domains]);
  const sentences = [
    `Voters: ${formatServers(voters)}.`,
    observers.length > 0 && `Observers: ${formatServers(observers)}.`,
    offline.length > 0 && `Offline: ${formatServers(offline)}.`,
    toleranceText(Math.max(0, mayFail)),
    voters.length === 2 && 'Both voters are needed until a third board joins.',
    mayGrow && 'The leader promotes eligible observers within a minute.',
  ];
  return [
    sentences.filter(Boolean).join(' '),
    ...(boards?.domains.lethal ?? [])
      .filter(() => voters.length > 2)
      .map((it) => `Warning: ${formatCriticalDomain(it)}.`),
    ...Array.from(findSimilarDomains(domains), ({ text }) => `Warning: ${text}.`),
    `Connect string: ${connectString(read.config, current.servers)}`,
    ...exposureLines(listExposures(read, boards?.access)),
  ];
}

function connectString(config: PeerConfig, servers: readonly ServerSpec[]): string {
  return servers.map((it) => formatHostPort(clientEndpoint(config, it))).join();
}

function clientEndpoint(
  { clientPort, secureClientPort }: PeerConfig,
  server: ServerSpec,
): HostPort {
  if (clientPort === 0) return { host: server.host, port: secureClientPort };
  return clientAddressOf(server, clientPort);
}
