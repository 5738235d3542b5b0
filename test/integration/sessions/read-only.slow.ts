/**
 * Read-only mode on real servers. An isolated server serves only committed reads, and only to
 * clients that allow read-only mode. Normal service resumes when the quorum is restored.
 */
import assert from 'node:assert/strict';
import { createHash } from 'node:crypto';
import fs from 'node:fs';
import path from 'node:path';
import { after, before, test } from 'node:test';
import { hasCode } from '../../../node/client/session/client-error.ts';
import { ZooKeeperClient } from '../../../node/client/session/zookeeper-client.ts';
import { ErrorCode } from '../../../node/core/request/error-code.ts';
import { OpCode } from '../../../node/core/request/op-code.ts';
import { CreateMode } from '../../../node/core/request/requests.ts';
import { OPEN_ACL_UNSAFE } from '../../../node/core/tree/acl/acl.ts';
import { fourLetter, parseMntr } from '../../helpers/admin/four-letter.ts';
import { connectClient } from '../../helpers/clients/client-tree.ts';
import { WireClient } from '../../helpers/clients/wire-client.ts';
import { startPicket } from '../../helpers/commands/run-picket.ts';
import { awaitEqualZxids, awaitLeader, connectStringOf } from '../../helpers/servers/ensemble.ts';
import { PicketEnsemble, STABLE_LEADER } from '../../helpers/servers/picket.ts';
import { awaitSeal } from '../../helpers/storage/journal-end.ts';
import { until } from '../../helpers/system/processes.ts';

const WAIT_MS = 30_000;
const SIDS = [1, 2, 3];

let ensemble: PicketEnsemble;

before(async () => {
  ensemble = await PicketEnsemble.start(3, {
    tickTimeMs: 200,
    config: [
      ...STABLE_LEADER,
      'readonlymode.enabled=true',
      '4lw.commands.whitelist=mntr, dump',
      'maxSessionTimeout=30000',
    ],
  });
});

after(() => ensemble.stop());

function sendWord(sid: number, name: string): Promise<string> {
  return fourLetter(ensemble.server(sid).clientPort, name);
}

async function awaitReadOnly(sid: number): Promise<void> {
  await until(`server ${sid} to be read-only`, WAIT_MS, async () => {
    return (await sendWord(sid, 'isro')) === 'ro';
  });
}

async function readGauge(sid: number, name: string): Promise<string | undefined> {
  return parseMntr(await sendWord(sid, 'mntr')).get(`zk_${name}`);
}

/** A client that allows read-only mode. Resolves when it has its first session. */
async function connectReader(sids: readonly number[] = SIDS): Promise<ZooKeeperClient> {
  const client = new ZooKeeperClient({
    connectString: connectStringOf(ensemble, sids),
    sessionTimeoutMs: 30_000,
    canBeReadOnly: true,
    shuffle: (hosts) => hosts,
  });
  await client.connect();
  return client;
}

/** A hash of the names and contents of a server's journal and snapshot files. */
function hashDataFiles(sid: number): string {
  const hash = createHash('sha1');
  const data = path.join(ensemble.server(sid).dir, 'data');
  for (const folder of ['journal', 'snapshots']) {
    for (const name of fs.readdirSync(path.join(data, folder)).sort()) {
      hash.update(name).update(fs.readFileSync(path.join(data, folder, name)));
    }
  }
  return hash.digest('hex');
}

