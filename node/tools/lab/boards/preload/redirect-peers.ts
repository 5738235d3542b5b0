/**
 * Runs inside a server and sends its traffic to other servers through the lab's TCP and UDP relays.
 * Each pair of servers has its own relays, but a reconfiguration gives all servers the same
 * `server.N` lines, so those lines cannot list the relays.
 */
import dgram from 'node:dgram';
import net from 'node:net';

/** `relays` maps the port of another server to that of its relay. All are on loopback. */
export function redirectPeers(relays: Readonly<Record<number, number>>): void {
  net.connect = new Proxy(net.connect, {
    apply: (real, self, [options, ...rest]) => {
      const port = relays[options?.port];
      return Reflect.apply(real, self, [port ? { ...options, port } : options, ...rest]);
    },
  });
  dgram.Socket.prototype.send = new Proxy(dgram.Socket.prototype.send, {
    apply: (real, self, [bytes, port, ...rest]) =>
      Reflect.apply(real, self, [bytes, relays[port] ?? port, ...rest]),
  });
}
