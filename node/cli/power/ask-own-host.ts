/** Sends a command to the local host agent and relays its progress until it completes. */
import net from 'node:net';
import path from 'node:path';
import {
  decodeWord,
  forward,
  type Order,
  type Outcome,
  POWER_SOCKET,
  type Say,
  SILENCE_MS,
} from '../../../firmware-host/host/power/orders.ts';
import type { PeerConfig } from '../../config/peer-config.ts';
import { quoted } from '../../config/shell-word.ts';
import { errorCode } from '../../core/system-error.ts';
import { LocalLink, localAddress } from '../../net/local/local-link.ts';
import { NotAllowedError } from './own-config.ts';

type Place = Pick<PeerConfig, 'dataDir' | 'file'>;

/** Rejects with a user-facing error. */
export function askOwnHost(place: Place, order: Order, say: Say): Promise<Outcome> {
  return new Promise((resolve, reject) => {
    const socket = net.connect(localAddress(place.dataDir, POWER_SOCKET));
    let timer = setTimeout(() => socket.destroy(), SILENCE_MS);
    const link = new LocalLink(socket, (fields) => {
      clearTimeout(timer);
      timer = setTimeout(() => socket.destroy(), SILENCE_MS);
      const word = decodeWord(fields);
      if (word !== null) forward(word, say);
      if (word?.type !== 'outcome') return;
      resolve(word.outcome);
      link.close();
    });
    socket.once('connect', () => link.send(order));
    socket.once('error', (error) => reject(explained(errorCode(error), place)));
    socket.once('close', () => {
      clearTimeout(timer);
      reject(new Error('the local host agent has stopped responding; see its log'));
    });
  });
}

function explained(code: string, { dataDir, file }: Place): Error {
  const socket = path.join(dataDir, POWER_SOCKET);
  if (code === 'EACCES') return new NotAllowedError(socket);
  if (code === 'ENOENT' || code === 'ECONNREFUSED') {
    const remedy = `start its service, or run as the server's user: picket host ${quoted(file)}`;
    return new Error(`no host agent is listening on ${socket}; ${remedy}`);
  }
  return new Error(`cannot connect to ${socket} (${code}); see the host agent's log`);
}
