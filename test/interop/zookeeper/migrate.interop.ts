/**
 * Migrates data directories from ZooKeeper to Picket and back. Clients read the same data before
 * and after, and a client that stays open keeps its session.
 */
import assert from 'node:assert/strict';
import fs from 'node:fs';
import path from 'node:path';
import { ZooKeeperClient } from '../../../node/client/session/zookeeper-client.ts';
import { CreateMode } from '../../../node/core/request/requests.ts';
import { epochOf } from '../../../node/core/zxid.ts';
import { ApacheDataMissingError } from '../../../node/storage/apache/errors.ts';
import { type RestoredTree, restoreApacheTree } from '../../../node/storage/apache/restore.ts';
import { fourLetter, parseMntr } from '../../helpers/admin/four-letter.ts';
import { ApacheEnsemble, type ApacheOptions } from '../../helpers/apache/apache.ts';
import { type ClientTree, connectClient, readTree } from '../../helpers/clients/client-tree.ts';
import { picketOutput } from '../../helpers/commands/run-picket.ts';
import { fullRunTest, interopTest, withEnsemble } from '../../helpers/interop/harness.ts';
import { awaitEqualZxids, awaitLeader, type Ensemble } from '../../helpers/servers/ensemble.ts';
import { PicketEnsemble, STABLE_LEADER } from '../../helpers/servers/picket.ts';

const CREATOR_ACL_ENTRY = { perms: 31, id: { scheme: 'auth', id: '' } };
/** Allows sessions of up to 40 s, which outlast the migration. */
const TICK_MS = 2000;
const SESSION_MS = 40_000;
const TTL = '-Dzookeeper.extendedTypesEnabled=true';

function startApache(servers: number, options: ApacheOptions = {}): Promise<ApacheEnsemble> {
  const jvmFlags = [TTL, ...(options.jvmFlags ?? [])];
  return ApacheEnsemble.start(servers, { ...options, tickTimeMs: TICK_MS, jvmFlags });
}

function dataDirOf(ensemble: Ensemble, sid: number): string {
  return path.join(ensemble.server(sid).dir, 'data');
}

/** Stops every server and deletes its data, except for `myid`. */
async function stopAndWipe(ensemble: Ensemble): Promise<void> {
  for (const { sid } of ensemble.servers) {
    await ensemble.kill(sid);
    for (const name of fs.readdirSync(dataDirOf(ensemble, sid))) {
      if (name !== 'myid')
        fs.rmSync(path.join(dataDirOf(ensemble, sid), name), { recursive: true });
    }
  }
}

/** Creates one znode of each kind, with varied versions and counters. */
async function fill(client: ZooKeeperClient): Promise<void> {
  await client.addAuth('digest', 'picket:secret');
  await client.create('/app', 'a');
  const flags = CreateMode.persistentSequential;
  for (let i = 0; i < 20; i += 1) await client.create('/app/item-', `${i}`, { flags });
  await client.delete('/app/item-0000000007');
  await client.setData('/app', 'again');
  await client.create('/app/null', null);
  await client.create('/private', 'p', { acl: [CREATOR_ACL_ENTRY] });
  await client.setAcl('/app/null', [
    CREATOR_ACL_ENTRY,
    { perms: 1, id: { scheme: 'world', id: 'anyone' } },
  ]);
  await client.create('/container', '', { flags: CreateMode.container });
  await client.create('/container/member', '');
  const ttl = { flags: CreateMode.persistentWithTtl, ttlMs: 3_600_000 };
  await client.create('/ttl', 'for an hour', ttl);
  await client.create('/large', Buffer.alloc(1_000_000, 'x'));
  await client.create('/häßlich', 'ä');
  await client.create('/here', 'as long as the session', { flags: CreateMode.ephemeral });
}

/** Reads the tree through a client connected only to server `sid`. */
async function readServerTree(ensemble: Ensemble, sid: number): Promise<ClientTree> {
  const client = await connectClient(ensemble, [sid]);
  try {
    await client.addAuth('digest', 'picket:secret');
    return await readTree(client);
  } finally {
    await client.close();
  }
}

interface Migration {
  readonly from: Ensemble;
  readonly to: Ensemble;
  /** Runs `picket import` or `picket export` between the two data directories. */
  readonly copy: (from: string, to: string) => Promise<unknown>;
}

