/**
 * Runs within the network of virtual boards, and keeps it alive. The lab hands it sockets that
 * listen on the machine's loopback address, and it relays their connections to the boards: so
 * clients get in, though the network has no route to the machine.
 */
import net from 'node:net';
import process from 'node:process';
import type { HostPort } from '../../../net/sockets.ts';
import { RelayedConnection } from '../processes/relayed-connection.ts';

process.on('message', (target: HostPort, server) => {
  if (!(server instanceof net.Server)) return;
  const route = { target, passesForth: () => true, passesBack: () => true };
  server.on('connection', (socket) => new RelayedConnection(socket, route));
  answer();
});
process.once('disconnect', () => process.exit());
answer();

function answer(): void {
  process.send?.('ready', () => undefined);
}
