/** Sends a command to the local host agent and relays its progress until it completes. */
import net from 'node:net';
import path from 'node:path';
import {
  decodePowerMessage,
  forwardProgress,
  HEARTBEAT_TIMEOUT_MS,
  type PowerCommand,
  type PowerOutcome,
  type ReportProgress,
} from '../../../../firmware-host/host/power/protocol.ts';
import type { PeerConfig } from '../../../common/config/peer-config.ts';
import { picket } from '../../../common/formats/command-text.ts';
import { shellQuote } from '../../../common/formats/shell-quote.ts';
import { errorCode } from '../../../core/system-error.ts';
import { LocalLink, localAddress } from '../../../server/net/local/local-link.ts';
import { POWER_SOCKET } from '../../../storage/log/layout.ts';
import { PermissionDeniedError } from '../../management/connection/own-config.ts';

type AgentLocation = Pick<PeerConfig, 'dataDir' | 'file'>;

/** Rejects with a user-facing error. */
export function sendToLocalAgent(
  location: AgentLocation,
  command: PowerCommand,
  report: ReportProgress,
): Promise<PowerOutcome> {
  return new Promise((resolve, reject) => {
    const socket = net.connect(localAddress(location.dataDir, POWER_SOCKET));
    let timer = setTimeout(() => socket.destroy(), HEARTBEAT_TIMEOUT_MS);
    const link = new LocalLink(socket, (fields) => {
      clearTimeout(timer);
      timer = setTimeout(() => socket.destroy(), HEARTBEAT_TIMEOUT_MS);
      const message = decodePowerMessage(fields);
      if (message !== null) forwardProgress(message, report);
      if (message?.type !== 'outcome') return;
      resolve(message.outcome);
      link.close();
    });
    socket.once('connect', () => link.send(command));
    socket.once('error', (error) => reject(explainConnectError(errorCode(error), location)));
    socket.once('close', () => {
      clearTimeout(timer);
      reject(new Error('the local host agent has stopped responding; see its log'));
    });
  });
}

function explainConnectError(code: string, { dataDir, file }: AgentLocation): Error {
  const socket = path.join(dataDir, POWER_SOCKET);
  if (code === 'EACCES') return new PermissionDeniedError(socket);
  if (code === 'ENOENT' || code === 'ECONNREFUSED') {
    const command = `${picket('host')} ${shellQuote(file)}`;
    const remedy = `start its service, or run as the server's user: ${command}`;
    return new Error(`no host agent is listening on ${socket}; ${remedy}`);
  }
  return new Error(`cannot connect to ${socket} (${code}); see the host agent's log`);
}
