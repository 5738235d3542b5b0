/** A client closes a session that it has given up, once it reaches the ensemble again. */
import assert from 'node:assert/strict';
import { once } from 'node:events';
import { test } from 'node:test';
import { Boards } from '../boards.ts';
import { Stage } from './stage.ts';

test('the only contender leads again soon after the quorum has returned', () =>
  Stage.run(async (stage) => {
    const [zk] = await stage.connect(stage.leader, { timeoutMs: 60_000 });
    await zk.create('/own', '', { ephemeral: true });
    const term = await zk.lead('/election');
    const restart = await loseQuorum(stage);
    assert.equal(term.isHeld, false);
    const calls = Promise.all([zk.create('/own', '', { ephemeral: true }), zk.lead('/election')]);
    await restart();
    const waitedMs = await stage.measure(calls);
    assert.ok(waitedMs < 2000, `${waitedMs} ms`);
  }));

test('a client that was read-only meanwhile closes its abandoned session too', () =>
  Stage.run(
    async (stage) => {
      const options = { timeoutMs: 60_000, allowReadOnly: true };
      const [zk, machine] = await stage.connect(stage.leader, options);
      await zk.create('/own', '', { ephemeral: true });
      const heal = machine.cutOff();
      const restart = await loseQuorum(stage);
      heal();
      await zk.get('/own');
      assert.equal(zk.state, 'read-only');
      await restart();
      for await (const { state } of zk.watchStatus()) if (state === 'connected') break;
      await zk.create('/own', '', { ephemeral: true });
    },
    new Boards(3, ['readonlymode.enabled=true']),
  ));

test('a holder that wakes after giving up its session still gets its grace', () =>
  Stage.run(async (stage) => {
    const [[zk, machine], [rival]] = [
      await stage.connect(stage.leader),
      await stage.connect(stage.leader),
    ];
    const { signal } = await zk.lock('/lock');
    const wake = machine.freeze();
    await (await loseQuorum(stage))();
    await rival.sync();
    const aborted = once(signal, 'abort');
    wake();
    await aborted;
    const waitedMs = await stage.measure(rival.lock('/lock'));
    assert.ok(waitedMs >= zk.sessionTimeoutMs / 6 && waitedMs < 3000, `${waitedMs} ms`);
  }));

test('a closed client leaves its abandoned session alone', () =>
  Stage.run(async (stage) => {
    const [zk, machine] = await stage.connect(stage.leader);
    const restart = await loseQuorum(stage);
    await zk.close();
    let sentCount = 0;
    stage.ensemble.network.onSent = (host) => {
      if (host === machine.host) sentCount += 1;
    };
    await restart();
    await stage.advance(3000);
    assert.equal(sentCount, 0);
  }));

/** Lasts until clients give up. Returns the function that restores the quorum. */
async function loseQuorum(stage: Stage): Promise<() => Promise<void>> {
  const { ensemble, leader } = stage;
  const others = ensemble.boards.filter((it) => it !== leader);
  for (const board of others) board.kill();
  await stage.advance(20_000);
  return async () => {
    for (const board of others) board.start();
    while (!ensemble.boards.some(({ peer }) => peer?.role === 'following')) await stage.advance(10);
  };
}
