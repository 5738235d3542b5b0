/** Interrupts site.yml at each task that changes a board, on fresh boards, and runs it again. */
import assert from 'node:assert/strict';
import { after, test } from 'node:test';
import { Site } from '../site.ts';

const site = await Site.start({ boards: 3 });
after(() => site.rig.stop());

/** The validation reports no change, but it unpacks the package. */
const CHANGES_BOARD = /^changed:| : Validate /m;
const STATE = `grep -hv superDigest /etc/picket/zoo.cfg /etc/hosts; dpkg --audit
  systemctl is-enabled picket picket-host; systemctl is-active picket picket-host`;

test('the next run completes the installation', async (t) => {
  const [, ...tasks] = (await site.play('site')).output.split(/^TASK /m);
  const changingTasks = [...tasks.entries()].filter(([, output]) => CHANGES_BOARD.test(output));
  const expectedState = await site.runOnAll(STATE);
  assert.ok(changingTasks.length >= 6, tasks.join(''));
  for (const [taskIndex, output] of changingTasks) {
    await t.test(output.slice(1, output.indexOf(']')), async () => {
      await Promise.all(site.rig.boards.map((board) => board.reflash()));
      let startedTasks = 0;
      const { code } = await site.interrupt('site', () => startedTasks++ === taskIndex);
      assert.equal(code, null);
      // Board 3 also loses its unflushed data. On the others, the interrupted task keeps running.
      await site.rig.board(3).cutPower();
      await site.rig.board(3).powerOn();
      assert.match((await site.play('site')).output, /all 3 servers are in sync/);
      assert.deepEqual(await site.runOnAll(STATE), expectedState);
      const secrets = 'cd /etc/picket; cat cluster-key super-login; grep superDigest zoo.cfg';
      assert.equal(new Set(await site.runOnAll(secrets)).size, 1);
    });
  }
});
