/** The host agent's view of the ensemble, from the same queries as `picket spare` and `status`. */
import type {
  BoardProbeResult,
  EnsembleProbe,
  SpareVerdict,
} from '../../../firmware-host/host/power/switch-context.ts';
import type { HostPort } from '../../client/connect-string.ts';
import type { PeerConfig } from '../../config/peer-config.ts';
import { ensembleStatus, SERVING_ROLES } from '../status/ensemble-status.ts';
import { queryAny } from '../status/query-any.ts';
import { queryServer } from '../status/query-server.ts';
import { querySpare } from './spare-answer.ts';
import { spareText } from './spare-text.ts';

type Addresses = ReadonlyMap<number, HostPort>;

export function createEnsembleProbe(config: PeerConfig): EnsembleProbe {
  const addresses = clientAddresses(config);
  return {
    checkSpare: (sid) => maySpare(sid, addresses),
    probe: (sid) => lookAt(sid, addresses),
  };
}

async function maySpare(sid: number, addresses: Addresses): Promise<SpareVerdict> {
  const outcome =
    addresses.size === 0 ? null : await querySpare(String(sid), [...addresses.values()]);
  if (outcome?.kind === 'answered') {
    return { isSpare: outcome.answer.isSpare, text: spareText(outcome.answer) };
  }
  const text = `No. No server could confirm that server ${sid} is safe to take down.`;
  return { isSpare: false, text };
}

async function lookAt(sid: number, addresses: Addresses): Promise<BoardProbeResult> {
  const own = addresses.get(sid);
  const others = [...addresses].filter(([other]) => other !== sid).map(([, address]) => address);
  const [itself, response] = await Promise.all([
    own === undefined ? null : queryServer(own),
    others.length === 0 ? null : queryAny(others),
  ]);
  const answers = itself !== null && itself.kind !== 'silent';
  if (response?.answer.kind !== 'boards') return { answers, isOnline: null, offline: [] };
  const { leaderSid, boards } = await ensembleStatus(response.answer.boards, response.server.port);
  const role = boards.find((board) => board.sid === sid)?.role ?? null;
  const away = boards.filter((board) => board.role === 'offline' && board.sid !== sid);
  return {
    answers,
    isOnline: leaderSid === null ? null : SERVING_ROLES.has(role),
    offline: away.map((board) => board.sid),
  };
}

/** The client address of each server. The port defaults to the local server's. */
function clientAddresses(config: PeerConfig): Addresses {
  const addresses = new Map<number, HostPort>();
  for (const { sid, host, clientHost, clientPort = config.clientPort } of config.servers) {
    const isAnywhere = clientHost === undefined || ['0.0.0.0', '::', ''].includes(clientHost);
    if (clientPort > 0)
      addresses.set(sid, { host: isAnywhere ? host : clientHost, port: clientPort });
  }
  const { clientPortAddress: ownHost = 'localhost', clientPort } = config;
  if (clientPort > 0) addresses.set(config.sid, { host: ownHost, port: clientPort });
  return addresses;
}
