/** Installs the `npm pack` tarball offline, outside the checkout, and uses it. */
import assert from 'node:assert/strict';
import fs from 'node:fs';
import path from 'node:path';
import { before, describe, test } from 'node:test';
import { addDocumentation, manualFiles } from '../../../deploy/debian/documentation.ts';
import { Staging } from '../../../deploy/debian/staging.ts';
import { serverReport } from '../../helpers/admin/four-letter.ts';
import { NO_SOCAT, SerialCable } from '../../helpers/boards/serial-cable.ts';
import { runInShell, runPrintedCommands } from '../../helpers/commands/as-printed.ts';
import { claimPorts } from '../../helpers/net/ports.ts';
import { linksOf } from '../../helpers/repository/pages.ts';
import { REPO_DIR } from '../../helpers/servers/picket.ts';
import { Program, run, until } from '../../helpers/system/processes.ts';
import { tempDir } from '../../helpers/system/temp-dir.ts';

const INSTALL = ['install', '--offline', '--no-audit', '--no-fund', '--no-update-notifier'];

const manifest = fs.readFileSync(path.join(REPO_DIR, 'package.json'), 'utf8');
const { version }: { version: string } = JSON.parse(manifest);

test('the Debian package has every file that the manual links to or runs', () => {
  const staging = new Staging();
  addDocumentation(staging, { version, arch: 'armhf', date: new Date(0), node: null });
  const targets = [...staging.files].flatMap(([name, { content }]) => {
    const isPage = /^usr\/share\/.*\/(?:docs\/.*|README)\.md$/.test(name);
    const links = isPage ? linksOf(Buffer.from(content).toString()) : [];
    return links.map((link) => path.posix.join(name, '..', link.replace(/#.*/, '')));
  });
  targets.push('usr/share/doc/picket/hw/try.js');
  const names = [...staging.files.keys()];
  // A link may also name a folder.
  const missing = targets.filter((target) => !names.some((name) => name.startsWith(target)));
  assert.deepEqual(missing, []);
});

describe('the package', { timeout: 300_000 }, () => {
  const root = tempDir();
  const tarball = path.join(root, `picket-zk-${version}.tgz`);

  // The tests run after a build, so the prepare script is not needed.
  before(() =>
    run('npm', ['pack', '--ignore-scripts', '--pack-destination', root], { cwd: REPO_DIR }),
  );

  test('works when installed locally, using the commands that it prints', async () => {
    const folder = path.join(root, 'folder');
    fs.mkdirSync(folder);
    await run('npm', [...INSTALL, tarball], { cwd: folder });
    const packages = fs.readdirSync(path.join(folder, 'node_modules'));
    assert.deepEqual(
      packages.filter((name) => !name.startsWith('.')),
      ['picket-zk'],
    );
    const results = await runInShell(folder, 'npx picket help --search disk full').awaitSuccess();
    const [command = ''] = results.split('\n');
    assert.match(command, /^npx picket help /);
    assert.match(await runInShell(folder, command).awaitSuccess(), /^## Disk full$/m);
    await runPrintedCommands(folder, 'npx picket');
  });

  test("includes the examples but not their build output, like Debian's", async () => {
    const checkout = path.join(root, 'checkout');
    const docs = path.join(checkout, 'docs');
    fs.mkdirSync(path.join(docs, 'examples/osgi/target'), { recursive: true });
    fs.writeFileSync(path.join(docs, 'examples/osgi/pom.xml'), '');
    fs.writeFileSync(path.join(docs, 'examples/osgi/target/built.jar'), '');
    const { name, files } = JSON.parse(manifest);
    fs.writeFileSync(path.join(checkout, 'package.json'), JSON.stringify({ name, version, files }));
    const listing = await run('npm', ['pack', '--dry-run', '--json'], { cwd: checkout });
    assert.deepEqual(listing.match(/examples\/[^"]+/g), ['examples/osgi/pom.xml']);
    assert.deepEqual(manualFiles(docs), ['examples/osgi/pom.xml']);
  });

  test('works when installed globally, and reports the same version everywhere', async (context) => {
    const prefix = path.join(root, 'global');
    await run('npm', [...INSTALL, '-g', '--prefix', prefix, tarball]);
    const bin = [path.join(prefix, 'bin')];
    assert.equal(await runInShell(root, 'picket --version', bin).awaitSuccess(), `${version}\n`);

    const [port = 0] = await claimPorts(1);
    const lines = [`dataDir=${root}/data`, `clientPort=${port}`, 'clientPortAddress=127.0.0.1'];
    fs.writeFileSync(path.join(root, 'zoo.cfg'), `${lines.join('\n')}\n`);
    const server = runInShell(root, 'exec picket server zoo.cfg', bin);
    context.after(() => server.stop());
    await server.waitFor(/picket is up/);
    const report = await until('the server to serve', 10_000, () => serverReport(port));
    assert.match(report.version, new RegExp(`-picket-${version.replaceAll('.', '\\.')}\\b`));
    const installed = path.join(prefix, 'lib/node_modules/picket-zk');
    const list = `${installed}/deploy/bin/zkCli.sh -server 127.0.0.1:${port} ls /`;
    assert.match(await runInShell(root, list).awaitSuccess(), /^\[zookeeper\]$/m);

    // Without flock, the lock heartbeat runs in a worker thread whose file is loaded by name.
    await server.stop('SIGTERM');
    const command = [`${installed}/deploy/bin/picket.js`, 'server', `${root}/zoo.cfg`];
    const lockless = new Program(process.execPath, command, { env: { PATH: '/nowhere' } });
    context.after(() => lockless.stop());
    await lockless.waitFor(/there is no flock command.*picket is up/s);
    const readHeartbeat = (): string => fs.readFileSync(`${root}/data/picket.flock`, 'utf8');
    const first = readHeartbeat();
    await until('a heartbeat', 30_000, () => readHeartbeat() !== first);

    const changes = fs.readFileSync(path.join(installed, 'CHANGELOG.md'), 'utf8');
    const [, newest] = /^## (\d\S*) - /m.exec(changes) ?? [];
    // Unreleased work must not carry the number of a release.
    const isReleased = !/^## Unreleased$/m.test(changes);
    assert.equal(version === newest, isReleased, `${version} after the release ${newest}`);
  });

  test('supports serial ports without any dependency', { skip: NO_SOCAT }, async (context) => {
    await run('tar', ['-xzf', tarball, '-C', root]);
    const shared = path.join(root, 'package/dist/node/shared');
    for (const arch of ['arm', 'arm64', 'x64']) {
      assert.ok(fs.existsSync(path.join(shared, `serialport-linux-${arch}.node`)), arch);
    }
    const cable = new SerialCable();
    context.after(() => cable.dispose());
    await cable.plug();
    let received = '';
    cable.onData = (bytes) => {
      received += bytes.toString();
    };
    const program = `
      const { SerialPort } = await import('${shared}/serialport.cjs');
      const port = new SerialPort({ path: '${cable.path}', baudRate: 9600 });
      port.write('here');
      port.once('data', () => port.close());`;
    // It must not need external programs either, such as udevadm.
    const env = { PATH: '/nowhere' };
    const host = new Program(process.execPath, ['--input-type=module', '-e', program], { env });
    context.after(() => host.stop());
    await until('the data from the serial port', 10_000, () => received === 'here');
    cable.send(Buffer.from('x'));
    await host.awaitSuccess();
  });
});
