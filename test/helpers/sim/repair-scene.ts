/** Simulated servers with `picket.repair` and some data, whose files a test damages by hand. */
import assert from 'node:assert/strict';
import { crc32 } from 'node:zlib';
import { formatServerLine } from '../../../node/core/zab/membership/server-line.ts';
import { SimEnsemble, serverOf } from '../../sim/ensemble.ts';
import { generatePlan } from '../../sim/plan.ts';
import type { SimBoard } from '../../sim/world/sim-board.ts';
import { SimCrash } from '../storage/sim-disk.ts';

export const JOURNAL = '/log/journal';
export const SNAPSHOTS = '/data/snapshots';

export class RepairScene extends SimEnsemble {
  private constructor(config: readonly string[], observers: number, seed: number) {
    const timing = { tickTimeMs: 500, lateOneIn: 0, delayMaxMs: 1, diskLatencyMaxMs: 1 };
    const sizes = { segmentBytes: 65_536, snapshotLogBytesMin: 50_000, historyEntriesMax: 2 };
    const parts = { participants: 3, observers, publishes: false, hasHosts: false };
    super({
      plan: { ...generatePlan(1), ...timing, ...sizes, ...parts, seed, faults: [], vanishes: true },
      config: ['picket.repair=true', 'dataLogDir=/log', ...config],
      linesMax: 40,
      echo: null,
      onStarted: () => undefined,
      onHalted: () => undefined,
      hooks: () => ({}),
    });
  }

  /** Server 3 leads. Every server has snapshots and several segments. */
  static async start(config: readonly string[] = [], observers = 0, seed = 1) {
    const scene = new RepairScene(config, observers, seed);
    for (const board of scene.boards) board.start();
    await scene.runUntil(() => scene.boards.every((it) => it.isServing && it.hasSettledId));
    for (let left = 36; left >= 0; left -= 1) {
      scene.leader?.peer?.leaderService?.setDataIfEmpty('/', Buffer.from(left > 0 ? '' : 'kept'));
      const applied = () => scene.board(1).peer?.replica.tree.lastZxid;
      const before = applied();
      await scene.runUntil(() => applied() !== before);
    }
    await scene.runFor(200);
    assert.equal(scene.leader?.sid, 3);
    assert.ok(listFiles(scene.board(1), /\.seg$/).length > 1);
    return scene;
  }

  async runUntil(isDone: () => boolean): Promise<void> {
    await this.runFor(30_000, isDone);
    assert.ok(isDone(), `never true: ${isDone}\n${this.log.lines.join('\n')}`);
  }

  async runFor(durationMs: number, isDone = () => false): Promise<void> {
    const endMs = this.time.nowMs + durationMs;
    try {
      do {
        // A server opens its ports through promises, which must settle before time advances.
        if (this.boards.some(isStarting)) await new Promise(setImmediate);
      } while (!isDone() && this.time.runNext(endMs));
    } catch (error) {
      if (!(error instanceof SimCrash)) throw error;
    }
  }

  async awaitRepair(board: SimBoard): Promise<void> {
    await this.runUntil(() => board.isServing && board.peer?.dataStatus.state === 'intact');
    assert.ok(board.hasVote);
    assert.equal(Buffer.from(board.peer?.replica.tree.get('/')?.data ?? []).toString(), 'kept');
    assert.deepEqual(listFiles(board, /\/repair$/), []);
  }

  /** Starts a damaged server, and kills it when it has an empty journal. */
  async interruptRepair(board: SimBoard): Promise<void> {
    board.start();
    await this.runUntil(() => board.peer?.dataStatus.state === 'repairing');
    board.kill();
  }

  async setVoters(voters: readonly number[]): Promise<void> {
    const lines = this.boards.map(({ sid }) => {
      const server = serverOf(sid, voters.includes(sid) ? 'participant' : 'observer');
      return `server.${sid}=${formatServerLine(server)}`;
    });
    this.leader?.peer?.leaderService?.reconfigure(lines, -1, assert.ok);
    await this.runFor(500);
  }

  /** Cuts the power, and flips a byte in the first record of each segment and in the end mark. */
  damage(sid: number): SimBoard {
    const board = this.board(sid);
    board.cutPower();
    for (const file of listFiles(board, /\.seg$/)) flipByte(board, file, 4100);
    // With the mark, the start might prove that it needs none of these records.
    for (const file of listFiles(board, /\/0+\.start$/)) flipByte(board, file, 10);
    return board;
  }
}

function isStarting({ peer }: SimBoard): boolean {
  return peer?.role === 'looking' && peer.waitReason === null;
}

export function listFiles({ drive }: SimBoard, pattern: RegExp): string[] {
  return ['/data', JOURNAL, SNAPSHOTS]
    .flatMap((directory) => drive.disk.listSync(directory).map((name) => `${directory}/${name}`))
    .filter((file) => pattern.test(file));
}

/** Each matching file's checksum and path. */
export function fingerprint(board: SimBoard, pattern = /(?<!\.tmp)$/): string[] {
  return listFiles(board, pattern).map((file) => `${crc32(board.drive.disk.peek(file))} ${file}`);
}

export function flipByte({ drive }: SimBoard, file: string, offset: number): void {
  const bytes = Buffer.from(drive.disk.peek(file));
  bytes.writeUInt8(bytes.readUInt8(offset) ^ 1, offset);
  drive.disk.poke(file, bytes);
}
