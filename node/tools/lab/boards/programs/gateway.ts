/**
 * A process that runs in the network namespace of the virtual boards and keeps the namespace alive.
 * The lab passes it sockets that listen on the machine's loopback address, and the gateway relays
 * their connections to the boards. Clients need this because no route leads into the namespace.
 */
import net from 'node:net';
import process from 'node:process';
import type { NetAddress } from '../../../../server/net/sockets.ts';
import { RelayedConnection } from '../processes/relayed-connection.ts';

process.on('message', (target: NetAddress, server) => {
  if (!(server instanceof net.Server)) return;
  const route = { target, isForwardOpen: () => true, isReverseOpen: () => true };
  server.on('connection', (socket) => new RelayedConnection(socket, route));
  sendReady();
});
process.once('disconnect', () => process.exit());
sendReady();

function sendReady(): void {
  process.send?.('ready', () => undefined);
}
