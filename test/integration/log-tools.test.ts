/** `picket log` on the data of a peer that runs, that has stopped, and that were damaged. */
import assert from 'node:assert/strict';
import fs from 'node:fs';
import path from 'node:path';
import { afterEach, beforeEach, test } from 'node:test';
import { dumpJournal } from '../../node/cli/log/dump.ts';
import { readPicketData } from '../../node/cli/storage/picket-data.ts';
import { ZooKeeperClient } from '../../node/client/zookeeper-client.ts';
import { ExitCode } from '../../node/runtime/exit-codes.ts';
import { fourLetter, parseMntr } from '../helpers/admin/four-letter.ts';
import {
  endOf,
  flipByte,
  MAIN,
  type ServerEnd,
  ServerHome,
} from '../helpers/servers/server-home.ts';
import { claimPorts, endAll, Program, SOURCE_MAPS } from '../helpers/system/processes.ts';

const SETTINGS = ['picket.journal.segmentBytes=65536', '4lw.commands.whitelist=mntr'];

let home: ServerHome;
let client: ZooKeeperClient;
let clientPort: number;

beforeEach(async () => {
  home = new ServerHome();
  [clientPort = 0] = await claimPorts(1);
  home.configure(clientPort, SETTINGS);
  client = new ZooKeeperClient({ connectString: `127.0.0.1:${clientPort}` });
});

afterEach(async () => {
  endAll();
  await client.close();
  home.remove();
});

function picket(...args: readonly string[]): Promise<ServerEnd> {
  return endOf(new Program(process.execPath, [...SOURCE_MAPS, MAIN, ...args]));
}

async function verify(target = home.dataDir): Promise<{
  code: number | null;
  files: { file: string; state: string }[];
  state: string;
}> {
  const { code, output } = await picket('log', 'verify', '--json', target);
  return { code, ...JSON.parse(output) };
}

/** The segment that has `text`, and where. */
function find(text: string): { file: string; offset: number } {
  const directory = path.join(home.dataDir, 'journal');
  for (const name of fs.readdirSync(directory)) {
    const file = path.join(directory, name);
    const offset = fs.readFileSync(file).indexOf(text);
    if (offset !== -1) return { file, offset };
  }
  throw new Error(`no segment has ${text}`);
}

test('a peer that writes has whole files, and every record can be read', async () => {
  const server = await home.serve();
  await client.connect();
  let isWriting = true;
  const writing = (async () => {
    const made: string[] = [];
    while (isWriting) {
      made.push(await client.create(`/n${made.length}`, Buffer.alloc(3000, 'data ')));
    }
    return made;
  })();
  for (let i = 0; i < 2; i += 1) {
    const { code, state } = await verify();
    assert.equal(code, ExitCode.ok);
    assert.notEqual(state, 'damaged');
    const dump = await picket('log', 'dump', home.dataDir);
    assert.equal(dump.code, ExitCode.ok);
    assert.match(dump.output, new RegExp(`^process ${server.pid} uses this directory`, 'm'));
  }
  isWriting = false;
  const made = await writing;
  await server.stop('SIGTERM');
  const { output } = await picket('log', 'dump', '--json', home.dataDir);
  const records = output
    .trimEnd()
    .split('\n')
    .map((line) => JSON.parse(line));
  const created = records.filter(({ type }) => type === 'create').map((record) => record.path);
  assert.deepEqual(created, made);
  assert.ok(new Set(records.map(({ place }) => place.split(':')[0])).size > 1, 'several segments');
  const { tree, history } = readPicketData({ dataDir: home.dataDir, dataLogDir: home.dataDir });
  assert.ok(made.every((znode) => tree.get(znode) !== undefined));
  assert.ok(history.txns.length < 10, 'what the tree holds is not kept beside it');
  const [, second = ''] = home.files('journal');
  const purged: unknown[] = [];
  dumpJournal(path.dirname(second), (place, { type }) => {
    fs.rmSync(second, { force: true });
    if (type === 'purged') purged.push(place);
  });
  assert.deepEqual(purged, [path.basename(second)], 'what goes while it is read leaves a word');
});

test('what transactions cost is in mntr, and read from the journal', async () => {
  const server = await home.serve();
  await client.connect();
  await Promise.all(Array.from({ length: 50 }, (_, i) => client.create(`/n${i}`, 'data')));
  const metrics = parseMntr(await fourLetter(clientPort, 'mntr'));
  const value = (name: string): number => Number(metrics.get(`zk_${name}`));
  // A session and fifty znodes, in few flushes.
  assert.ok(value('avg_journal_bytes_per_txn') > 50, 'bytes');
  const flushes = value('avg_journal_flushes_per_txn');
  assert.ok(flushes > 0 && flushes < 1, `${flushes} flushes`);
  assert.ok(value('storage_written_bytes') > 50 * 4, 'all that was written');
  await server.stop('SIGTERM');
  const { code, output } = await picket('log', 'wear', '--json', home.configFile);
  assert.equal(code, ExitCode.ok);
  const { journal } = JSON.parse(output);
  assert.equal(journal.txns, 51);
  assert.ok(journal.flushes < 51 && journal.journalBytes > journal.txnBytes);
  assert.match((await picket('log', 'wear', home.dataDir)).output, /^journal {3}51 transactions/m);
});

test('what a crash cut off is torn, what was flushed and is not there is damaged', async () => {
  const server = await home.serve();
  await client.connect();
  await client.create('/a', 'the first');
  await client.create('/b', 'the second');
  await client.create('/c', 'the last');
  await server.stop('SIGKILL');
  assert.deepEqual([(await verify()).code, (await verify()).state], [ExitCode.ok, 'whole']);

  const last = find('the last');
  const whole = fs.readFileSync(last.file);
  fs.writeFileSync(last.file, Buffer.from(whole).fill(0, last.offset));
  const torn = await verify();
  assert.deepEqual([torn.code, torn.state], [ExitCode.ok, 'torn']);
  assert.equal((await verify(last.file)).state, 'torn');

  fs.writeFileSync(last.file, whole);
  flipByte(last.file, find('the second').offset);
  const damaged = await verify();
  assert.deepEqual([damaged.code, damaged.state], [ExitCode.journalDamaged, 'damaged']);
  assert.equal(damaged.files.find(({ file }) => file === last.file)?.state, 'damaged');
  assert.equal((await verify(last.file)).code, ExitCode.journalDamaged);
  const dump = await picket('log', 'dump', last.file);
  assert.equal(dump.code, ExitCode.journalDamaged);
  assert.match(dump.output, /data="the first".*the journal is damaged/s, 'what stands before it');
  assert.doesNotMatch(dump.output, /the last/);
});

test('what is no data of a peer is named, with what to name instead', async () => {
  for (const [target, message] of [
    [path.join(home.dir, 'none'), /none does not exist. Name a peer's dataDir/],
    [home.configFile, /has no name that Picket or ZooKeeper gives/],
    [home.dir, /journal does not exist. Name the peer's dataDir, and with --log-dir/],
  ] as const) {
    const { code, output } = await picket('log', 'verify', target);
    assert.equal(code, ExitCode.invalidInvocation);
    assert.match(output, message);
  }
});
