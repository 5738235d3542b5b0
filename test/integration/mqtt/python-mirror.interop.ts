/** The manual's Python mirror with each paho, three servers and Mosquitto at its default limits. */
import assert from 'node:assert/strict';
import fs from 'node:fs';
import os from 'node:os';
import path from 'node:path';
import { isDeepStrictEqual } from 'node:util';
import { createRequest } from '../../../node/client/session/create-request.ts';
import { OpCode } from '../../../node/core/request/op-code.ts';
import { ANYONE, OPEN_ACL_UNSAFE, Perms } from '../../../node/core/tree/acl/acl.ts';
import { connectClient } from '../../helpers/clients/client-tree.ts';
import { killAll, startAll } from '../../helpers/commands/recover-command.ts';
import { interopTest } from '../../helpers/interop/harness.ts';
import { PAHO, PYTHON } from '../../helpers/interop/software.ts';
import { PacketType } from '../../helpers/mqtt/broker-proxy.ts';
import { MOSQUITTO_PROGRAM } from '../../helpers/mqtt/mqtt.ts';
import {
  awaitRetained,
  BridgedServer,
  cleanUp,
  cleanups,
  startProxy,
  startSlowLink,
  startTestMosquitto,
} from '../../helpers/mqtt/mqtt-bridge.ts';
import { claimPorts } from '../../helpers/net/ports.ts';
import { blocksOf, linksOf, readPage } from '../../helpers/repository/pages.ts';
import { awaitLeader } from '../../helpers/servers/ensemble.ts';
import { PicketEnsemble, REPO_DIR, STABLE_LEADER } from '../../helpers/servers/picket.ts';
import { Program, run, until } from '../../helpers/system/processes.ts';
import { tempDir } from '../../helpers/system/temp-dir.ts';
import { createCertificates } from '../../helpers/tls/certificates.ts';

const GUIDE = readPage('docs/use/mqtt.md#python');
const [COMMAND, OUTPUT] = blocksOf(GUIDE);
const [IMPORTER] = blocksOf(readPage('docs/reference/mqtt.md#python-mirror'));
const EXAMPLE_DIR = path.dirname(path.join(REPO_DIR, 'docs/use', linksOf(GUIDE.text)[0] ?? ''));
const KEY = 'picket.mqtt.catchUp=true';
const SIDS = [1, 2, 3];
const WAIT_MS = 90_000;

