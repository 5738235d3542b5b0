/** A server that can never complete its copy of the leader's snapshot, in virtual time. */
import assert from 'node:assert/strict';
import { test } from 'node:test';
import { Boards } from './boards.ts';

/** Fewer heartbeats make simulated time cheaper. */
const CONFIG = ['picket.heartbeat.intervalMs=500', 'picket.heartbeat.limitMs=2000'];

for (const lostSid of [2, 3]) {
  test(`it tries ever less often, but at once if server ${lostSid} fails`, async () => {
    const boards = new Boards(3, CONFIG);
    const { ensemble } = boards;
    for (const board of ensemble.boards) board.start();
    await boards.runFor(5000);
    const peer = ensemble.board(1).peer ?? assert.fail();
    const step = peer.peer.step.bind(peer.peer);
    const startsMs: number[] = [];
    let isBroken = true;
    peer.peer.step = (nowMs, input) => {
      if (!isBroken || input.type !== 'snapshotInstalled') return step(nowMs, input);
      startsMs.push(nowMs);
      return step(nowMs, { type: 'resign', reason: 'the leader has given up' });
    };
    Object.assign(peer.peer, { wantsSnapshot: true, learner: null });
    peer.step({ type: 'resign', reason: 'test' });
    await boards.runFor(130_000);
    const [firstMs = 0, secondMs = Number.POSITIVE_INFINITY] = startsMs;
    assert.ok(secondMs - firstMs < 500, 'a single failure delays nothing');
    assert.ok(startsMs.length >= 5 && startsMs.length <= 8, `${startsMs.length} snapshots`);

    isBroken = false;
    ensemble.board(lostSid).kill();
    await boards.runFor(5000);
    assert.ok(ensemble.board(1).isServing);
  });
}
