/**
 * The lifetime of a TTL znode on complete servers, across clock jumps, leader changes and power
 * cuts. It must live for at least its TTL, and not much longer.
 */
import assert from 'node:assert/strict';
import { test } from 'node:test';
import { OpCode } from '../../node/core/request/op-code.ts';
import { CreateMode, type Request } from '../../node/core/request/requests.ts';
import { OPEN_ACL_UNSAFE } from '../../node/core/tree/acl/acl.ts';
import { Boards } from '../sim/boards.ts';
import type { SimBoard } from '../sim/world/sim-board.ts';
import type { SimClient } from '../sim/world/sim-client.ts';

const SECOND = 1000;
const HOUR = 3600 * SECOND;
const YEAR = 365 * 24 * HOUR;

/** Allows for the one-second check interval, the proposal, and clock drift. */
const TOLERANCE_MS = 3 * SECOND;

/** A TTL znode, observed on its client's server. */
class Lease {
  private readonly boards: Boards;
  private readonly client: SimClient;
  private readonly board: SimBoard;
  private readonly sinceMs: number;

  constructor(boards: Boards, client: SimClient, sid: number, ttlMs: number) {
    this.boards = boards;
    this.client = client;
    this.board = boards.ensemble.board(sid);
    this.sinceMs = boards.ensemble.time.nowMs;
    const flags = CreateMode.persistentWithTtl;
    const acl = OPEN_ACL_UNSAFE;
    this.send({ type: OpCode.createTtl, path: '/lease', data: null, acl, flags, ttlMs });
  }

  get exists(): boolean {
    return this.board.peer?.replica.tree.get('/lease') !== undefined;
  }

  get ageMs(): number {
    return this.boards.ensemble.time.nowMs - this.sinceMs;
  }

  renew(): void {
    this.send({ type: OpCode.setData, path: '/lease', data: null, version: -1 });
  }

  /** Advances time to `ageMs` and asserts that the znode still exists. */
  async assertExistsAt(ageMs: number): Promise<void> {
    await this.boards.runFor(ageMs - this.ageMs);
    assert.ok(this.exists, `the znode exists after ${ageMs} ms`);
  }

  async assertDeletedBy(ageMs: number): Promise<void> {
    await this.boards.runFor(ageMs - this.ageMs);
    assert.ok(!this.exists, `the znode is deleted after ${ageMs} ms`);
  }

  private send(request: Request): void {
    assert.ok(this.client.request(request) !== null, 'the client is connected');
  }
}

async function start(count: number): Promise<{ boards: Boards; client: SimClient }> {
  const boards = new Boards(count);
  for (const board of boards.ensemble.boards) board.start();
  const client = boards.client(1);
  await boards.runFor(5 * SECOND);
  return { boards, client };
}

test('a clock jump in either direction does not shorten or extend a TTL', async () => {
  const cases = [
    { count: 1, offsetMs: 50 * YEAR },
    { count: 1, offsetMs: -2 * HOUR },
    { count: 3, offsetMs: 2 * HOUR },
    { count: 3, offsetMs: -50 * YEAR },
  ];
  for (const { count, offsetMs } of cases) {
    const { boards, client } = await start(count);
    const lease = new Lease(boards, client, 1, 30 * SECOND);
    await lease.assertExistsAt(10 * SECOND);
    for (const board of boards.ensemble.boards) board.jumpClock(offsetMs);
    await lease.assertExistsAt(20 * SECOND);
    lease.renew();
    for (const board of boards.ensemble.boards) board.jumpClock(-offsetMs);
    await lease.assertExistsAt(50 * SECOND);
    await lease.assertDeletedBy(50 * SECOND + TOLERANCE_MS);
  }
});

test('a TTL is unaffected when a board boots in 1970 and gets the date later', async () => {
  const boards = new Boards(1);
  const board = boards.ensemble.board(1);
  const todayMs = board.clock.wallMs();
  board.jumpClock(-todayMs);
  board.start();
  const client = boards.client(1);
  await boards.runFor(5 * SECOND);
  const lease = new Lease(boards, client, 1, 60 * SECOND);
  await lease.assertExistsAt(10 * SECOND);
  board.jumpClock(todayMs);
  await lease.assertExistsAt(60 * SECOND);
  await lease.assertDeletedBy(60 * SECOND + TOLERANCE_MS);
});

test('leader changes do not extend a TTL', async () => {
  const { boards, client } = await start(3);
  const { ensemble } = boards;
  const lease = new Lease(boards, client, 1, 120 * SECOND);
  const leaders = new Set<number>();
  for (let change = 1; change <= 5; change += 1) {
    await lease.assertExistsAt(change * 20 * SECOND);
    const { leader } = ensemble;
    assert.ok(leader !== undefined);
    leaders.add(leader.sid);
    leader.jumpClock(change * YEAR);
    leader.transferLeadership();
  }
  assert.ok(leaders.size >= 2, `led by ${[...leaders]}`);
  await lease.assertExistsAt(119 * SECOND);
  await lease.assertDeletedBy(125 * SECOND);
});

test('a TTL longer than a day expires on a board that is switched off every night', async () => {
  const { boards, client } = await start(1);
  const board = boards.ensemble.board(1);
  const dayMs = 100 * SECOND;
  const nightMs = 50 * SECOND;
  const lease = new Lease(boards, client, 1, 3.5 * dayMs);
  for (let day = 1; day <= 3; day += 1) {
    await lease.assertExistsAt(day * dayMs + (day - 1) * nightMs);
    board.stop();
    await boards.runFor(nightMs);
    assert.equal(board.isRunning, false);
    board.jumpClock(day === 2 ? -YEAR : YEAR);
    board.start();
  }
  await lease.assertExistsAt(3.5 * dayMs + 3 * nightMs - SECOND);
  // After each start, the server needs a moment before it serves.
  await lease.assertDeletedBy(3.5 * dayMs + 3 * nightMs + 3 * SECOND + TOLERANCE_MS);
});

test('a power cut extends a TTL by at most the uptime since its age was last saved', async () => {
  const { boards, client } = await start(1);
  const board = boards.ensemble.board(1);
  const lease = new Lease(boards, client, 1, 200 * SECOND);
  for (let cut = 1; cut <= 2; cut += 1) {
    await lease.assertExistsAt(cut * 60 * SECOND);
    board.cutPower();
    board.start();
  }
  await lease.assertExistsAt(199 * SECOND);
  // The server saves znode ages after 10, 20 and 40 seconds, so each cut loses about 20 seconds.
  await lease.assertDeletedBy(200 * SECOND + 2 * 25 * SECOND + TOLERANCE_MS);
});
