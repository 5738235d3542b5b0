/** Failure detection between servers and duplicate ids, in virtual time with default timeouts. */
import assert from 'node:assert/strict';
import { it, mock } from 'node:test';
import { parseServerStats } from '../../node/core/boards/server-stats.ts';
import { Boards } from './boards.ts';
import { type LinkFault, PHASES } from './link-faults.ts';
import { generateLinkPlan } from './link-plans.ts';
import { run } from './run.ts';
import type { SimBoard } from './world/sim-board.ts';

/** Runs a plan with this one fault. checkers/recovery.ts enforces the time limits. */
async function assertRecovers(fault: LinkFault, forMs: number): Promise<void> {
  const faults = [{ ...fault, atMs: 1500, forMs }];
  const planOverrides = { participants: 3, observers: 1, clients: 1, durationMs: forMs + 7500 };
  const result = await run({ ...generateLinkPlan(1), ...planOverrides, faults }, { linesMax: 60 });
  assert.equal(result.violation, null, result.trace.join('\n'));
  assert.equal(result.faults.get(fault.kind), 1);
}

for (const phase of PHASES) {
  it(`a leader serves within 3 s after an outage that began in ${phase}`, () =>
    assertRecovers({ kind: 'outage', phase, afterMs: 0, silences: 'all' }, 7000));

  it(`a leader that freezes in ${phase} is replaced within 2 s`, () =>
    assertRecovers({ kind: 'freezeLeader', phase, afterMs: phase === 'election' ? 2 : 0 }, 2500));
}

it('a leader serves within 3 s after an outage of a minute', () =>
  assertRecovers({ kind: 'outage', phase: 'broadcast', afterMs: 0, silences: 'all' }, 60_000));

it('a silent quorum connection is detected while the election connections work', () =>
  assertRecovers({ kind: 'outage', phase: 'synchronization', afterMs: 0, silences: 'quorum' }, 1));

it('a follower that freezes in synchronization does not hold up the other two', () =>
  assertRecovers({ kind: 'freezeFollower' }, 2500));

for (const target of [1, 2, 3]) {
  for (const killsOriginal of [false, true]) {
    const original = killsOriginal ? 'is killed' : 'is not disturbed';
    it(`a copy of server ${target} is reported, and the original ${original}`, () =>
      assertRecovers({ kind: 'clone', target, killsOriginal }, 4500));
  }
}

async function until(boards: Boards, condition: () => boolean, limitMs = 20_000): Promise<void> {
  const { time } = boards.ensemble;
  const endMs = time.nowMs + limitMs;
  while (!condition()) {
    assert.ok(time.runNext(endMs), `not within ${limitMs} ms`);
    await null;
  }
}

async function startEnsemble(): Promise<[Boards, SimBoard, SimBoard, SimBoard]> {
  const boards = new Boards(3);
  const { ensemble } = boards;
  for (const board of ensemble.boards) board.start();
  await boards.runFor(1000);
  assert.equal(ensemble.leader?.sid, 3);
  return [boards, ensemble.board(1), ensemble.board(2), ensemble.board(3)];
}

function isSynchronizing({ peer }: SimBoard): boolean {
  return [...(peer?.peer.leading?.learners ?? [])].some(({ phase }) => phase === 'syncing');
}

it('followers of a healthy ensemble send each other nothing', async () => {
  const [boards, one, two] = await startEnsemble();
  const { network } = boards.ensemble;
  network.cut(one.host, two.host);
  network.cut(two.host, one.host);
  let sent = 0;
  network.onSent = (host) => {
    if (host === one.host) sent += 1;
  };
  await boards.runFor(10_000);
  // A heartbeat response every 150 ms, and a few board reports.
  assert.ok(sent >= 60 && sent < 80, `${sent} packets`);
});

for (const outageMs of [2500, 2750, 3000, 3250]) {
  it(`a leader serves within half a second after an outage of ${outageMs} ms`, async () => {
    const [boards, ...servers] = await startEnsemble();
    const { network } = boards.ensemble;
    const hosts = servers.map(({ host }) => host);
    for (const from of hosts) for (const to of hosts) network.cut(from, to);
    network.silence(hosts, null);
    await boards.runFor(outageMs);
    network.healAll();
    await until(boards, () => servers.filter(({ isServing }) => isServing).length >= 2, 500);
    // The third may have been elected too, with a vote that no longer holds.
    await until(boards, () => servers.every(({ isServing }) => isServing), 1000);
  });
}

