/**
 * Sends every bad record to Picket and to ZooKeeper. Except for the listed differences, both must
 * return the same error or both must close the connection.
 */
import assert from 'node:assert/strict';
import { ApacheEnsemble } from '../../helpers/apache/apache.ts';
import { BadClient, type BadRecord, badRecords, TREE } from '../../helpers/clients/bad-records.ts';
import { connectClient } from '../../helpers/clients/client-tree.ts';
import { interopTest, withEnsemble } from '../../helpers/interop/harness.ts';
import type { Ensemble } from '../../helpers/servers/ensemble.ts';
import { PicketEnsemble } from '../../helpers/servers/picket.ts';
import { DIFFERENCES, isSkipped } from './bad-record-differences.ts';

async function collectOutcomes(
  pendingEnsemble: Promise<Ensemble>,
  records: readonly BadRecord[],
): Promise<string[]> {
  const results: string[] = [];
  await withEnsemble(pendingEnsemble, async (ensemble) => {
    const client = await connectClient(ensemble, [1]);
    for (const path of TREE) await client.create(path, '');
    await client.close();
    const badClient = new BadClient(ensemble.server(1).clientPort);
    for (const record of records) results.push(await badClient.outcome(record));
    await badClient.close();
  });
  return results;
}

interopTest('bad records are rejected as by ZooKeeper', ['zookeeper'], async () => {
  const records = [...badRecords()].filter((record) => !isSkipped(record));
  const jvmFlags = ['-Dzookeeper.extendedTypesEnabled=true'];
  const expected = await collectOutcomes(ApacheEnsemble.start(1, { jvmFlags }), records);
  const actual = await collectOutcomes(PicketEnsemble.start(1), records);
  const used = new Set<string>();
  const unexplained: string[] = [];
  for (const [i, record] of records.entries()) {
    const [apache = '', picket = ''] = [expected[i], actual[i]];
    if (apache === picket) continue;
    const difference = DIFFERENCES.find((it) => it.explains(record, apache, picket));
    if (difference !== undefined) used.add(difference.reason);
    else unexplained.push(`${record.place} ${record.what}: Apache ${apache}, Picket ${picket}`);
  }
  assert.deepEqual(unexplained, []);
  assert.equal(used.size, DIFFERENCES.length, 'each listed difference occurs');
});