interopTest('the Python mirror outlasts faults', ['mosquitto', 'paho'], async (t) => {
  t.after(cleanUp);
  const [port = 0] = await claimPorts(1);
  const url = `mqtt://127.0.0.1:${port}`;
  const dir = tempDir();
  // Mosquitto gives up root before it saves its database.
  fs.chmodSync(dir, 0o777);
  const startBroker = async (hasPersistence: boolean): Promise<Program> => {
    const lines = [`listener ${port} 127.0.0.1`, 'allow_anonymous true'];
    if (hasPersistence) lines.push('persistence true', `persistence_location ${dir}/`);
    fs.writeFileSync(`${dir}/mosquitto.conf`, `${lines.join('\n')}\n`);
    const program = new Program(MOSQUITTO_PROGRAM ?? '', ['-c', `${dir}/mosquitto.conf`]);
    await program.waitFor(/running/);
    return program;
  };
  let broker = await startBroker(true);
  const config = [`picket.mqtt.url=${url}`, KEY, ...STABLE_LEADER];
  const ensemble = await PicketEnsemble.start(3, { config });
  cleanups.push(() => ensemble.stop());
  let client = await connectClient(ensemble, SIDS);
  cleanups.push(async () => client.detach());
  const reconnect = async (sid: number): Promise<void> => {
    client.detach();
    client = await connectClient(ensemble, [sid]);
  };

  /** The tree as Python prints it, and every path that has been deleted. */
  const expected = new Map<string, string>();
  const deleted = new Set<string>();
  const create = async (name: string, data: string | Uint8Array | null, printed: string) => {
    await client.create(name, data);
    expected.set(name, printed);
  };
  const remove = async (count: number): Promise<void> => {
    const paths = [...expected.keys()].filter((it) => it.startsWith('/home/n')).slice(0, count);
    await Promise.all(paths.map((it) => client.delete(it)));
    for (const it of paths) expected.delete(it);
    for (const it of paths) deleted.add(it);
  };
  await create('/home', null, "b''");
  await client.create('/homeless', 'outside');
  const paths = Array.from({ length: 2000 }, (_, i) => `/home/n${i}`);
  await client.multi(paths.map((it) => createRequest(OpCode.create, it, it, {})));
  for (const it of paths) expected.set(it, `b'${it}'`);

  const proxy = await startProxy(port);
  const startMirrors = () => [...PAHO.keys()].map((it) => new PrintedMirror(it, proxy.port));
  let mirrors = startMirrors();
  const awaitMirrors = async (): Promise<void> => {
    for (const mirror of mirrors) await mirror.awaitEqual(expected, deleted);
  };
  /** The mirrors receive nothing during the fault, and must reconnect afterward. */
  const whileCutOff = async (fault: () => Promise<void>): Promise<void> => {
    proxy.rewrite = () => undefined;
    await fault();
    proxy.disconnect();
    proxy.rewrite = (packet) => packet;
    await awaitMirrors();
  };
  /** Starts new mirrors, which get only their first page before the fault. */
  const duringLoad = async (fault: () => Promise<void>): Promise<void> => {
    for (const { program } of mirrors) await program.stop();
    const served = new Set<string>();
    proxy.rewrite = (packet, type) => {
      if (type !== PacketType.publish) return packet;
      const [name] = /catchup\/reply\/\w+/.exec(packet.toString('latin1', 0, 100)) ?? [];
      if (name === undefined || served.has(name)) return undefined;
      served.add(name);
      return packet;
    };
    mirrors = startMirrors();
    await until('the first pages', WAIT_MS, () => served.size === mirrors.length);
    await fault();
    proxy.rewrite = (packet) => packet;
    await awaitMirrors();
  };
  const killLeader = async (): Promise<void> => {
    const leader = await awaitLeader(ensemble);
    await remove(10);
    await ensemble.kill(leader);
    await reconnect(await awaitLeader(ensemble, leader));
    await remove(10);
    await ensemble.restart(leader);
  };

  await t.test('it loads 2,000 znodes, and prints changes as in the guide', async () => {
    await awaitMirrors();
    await create('/home/lamp', 'on', "b'on'");
    await awaitMirrors();
    await client.delete('/home/lamp');
    expected.delete('/home/lamp');
    deleted.add('/home/lamp');
    await awaitMirrors();
    for (const { lines } of mirrors)
      assert.equal(`${lines.slice(2001).join('\n')}\n`, OUTPUT?.text);
  });

  await t.test('it decodes odd names, and binary and large data', async () => {
    for (const name of ['a+b', '#', '100%', '%2B', 'two words', 'Küche', '"\\', '$SYS'])
      await create(`/home/${name}`, 'ü\n', "b'\\xc3\\xbc\\n'");
    // The topics of the deepest ones are hashes.
    for (let depth = 1; depth <= 101; depth += 1)
      await create(`/home${'/d'.repeat(depth)}`, '', "b''");
    await create('/home/binary', Uint8Array.of(0, 255, 128), "b'\\x00\\xff\\x80'");
    await create('/home/large', Buffer.alloc(1_000_000, 255), `b'${'\\xff'.repeat(1_000_000)}'`);
    await awaitMirrors();
    await client.setData('/home/large', 'small');
    expected.set('/home/large', "b'small'");
    await awaitMirrors();
  });

  await t.test('it drops data that has become private', async () => {
    await client.setAcl('/home/binary', [{ perms: Perms.admin, id: ANYONE }]);
    expected.set('/home/binary', 'None');
    await awaitMirrors();
  });

  await t.test("it drops a znode while its parent's ACL hides it", async () => {
    await client.setAcl('/home', [{ perms: Perms.admin, id: ANYONE }]);
    const home = expected.get('/home') ?? '';
    expected.set('/home', 'None');
    expected.delete('/home/binary');
    deleted.add('/home/binary');
    await awaitMirrors();
    await client.setAcl('/home', OPEN_ACL_UNSAFE);
    expected.set('/home', home).set('/home/binary', 'None');
    await awaitMirrors();
  });

  for (const hasPersistence of [true, false]) {
    await t.test(
      `a broker restart ${hasPersistence ? 'with' : 'without'} persistence`,
      async () => {
        await broker.stop('SIGTERM');
        assert.ok(fs.existsSync(`${dir}/mosquitto.db`));
        await remove(10);
        await create(`/home/${hasPersistence}`, 'new', "b'new'");
        broker = await startBroker(hasPersistence);
        await awaitMirrors();
      },
    );
  }

  await t.test('a killed leader', async () => {
    await killLeader();
    await awaitMirrors();
  });

  await t.test('deletions during the first load', () => duringLoad(() => remove(10)));

  await t.test('a killed leader during the first load', () => duringLoad(killLeader));

  await t.test('1,100 deletions while it is cut off', () => whileCutOff(() => remove(1100)));

  await t.test('deletions that no replay buffer has', () =>
    whileCutOff(async () => {
      await remove(10);
      // A restart commits the journal's last transactions again, which puts them in the buffer.
      for (let i = 0; i < 3; i += 1) await client.setData('/homeless', `${i}`);
      await killAll(ensemble, SIDS);
      await startAll(ensemble, SIDS);
    }),
  );
});

