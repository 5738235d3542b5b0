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
import { needsFullAgent } from '../../../common/config/keys/host-keys.ts';
import type { PeerConfig } from '../../../common/config/peer-config.ts';
import { settingRemedy } from '../../../common/config/remedies.ts';
import { helpCommand, picket } from '../../../common/formats/command-text.ts';
import { shellQuote } from '../../../common/formats/shell-quote.ts';
import { errorCode } from '../../../core/system-error.ts';
import { LocalLink, localAddress } from '../../../server/net/local/local-link.ts';
import { POWER_SOCKET } from '../../../storage/log/layout.ts';
import { PermissionDeniedError } from '../../management/connection/own-config.ts';

/** Rejects with a user-facing error. */
export function sendToLocalAgent(
  config: PeerConfig,
  command: PowerCommand,
  report: ReportProgress,
): Promise<PowerOutcome> {
  return new Promise((resolve, reject) => {
    const socket = net.connect(localAddress(config.dataDir, POWER_SOCKET));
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
    socket.once('error', (error) => reject(explainConnectError(errorCode(error), config)));
    socket.once('close', () => {
      clearTimeout(timer);
      reject(new Error('the local host agent has stopped responding; see its log'));
    });
  });
}

function explainConnectError(code: string, config: PeerConfig): Error {
  const { dataDir, file } = config;
  const socket = path.join(dataDir, POWER_SOCKET);
  if (code === 'EACCES') return new PermissionDeniedError(socket);
  if (code === 'ENOENT' || code === 'ECONNREFUSED') {
    if (!needsFullAgent(config)) {
      const remedy = settingRemedy(config, 'picket.host.agent=always', 'here');
      return new Error(
        'this board has no picket.power.N setting, so its full host agent is off; add the relays ' +
          `(see ${helpCommand('hardware/host-agent')}), or to use those of other boards, ${remedy}`,
      );
    }
    const command = `${picket('host')} ${shellQuote(file)}`;
    const remedy =
      `run sudo systemctl restart picket-host, and ${picket('doctor', true)} if that fails. ` +
      `Without systemd, run as the server's user: ${command}`;
    return new Error(`no host agent is listening on ${socket}; ${remedy}`);
  }
  return new Error(`cannot connect to ${socket} (${code}); see the host agent's log`);
}
