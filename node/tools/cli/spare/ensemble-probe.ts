/** The host agent's view of the ensemble, from the same queries as `picket spare` and `status`. */
import type {
  BoardProbeResult,
  EnsembleProbe,
  SpareVerdict,
} from '../../../../firmware-host/host/power/switch-context.ts';
import type { Endpoint } from '../../../client/session/transport.ts';
import { isReconfigurable } from '../../../common/config/config-text.ts';
import type { PeerConfig } from '../../../common/config/peer-config.ts';
import { isServingRole } from '../../../core/boards/board-report.ts';
import { clientAddressOf } from '../../../core/zab/membership/client-address.ts';
import { findServer } from '../../../core/zab/membership/configuration.ts';
import { queryEnsembleStatus } from '../../../server/ensemble/ensemble-status.ts';
import { queryAny } from '../../../server/ensemble/query-any.ts';
import { queryServer } from '../../../server/ensemble/query-server.ts';
import { querySpare } from '../../../server/ensemble/spare-answer.ts';
import { CommandError } from '../../management/command/command-error.ts';
import { boardAccessOf } from '../../management/connection/board-access.ts';
import { resolveTarget } from '../../management/connection/target.ts';
import { formatSpareAnswer } from './spare-text.ts';

type Addresses = ReadonlyMap<number, Endpoint>;

/** Reads `config` for each query, because its members may change. */
export function createEnsembleProbe(config: PeerConfig): EnsembleProbe {
  const isSecureOnly = config.clientPort === 0 && config.secureClientPort > 0;
  const findAddresses = isSecureOnly ? secureAddresses(config) : async () => plainAddresses(config);
  const isUnlisted = (sid: number): boolean =>
    isReconfigurable(config) && findServer(config, sid) === undefined;
  return {
    checkSpare: async (sid) => {
      if (!isUnlisted(sid)) return await checkSpare(sid, await findAddresses());
      // The board may have joined again under another id.
      const text = `No. Server ${sid} is not a member, so it is unknown what runs on its board.`;
      return { isSpare: false, text };
    },
    probe: async (sid) => {
      const result = await probeBoard(sid, await findAddresses());
      return isUnlisted(sid) ? { ...result, isUnlisted: true } : result;
    },
  };
}

async function checkSpare(sid: number, addresses: Addresses): Promise<SpareVerdict> {
  const outcome =
    addresses.size === 0 ? null : await querySpare(String(sid), [...addresses.values()]);
  if (outcome?.kind === 'answered') {
    return { isSpare: outcome.answer.isSpare, text: formatSpareAnswer(outcome.answer) };
  }
  const problem = outcome?.kind === 'noResponse' ? outcome.tlsProblem : undefined;
  const detail = problem === undefined ? '' : ` (${problem})`;
  const text = `No. No server could confirm that server ${sid} is safe to take down${detail}.`;
  return { isSpare: false, text };
}

async function probeBoard(sid: number, addresses: Addresses): Promise<BoardProbeResult> {
  const targetAddress = addresses.get(sid);
  const others = [...addresses].filter(([other]) => other !== sid).map(([, address]) => address);
  const [targetResponse, peer] = await Promise.all([
    targetAddress === undefined ? null : queryServer(targetAddress),
    others.length === 0 ? null : queryAny(others),
  ]);
  // A server that fails the TLS handshake is running, so its board must not count as off.
  const isResponding =
    targetResponse !== null &&
    (targetResponse.kind !== 'noResponse' || targetResponse.tlsProblem !== undefined);
  if (peer?.response.kind !== 'boards') return { isResponding, isOnline: null, offline: [] };
  const { leaderSid, boards } = await queryEnsembleStatus(peer.response.boards, peer.server);
  const role = boards.find((board) => board.sid === sid)?.role ?? null;
  const offlineBoards = boards.filter((board) => board.role === 'offline' && board.sid !== sid);
  return {
    isResponding,
    isOnline: leaderSid === null ? null : isServingRole(role),
    offline: offlineBoards.map((board) => board.sid),
  };
}

/**
 * Returns a lookup of each server's TLS address, dialed with this board's certificate. No zoo.cfg
 * lists the secure ports of other servers, so the local server is asked. They default to its port.
 */
function secureAddresses(config: PeerConfig): () => Promise<Addresses> {
  const context = { board: boardAccessOf(config), opensSession: false, warn: () => undefined };
  const ports = new Map<number, number>();
  let own: Endpoint | undefined;
  return async () => {
    try {
      own ??= (await resolveTarget({}, context)).hosts[0];
    } catch (error) {
      // Ignore unusable key and trust stores: the server uses the same ones, and logs the problem.
      if (!(error instanceof CommandError)) throw error;
    }
    const local = own;
    if (local === undefined) return new Map();
    const response = await queryServer(local);
    const boards = response.kind === 'boards' ? response.boards.boards : [];
    for (const { sid, secureClientPort } of boards) {
      if (secureClientPort !== undefined) ports.set(sid, secureClientPort);
    }
    const addresses = config.servers.map(({ sid, host }) => {
      return [sid, { ...local, host, port: ports.get(sid) ?? local.port }] as const;
    });
    return new Map(addresses).set(config.sid, local);
  };
}

/** The client address of each server. The port defaults to the local server's. */
function plainAddresses(config: PeerConfig): Addresses {
  const addresses = new Map<number, Endpoint>();
  for (const server of config.servers) {
    const address = clientAddressOf(server, config.clientPort);
    if (address.port > 0) addresses.set(server.sid, address);
  }
  const { clientPortAddress: ownHost = 'localhost', clientPort } = config;
  if (clientPort > 0) addresses.set(config.sid, { host: ownHost, port: clientPort });
  return addresses;
}
