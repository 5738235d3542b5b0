/**
 * Sends every malformed record in the table to a leader and to a follower. Each gets the expected
 * error or closes the connection. The servers survive, the tree is unchanged, and another client is
 * unaffected.
 */
import assert from 'node:assert/strict';
import { after, before, test } from 'node:test';
import type { ZooKeeperClient } from '../../../node/client/session/zookeeper-client.ts';
import { OUTCOMES } from '../../helpers/clients/bad-record-outcomes.ts';
import {
  BadClient,
  type BadRecord,
  badRecords,
  summarize,
  TREE,
} from '../../helpers/clients/bad-records.ts';
import { assertEqualTrees, connectClient, readTree } from '../../helpers/clients/client-tree.ts';
import { awaitLeader, logsOf } from '../../helpers/servers/ensemble.ts';
import { PicketEnsemble, STABLE_LEADER } from '../../helpers/servers/picket.ts';

const SIDS = [1, 2, 3];

let ensemble: PicketEnsemble;
let bystander: ZooKeeperClient;

before(async () => {
  ensemble = await PicketEnsemble.start(3, { config: STABLE_LEADER });
  bystander = await connectClient(ensemble, SIDS, 60_000);
  for (const path of [...TREE, '/mine']) await bystander.create(path, '');
});

after(async () => {
  await bystander.close();
  await ensemble.stop();
});

/** The client port of the leader or of a follower. */
async function portOf(role: 'leader' | 'follower'): Promise<number> {
  const leader = await awaitLeader(ensemble);
  const sid = role === 'leader' ? leader : (leader % 3) + 1;
  return ensemble.server(sid).clientPort;
}

for (const role of ['leader', 'follower'] as const) {
  test(`a ${role} rejects every malformed record`, async () => {
    const session = bystander.sessionId;
    const { version } = (await bystander.getData('/mine')).stat;
    const tree = JSON.stringify([...(await readTree(bystander)).keys()]);
    const bad = new BadClient(await portOf(role));
    const outcomes = new Map<BadRecord, string>();
    let place = '';
    let writes = 0;
    for (const record of badRecords()) {
      if (record.place !== place) {
        writes += 1;
        await bystander.setData('/mine', record.place, version + writes - 1);
      }
      place = record.place;
      outcomes.set(record, await bad.outcome(record));
    }
    await bad.close();
    const summary = summarize(outcomes);
    const expected = Object.keys(summary).map((it) => [it, OUTCOMES[it] ?? '-5']);
    assert.deepEqual(summary, Object.fromEntries(expected));
    assert.deepEqual(
      Object.keys(OUTCOMES).filter((it) => !(it in summary)),
      [],
      'every expected outcome is tested',
    );
    assert.equal(bystander.sessionId, session);
    assert.equal(JSON.stringify([...(await readTree(bystander)).keys()]), tree);
    for (const path of TREE) {
      const stat = await bystander.exists(path);
      assert.deepEqual([stat?.version, stat?.aversion], [0, 0], path);
    }
  });
}

test('afterwards the trees are equal and no server has logged an error', async () => {
  await assertEqualTrees(ensemble);
  for (const sid of SIDS) {
    assert.doesNotMatch(ensemble.log(sid, 100_000), /"level":"error"/, logsOf(ensemble));
  }
});
