/** Sends a DNS or mDNS question over UDP. Unlike `dns.Resolver`, it never delays an exit. */
import type { Socket } from 'node:dgram';
import net from 'node:net';
import { type DnsResponse, decodeResponse, encodeQuery, type Question } from './dns-packet.ts';

export interface Destination {
  readonly address: string;
  readonly port: number;
  /** For multicast: the address of the outgoing interface. */
  readonly via?: string;
}

export interface QueryOptions {
  readonly timeoutMs: number;
  /** Admits responses from other addresses than the destination's. */
  readonly accepts?: (response: DnsResponse, source: string) => boolean;
}

export type Reply = DnsResponse & { readonly source: string };

const FIRST_RETRY_MS = 300;
/** RFC 6762, section 11. */
const MULTICAST_TTL = 255;

/** The first reply from any destination; null after the timeout, or if none can be reached. */
export function queryUdp(
  asked: Omit<Question, 'id'>,
  destinations: readonly Destination[],
  { timeoutMs, accepts }: QueryOptions,
): Promise<Reply | null> {
  if (destinations.length === 0) return Promise.resolve(null);
  const question = { ...asked, id: process.getBuiltinModule('node:crypto').randomInt(1, 0x10000) };
  const packet = encodeQuery(question);
  const sockets = new Set<Socket>();
  return new Promise((resolve) => {
    const finish = (reply: Reply | null): void => {
      clearTimeout(timer);
      for (const socket of sockets) socket.close();
      sockets.clear();
      resolve(reply);
    };
    // After a pause of this process, setImmediate lets a reply that has arrived be read first.
    const timer = setTimeout(() => setImmediate(finish, null), timeoutMs).unref();
    for (const { address, port, via } of destinations) {
      const type = net.isIPv6(address) ? 'udp6' : 'udp4';
      const socket = process.getBuiltinModule('node:dgram').createSocket(type).unref();
      const dropOnError = (error: unknown): void => {
        if (error && sockets.delete(socket)) socket.close();
        if (sockets.size === 0) finish(null);
      };
      const send = (retryMs: number): void => {
        if (!sockets.has(socket)) return;
        try {
          if (via !== undefined) {
            socket.setMulticastInterface(via);
            socket.setMulticastTTL(MULTICAST_TTL);
          }
          if (accepts === undefined) socket.send(packet, dropOnError);
          else socket.send(packet, port, address, dropOnError);
          if (retryMs < timeoutMs) setTimeout(send, retryMs, 2 * retryMs).unref();
        } catch (error) {
          dropOnError(error);
        }
      };
      sockets.add(socket);
      socket.on('error', dropOnError).on('message', (bytes, from) => {
        const response = from.port === port ? decodeResponse(bytes, question) : null;
        if (response !== null && (accepts?.(response, from.address) ?? true))
          finish({ ...response, source: from.address });
      });
      // Exclusive, because the workers of a Node.js cluster would otherwise share one port.
      socket.bind({ port: 0, exclusive: true }, () => {
        if (accepts !== undefined) send(FIRST_RETRY_MS);
        else socket.once('connect', () => send(FIRST_RETRY_MS)).connect(port, address);
      });
    }
  });
}
