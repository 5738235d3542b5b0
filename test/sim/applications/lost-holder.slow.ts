/** A holder that writes without a guard while it is disconnected. */
import assert from 'node:assert/strict';
import { test } from 'node:test';
import { Stage } from './stage.ts';

test("a disconnected holder's write does not replace the next holder's", () =>
  Stage.run(async (stage) => {
    const [zk, machine] = await stage.connect(stage.follower);
    const [rival] = await stage.connect(stage.leader);
    const lock = await zk.lock('/lock');
    const heal = machine.cutOff();
    for await (const { state } of zk.watchStatus()) if (state === 'disconnected') break;
    assert.ok(lock.isHeld);
    const write = Promise.allSettled([zk.set('/', 'old', { timeoutMs: 60_000 })]);
    await rival.lock('/lock', () => rival.set('/', 'new'));
    heal();
    await write;
    assert.equal((await rival.get('/', { sync: true }))?.text(), 'new');
  }));