interopTest(
  'a Python program imports the mirror, and logs in',
  ['mosquitto', 'paho'],
  async (t) => {
    t.after(cleanUp);
    const dir = tempDir();
    fs.chmodSync(dir, 0o755);
    const [, acl] = blocksOf(readPage('docs/reference/mqtt.md#broker-acl'));
    // The server and the test have no login.
    fs.writeFileSync(`${dir}/acl`, `topic #\n${acl?.text}`);
    await run('mosquitto_passwd', ['-c', '-b', `${dir}/passwords`, 'subscriber', 'PASSWORD']);
    fs.chmodSync(`${dir}/passwords`, 0o644);
    const files = [`acl_file ${dir}/acl`, `password_file ${dir}/passwords`];
    const { url, port } = await startTestMosquitto(...files);
    const client = await new BridgedServer().start(url, KEY);
    await awaitRetained(url, 'picket/cursor', /zxid/);
    const root = '/a+b #%';
    const text = (IMPORTER?.text ?? '')
      .replace('"board1.local", 1883', `"127.0.0.1", ${port}`)
      .replaceAll('/home', root);

    const program = startPython('2.2.0', ['-uc', text]);
    await program.waitFor(/The lamp is None/, WAIT_MS);
    // Without polling, only an event can make this one ask again.
    const unpolled = startPython('2.2.0', ['-uc', `import mirror; mirror.WAIT_S = 3600\n${text}`]);
    await unpolled.waitFor(/The lamp is None/, WAIT_MS);
    await client.create(root, '');
    await client.create(`${root}/lamp`, 'on');
    await unpolled.waitFor(/The lamp is b'on'/, WAIT_MS);

    const wrong = text.replace('PASSWORD', 'wrong');
    const old = wrong.replace('mqtt.CallbackAPIVersion.VERSION2', '');
    for (const refused of [startPython('2.2.0', ['-c', wrong]), startPython('1.6.1', ['-c', old])])
      await refused.waitFor(/refuses the login: .*not authori[sz]ed.*no reply; check/is, WAIT_MS);
    const invalid = startPython('2.2.0', ['-c', text.replace(root, 'home')]);
    assert.match((await invalid.awaitExit(WAIT_MS)).stderr, /ValueError: .*must start with/i);
  },
);

