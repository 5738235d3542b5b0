/** How `picket import` and `export` locate data, and when they refuse incomplete data. */
import assert from 'node:assert/strict';
import fs from 'node:fs';
import path from 'node:path';
import { afterEach, beforeEach, test } from 'node:test';
import { ApacheFixture, create } from '../../helpers/apache/apache-files.ts';
import { picketOutput, runPicket } from '../../helpers/commands/run-picket.ts';
import { claimPorts } from '../../helpers/net/ports.ts';
import { ServerHome } from '../../helpers/servers/server-home.ts';
import { Program } from '../../helpers/system/processes.ts';

let fixture: ApacheFixture;
let home: ServerHome;
/** The fixture's separate log directory. */
let logDir: string;

beforeEach(() => {
  home = new ServerHome();
  fixture = new ApacheFixture();
  logDir = path.join(home.dir, 'zk-log');
  fixture.write(create('/a', 'first'), create('/b', 'second'));
  fs.mkdirSync(path.join(logDir, 'version-2'), { recursive: true });
  fs.renameSync(fixture.logFile, path.join(logDir, 'version-2/log.1'));
});
afterEach(() => {
  fixture.remove();
  home.remove();
});

async function assertImports(args: readonly string[], cwd = home.dir): Promise<string> {
  const { code, output } = await runPicket(['import', ...args], { cwd });
  assert.equal(code, 0, output);
  assert.match(output, /^state {5}epoch 0, zxid 0x2$/m);
  assert.match(output, /^digest .* equal to ZooKeeper's$/m);
  return output;
}

/** Asserts exit code 2, the message, and that nothing was written. */
async function assertRefused(
  args: readonly string[],
  message: RegExp,
  cwd = home.dir,
): Promise<void> {
  const before = fs.readdirSync(home.dir, { recursive: true });
  const { code, output } = await runPicket(args, { cwd });
  assert.equal(code, 2, output);
  assert.match(output, message);
  assert.deepEqual(fs.readdirSync(home.dir, { recursive: true }), before);
}

function writeConfig(file: string, ...lines: readonly string[]): string {
  fs.mkdirSync(path.dirname(file), { recursive: true });
  fs.writeFileSync(file, `${lines.join('\n')}\n`);
  return file;
}

test('quotes around a directory are named, in the source and in the target', async () => {
  const file = path.join(home.dir, 'their.cfg');
  const args = ['import', file, '--to', home.dataDir];
  writeConfig(file, `dataDir="${fixture.dataDir}"`);
  await assertRefused(args, /cfg:1: dataDir=".*": the quotes are read as part of the value/);
  const source = [fixture.dataDir, '--log-dir', logDir];
  await assertRefused(['import', ...source, '--to', file], /dataDir=".*": the quotes/);
  writeConfig(file, `dataDir=${fixture.dataDir}`, `dataLogDir='${logDir}'`);
  await assertRefused(args, /cfg:2: dataLogDir='.*': the quotes/);
});

test('an unusable myid is not taken for server 1', async () => {
  const file = path.join(fixture.dataDir, 'myid');
  const args = [fixture.dataDir, '--log-dir', logDir, '--to'];
  fs.writeFileSync(file, '');
  await assertRefused(['import', ...args, home.dataDir], /myid is empty; .* or pass --sid N/);
  assert.match(await assertImports([...args, home.dataDir, '--sid', '2']), /for server 2;/);
  fs.writeFileSync(file, '\ufeff"3"\r\n');
  assert.match(await assertImports([...args, path.join(home.dir, 'other')]), /for server 3;/);
});

test("neither is the missing myid of an ensemble's member", async () => {
  fs.rmSync(path.join(fixture.dataDir, 'myid'), { force: true });
  const file = path.join(home.dir, 'their.cfg');
  const servers = [1, 2, 3].map((sid) => `server.${sid}=board${sid}:2888:3888`);
  const lines = [`dataDir=${fixture.dataDir}`, `dataLogDir=${logDir}`, ...servers];
  fs.writeFileSync(file, lines.join('\n'));
  await assertRefused(['import', file, '--to', home.dataDir], /myid is missing, .* --sid N/);
  assert.match(await assertImports([file, '--to', home.dataDir, '--sid', '2']), /for server 2;/);
});

test('zoo.cfg alone provides both directories and the sid', async () => {
  fs.writeFileSync(path.join(fixture.dataDir, 'myid'), '3\n');
  const file = path.join(home.dir, 'their.cfg');
  // The invalid port would stop a server, but must not stop the import.
  writeConfig(
    file,
    `dataDir = ${fixture.dataDir}/`,
    'clientPort=none',
    `dataLogDir : ${logDir}`,
    'server.3=b:2888:3888',
  );
  const output = await assertImports([file, '--to', home.dataDir]);
  assert.match(output, /^wrote .*data, for server 3;/m);
});

test("without --to, Picket starts with ZooKeeper's zoo.cfg", async () => {
  const [clientPort = 0] = await claimPorts(1);
  home.configure(clientPort, [`dataLogDir=${logDir}`], fixture.dataDir);
  assert.match((await home.runToExit()).output, /contains Apache ZooKeeper data/);
  await assertImports([home.configFile]);
  const server = await home.serve();
  assert.equal((await server.stop('SIGTERM')).code, 0);
  const back = path.join(home.dir, 'back');
  await picketOutput(['export', home.configFile, '--to', back], { cwd: home.dir });
  await assertRefused(['import', fixture.dataDir], /--to is required/);
});

test('relative directories are resolved against likely working directories', async () => {
  const zookeeper = path.join(home.dir, 'zookeeper');
  fs.mkdirSync(zookeeper);
  fs.cpSync(fixture.dataDir, path.join(zookeeper, 'data'), { recursive: true });
  fs.cpSync(logDir, path.join(zookeeper, 'logs'), { recursive: true });
  const file = path.join(zookeeper, 'conf/zoo.cfg');
  writeConfig(file, 'dataDir=data', 'dataLogDir=./logs');
  await assertImports([file, '--to', 'new']);
  await assertImports(['conf/zoo.cfg', '--to', 'new'], zookeeper);
  // Simulate a second server that was once started in the conf directory.
  for (const name of ['data', 'logs']) {
    fs.cpSync(path.join(zookeeper, name), path.join(zookeeper, 'conf', name), { recursive: true });
  }
  const message = /dataDir=data: is relative .*data and .*data contain data; specify one of them/;
  await assertRefused(['import', file, '--to', 'other'], message);
  writeConfig(file, 'dataDir=nowhere');
  await assertRefused(
    ['import', file, '--to', 'other'],
    /dataDir=nowhere: is relative .*no version-2 was found from/,
  );
});

test('a dataDir whose log is elsewhere is refused with a hint', async () => {
  const to = ['--to', home.dataDir];
  const file = path.join(fixture.dataDir, 'zoo.cfg');
  await assertRefused(['import', fixture.dataDir, ...to], /contains no log: .*--log-is-complete/);
  writeConfig(file, `dataDir=${fixture.dataDir}`, `dataLogDir=${logDir}`);
  const expected = new RegExp(`${file} sets dataLogDir to ${logDir}[.;] .*import that zoo.cfg`);
  await assertRefused(['import', fixture.dataDir, ...to], expected);
  await assertImports([fixture.dataDir, '--log-dir', logDir, ...to]);
});

test('a log that continues elsewhere is detected through a nearby zoo.cfg', async () => {
  // Simulate setting dataLogDir later without moving the old log.
  fs.copyFileSync(path.join(logDir, 'version-2/log.1'), path.join(fixture.files, 'log.1'));
  const to = ['--to', home.dataDir];
  fixture.snapshot();
  fixture.write(create('/c'));
  fs.renameSync(fixture.logFile, path.join(logDir, 'version-2/log.3'));
  const file = path.join(fixture.dataDir, 'conf/zoo.cfg');
  writeConfig(file, `dataDir=${fixture.dataDir}`, `dataLogDir=${logDir}`);
  await assertRefused(
    ['import', fixture.dataDir, ...to],
    /server's dataLogDir to .*zk-log, where log\.3 is newer/,
  );
  assert.match((await runPicket(['import', file, ...to], { cwd: home.dir })).output, /zxid 0x3$/m);
});

test('a file that is not a configuration is refused', async () => {
  const log = path.join(logDir, 'version-2/log.1');
  await assertRefused(
    ['import', log, '--to', 'x'],
    /log\.1: has zero bytes .* is it the right file/,
  );
  await assertRefused(['import', 'none.cfg', '--to', 'x'], /none\.cfg does not exist/);
  const args = ['import', fixture.dataDir, '--log-dir', logDir, '--to', 'none.cfg'];
  await assertRefused(args, /none\.cfg: does not exist; specify an existing zoo\.cfg/);
});

test('an export can be imported without a log, until ZooKeeper has run on it', async () => {
  const picketConfig = writeConfig(
    path.join(home.dir, 'peer.cfg'),
    'dataDir=peer',
    'dataLogDir=peer-log',
  );
  await assertImports([fixture.dataDir, '--log-dir', logDir, '--to', picketConfig]);
  assert.ok(fs.existsSync(path.join(home.dir, 'peer-log/journal')));
  const apacheConfig = path.join(home.dir, 'theirs.cfg');
  writeConfig(apacheConfig, 'dataDir=back', `dataLogDir=${logDir}`);
  await assertRefused(
    ['export', picketConfig, '--to', apacheConfig],
    /zk-log\/version-2\/log\.1 exists/,
  );
  writeConfig(apacheConfig, 'dataDir=back', 'dataLogDir=back-log');
  await picketOutput(['export', picketConfig, '--to', apacheConfig], { cwd: home.dir });
  await assertImports(['back', '--to', 'again']);
  fs.writeFileSync(path.join(home.dir, 'back/version-2/currentEpoch'), '1');
  await assertRefused(['import', 'back', '--to', 'once-more'], /contains no log/);
});

test('a running server that has not written yet is detected by its command line', async () => {
  const file = path.join(home.dir, 'zoo.cfg');
  writeConfig(file, 'dataDir=data', `dataLogDir=${logDir}`);
  fs.symlinkSync(fixture.dataDir, path.join(home.dir, 'data'));
  const main = 'org.apache.zookeeper.server.quorum.QuorumPeerMain';
  const args = ['-e', 'console.log("up"); setInterval(() => {}, 1e9)', '--', main, 'zoo.cfg'];
  const server = new Program(process.execPath, args, { cwd: home.dir });
  try {
    await server.waitFor(/up/);
    const { code, output } = await runPicket(['import', file, '--to', 'new'], { cwd: home.dir });
    assert.equal(code, 22, output);
    assert.match(output, /process \d+ is still writing to .*data\. Stop that server .*first/);
  } finally {
    await server.stop('SIGKILL');
  }
  await assertImports([file, '--to', 'new']);
});
