/** Connections that occupy a loopback port without sending anything. */
import { once } from 'node:events';
import net from 'node:net';
import type { TestContext } from 'node:test';

/** They stay open until the test ends, unless the server closes them. */
export async function openIdleConnections(
  t: TestContext,
  port: number,
  count: number,
  localAddress = '127.0.0.1',
): Promise<void> {
  for (let opened = 0; opened < count; opened += 1) {
    const socket = net.connect({ host: '127.0.0.1', port, localAddress });
    socket.on('error', () => undefined);
    t.after(() => socket.destroy());
    await once(socket, 'connect');
  }
}
