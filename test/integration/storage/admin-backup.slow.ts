/** The `snapshot` command, and `picket import` of its output. */
import assert from 'node:assert/strict';
import fs from 'node:fs';
import type { IncomingMessage } from 'node:http';
import path from 'node:path';
import { buffer } from 'node:stream/consumers';
import { after, before, describe, it } from 'node:test';
import { gzipSync } from 'node:zlib';
import { ZooKeeperClient } from '../../../node/client/session/zookeeper-client.ts';
import { OPEN_ACL_UNSAFE, Perms } from '../../../node/core/tree/acl/acl.ts';
import { computeAuthDigest } from '../../../node/server/sessions/authentication.ts';
import { isBackupFile, restoreBackup } from '../../../node/storage/apache/backup-file.ts';
import {
  ADMIN_CONFIG,
  awaitAdminPort,
  type HttpCall,
  httpRequest,
  openRequest,
  SUPER_LOGIN,
  withLogin,
} from '../../helpers/admin/admin-port.ts';
import { PASSWORDS, writeJaasFile } from '../../helpers/clients/login-client.ts';
import { LOAD, Writer } from '../../helpers/clients/writer.ts';
import { picketOutput } from '../../helpers/commands/run-picket.ts';
import { PicketEnsemble, STABLE_LEADER } from '../../helpers/servers/picket.ts';
import { ServerHome } from '../../helpers/servers/server-home.ts';
import { eventually, until } from '../../helpers/system/processes.ts';

const SNAPSHOT = '/commands/snapshot?streaming=true';
const SUPER = withLogin(SUPER_LOGIN);
/** Far more data than the kernel buffers, so that a paused reader stalls the stream. */
const LARGE = Array.from({ length: 20 }, (_, i) => `/large${i}`);

