/** A reconfigured ZooKeeper ensemble: the library follows it, and Picket takes over its data. */
import assert from 'node:assert/strict';
import fs from 'node:fs';
import path from 'node:path';
import { test } from 'node:test';
import { connect } from '../../../node/client/library/index.ts';
import { digestUser } from '../../../node/tools/lab/clients/identity.ts';
import { serverReport } from '../../helpers/admin/four-letter.ts';
import { ApacheEnsemble, apacheUnavailableReason } from '../../helpers/apache/apache.ts';
import { runPicket, startPicket } from '../../helpers/commands/run-picket.ts';
import { awaitEqualZxids, awaitLeader, hostPort } from '../../helpers/servers/ensemble.ts';
import { linesOf, RECONFIG_LINES, SUPER_LOGIN } from '../../helpers/servers/reconfigurable.ts';
import { until } from '../../helpers/system/processes.ts';

const WAIT_MS = 90_000;
const skip = apacheUnavailableReason() ?? false;

test('a reconfigured ZooKeeper ensemble moves to Picket', { skip }, async (t) => {
  const apache = await ApacheEnsemble.start(3, {
    config: [...RECONFIG_LINES, 'maxSessionTimeout=60000'],
    clientAddresses: true,
    jvmFlags: [`-Dzookeeper.DigestAuthenticationProvider.superDigest=${digestUser(SUPER_LOGIN)}`],
  });
  t.after(() => apache.stop());
  const removed = apache.server(((await awaitLeader(apache)) % 3) + 1);
  const others = apache.servers.filter((server) => server !== removed);
  const login = { scheme: 'digest', credentials: SUPER_LOGIN };
  const options = { login, timeoutMs: WAIT_MS, sessionTimeoutMs: 60_000 };
  const client = await connect(hostPort(removed), options);
  t.after(() => client.close());
  const lock = await client.lock('/lock');
  const { stat } = await client.reconfig({ remove: [removed.sid] });
  await client.sync();
  await apache.kill(removed.sid);
  await client.sync();
  await client.transaction().guard(lock).create('/done').commit();
  await lock.release();

  await awaitEqualZxids(
    apache,
    others.map(({ sid }) => sid),
  );
  for (const { sid } of others) await apache.kill(sid);
  for (const { dir } of others) {
    // ZooKeeper has moved the server lines of this file into a dynamicConfigFile.
    const file = path.join(dir, 'zoo.cfg');
    assert.match(fs.readFileSync(file, 'utf8'), /^dynamicConfigFile=/m);
    const { output } = await runPicket(['import', file]);
    assert.match(output, /equal to ZooKeeper's\n.*had been reconfigured.*\n(server\..*\n){2}$/s);
    const server = startPicket(['server', file]);
    t.after(() => server.stop());
  }
  for (const { clientPort } of others) {
    await until('Picket to serve', WAIT_MS, async () => (await serverReport(clientPort))?.mode);
  }
  const config = await client.getConfig({ sync: true });
  assert.deepEqual([config.stat.mzxid, config.text().match(/^server/gm)?.length], [stat.mzxid, 2]);
  assert.notEqual(await client.stat('/done'), null);
  const add = [linesOf([{ ...removed, observer: true }])];
  assert.match((await client.reconfig({ add, version: stat.mzxid })).text(), /:observer/);
});
