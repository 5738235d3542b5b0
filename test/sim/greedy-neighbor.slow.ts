/** One client pipelines 10 MB over links of 4 Mbit/s, in virtual time. */
import assert from 'node:assert/strict';
import { test } from 'node:test';
import { OpCode } from '../../node/core/request/op-code.ts';
import { Boards } from './boards.ts';

const SET = { type: OpCode.setData, path: '/', data: null, version: -1 } as const;

for (const [role, sid] of Object.entries({ follower: 1, leader: 3 })) {
  test(`renewals and writes do not wait for a neighbor's backlog on the ${role}`, async () => {
    const boards = new Boards(3);
    const { ensemble } = boards;
    for (const board of ensemble.boards) board.start();
    await boards.runFor(2000);
    assert.equal(ensemble.leader?.sid, 3);
    const [greedy, holder] = [boards.client(sid), boards.client(1)];
    await boards.runFor(500);
    // The greedy client's own link stays fast.
    for (const { host } of ensemble.boards.filter((it) => it.sid !== sid))
      ensemble.network.linkOf(host).bytesPerMs = 500;
    for (let i = 0; i < 100; i += 1) greedy.request({ ...SET, data: Buffer.alloc(100_000) });
    for (let round = 1; round <= 16; round += 1) {
      holder.renew();
      const write = holder.request(SET);
      await boards.runFor(1500);
      assert.deepEqual([holder.confirmedRenewals.length, write?.outcome.type], [round, 'ok']);
    }
    assert.equal(ensemble.leader?.peer?.replica.tree.get('/')?.version, 116);
  });
}
