/** `picket import` end to end, from ZooKeeper's files to a running Picket server. */
import assert from 'node:assert/strict';
import path from 'node:path';
import { test } from 'node:test';
import { ZooKeeperClient } from '../../../node/client/session/zookeeper-client.ts';
import { ApacheFixture, create } from '../../helpers/apache/apache-files.ts';
import { picketOutput } from '../../helpers/commands/run-picket.ts';
import { claimPorts } from '../../helpers/net/ports.ts';
import {
  mountSkipReason,
  mountTmpfs,
  ServerHome,
  unmount,
} from '../../helpers/servers/server-home.ts';

const mountSkip = mountSkipReason();

test('a server with its journal on a separate disk starts from imported data', async () => {
  const home = new ServerHome();
  const fixture = new ApacheFixture();
  const dataLogDir = path.join(home.dir, 'log');
  if (!mountSkip) mountTmpfs(dataLogDir, 'size=16m');
  try {
    fixture.write(create('/a', 'from before'));
    const { dataDir } = home;
    const to = ['--to', dataDir, '--to-log-dir', dataLogDir];
    const output = await picketOutput(['import', fixture.dataDir, ...to]);
    assert.match(output, new RegExp(`^wrote {5}${dataDir} and ${dataLogDir}, for server 1;`, 'm'));
    const [clientPort = 0] = await claimPorts(1);
    home.configure(clientPort, [`dataLogDir=${dataLogDir}`]);
    const server = await home.serve();
    const client = new ZooKeeperClient({ connectString: `127.0.0.1:${clientPort}` });
    await client.connect();
    assert.equal(String((await client.getData('/a')).data), 'from before');
    await client.close();
    await server.stop('SIGTERM');
  } finally {
    if (!mountSkip) unmount(dataLogDir);
    fixture.remove();
    home.remove();
  }
});
