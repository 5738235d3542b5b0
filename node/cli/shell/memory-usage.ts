/**
 * Explains why a server rejects more data. Clients see only SystemError when the memory limit for
 * znodes or watches is reached. Picket reports the details through the four-letter word `room`;
 * ZooKeeper does not.
 */
import { sendFourLetterWord } from '../../client/four-letter-word.ts';
import { CliError } from './cli-error.ts';
import type { Command } from './command.ts';

const TIMEOUT_MS = 3000;
const MIB = 1024 * 1024;

interface MemoryUsage {
  /** Human-readable description of the leader. */
  readonly leader: string;
  /** The queried server is the one that enforces the tree size limit. */
  readonly isLeader: boolean;
  readonly treeBytes: number;
  readonly treeBytesMax: number;
  readonly watchBytes: number;
  readonly watchBytesMax: number;
  readonly clientWatchBytesMax: number;
}

/** Explains a command's SystemError. Null if the server reports no details. */
export async function explainSystemError(
  server: string | undefined,
  isAboutWatch: boolean,
): Promise<string | null> {
  const room = await queryMemoryUsage(server);
  if (room === null) return null;
  return isAboutWatch ? watchReason(room, server) : treeReason(room);
}

/** Parses the response to `room`. Null for any other response. */
export function parseMemoryUsage(answer: string, server: string): MemoryUsage | null {
  const values = new Map(
    answer.split('\n').map((line): [string, string] => {
      const [name = '', value = ''] = line.split('\t');
      return [name, value];
    }),
  );
  if (!values.has('tree_bytes')) return null;
  const number = (name: string): number => Number(values.get(name));
  const [sid, host] = values.get('leader')?.split(' ') ?? [];
  return {
    leader: sid === undefined ? `the server ${server}` : `the leader, server ${sid} at ${host},`,
    isLeader: ['leader', 'standalone'].includes(values.get('mode') ?? ''),
    treeBytes: number('tree_bytes'),
    treeBytesMax: number('tree_bytes_max'),
    watchBytes: number('watch_bytes'),
    watchBytesMax: number('watch_bytes_max'),
    clientWatchBytesMax: number('client_watch_bytes_max'),
  };
}

export function treeReason({ leader, isLeader, treeBytes, treeBytesMax }: MemoryUsage): string {
  const limit = isLeader ? ` of ${mib(treeBytesMax)}` : '';
  return (
    `The tree is full: ${leader} rejects writes that enlarge it. The tree uses ` +
    `${mib(treeBytes)}${limit}; delete znodes, or raise picket.tree.bytesMax there and on every ` +
    'other server that can become leader.'
  );
}

export function watchReason(room: MemoryUsage, server = 'this server'): string {
  const { watchBytes, watchBytesMax, clientWatchBytesMax } = room;
  return (
    `The memory limit for watches is reached: all clients together use ${mib(watchBytes)} of ` +
    `${mib(watchBytesMax)} at ${server}, and one client may use ${mib(clientWatchBytesMax)}; ` +
    'remove watches, or raise picket.watches.bytesMax there.'
  );
}

export const ROOM: Command = {
  name: 'room',
  usage: '',
  letters: '',
  operandsMin: 0,
  operandsMax: 0,
  async run({ client, out }) {
    await client.connect();
    const { server } = client;
    const room = await queryMemoryUsage(server);
    if (room === null)
      throw new CliError(`${server} does not report its memory use: it is not a Picket server`);
    const { leader, isLeader, treeBytes, treeBytesMax, watchBytes, watchBytesMax } = room;
    const limit = isLeader ? ` of ${mib(treeBytesMax)}` : `; ${leader} enforces the limit`;
    out(`znodes: ${mib(treeBytes)}${limit} (picket.tree.bytesMax)`);
    out(`watches: ${mib(watchBytes)} of ${mib(watchBytesMax)} (picket.watches.bytesMax)`);
  },
};

async function queryMemoryUsage(server: string | undefined): Promise<MemoryUsage | null> {
  if (server === undefined) return null;
  const colon = server.lastIndexOf(':');
  const host = server.slice(0, colon).replace(/^\[|\]$/g, '');
  const port = Number(server.slice(colon + 1));
  return parseMemoryUsage(
    await sendFourLetterWord('room', { host, port, timeoutMs: TIMEOUT_MS }),
    server,
  );
}

/** Small sizes are printed in bytes, because tests use small limits. */
function mib(bytes: number): string {
  return bytes < MIB ? `${bytes} bytes` : `${(bytes / MIB).toFixed(1)} MiB`;
}