/** Connects a client to `from`, stops its servers, and starts `to` from their data. */
async function migrate({ from, to, copy }: Migration): Promise<void> {
  await stopAndWipe(to);
  const longLivedClient = new ZooKeeperClient({
    connectString: `${from.connectString},${to.connectString}`,
    sessionTimeoutMs: SESSION_MS,
    shuffle: (hosts) => hosts,
  });
  await longLivedClient.connect();
  try {
    await fill(longLivedClient);
    await awaitEqualZxids(from);
    const before = await readServerTree(from, 1);
    const source = (await from.leader()) ?? 1;
    const prematureCopy = copy(dataDirOf(from, source), dataDirOf(to, 1));
    await assert.rejects(
      prematureCopy,
      /exited with 22:.*(?:is still writing to|is using)/s,
      'the copy is refused while the server runs',
    );
    for (const { sid } of from.servers) await from.kill(sid);
    for (const { sid } of to.servers) await copy(dataDirOf(from, source), dataDirOf(to, sid));
    for (const { sid } of to.servers) await to.restart(sid, false);
    await to.awaitServing();
    // The session survived and still owns its ephemeral.
    assert.deepEqual(await longLivedClient.getEphemerals(), ['/here']);
    for (const { sid } of to.servers) assert.deepEqual(await readServerTree(to, sid), before);
    const next = await longLivedClient.create('/app/item-', '', {
      flags: CreateMode.persistentSequential,
    });
    assert.equal(next, '/app/item-0000000021', 'the parent counter continues');
  } finally {
    await longLivedClient.close();
  }
  for (const { sid } of to.servers)
    assert.equal((await readServerTree(to, sid)).has('/here'), false);
}

