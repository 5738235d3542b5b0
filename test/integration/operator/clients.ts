/**
 * A writer and a lock contender for each board, and the checks on what they saw. They use only
 * their own board, and start afresh after an error, so they also write to any second ensemble.
 */
import { setTimeout as delay } from 'node:timers/promises';
import { type Client, connect, isError, type Lock } from '../../../node/client/library/index.ts';
import { formatZxid, type Zxid } from '../../../node/core/zxid.ts';
import { Violation } from '../../../node/tools/lab/checkers/violation.ts';
import { checkHolds } from '../library/recipes/checkers.ts';
import type { Hold } from '../library/recipes/history.ts';
import { type Board, PORTS, SESSION_TIMEOUT_MS } from './board.ts';

const PAUSE_MS = 250;

export interface Write {
  readonly name: string;
  readonly sid: number;
  readonly zxid: Zxid;
  readonly sentMs: number;
}

export class Clients {
  /** In the order of their acknowledgments. */
  readonly writes: Write[] = [];
  readonly holds: Hold[] = [];
  /** Boards that no client connects to. */
  readonly avoided = new Set<Board>();
  /** The writes that a confirmed restore or recovery has discarded. */
  discarded = new Set<Write>();
  violation: Violation | undefined;
  private readonly locks = new Set<Lock>();
  private latest: Write | undefined;
  private serial = 0;

  /** The clients work until the process exits. */
  constructor(boards: readonly Board[]) {
    for (const board of boards) {
      void this.repeat(board, (client) => this.write(client, board));
      void this.repeat(board, (client) =>
        client.lock('/lock', { timeoutMs: SESSION_TIMEOUT_MS }, (lock) => this.hold(lock, board)),
      );
    }
  }

  get isLockHeld(): boolean {
    return [...this.locks].some((lock) => lock.isHeld);
  }

  hasWritten(board: Board, sinceMs: number): boolean {
    return this.writes.some(({ sid, sentMs }) => sid === board.sid && sentMs > sinceMs);
  }

  /** Returns to the state at `zxid`, at which `earlier` had been discarded. */
  discardAfter(zxid: Zxid, earlier = this.discarded): void {
    this.discarded = new Set([...earlier, ...this.writes.filter((it) => it.zxid > zxid)]);
  }

  checkLocks(): void {
    for (const text of checkHolds(this.holds)) throw new Violation('lock', text);
  }

  /** Compares a server's tree with the acknowledged writes. False if it cannot be read now. */
  async checkTree(board: Board): Promise<boolean> {
    const writes = [...this.writes];
    const children = await withClient(board, (client) => client.children('/', { sync: true }));
    if (children === undefined) return false;
    const names = new Set(children);
    const wrong = writes.find((write) => names.has(write.name) === this.discarded.has(write));
    if (wrong === undefined) return true;
    const problem = names.has(wrong.name) ? 'still has the discarded' : 'lacks';
    throw new Violation('durability', `server ${board.sid} ${problem} ${describe(wrong)}`);
  }

  private async repeat(board: Board, work: (client: Client) => Promise<void>): Promise<never> {
    const isUsable = () => board.isRunning && !this.avoided.has(board);
    for (;;) {
      // Paces the workload. No check waits on this.
      await delay(PAUSE_MS);
      if (!isUsable()) continue;
      await withClient(board, async (client) => {
        while (isUsable()) await work(client).then(() => delay(PAUSE_MS));
      });
    }
  }

  private async write(client: Client, { sid }: Board): Promise<void> {
    this.serial += 1;
    const [name, earlier, sentMs] = [`w${this.serial}`, this.latest, performance.now()];
    const { stat } = await client.create(`/${name}`, '');
    const write = { name, sid, zxid: stat.czxid, sentMs };
    this.writes.push(write);
    if (write.zxid > (this.latest?.zxid ?? 0)) this.latest = write;
    // Two ensembles number their writes independently, so one of them soon falls behind.
    if (earlier !== undefined && write.zxid <= earlier.zxid) {
      const text = `${describe(write)} was sent after ${describe(earlier)}`;
      this.violation ??= new Violation('one history', text);
    }
  }

  private async hold(lock: Lock, { sid }: Board): Promise<void> {
    const startMs = performance.now();
    if (!lock.isHeld) return;
    const hold: Hold = {
      ...{ lock: 'exclusive', worker: `board ${sid}`, isShared: false, token: lock.token },
      ...{ startMs, heldUntilMs: startMs, abortedAtMs: startMs },
      ...{ wasPaused: false, writeZxids: [], wasFenced: false },
    };
    this.holds.push(hold);
    this.locks.add(lock);
    await delay(PAUSE_MS);
    const endMs = performance.now();
    if (lock.isHeld) hold.heldUntilMs = endMs;
    this.locks.delete(lock);
  }
}

/** Runs `work` in a new session on one server. Undefined if a request fails. */
export async function withClient<T>(
  board: Board,
  work: (client: Client) => Promise<T>,
): Promise<T | undefined> {
  let client: Client | undefined;
  try {
    client = await connect(`${board.host}:${PORTS.client}`, {
      sessionTimeoutMs: SESSION_TIMEOUT_MS,
      timeoutMs: SESSION_TIMEOUT_MS / 2,
      learnServers: false,
      onError: () => undefined,
    });
    return await work(client);
  } catch (error) {
    if (!isError(error)) throw error;
    return undefined;
  } finally {
    client?.close().catch(() => undefined);
  }
}

function describe({ name, sid, zxid }: Write): string {
  return `/${name} (acknowledged by server ${sid} as ${formatZxid(zxid)})`;
}
