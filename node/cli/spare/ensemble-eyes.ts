/** The host agent's view of the ensemble, from the same queries as `picket spare` and `status`. */
import type { Ensemble, Sight, SpareWord } from '../../../firmware-host/host/power/ensemble.ts';
import type { HostPort } from '../../client/connect-string.ts';
import type { PeerConfig } from '../../config/peer-config.ts';
import { askAny } from '../status/ask-any.ts';
import { askServer } from '../status/ask-server.ts';
import { ensembleStatus, WORKING } from '../status/ensemble-status.ts';
import { askSpare } from './spare-answer.ts';
import { spareText } from './spare-text.ts';

type Places = ReadonlyMap<number, HostPort>;

export function ensembleOf(config: PeerConfig): Ensemble {
  const places = clientPlaces(config);
  return {
    maySpare: (sid) => maySpare(sid, places),
    lookAt: (sid) => lookAt(sid, places),
  };
}

async function maySpare(sid: number, places: Places): Promise<SpareWord> {
  const outcome = places.size === 0 ? null : await askSpare(String(sid), [...places.values()]);
  if (outcome?.kind === 'answered') {
    return { isSpare: outcome.answer.isSpare, text: spareText(outcome.answer) };
  }
  const text = `No. No server could confirm that server ${sid} is safe to take down.`;
  return { isSpare: false, text };
}

async function lookAt(sid: number, places: Places): Promise<Sight> {
  const own = places.get(sid);
  const others = [...places].filter(([other]) => other !== sid).map(([, place]) => place);
  const [itself, told] = await Promise.all([
    own === undefined ? null : askServer(own),
    others.length === 0 ? null : askAny(others),
  ]);
  const answers = itself !== null && itself.kind !== 'silent';
  if (told?.answer.kind !== 'boards') return { answers, isAtWork: null, away: [] };
  const { leaderSid, boards } = await ensembleStatus(told.answer.boards, told.server.port);
  const role = boards.find((board) => board.sid === sid)?.role ?? null;
  const away = boards.filter((board) => board.role === 'offline' && board.sid !== sid);
  return {
    answers,
    isAtWork: leaderSid === null ? null : WORKING.has(role),
    away: away.map((board) => board.sid),
  };
}

/** The client address of each server. The port defaults to the local server's. */
function clientPlaces(config: PeerConfig): Places {
  const places = new Map<number, HostPort>();
  for (const { sid, host, clientHost, clientPort = config.clientPort } of config.servers) {
    const isAnywhere = clientHost === undefined || ['0.0.0.0', '::', ''].includes(clientHost);
    if (clientPort > 0) places.set(sid, { host: isAnywhere ? host : clientHost, port: clientPort });
  }
  const { clientPortAddress: ownHost = 'localhost', clientPort } = config;
  if (clientPort > 0) places.set(config.sid, { host: ownHost, port: clientPort });
  return places;
}
