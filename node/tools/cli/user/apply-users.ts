/** Has this board's running server apply its users, through the socket in its data directory. */
import net from 'node:net';
import { LocalLink, localAddress } from '../../../server/net/local/local-link.ts';
import { SERVER_SOCKET } from '../../../storage/log/layout.ts';

const TIMEOUT_MS = 30_000;

export type Application = 'applied' | 'unreachable' | { readonly problem: string };

export function applyUsers(dataDir: string): Promise<Application> {
  const socket = net.connect(localAddress(dataDir, SERVER_SOCKET));
  return new Promise<Application>((resolve) => {
    const link = new LocalLink(socket, (fields) => {
      const [type, problem] = [fields.get('type'), fields.get('problem')];
      if (type === 'usersReloaded') resolve(problem ? { problem: String(problem) } : 'applied');
    });
    socket.setTimeout(TIMEOUT_MS, () => socket.destroy());
    socket.on('close', () => resolve('unreachable'));
    link.send({ type: 'reloadUsers' });
  }).finally(() => socket.destroy());
}