for (const how of ['whose disk is slow', 'whose process stalls'] as const) {
  it(`the leader waits for a follower ${how} in synchronization`, async () => {
    const [boards, one, two, three] = await startEnsemble();
    three.kill();
    await until(boards, () => isSynchronizing(two));
    const leader = two.peer?.peer.leading;
    if (how === 'whose disk is slow') one.drive.stall(8000);
    else one.freeze(true);
    await boards.runFor(8000);
    one.thaw();
    await until(boards, () => one.isServing);
    assert.equal(two.peer?.peer.leading, leader, 'there was no further election');
  });
}

it('a follower eventually joins a leader that stalls in every synchronization', async () => {
  const [boards, one, two, three] = await startEnsemble();
  three.kill();
  for (let stalls = 0; !one.isServing; stalls += 1) {
    assert.ok(stalls < 5);
    await until(boards, () => one.isServing || isSynchronizing(two));
    if (one.isServing) break;
    two.freeze(true);
    await boards.runFor(1500);
    two.thaw();
    await boards.runFor(0);
    await until(boards, () => !isSynchronizing(two));
  }
});

it('a server at a new address may follow, until the original is back', async () => {
  const [boards, one, two, three] = await startEnsemble();
  three.cutPower();
  const movedBoard = three.copyTo('10.0.2.3');
  movedBoard.start();
  await until(boards, () => movedBoard.isServing);
  await boards.runFor(40_000);
  const conflict = { sid: 3, configured: '10.0.0.3:3888', from: '10.0.2.3:3888' };
  assert.deepEqual(one.peer?.idConflicts, [{ ...conflict, isDuplicate: false }]);
  assert.equal(two.peer?.role, 'leading');

  three.start();
  await boards.runFor(3000);
  assert.deepEqual([three.isServing, movedBoard.isServing], [true, false]);
  assert.deepEqual(one.peer?.idConflicts, [{ ...conflict, isDuplicate: true }]);

  movedBoard.cutPower();
  await boards.runFor(20_000);
  assert.deepEqual(one.peer?.idConflicts, []);
});

it('a copy does not replace an original that is briefly frozen', async () => {
  const [boards, one, two] = await startEnsemble();
  two.freeze();
  two.copyTo('10.0.2.2').start();
  const step = mock.method(one.peer?.peer ?? assert.fail(), 'step');
  await boards.runFor(4000);
  const inputs = step.mock.calls.map(({ arguments: [, input] }) => input.type);
  assert.ok(!inputs.includes('notification') && !inputs.includes('electionLink'));
});

it('a copy that finds the quorum port does not displace the follower', async () => {
  const [boards, one, , three] = await startEnsemble();
  const copy = one.copyTo('10.0.2.1');
  copy.start();
  await boards.runFor(500);
  // Simulate notifications from the other two that name the leader.
  const vote = { leader: 3, zxid: 0, peerEpoch: 1, electionEpoch: 1, version: 2, config: '' };
  const runtime = copy.peer as unknown as { step(input: object): void };
  runtime.step({ type: 'notification', from: 2, notification: { ...vote, state: 1 } });
  runtime.step({ type: 'notification', from: 3, notification: { ...vote, state: 2 } });
  assert.equal(copy.peer?.peer.leaderSid, three.sid);
  await boards.runFor(1000);
  assert.ok(!copy.isServing);
  assert.ok((one.peer?.roleMs ?? 0) > 1500);
});

it('a leader that pauses within a fixed heartbeat timeout passes the port test', async () => {
  const boards = new Boards(3, ['picket.heartbeat.limitMs=60000', 'syncLimit=30']);
  const { ensemble } = boards;
  for (const board of ensemble.boards) {
    board.stats = parseServerStats({ version: '1' });
    board.start();
  }
  await boards.runFor(1000);
  const leader = ensemble.leader ?? assert.fail();
  // A leader that fails the test is replaced only while a member is absent.
  ensemble.board(1).kill();
  for (let pause = 0; pause < 10; pause += 1) {
    leader.freeze();
    await boards.runFor(8000);
    leader.thaw();
    await boards.runFor(600);
  }
  assert.equal(leader.peer?.peer.epoch, 1);
});
