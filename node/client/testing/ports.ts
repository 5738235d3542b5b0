/**
 * Reserves a block of loopback ports. Listening on the block's first port keeps other test
 * ensembles out of it, even while a server is down. The blocks lie above the range that Linux uses
 * for outgoing connections, which could otherwise take the port of a killed server.
 */
import { once } from 'node:events';
import net from 'node:net';

export const HOST = '127.0.0.1';
const PORT_FIRST = 61_000;
/** One port that reserves the block, and three for each of seven servers. */
const BLOCK_SIZE = 22;
const BLOCKS = 200;

export interface PortBlock {
  /** The first usable port; the others follow. */
  readonly first: number;
  release(): void;
}

export async function reservePorts(count: number): Promise<PortBlock> {
  const offset = Math.floor(Math.random() * BLOCKS);
  let failure: unknown;
  for (let tried = 0; tried < BLOCKS; tried += 1) {
    const base = PORT_FIRST + ((offset + tried) % BLOCKS) * BLOCK_SIZE;
    let reservation: net.Server | undefined;
    try {
      reservation = await listen(base);
      for (let port = base + 1; port <= base + count; port += 1) {
        await once((await listen(port)).close(), 'close');
      }
      return { first: base + 1, release: () => reservation?.close() };
    } catch (error) {
      failure = error;
      reservation?.close();
    }
  }
  const message = `no ${count} free ports on ${HOST} from ${PORT_FIRST}; close unused ensembles`;
  throw new Error(message, { cause: failure });
}

/** Port 0 selects any free port. */
export async function listen(
  port: number,
  onConnection = (socket: net.Socket): unknown => socket.destroy(),
): Promise<net.Server> {
  const server = net.createServer({ noDelay: true }, onConnection);
  await once(server.listen({ host: HOST, port, exclusive: true }), 'listening');
  return server;
}