test('one server of three serves reads, rejects writes, and recovers with the quorum', async () => {
  const owner = await connectClient(ensemble, [1]);
  await owner.create('/a', 'one');
  await owner.create('/e', 'mine', { flags: CreateMode.ephemeral });
  await awaitEqualZxids(ensemble);
  const globalSessionId = owner.sessionId;
  await ensemble.kill(2);
  await ensemble.kill(3);
  await awaitReadOnly(1);
  await awaitSeal(path.join(ensemble.server(1).dir, 'data'));
  const diskHash = hashDataFiles(1);
  assert.equal(owner.state, 'CONNECTING', 'a read-write client is not served');

  const client = await connectReader();
  assert.equal(client.state, 'CONNECTEDREADONLY');
  const events: string[] = [];
  const { data } = await client.getData('/a', ({ type }) => events.push(type));
  assert.equal(data?.toString(), 'one');
  assert.equal((await client.getData('/e')).stat.ephemeralOwner.toBigInt(), globalSessionId);
  for (const write of [
    () => client.create('/b', ''),
    () => client.setData('/a', 'two'),
    () => client.delete('/a'),
    () => client.sync('/a'),
    () => client.multi([{ type: OpCode.delete, path: '/a', version: -1 }]),
  ]) {
    await assert.rejects(write(), (error) => hasCode(error, ErrorCode.notReadOnly));
  }
  const readOnlySessionId = client.sessionId;

  assert.equal(await readGauge(1, 'server_state'), 'read-only');
  assert.equal(await readGauge(1, 'global_sessions'), '1');
  assert.match(await sendWord(1, 'srvr'), /^READ-ONLY mode; serving only read-only clients\n/m);
  assert.match(await sendWord(1, 'dump'), /^Local Session Sets \(1\)\/\(1\):$/m);
  const idle = await WireClient.open(ensemble.server(1).clientPort);
  assert.equal((await idle.handshake({ readOnly: true, timeoutMs: 1 }))?.readOnly, true);
  assert.equal(await readGauge(1, 'local_sessions'), '2');
  await idle.awaitClosed();
  assert.equal(await readGauge(1, 'local_sessions'), '1', 'an idle session expires');
  assert.equal(hashDataFiles(1), diskHash, 'nothing was written to disk');

  await ensemble.restart(2, false);
  await ensemble.restart(3, false);
  await until('the client to reach a read-write server', WAIT_MS, () => {
    return client.state === 'CONNECTED';
  });
  assert.notEqual(client.sessionId, readOnlySessionId);
  await client.setData('/a', 'two');
  await until('the restored watch to fire', WAIT_MS, () => events.length > 0);
  assert.deepEqual(events, ['NodeDataChanged']);
  assert.equal((await owner.getData('/e')).data?.toString(), 'mine');
  assert.equal(owner.sessionId, globalSessionId, 'the new leader restarted its timeout');
  await Promise.all([client.close(), owner.close()]);
});

test('picket cli -r keeps reading, and writes when the quorum returns', async () => {
  await ensemble.awaitServing();
  await ensemble.kill(2);
  await ensemble.kill(3);
  await awaitReadOnly(1);
  const hosts = connectStringOf(ensemble, SIDS);
  const cli = startPicket(['cli', '-server', hosts, '-r']);
  await cli.waitFor(/^WatchedEvent state:ConnectedReadOnly type:None path:null$/m);
  cli.write('get /a\n');
  await cli.waitFor(/^two$/m);
  cli.write('set /a three\n');
  await cli.waitFor(/^Not a read-only call: \/a$/m);
  await ensemble.restart(2, false);
  await ensemble.restart(3, false);
  await cli.waitFor(/^WatchedEvent state:SyncConnected type:None path:null$/m, WAIT_MS);
  cli.write('set /a three\nget /a\nquit\n');
  cli.closeInput();
  await cli.waitFor(/^three$/m);
  await cli.awaitSuccess();
});

test('a global session is not served without a quorum, and is still valid afterwards', async () => {
  await ensemble.awaitServing();
  const client = await connectReader([1]);
  const globalSessionId = client.sessionId;
  await client.create('/f', 'mine', { flags: CreateMode.ephemeral });
  await awaitEqualZxids(ensemble);
  await ensemble.kill(2);
  await ensemble.kill(3);
  await awaitReadOnly(1);
  const other = await connectReader([1]);
  assert.equal(client.state, 'CONNECTING');
  await other.close();
  await ensemble.restart(2, false);
  await ensemble.restart(3, false);
  assert.equal((await client.getData('/f')).data?.toString(), 'mine');
  assert.equal(client.sessionId, globalSessionId);
  await client.close();
});

test('an uncommitted proposal is not readable, even after a restart', async () => {
  await ensemble.awaitServing();
  const leader = await awaitLeader(ensemble);
  const others = SIDS.filter((sid) => sid !== leader);
  const writer = await WireClient.open(ensemble.server(leader).clientPort);
  assert.ok(((await writer.handshake({ timeoutMs: 10_000 }))?.timeoutMs ?? 0) > 0);
  const create = { type: OpCode.create, data: null, acl: OPEN_ACL_UNSAFE, ttlMs: 0, flags: 0 };
  assert.equal((await writer.call(1, { ...create, path: '/sure' }))?.err, ErrorCode.ok);
  for (const sid of others) await ensemble.kill(sid, 'SIGSTOP');
  writer.send(2, { ...create, path: '/unsure' });
  assert.equal(await writer.reply(), null, 'the leader disconnects without a commit');
  for (const when of ['before', 'after'] as const) {
    if (when === 'after') {
      await ensemble.kill(leader);
      await ensemble.restart(leader, false);
    }
    await awaitReadOnly(leader);
    const client = await connectReader([leader]);
    assert.notEqual(await client.exists('/sure'), null, `${when} a restart`);
    assert.equal(await client.exists('/unsure'), null, `${when} a restart`);
    await client.close();
  }
  for (const sid of others) await ensemble.kill(sid, 'SIGCONT');
  await ensemble.awaitServing();
});
