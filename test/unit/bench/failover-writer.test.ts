/** The failover benchmark's client, against fake servers. */
import assert from 'node:assert/strict';
import { it } from 'node:test';
import { parseConnectString } from '../../../node/client/connect-string.ts';
import { FailoverWriter } from '../../bench/failover-writer.ts';
import { FakeZooKeeper } from '../../helpers/clients/fake-zookeeper.ts';
import { until } from '../../helpers/system/processes.ts';

it('a failover writer gives up on a silent server', async (t) => {
  const server = await FakeZooKeeper.start();
  const { hosts } = parseConnectString(server.address);
  const writer = new FailoverWriter(hosts, '/a', new Uint8Array(), 60);
  t.after(() => {
    writer.stop();
    return server.stop();
  });
  writer.start();
  await until('two failed attempts', 20_000, () => writer.errors >= 2);
  assert.deepEqual(writer.ackedAtMs, []);
});