interopTest('the Python mirror on a slow link, and with TLS', ['mosquitto', 'paho'], async (t) => {
  t.after(cleanUp);
  const { board, boardCa, foreignCa } = await createCertificates();
  const [tlsPort = 0] = await claimPorts(1);
  const { url, port } = await startTestMosquitto(
    ...[`user ${os.userInfo().username}`, `listener ${tlsPort} 127.0.0.1`],
    ...[`certfile ${board.certFile}`, `keyfile ${board.keyFile}`],
  );
  const client = await new BridgedServer().start(url, KEY);
  await client.create('/home', 'x'.repeat(200_000));
  await awaitRetained(url, 'picket/state/home', /xx/);
  const importer = (paho: string, brokerPort: number, caFile?: string): Program => {
    const text = (IMPORTER?.text ?? '')
      .replace('"board1.local", 1883', `"127.0.0.1", ${brokerPort}`)
      .replace(/^client.username.*/m, caFile ? `client.tls_set("${caFile}")` : '');
    const old = text.replace('mqtt.CallbackAPIVersion.VERSION2', '');
    return startPython(paho, ['-uc', paho === '1.6.1' ? old : text]);
  };

  await t.test('it loads 200 KB at 128 kbit/s, and asks for them only once', async () => {
    const proxy = await startSlowLink(port);
    const mirrors = [...PAHO.keys()].map((it) => new PrintedMirror(it, proxy.port).program);
    const programs = [...mirrors, importer('2.1.0', proxy.port)];
    for (const it of programs) await it.waitFor(/set \/home b'x|The lamp is None/, WAIT_MS);
    for (const it of programs) await it.stop();
    const sizes = proxy.links.map(({ server }) => Math.round(server.bytesRead / 200_000));
    assert.deepEqual(sizes, [1, 1, 1, 1]);
  });

  await t.test('it names an untrusted CA', async () => {
    for (const paho of PAHO.keys()) {
      const refused = importer(paho, tlsPort, foreignCa.file);
      await refused.waitFor(/cannot connect: .*certificate verify failed/, WAIT_MS);
      await importer(paho, tlsPort, boardCa.file).waitFor(/The lamp is None/, WAIT_MS);
    }
  });
});

function startPython(paho: string, args: readonly string[]): Program {
  const env = { PYTHONPATH: PAHO.get(paho)?.dir ?? '', PYTHONDONTWRITEBYTECODE: '1' };
  return new Program(PYTHON, args, { cwd: EXAMPLE_DIR, env });
}

/** Runs the guide's command, and rebuilds the tree from its output. */
class PrintedMirror {
  readonly program: Program;
  /** The output so far, without the warnings of an outage. */
  readonly lines: string[] = [];
  private readonly paho: string;
  private readonly znodes = new Map<string, string>();
  private offset = 0;
  private partialLine = '';

  constructor(paho: string, port: number) {
    const command = COMMAND?.text.replace('board1.local 1883', `127.0.0.1 ${port}`) ?? '';
    this.paho = paho;
    this.program = startPython(paho, command.trim().split(' ').slice(1));
  }

  /** Fails if a znode is dropped that is not in `deleted`, even for a moment. */
  async awaitEqual(expected: Map<string, string>, deleted: Set<string>): Promise<void> {
    await until(`the mirror with paho ${this.paho}`, WAIT_MS, () => {
      const { output } = this.program;
      // A warning comes through another pipe, so it can land within a line.
      const text = this.partialLine + output.slice(this.offset);
      const lines = text.replace(/(?:WARNING:root|ERROR:paho\.mqtt\.client):.*\n/g, '').split('\n');
      this.offset = output.length;
      this.partialLine = lines.pop() ?? '';
      for (const line of lines) {
        const [, name, data] = /^set (.*?) (b'.*|None)$/.exec(line) ?? [];
        const gone = line.replace(/^deleted /, '');
        if (name !== undefined && data !== undefined) this.znodes.set(name, data);
        else assert.ok(deleted.has(gone) && this.znodes.delete(gone), output.slice(-1000));
        this.lines.push(line);
      }
      return isDeepStrictEqual(this.znodes, expected);
    });
  }
}
