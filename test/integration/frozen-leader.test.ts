/** Real processes: a leader that gets SIGSTOP between its election and its first client. */
import assert from 'node:assert/strict';
import { test } from 'node:test';
import { PicketEnsemble } from '../helpers/servers/picket.ts';
import { until } from '../helpers/system/processes.ts';

test('the others do not wait initLimit for a leader that freezes when it is elected', async (t) => {
  // Only heartbeats can end the wait: initLimit and syncLimit outlast the test.
  const ensemble = await PicketEnsemble.start(3, { initLimit: 2000, syncLimit: 2000 });
  t.after(() => ensemble.stop());
  const count = (sid: number, text: string): number =>
    ensemble.log(sid, 1000).split(text).length - 1;
  for (let tries = 0; ; tries += 1) {
    assert.ok(tries < 10, 'the leader always served before the signal reached it');
    await ensemble.awaitServing();
    const oldLeader = await until('a leader', 30_000, () => ensemble.leader());
    const others = [1, 2, 3].filter((sid) => sid !== oldLeader);
    const before = others.map((sid) => count(sid, 'elected leader'));
    await ensemble.kill(oldLeader, 'SIGSTOP');
    // Busy-wait: discovery and synchronization take only milliseconds.
    let elected: number | undefined;
    for (const endMs = Date.now() + 30_000; elected === undefined && Date.now() < endMs; ) {
      elected = others.find((sid, i) => count(sid, 'elected leader') !== before[i]);
    }
    assert.ok(elected !== undefined);
    await ensemble.kill(elected, 'SIGSTOP');
    const isEarly = !/synchronizing server/.test(
      ensemble.log(elected, 1000).split('elected leader').at(-1) ?? '',
    );
    await ensemble.kill(oldLeader, 'SIGKILL');
    await ensemble.restart(oldLeader, false);
    await ensemble.awaitServing([1, 2, 3].filter((sid) => sid !== elected));
    if (isEarly) return;
    await ensemble.kill(elected, 'SIGCONT');
  }
});
