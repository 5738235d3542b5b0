/** What real servers on simulated disks keep when they have to copy the leader's tree. */
import assert from 'node:assert/strict';
import { test } from 'node:test';
import { readKept } from '../../../../node/storage/log/snapshots/kept-space.ts';
import { Quarantine } from '../../../../node/storage/replica/quarantine.ts';
import { listFiles, RepairScene, SNAPSHOTS } from '../../../helpers/sim/repair-scene.ts';

for (const cause of ['an absence', 'a divergence', 'a repair']) {
  test(`a copy after ${cause} leaves the history, and adds only intact states`, async () => {
    const scene = await RepairScene.start();
    const board = scene.board(1);
    const count = (): number => readKept(board.drive.disk, SNAPSHOTS).length;
    const write = async (times: number): Promise<void> => {
      for (let i = 0; i < times; i += 1) {
        scene.leader?.peer?.leaderService?.setDataIfEmpty('/zookeeper/quota', Buffer.alloc(0));
        await scene.runFor(20);
      }
    };
    await write(30);
    await scene.runFor(1000);
    const [before, replaced] = [count(), listFiles(board, /\.snap$/)];
    assert.ok(before > 0);
    if (cause === 'a repair') scene.damage(1);
    else board.kill();
    if (cause === 'a divergence')
      new Quarantine({ ...board.config, disk: board.drive.disk }).mark('a test');
    await scene.runFor(20_000);
    await write(5);
    board.start();
    await scene.runUntil(() => board.isServing);
    await scene.runFor(1000);
    assert.ok(!listFiles(board, /\.snap$/).some((it) => replaced.includes(it)));
    assert.equal(count(), before + (cause === 'an absence' ? replaced.length : 0));
  });
}
