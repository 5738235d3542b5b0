/**
 * Damages each region of each file of a data directory in turn, and starts the real server on it.
 * A server that serves has every acknowledged write, and one that does not has reported damage to
 * something that it needs. A member starts beside a server that lacks the last writes, so its own
 * disk is their only source.
 */
import assert from 'node:assert/strict';
import { test } from 'node:test';
import { Prng } from '../../../node/core/prng.ts';
import { OpCode } from '../../../node/core/request/op-code.ts';
import { OPEN_ACL_UNSAFE } from '../../../node/core/tree/acl/acl.ts';
import type { SimDisk } from '../../helpers/storage/sim-disk.ts';
import { Boards } from '../boards.ts';
import type { SimClient } from '../world/sim-client.ts';
import { type Damage, listDamage, listFiles } from './regions.ts';

/** The manual's limits on the age of a write that damage can erase unnoticed after a kill. */
const IDLE_WINDOW_MS = 4000;
const BUSY_WINDOW_MS = 61_000;
const CONFIG = ['picket.journal.segmentBytes=262144', 'picket.journal.packing=false'];
const STOPS = ['a clean stop', 'a kill', 'a kill during writes'] as const;

interface Stopped {
  readonly servers: number;
  /** The disks of the servers that start again. The first one gets the damage. */
  readonly disks: readonly SimDisk[];
  /** The znodes that must survive. */
  readonly paths: readonly string[];
}

class Trial extends Boards {
  readonly one = this.ensemble.board(1);
  readonly written: { readonly path: string; readonly atMs: number }[] = [];
  private readonly prng = new Prng(1);

  async until(condition: () => boolean, limitMs: number): Promise<boolean> {
    for (let ms = 0; ms < limitMs && !condition(); ms += 50) await this.runFor(50);
    return condition();
  }

  async write(client: SimClient, bytes: number): Promise<void> {
    const path = `/${this.written.length}`;
    const data = Uint8Array.from({ length: bytes }, () => this.prng.below(256));
    const znode = { path, data, acl: OPEN_ACL_UNSAFE, flags: 0, ttlMs: 0 };
    const operation = client.request({ type: OpCode.create, ...znode });
    assert.ok(await this.until(() => operation?.outcome.type === 'ok', 5000), path);
    this.written.push({ path, atMs: this.ensemble.time.nowMs });
  }

  count(suffix: string): number {
    return listFiles(this.one.drive.disk).filter((it) => it.endsWith(suffix)).length;
  }
}

export function testDamage(isSelected: (damage: Damage, index: number) => boolean): void {
  for (const servers of [1, 3]) {
    for (const stop of STOPS) {
      test(`${servers === 1 ? 'alone' : 'as a member'}, after ${stop}`, async (t) => {
        const stopped = await writeAndStop(servers, stop);
        const [disk = assert.fail()] = stopped.disks;
        assert.deepEqual(await start(stopped, null), {
          isServing: true,
          problem: null,
          reports: [],
        });
        const cases = listDamage(disk).filter(isSelected);
        const problems: string[] = [];
        let refusals = 0;
        for (const damage of cases) {
          const { isServing, problem } = await start(stopped, damage);
          if (!isServing) refusals += 1;
          if (problem !== null) problems.push(`${damage.name}: ${problem}`);
        }
        t.diagnostic(`${cases.length} cases, ${refusals} refusals`);
        assert.equal(problems.length, 0, problems.join('\n'));
        assert.ok(refusals > 0 && refusals < cases.length);
      });
    }
  }
}

async function writeAndStop(servers: number, stop: (typeof STOPS)[number]): Promise<Stopped> {
  const trial = new Trial(servers, CONFIG);
  const { boards, time } = trial.ensemble;
  for (const board of boards) board.start();
  await trial.runFor(2000);
  const client = trial.client(1);
  await trial.until(() => client.isConnected, 1000);
  // This leaves segments that only the older snapshot needs, and a recycled one at the end.
  while (trial.count('.snap') < 2 || trial.count('.seg') < 3) await trial.write(client, 15_000);
  boards[1]?.kill();
  const isWriting = stop === 'a kill during writes';
  for (let index = 0; index < (isWriting ? 75 : 15); index += 1) {
    if (isWriting) await trial.runFor(1000);
    await trial.write(client, 100);
  }
  if (stop === 'a kill') await trial.runFor(IDLE_WINDOW_MS);
  const safeMs = time.nowMs - (isWriting ? BUSY_WINDOW_MS : 0);
  if (stop === 'a clean stop') trial.one.stop();
  else trial.one.kill();
  assert.ok(await trial.until(() => !trial.one.isRunning, 5000));
  const disks = boards.slice(0, 2).map(({ drive }) => drive.disk);
  const paths = trial.written.filter(({ atMs }) => atMs <= safeMs).map(({ path }) => path);
  return { servers, disks, paths };
}

async function start({ servers, disks, paths }: Stopped, damage: Damage | null) {
  const trial = new Trial(servers, CONFIG);
  const { one, ensemble } = trial;
  const reports: string[] = [];
  ensemble.log.onLine = (line) => {
    if (/damaged/.test(line)) reports.push(line);
  };
  const boards = disks.map((disk, index) => {
    const board = ensemble.board(index + 1);
    board.drive.disk.restore(disk);
    return board;
  });
  if (damage !== null) one.drive.disk.poke(damage.file, damage.content());
  for (const board of boards) board.start();
  await trial.until(() => !one.isRunning || boards.every((it) => it.isServing), 10_000);
  const { isServing } = one;
  const lost = paths.filter((path) => one.peer?.replica.tree.get(path) === undefined);
  const state = one.lastHalt?.reason ?? one.peer?.waitReason;
  let problem: string | null = null;
  if (isServing && lost.length > 0) problem = `serves without ${lost.join(', ')}`;
  else if (!isServing && reports.length === 0) problem = `reports no damage: ${state}`;
  else if (!isServing && damage?.isNeeded !== true) problem = `lacks nothing, but: ${state}`;
  return { isServing, problem, reports };
}
