/**
 * Chooses between a member's stored address and a different one in zoo.cfg. Either may be outdated,
 * so the file's address is used only if it works and the stored one does not. Ids, roles and
 * weights never come from the file.
 */
import type { PeerConfig } from '../../common/config/peer-config.ts';
import { systemTimers } from '../../common/system/system-clock.ts';
import type { Timers } from '../../core/clock.ts';
import type { ServerSpec } from '../../core/zab/membership/server-line.ts';
import { findListenAddress } from '../net/listen-address.ts';
import type { NameResolver } from '../net/names.ts';
import type { Network } from '../net/network.ts';
import { systemNetwork } from '../net/system-network.ts';

/** One member, with each of its two addresses. */
export interface Move {
  readonly stored: ServerSpec;
  readonly inFile: ServerSpec;
}

const PROBE_TIMEOUT_MS = 1500;

/** The members that `file` lists on another host. A wildcard names no host. */
export function listMoves(members: readonly ServerSpec[], file: readonly ServerSpec[]): Move[] {
  return members.flatMap((stored) => {
    const line = file.find(({ sid }) => sid === stored.sid);
    if (line === undefined || [stored.host, '0.0.0.0', '::'].includes(line.host)) return [];
    return { stored, inFile: { ...line, role: stored.role } };
  });
}

/** For commands: the moves that a server with this file would find now. */
export async function findMoves(file: PeerConfig, members: readonly ServerSpec[]): Promise<Move[]> {
  const possible = listMoves(members, file.servers);
  const own = possible.find(({ stored }) => stored.sid === file.sid);
  const isFileNewer = own !== undefined && (await hasMovedHere(own));
  const context = { members, isFileNewer, network: systemNetwork, timers: systemTimers };
  const verdicts = await Promise.all(
    possible.map((move) => (move === own ? isFileNewer : hasMovedAway(move, context))),
  );
  return possible.filter((_, index) => verdicts[index]);
}

/** Whether this machine has the address in the file, and not the stored one. */
export async function hasMovedHere(move: Move, names?: NameResolver): Promise<boolean> {
  return (await isOwnHost(move.inFile.host, names)) && !(await isOwnHost(move.stored.host, names));
}

export async function isOwnHost(host: string, names?: NameResolver): Promise<boolean> {
  return (await findListenAddress(host, [], names)).isAvailable;
}

/**
 * Whether another member is to be dialed at its address in the file. If this server has moved
 * (`isFileNewer`), its file also wins when both addresses answer: boards may have swapped them.
 */
export async function hasMovedAway(
  { stored, inFile }: Move,
  context: {
    members: readonly ServerSpec[];
    isFileNewer: boolean;
    network: Network;
    timers: Timers;
  },
): Promise<boolean> {
  const { members, isFileNewer, network, timers } = context;
  const isReused = members.some(
    ({ host, electionPort }) => host === inFile.host && electionPort === inFile.electionPort,
  );
  if (isReused && !isFileNewer) return false;
  if (!(await isListening(inFile, network, timers))) return false;
  return isFileNewer || !(await isListening(stored, network, timers));
}

function isListening(server: ServerSpec, network: Network, timers: Timers): Promise<boolean> {
  return new Promise((resolve) => {
    const socket = network.connect({ host: server.host, port: server.electionPort });
    const finish = (isOpen: boolean): void => {
      cancel();
      resolve(isOpen);
      socket.destroy();
    };
    const cancel = timers.after(PROBE_TIMEOUT_MS, () => timers.afterIteration(() => finish(false)));
    socket.on('error', () => finish(false));
    socket.once('connect', () => finish(true));
  });
}