describe('a backup over HTTP', () => {
  const home = new ServerHome();
  const file = path.join(home.dir, 'any name.gz');
  let source: PicketEnsemble;
  let client: ZooKeeperClient;
  let port: number;
  const status = async (call: HttpCall) => (await httpRequest(port, SNAPSHOT, call)).status;
  const metric = async (name: string): Promise<number> =>
    JSON.parse((await httpRequest(port, '/commands/monitor')).text)[name];
  const createLarge = () =>
    Promise.all(LARGE.map((it) => client.create(it, Buffer.alloc(1e6, it))));
  const deleteLarge = () => Promise.all(LARGE.map((it) => client.delete(it)));
  /** Retries, because the server may not have noticed yet that the previous backup ended. */
  const startBackup = (): Promise<IncomingMessage> =>
    until('a backup to begin', 60_000, async () => {
      const response = await openRequest(port, SNAPSHOT, SUPER);
      return response.statusCode === 200 && response;
    });

  before(async () => {
    const limits = ['admin.rateLimiterIntervalInMS=0', 'picket.tree.bytesMax=32000000'];
    const sasl = [`picket.sasl.jaasFile=${writeJaasFile(home.dir)}`, 'letAnySaslUserDoX=staff'];
    source = await PicketEnsemble.start(1, { config: [...ADMIN_CONFIG, ...limits, ...sasl] });
    port = await awaitAdminPort(source, 1);
    client = new ZooKeeperClient({ connectString: source.connectString });
    await client.connect();
  });
  after(async () => {
    await client.close();
    await source.stop();
    home.remove();
  });

  it('requires a user with all permissions in the root ACL', async () => {
    const id = { scheme: 'digest', id: computeAuthDigest('ana:pw', 'sha1') };
    const grant = (perms: number) => client.setAcl('/', [...OPEN_ACL_UNSAFE, { perms, id }]);
    const ana = withLogin('ana:pw');
    assert.deepEqual([await status({}), await status(ana)], [401, 401]);
    assert.equal(await status({ headers: { authorization: 'ip' } }), 403);
    await grant(Perms.all - Perms.delete);
    assert.equal(await status(ana), 403);
    await grant(Perms.all);
    assert.equal(await status(ana), 200);
    const proxied = { headers: { ...ana.headers, Via: '1.1 proxy' } };
    assert.equal(await status(proxied), 200);
    const bob = { scheme: 'digest', id: computeAuthDigest('bob:his', 'sha1') };
    await client.create('/bob', 'secret', { acl: [{ perms: Perms.all, id: bob }] });
    assert.deepEqual([await status(proxied), await status(ana)], [403, 200]);
    await client.setAcl('/', OPEN_ACL_UNSAFE);
    assert.equal(await status(ana), 401);
  });

  it('applies letAnySaslUserDoX to the znodes that a remote caller must read', async () => {
    await client.delete('/bob');
    const saslAcl = (id: string) => [{ perms: Perms.all, id: { scheme: 'sasl', id } }];
    const proxied = withLogin(`ana:${PASSWORDS.ana}`, { via: 'proxy' });
    await client.setAcl('/', [...OPEN_ACL_UNSAFE, ...saslAcl('ana')]);
    await client.create('/staff', '', { acl: saslAcl('staff') });
    assert.equal(await status(proxied), 200);
    await client.create('/bob', '', { acl: saslAcl('bob') });
    assert.equal(await status(proxied), 403);
  });

  it('is not imported if it is truncated, an error response, or part of a data directory', async () => {
    const restoreOptions = { mustMatchDigests: true, onProgress: () => undefined };
    const backup = await buffer(await startBackup());
    fs.writeFileSync(file, backup.subarray(0, backup.length - 100));
    await assert.rejects(restoreBackup(file, restoreOptions), /damaged.*Fetch the backup again/s);
    fs.writeFileSync(file, (await httpRequest(port, SNAPSHOT)).text);
    assert.throws(() => isBackupFile(file), /not a backup: "Auth info is missing/);
    fs.writeFileSync(file, '');
    assert.throws(() => isBackupFile(file), /is empty/);
    fs.writeFileSync(file, gzipSync(backup));
    assert.throws(() => isBackupFile(file), /compressed with gzip/);
    const nestedFile = path.join(home.dir, 'version-2/snapshot.1');
    fs.mkdirSync(path.dirname(nestedFile));
    fs.writeFileSync(nestedFile, backup);
    await assert.rejects(
      restoreBackup(nestedFile, restoreOptions),
      /lacks the transactions in the log/,
    );
  });

  it("is imported into an ensemble's zoo.cfg only with a sid", async () => {
    fs.writeFileSync(file, await buffer(await startBackup()));
    const [config, dataDir] = [path.join(home.dir, 'three.cfg'), path.join(home.dir, 'second')];
    fs.writeFileSync(config, `dataDir=${dataDir}\nserver.1=a:1:2\nserver.2=b:1:2\n`);
    const args = ['import', file, '--to', config];
    await assert.rejects(picketOutput(args), /myid is missing: pass --sid N/);
    assert.match(await picketOutput([...args, '--sid', '2']), /for server 2/);
  });

  it('is aborted if too much changes while its reader is stalled', async () => {
    await createLarge();
    const response = await startBackup();
    await deleteLarge();
    await eventually('the warning', () => source.log(1).includes('aborted a backup'));
    await assert.rejects(buffer(response));
    assert.equal(await metric('snapshot_error_count'), 1);
  });

  it('taken under load restores an ensemble whose digest matches the HTTP header', async (t) => {
    await createLarge();
    await client.create(LOAD, 'before');
    const writer = new Writer('ü', source.connectString);
    t.after(() => writer.client.close());
    await writer.start();
    let writesMax = Number.POSITIVE_INFINITY;
    const load = writer.run(() => writer.acknowledged < writesMax);
    await eventually('the first writes', () => writer.acknowledged > 20);
    const response = await startBackup();
    writesMax = writer.acknowledged + 100;
    await Promise.all([load, client.setData(LOAD, 'after'), client.delete('/large10')]);
    const refusals = await metric('snapshot_rate_limited_count');
    assert.equal(await status(SUPER), 429);
    assert.equal(await metric('snapshot_rate_limited_count'), refusals + 1);
    fs.writeFileSync(file, await buffer(response));
    const { last_zxid: zxid, snapshot_size: size, tree_digest: digest } = response.headers;
    assert.equal(fs.statSync(file).size, Number(size));

    const dataDirs = ['1', '2'].map((sid) => path.join(home.dir, sid));
    for (const dir of dataDirs) {
      const args = ['import', file, '--to', dir, '--sid', path.basename(dir)];
      const report = await picketOutput(args);
      assert.match(report, new RegExp(`zxid ${zxid}\ndigest +${digest}, equal to the backup's`));
    }
    const config = [...ADMIN_CONFIG, ...STABLE_LEADER, 'admin.rateLimiterIntervalInMS=600000'];
    const restored = await PicketEnsemble.start(2, { dataDirs, config });
    t.after(() => restored.stop());
    for (const { sid } of restored.servers) {
      const adminPort = await awaitAdminPort(restored, sid);
      const { digests } = JSON.parse((await httpRequest(adminPort, '/commands/hash')).text);
      assert.equal(digests.at(-1).digest, Number(`0x${digest}`));
      assert.equal(
        (await httpRequest(adminPort, SNAPSHOT, { ...SUPER, method: 'HEAD' })).status,
        200,
      );
      assert.match((await httpRequest(adminPort, SNAPSHOT, SUPER)).text, /rateLimiterIntervalInMS/);
    }
    const reader = new ZooKeeperClient({ connectString: restored.connectString });
    await reader.connect();
    const { data } = await reader.getData(LOAD).finally(() => reader.close());
    assert.equal(String(data), 'before');
  });
});
