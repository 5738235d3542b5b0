/** `picket-zk/testing`, as it is bundled. */
import assert from 'node:assert/strict';
import fs from 'node:fs';
import net from 'node:net';
import { after, before, describe, it } from 'node:test';
import type { TestEnsemble } from '../../../node/client/testing/testing-api.ts';
import { importLibrary, importTesting } from '../../helpers/clients/package-exports.ts';
import { REPO_DIR } from '../../helpers/servers/picket.ts';
import { Program, until } from '../../helpers/system/processes.ts';
import { tempDir } from '../../helpers/system/temp-dir.ts';

const TIMEOUT_MS = 60_000;
/** Long enough that an overloaded machine does not put a lock in doubt. */
const PATIENT = { sessionTimeoutMs: 40_000, timeoutMs: TIMEOUT_MS };

const { connect, isError, PicketError } = await importLibrary();
const { startEnsemble } = await importTesting();

const tmp = tempDir('picket-ä ');
Object.assign(process.env, { TMPDIR: tmp });

async function isListening(connectString: string): Promise<boolean> {
  const port = Number(connectString.split(':')[1]);
  const socket = net.connect(port, '127.0.0.1');
  return await new Promise<boolean>((resolve) => {
    socket.once('connect', () => resolve(true)).once('error', () => resolve(false));
  }).finally(() => socket.destroy());
}

describe('a test ensemble', { timeout: 4 * TIMEOUT_MS }, () => {
  let ensemble: TestEnsemble;
  before(async () => {
    ensemble = await startEnsemble();
  });
  after(() => ensemble.close());

  it('cuts off one client, and delivers its traffic when restored', async () => {
    const options = { ...PATIENT, chroot: '/cut' };
    const [cutOff, other] = [await ensemble.connect(options), await ensemble.connect(PATIENT)];
    await cutOff.create('/lamp', 'off');
    const { sessionId } = cutOff;
    ensemble.cut(cutOff);
    const write = cutOff.set('/lamp', 'on', { timeoutMs: 200 });
    await assert.rejects(write, { code: 'Timeout', outcome: 'unknown' });
    assert.equal((await other.get('/cut/lamp', { sync: true }))?.text(), 'off');
    await ensemble.restore(cutOff);
    assert.equal((await other.get('/cut/lamp', { sync: true }))?.text(), 'on');
    assert.equal(cutOff.sessionId, sessionId);
  });

  it('expires a session, after warning the holder of a lock', async () => {
    const holder = await ensemble.connect({ timeoutMs: TIMEOUT_MS });
    const rival = await ensemble.connect(PATIENT);
    const lock = await holder.lock('/lock');
    const wasWarned = rival.lock('/lock', () => !lock.isHeld);
    const { sessionId } = holder;
    await ensemble.expire(holder);
    assert.equal(holder.state, 'connected');
    assert.notEqual(holder.sessionId, sessionId);
    assert.equal(await holder.stat(lock.path, { sync: true }), null);
    assert.equal(await wasWarned, true);
  });

  it('kills and restarts servers, which keep their data', async () => {
    const client = await ensemble.connect(PATIENT);
    await client.create('/kept', 'yes');
    const first = await ensemble.killLeader();
    const second = await ensemble.killLeader();
    assert.notEqual(first, second);
    await assert.rejects(ensemble.leader(), /without a majority/);
    await ensemble.restart(first);
    await ensemble.restart(second);
    assert.equal((await client.get('/kept', { sync: true }))?.text(), 'yes');
    assert.equal(ensemble.log(first).match(/picket is up/g)?.length, 2);
  });

  it("rejects bad arguments with the library's error class", async (t) => {
    const foreign = await connect(ensemble.connectString, PATIENT);
    t.after(() => foreign.close());
    assert.throws(() => ensemble.cut(foreign), /must come from this ensemble/);
    await assert.rejects(ensemble.kill(4), /from 1 to 3/);
    await assert.rejects(startEnsemble({ servers: 0 }), PicketError);
    await assert.rejects(ensemble.connect({ chroot: 'a' }), (it) => isError(it, 'BadArguments'));
    await assert.rejects(ensemble.connect({ chrot: '/a' } as never), /options are .*chroot/);
  });

  it('leaves nothing behind when it is closed', async () => {
    const client = await ensemble.connect(PATIENT);
    assert.equal(fs.readdirSync(tmp).length, 1);
    await ensemble[Symbol.asyncDispose]();
    assert.equal(client.state, 'closed');
    assert.deepEqual(fs.readdirSync(tmp), []);
    for (const server of ensemble.connectString.split(',')) {
      assert.equal(await isListening(server), false);
    }
    await assert.rejects(ensemble.restart(1), { code: 'Closed' });
  });

  it("creates a shared chroot with the client's login", async (t) => {
    const config = ['enforce.auth.enabled=true', 'enforce.auth.schemes=digest'];
    const strict = await startEnsemble({ servers: 1, config });
    t.after(() => strict.close());
    const acl = [{ scheme: 'auth', id: '', perms: 'cdrwa' }];
    for (const user of ['ann', 'bob']) {
      const login = { user, password: 'secret' };
      const client = await strict.connect({ ...PATIENT, chroot: '/app', login, acl });
      await client.create(`/${user}`);
    }
  });

  it('reports the log of a server that cannot start', async () => {
    const start = startEnsemble({ servers: 1, config: ['tickTime=soon'] });
    await assert.rejects(start, /server 1 exited with code \d+.*tickTime/s);
    assert.deepEqual(fs.readdirSync(tmp), []);
  });

  it('refuses a misspelled key', async (t) => {
    const start = startEnsemble({ servers: 1, config: ['tikTime=100'] });
    t.after(async () => (await start.catch(() => undefined))?.close());
    await assert.rejects(start, { code: 'BadArguments', message: /tikTime.*mean tickTime/ });
    assert.deepEqual(fs.readdirSync(tmp), []);
  });

  it('ends with a parent that is killed', async () => {
    const code = `
      import { startEnsemble } from 'picket-zk/testing';
      console.log((await startEnsemble({ servers: 1 })).connectString);`;
    const args = ['--input-type=module', '-e', code];
    const parent = new Program(process.execPath, args, { cwd: REPO_DIR });
    const [server] = await parent.waitFor(/^127\S+$/m);
    assert.equal(await isListening(server), true);
    process.kill(parent.pid, 'SIGKILL');
    await until('the server to exit', TIMEOUT_MS, async () => !(await isListening(server)));
    assert.deepEqual(fs.readdirSync(tmp), []);
  });
});
