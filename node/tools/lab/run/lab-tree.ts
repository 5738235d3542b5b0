/** Reads and removes the subtree that the lab's clients write to, and grows the tree. */
import { randomBytes } from 'node:crypto';
import { hasCode, ZooKeeperError } from '../../../client/session/client-error.ts';
import { formatHostPort } from '../../../client/session/connect-string.ts';
import { type DataAndStat, ZooKeeperClient } from '../../../client/session/zookeeper-client.ts';
import { ErrorCode } from '../../../core/request/error-code.ts';
import { CreateMode } from '../../../core/request/requests.ts';
import type { Board } from '../boards/boards.ts';

/** On real boards, the lab writes only under this znode. */
export const LAB_ZNODE = '/picket-lab';

const SESSION_TIMEOUT_MS = 10_000;
const IN_FLIGHT_MAX = 200;
const FILLER_ZNODE = '/picket-lab-filler';
const FILLER_BYTES = 20_000;
const FILLERS_IN_FLIGHT = 10;

/** Indexed by path, with parents before their children. */
export type Znodes = ReadonlyMap<string, DataAndStat>;

export function addressOf({ client }: Board): string {
  return formatHostPort(client);
}

/** Reads the subtree after a sync. Null if the board does not respond. */
export function readTree(board: Board, root: string, signal: AbortSignal): Promise<Znodes | null> {
  return withClient([board], signal, (client) => readZnodes(client, root));
}

/** Whether the board can open a session, which requires a commit. */
export function canOpenSession(board: Board, signal: AbortSignal): Promise<true | null> {
  return withClient([board], signal, async () => true as const);
}

/** Deletes or empties the lab's znode. Null if the boards do not respond or return an error. */
export function resetLabTree(
  boards: readonly Board[],
  to: 'absent' | 'empty',
  signal: AbortSignal,
): Promise<true | null> {
  return withClient(boards, signal, async (client) => {
    const paths = [...(await readZnodes(client, LAB_ZNODE)).keys()].reverse();
    await forEachPath(paths, (path) => client.delete(path));
    if (to === 'empty') await client.create(LAB_ZNODE, '');
    return true as const;
  });
}

/**
 * Adds znodes with incompressible values until they hold `bytes`. Null if the boards do not respond
 * or refuse a write; another call continues the work.
 */
export function growTree(
  boards: readonly Board[],
  bytes: number,
  signal: AbortSignal,
): Promise<true | null> {
  return withClient(boards, signal, async (client) => {
    await client.sync('/');
    const parent = await client.exists(FILLER_ZNODE);
    if (parent === null) await client.create(FILLER_ZNODE, '');
    let count = parent?.numChildren ?? 0;
    const fill = async (): Promise<void> => {
      while (count * FILLER_BYTES < bytes) {
        count += 1;
        await client.create(`${FILLER_ZNODE}/n`, randomBytes(FILLER_BYTES), {
          flags: CreateMode.persistentSequential,
        });
      }
    };
    await Promise.all(Array.from({ length: FILLERS_IN_FLIGHT }, fill));
    return true as const;
  });
}

async function readZnodes(client: ZooKeeperClient, root: string): Promise<Znodes> {
  await client.sync('/');
  const znodes = new Map<string, DataAndStat>();
  const paths = [root];
  await forEachPath(paths, async (path) => {
    if (path === '/zookeeper') return;
    const znode = await client.getData(path);
    znodes.set(path, znode);
    if (znode.stat.numChildren === 0) return;
    for (const name of await client.getChildren(path))
      paths.push(`${path === '/' ? '' : path}/${name}`);
  });
  return znodes;
}

/** Consumes `paths`; `visit` may append to it. Ignores ephemeral znodes that have disappeared. */
async function forEachPath(paths: string[], visit: (path: string) => Promise<void>): Promise<void> {
  const ignoreNoNode = (error: unknown): void => {
    if (!hasCode(error, ErrorCode.noNode)) throw error;
  };
  while (paths.length > 0)
    await Promise.all(
      paths.splice(0, IN_FLIGHT_MAX).map((path) => visit(path).catch(ignoreNoNode)),
    );
}

async function withClient<T>(
  boards: readonly Board[],
  signal: AbortSignal,
  use: (client: ZooKeeperClient) => Promise<T>,
): Promise<T | null> {
  const client = new ZooKeeperClient({
    connectString: boards.map(addressOf).join(),
    dial: boards[0]?.client.dial,
    sessionTimeoutMs: SESSION_TIMEOUT_MS,
  });
  const close = (): Promise<void> => client.close();
  signal.addEventListener('abort', close);
  try {
    await client.connect();
    return await use(client);
  } catch (error) {
    if (error instanceof ZooKeeperError) return null;
    throw error;
  } finally {
    signal.removeEventListener('abort', close);
    await close();
  }
}
