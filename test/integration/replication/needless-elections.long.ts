/**
 * Counts the elections of a healthy ensemble with the default timeouts, on a machine that is busy
 * with other work. Most tests hide these with STABLE_LEADER. Run nothing else at the same time.
 */
import assert from 'node:assert/strict';
import os from 'node:os';
import { test } from 'node:test';
import { epochOf } from '../../../node/core/zxid.ts';
import { assertEqualTrees, connectClient } from '../../helpers/clients/client-tree.ts';
import { LOAD, Writer } from '../../helpers/clients/writer.ts';
import { logsOf } from '../../helpers/servers/ensemble.ts';
import { PicketEnsemble } from '../../helpers/servers/picket.ts';
import { SHIPPED_TICKS } from '../../helpers/servers/timeouts.ts';
import { killAll, Program } from '../../helpers/system/processes.ts';

const LOAD_MS = 120_000;
const CLIENTS = 16;
/** The heartbeat timeout may need one election to adapt. */
const ELECTIONS_MAX = 1;

test('writes at full speed beside two busy loops per core keep the leader', async (t) => {
  const ensemble = await PicketEnsemble.start(3, SHIPPED_TICKS);
  t.after(() => ensemble.stop().finally(killAll));
  const client = await connectClient(ensemble, [1, 2, 3]);
  await client.create(LOAD, '');
  await client.close();
  const writers = Array.from({ length: CLIENTS }, (_, i) => {
    return new Writer(String(i), ensemble.connectString);
  });
  await Promise.all(writers.map((writer) => writer.start()));
  const loops = Array.from({ length: 2 * os.availableParallelism() }, () => {
    return new Program(process.execPath, ['-e', 'for (;;);']);
  });

  const endMs = performance.now() + LOAD_MS;
  await Promise.all(writers.map((writer) => writer.run(() => performance.now() < endMs)));
  await Promise.all(loops.map((loop) => loop.stop()));
  await Promise.all(writers.map((writer) => writer.client.close()));

  const tree = await assertEqualTrees(ensemble);
  for (const writer of writers) writer.assertAllApplied(tree);
  const epochs = writers.flatMap(({ root }) => {
    const { czxid, mzxid } = tree.get(root) ?? assert.fail(root);
    return [czxid, mzxid].map(epochOf);
  });
  const elections = Math.max(...epochs) - Math.min(...epochs);
  const writes = writers.reduce((sum, writer) => sum + writer.acknowledged, 0);
  const summary = `${elections} elections during ${writes} writes`;
  t.diagnostic(summary);
  assert.ok(elections <= ELECTIONS_MAX, `${summary}\n${logsOf(ensemble)}`);
});
