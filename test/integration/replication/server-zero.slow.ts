/** Server 0 in an ensemble of real processes: no code may treat its id as "none". */
import assert from 'node:assert/strict';
import fs from 'node:fs';
import path from 'node:path';
import { test } from 'node:test';
import { Writer } from '../../helpers/clients/writer.ts';
import { picketOutput } from '../../helpers/commands/run-picket.ts';
import { statusJson } from '../../helpers/commands/status-command.ts';
import { readRetained, TestBroker } from '../../helpers/mqtt/mqtt.ts';
import { awaitLeader, connectStringOf } from '../../helpers/servers/ensemble.ts';
import { PicketEnsemble, STABLE_LEADER } from '../../helpers/servers/picket.ts';
import { ServerHome } from '../../helpers/servers/server-home.ts';
import { until } from '../../helpers/system/processes.ts';

const WAIT_MS = 30_000;

test('server 0 votes, leads, publishes, sends a dying gasp and can be exported', async (t) => {
  const home = new ServerHome();
  const keyFile = path.join(home.dir, 'key');
  fs.writeFileSync(keyFile, '\ufeffa key that Notepad has saved\r\n', 'utf16le');
  const broker = await TestBroker.start();
  t.after(() => broker.stop().then(() => home.remove()));
  // With two voters, both are needed, and each is the other's only successor.
  const ensemble = await PicketEnsemble.start(2, {
    firstSid: 0,
    config: [
      ...STABLE_LEADER,
      `picket.cluster.keyFile=${keyFile}`,
      `picket.mqtt.url=${broker.url}`,
    ],
  });
  const { client } = new Writer('zero', connectStringOf(ensemble, [0]));
  try {
    await until('server 0 to lead', WAIT_MS, async () => {
      const leader = await awaitLeader(ensemble);
      if (leader !== 0) await ensemble.kill(leader, 'SIGUSR2');
      return leader === 0;
    });
    await client.connect();
    await client.create('/zero', '');
    await client.close();
    await until('the bridge to publish', WAIT_MS, async () => {
      return (await readRetained(broker.url, 'picket/state/#')).has('picket/state/zero');
    });
    const { boards } = await statusJson(ensemble.server(0).clientPort);
    assert.deepEqual(
      boards.map(({ sid, role }) => `${sid} ${role}`),
      ['0 leading', '1 following'],
    );
    await ensemble.kill(0, 'SIGPWR');
    await until('the dying gasp', WAIT_MS, () =>
      ensemble.log(1, 400).includes('0 is stopping: SIGPWR'),
    );

    const picket = (...args: string[]) => picketOutput(args, { cwd: home.dir });
    await picket('export', path.join(ensemble.server(0).dir, 'data'), '--to', 'apache');
    await picket('import', 'apache', '--to', 'data', '--sid', '0', '--log-is-complete');
    for (const name of ['apache/myid', 'data/myid']) {
      assert.equal(fs.readFileSync(path.join(home.dir, name), 'utf8'), '0\n');
    }
  } finally {
    await client.close();
    await ensemble.stop();
  }
});