for (const count of [1, 3]) {
  const label = count === 1 ? 'one server' : `${count} servers`;

  interopTest(`import: ${label}`, ['zookeeper'], () =>
    withEnsemble(startApache(count), (from) =>
      withEnsemble(
        PicketEnsemble.start(count, { tickTimeMs: TICK_MS, config: STABLE_LEADER }),
        async (to) => {
          const copy = async (source: string, target: string): Promise<void> => {
            const sid = fs.readFileSync(path.join(target, 'myid'), 'utf8').trim();
            const output = await picketOutput(['import', source, '--to', target, '--sid', sid]);
            assert.match(output, /^digest {4}\w{16}, equal to ZooKeeper's$/m);
          };
          await migrate({ from, to, copy });
        },
      ),
    ),
  );

  interopTest(`export: ${label}`, ['zookeeper'], () =>
    withEnsemble(
      PicketEnsemble.start(count, { tickTimeMs: TICK_MS, config: STABLE_LEADER }),
      (from) =>
        withEnsemble(startApache(count), async (to) => {
          await migrate({
            from,
            to,
            copy: (source, target) => picketOutput(['export', source, '--to', target]),
          });
          // ZooKeeper checks the snapshot's digest when loading it, and the digest of each write.
          for (const { sid, clientPort } of to.servers) {
            const metrics = parseMntr(await fourLetter(clientPort, 'mntr'));
            assert.equal(metrics.get('zk_digest_mismatches_count'), '0');
            assert.doesNotMatch(to.log(sid, 10_000), /digest.*mismatch|mismatch.*digest/i);
          }
        }),
    ),
  );
}

/** Fills a server, restarts it to force a snapshot, and writes more. */
async function fillAndRestore(
  jvmFlags: readonly string[],
): Promise<{ restored: RestoredTree; digest: string }> {
  const server = await startApache(1, { jvmFlags });
  try {
    const client = await connectClient(server, [1]);
    try {
      await fill(client);
      await server.kill(1);
      await server.restart(1);
      await client.create('/later', '');
    } finally {
      // An open client would keep the test process from exiting.
      await client.close();
    }
    const dataDir = dataDirOf(server, 1);
    await server.kill(1);
    const options = { dataDir, mustMatchDigests: true, onProgress: () => {} };
    const restored = await restoreApacheTree(options);
    assert.deepEqual(restored.warnings, []);
    assert.ok(restored.tree.get('/later') !== undefined);
    assert.equal(
      restored.tree.get('/here'),
      undefined,
      'the ephemeral is deleted with its session',
    );
    return { restored, digest: restored.tree.digest.text };
  } finally {
    await server.stop();
  }
}

for (const method of ['gz', 'snappy']) {
  interopTest(`import: snapshots compressed with ${method}`, ['zookeeper'], async () => {
    const flags = [`-Dzookeeper.snapshot.compression.method=${method}`];
    const { restored } = await fillAndRestore(flags);
    assert.ok(restored.snapshot?.endsWith(`.${method}`), `${restored.snapshot}`);
    assert.ok(restored.digestsMatched > 0);
  });
}

interopTest('import: files as before 3.6, without digests', ['zookeeper'], async () => {
  const flags = ['-Dzookeeper.digest.enabled=false', '-Dzookeeper.closeSessionTxn.enabled=false'];
  const { restored } = await fillAndRestore(flags);
  assert.equal(restored.digestsMatched, 0);
});

interopTest('import: an epoch without writes, and a lost log', ['zookeeper'], async () => {
  const server = await startApache(3);
  try {
    const client = await connectClient(server, [1]);
    await client.create('/app', '');
    await client.close();
    const leader = await awaitLeader(server);
    await server.kill(leader);
    await awaitLeader(server, leader);
    const others = server.servers.map(({ sid }) => sid).filter((sid) => sid !== leader);
    await server.awaitServing(others);
    for (const sid of others) await server.kill(sid);
    for (const sid of others) {
      const dataDir = dataDirOf(server, sid);
      const options = { dataDir, mustMatchDigests: true, onProgress: () => {} };
      const { tree, currentEpoch } = await restoreApacheTree(options);
      assert.ok(currentEpoch > epochOf(tree.lastZxid), `server ${sid}`);
      // Simulate a log of the new epoch that was created later and then lost.
      const futureTime = new Date(Date.now() + 5000);
      fs.utimesSync(path.join(dataDir, 'version-2'), futureTime, futureTime);
      await assert.rejects(restoreApacheTree(options), ApacheDataMissingError);
    }
  } finally {
    await server.stop();
  }
});

fullRunTest(
  'import: a server killed while it writes and takes snapshots',
  ['zookeeper'],
  async () => {
    const server = await startApache(1, { jvmFlags: ['-Dzookeeper.snapCount=300'] });
    try {
      const client = await connectClient(server, [1]);
      for (let round = 0; round < 12; round += 1) {
        await Promise.all(Array.from({ length: 200 }, (_, i) => change(client, round, i)));
      }
      const last = Promise.allSettled(Array.from({ length: 200 }, (_, i) => change(client, 12, i)));
      await server.kill(1);
      await client.close();
      await last;
      const dataDir = dataDirOf(server, 1);
      const files = fs.readdirSync(path.join(dataDir, 'version-2'));
      const snapshots = files.filter((name) => name.startsWith('snapshot.'));
      assert.ok(snapshots.length > 5, `${snapshots.length} snapshots`);
      const byAge = snapshots.sort((a, b) => parseZxid(b) - parseZxid(a));
      const digests = new Set<string>();
      // Each fuzzy snapshot plus its log must give the same tree, and so must the complete log
      // alone.
      for (const name of [...byAge, null]) {
        const options = { dataDir, mustMatchDigests: true, onProgress: () => {} };
        const { tree, snapshot } = await restoreApacheTree(options);
        // The kill may have interrupted the newest snapshot. Then the one before it is used.
        const allowed: Array<string | null> = name === byAge[0] ? byAge.slice(0, 2) : [name];
        const used = snapshot === null ? null : path.basename(snapshot);
        assert.ok(allowed.includes(used), `used ${used} instead of ${name}`);
        digests.add(`${tree.lastZxid} ${tree.digest.text}`);
        if (name !== null) fs.rmSync(path.join(dataDir, 'version-2', name));
      }
      assert.equal(digests.size, 1, [...digests].join(', '));
    } finally {
      await server.stop();
    }
  },
);

function parseZxid(name: string): number {
  return Number.parseInt(name.split('.')[1] ?? '', 16);
}

/** Creates, updates or deletes a znode, overlapping with concurrent calls. */
async function change(client: ZooKeeperClient, round: number, i: number): Promise<unknown> {
  const child = (of: number, n: number): string => `/p${n % 7}/c${of}-${n}`;
  if (round === 0) return await client.create(`/p${i}`, '');
  if (i % 3 === 0) return await client.create(child(round, i), `${i}`);
  if (i % 3 === 1 || round === 1) return await client.setData(`/p${i}`, `${round}`);
  return await client.delete(child(round - 1, i - 2));
}
