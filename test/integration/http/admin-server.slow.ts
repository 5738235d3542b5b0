/** The AdminServer of real servers: response contents, and the absence of secrets. */
import assert from 'node:assert/strict';
import { after, before, describe, it } from 'node:test';
import { ZooKeeperClient } from '../../../node/client/session/zookeeper-client.ts';
import { CreateMode } from '../../../node/core/request/requests.ts';
import { COMMAND_NAMES } from '../../../node/server/admin/commands/command-site.ts';
import { ADMIN_CONFIG, awaitAdminPort, httpRequest } from '../../helpers/admin/admin-port.ts';
import { codesIn, rowsOf } from '../../helpers/repository/pages.ts';
import { readFile } from '../../helpers/repository/source-files.ts';
import { PicketEnsemble } from '../../helpers/servers/picket.ts';
import { eventually, until } from '../../helpers/system/processes.ts';

describe('the AdminServer', () => {
  let standalone: PicketEnsemble;
  let port: number;
  const text = async (command: string) => (await httpRequest(port, `/zk/${command}`)).text;

  before(async () => {
    const secrets = ['ssl.keyStore.password=hunter2', '# hunter2'];
    const config = [
      ...ADMIN_CONFIG,
      'admin.commandURL=/zk',
      'fsync.warningthresholdms=0',
      ...secrets,
    ];
    standalone = await PicketEnsemble.start(1, { config, env: { TOKEN: 'hunter2' } });
    port = await awaitAdminPort(standalone, 1);
  });
  after(() => standalone.stop());

  it('has the 28 commands in the manual, and none of them exposes a secret', async () => {
    const rows = rowsOf(readFile('docs/reference/http-api.md').text, 'name');
    assert.deepEqual(rows.flatMap(([names]) => codesIn(names)).sort(), COMMAND_NAMES.flat().sort());
    assert.equal((await text('')).match(/<a href="\/zk\//g)?.length, 28);
    for (const names of COMMAND_NAMES) {
      for (const name of names) {
        const response = await text(name);
        assert.equal(JSON.parse(response).command, names[0]);
        assert.doesNotMatch(response, /hunter2|super:/);
      }
    }
  });

  it('writes 64-bit numbers exactly and long lists completely', async (t) => {
    const client = new ZooKeeperClient({ connectString: standalone.connectString });
    t.after(() => client.close());
    await client.connect();
    const paths = Array.from({ length: 500 }, (_, i) => `/"ü\\${i}`.padEnd(200, '.')).sort();
    await Promise.all(paths.map((it) => client.create(it, '', { flags: CreateMode.ephemeral })));
    const owners = JSON.parse(await text('dump')).session_id_to_ephemeral_paths;
    assert.deepEqual(owners[String(client.sessionId)].sort(), paths);
    assert.ok((await text('cons')).includes(`"session_id" : ${client.sessionId},`));
    await text('stmk?traceMask=9223372036854775807');
    assert.match(await text('stmk?traceMask=9223372036854775808'), /requires long/);
    assert.match(await text('gtmk'), /"tracemask" : 9223372036854775807,/);
  });

  it('counts flushes that exceed the threshold', async () => {
    assert.match(await text('srvr'), /"fsync_threshold_exceed_count" : [1-9]/);
  });

  it('responds to restore by pointing to picket restore', async () => {
    const response = await httpRequest(port, '/zk/restore', { method: 'POST', body: 'ZKSN' });
    assert.equal(response.status, 503);
    assert.match(response.text, /picket restore/);
  });

  it('does not stop the server if its port is in use', async (t) => {
    const config = [...ADMIN_CONFIG, `admin.serverPort=${port}`];
    const second = await PicketEnsemble.start(1, { config });
    t.after(() => second.stop());
    await eventually('the warning', () =>
      /is in use.*admin.serverPort or admin.serverAddress/.test(second.log(1)),
    );
    await second.kill(1, 'SIGTERM');
    assert.equal(second.exitCode(1), 0);
  });

  it('still responds if the registry port is in use', async (t) => {
    const config = [...ADMIN_CONFIG, `picket.isos.port=${port}`];
    const second = await PicketEnsemble.start(1, { config });
    t.after(() => second.stop());
    await eventually('the warning', () =>
      /is in use.*without the service registry/.test(second.log(1)),
    );
    assert.equal(
      (await httpRequest(await awaitAdminPort(second, 1), '/commands/ruok')).status,
      200,
    );
  });

  it('reports the leader, the observers and loss of quorum', async (t) => {
    // The counts belong to one connection, so machine load must not make the observer reconnect.
    const config = [
      ...ADMIN_CONFIG,
      'picket.heartbeat.intervalMs=0',
      'picket.leader.stallLimitMs=0',
    ];
    const ensemble = await PicketEnsemble.start(3, { observers: 1, config });
    t.after(() => ensemble.stop());
    const leader = (await ensemble.leader()) ?? 0;
    const get = async (sid: number, name: string) =>
      JSON.parse(
        (await httpRequest(await awaitAdminPort(ensemble, sid), `/commands/${name}`)).text,
      );
    const client = new ZooKeeperClient({ connectString: `127.0.0.1:${ensemble.clientPorts[2]}` });
    await client.connect();
    await client.close();
    assert.equal((await get(3, 'leader')).leader_id, leader);
    assert.deepEqual(Object.keys((await get(3, 'voting_view')).current_config), ['1', '2']);
    const zxid = Number((await get(leader, 'zabstate')).last_zxid);
    const [observer] = (await get(leader, 'observers')).observers;
    assert.deepEqual([observer.sid, observer.requests, observer.last_zxid], [3, 2, zxid]);
    await get(leader, 'orst');
    assert.equal((await get(leader, 'observers')).observers[0].requests, 0);
    await ensemble.kill(2);
    await until('the error', 20_000, async () =>
      /not currently/.test((await get(1, 'ruok')).error),
    );
    assert.equal(
      (await httpRequest(await awaitAdminPort(ensemble, 1), '/commands/snap')).status,
      503,
    );
  });
});
