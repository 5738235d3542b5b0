/** The tools and the server can read all data written by released versions. */
import assert from 'node:assert/strict';
import fs from 'node:fs';
import path from 'node:path';
import { describe, test } from 'node:test';
import { ZooKeeperClient } from '../../../node/client/session/zookeeper-client.ts';
import { END_MARK_NAME } from '../../../node/storage/log/journal/end-mark.ts';
import { RecordType } from '../../../node/storage/log/journal/record.ts';
import { OsDisk } from '../../../node/storage/log/os-disk.ts';
import { loadAges } from '../../../node/storage/log/snapshots/ages-file.ts';
import { readPicketData } from '../../../node/storage/offline/picket-data.ts';
import { parseStateLines } from '../../../node/storage/replica/state-file.ts';
import { readVoters } from '../../../node/storage/replica/voters-file.ts';
import { fourLetter } from '../../helpers/admin/four-letter.ts';
import { isBefore, LAST_RELEASE, RELEASES } from '../../helpers/apache/released.ts';
import { picketOutput } from '../../helpers/commands/run-picket.ts';
import { claimPorts } from '../../helpers/net/ports.ts';
import { isShortRun } from '../../helpers/runner/short-run.ts';
import { PicketEnsemble, REPO_DIR } from '../../helpers/servers/picket.ts';
import {
  asSeenByClients,
  extractContent,
  readZnodes,
  type ServerContent,
} from '../../helpers/servers/server-content.ts';
import { ServerHome } from '../../helpers/servers/server-home.ts';
import { readEnd } from '../../helpers/storage/journal-end.ts';

const FIXTURES = path.join(REPO_DIR, 'test/fixtures');
const folders = RELEASES.flatMap(({ version }) => {
  const names = fs.readdirSync(path.join(FIXTURES, `released-${version}`));
  // released-boards.slow.ts and released-history.slow.ts cover the other folders.
  const dataNames = names.filter((name) => !['README.md', 'boards', 'history'].includes(name));
  return dataNames.map((name) => `released-${version}/${name}`);
});

function readExpected(folder: string): ServerContent {
  return JSON.parse(fs.readFileSync(path.join(FIXTURES, folder, 'expected.json'), 'utf8'));
}

/** A server home with a copy of the fixture, because the server writes to it. */
function createHomeFromFixture(folder: string): ServerHome {
  const home = new ServerHome();
  fs.cpSync(path.join(FIXTURES, folder, 'data'), home.dataDir, { recursive: true });
  return home;
}

async function connectClient(port: number): Promise<ZooKeeperClient> {
  const client = new ZooKeeperClient({ connectString: `127.0.0.1:${port}` });
  await client.connect();
  await client.addAuth('digest', 'pi:secret');
  return client;
}

test('the voter list and the transaction ages stored by 0.2.0 are read', () => {
  const disk = new OsDisk();
  const dataOf = (name: string): string => path.join(FIXTURES, 'released-0.2.0', name, 'data');
  assert.deepEqual(readVoters(disk, dataOf('after-stop')), ['1:2:3']);
  for (const name of ['after-stop', 'after-kill', 'standalone']) {
    const ages = loadAges(disk, path.join(dataOf(name), 'snapshots'));
    assert.ok(ages !== null && ages.nowMs > 0 && ages.points.length > 0, name);
  }
});

for (const { version } of RELEASES.filter((it) => !isBefore(it, '0.5.0'))) {
  test(`the checksums in the state files of ${version} are verified`, () => {
    for (const name of ['ensemble', 'voters', 'lineage', 'superseded']) {
      const file = path.join(FIXTURES, `released-${version}/boards/superseded/data`, name);
      const text = fs.readFileSync(file, 'utf8');
      assert.deepEqual(parseStateLines(Buffer.from(text)), text.match(/^[^#\n].*/gm), name);
      assert.deepEqual(parseStateLines(Buffer.from(`${text.trimEnd()}0\n`)), [], name);
    }
  });

  // A start ignores a mark that it cannot read, so intact data would not show that.
  test(`the end mark of ${version} tells a lost last write from a torn one`, (context) => {
    const home = createHomeFromFixture(`released-${version}/standalone`);
    context.after(() => home.remove());
    const { dataDir } = home;
    const read = () => readPicketData({ dataDir, dataLogDir: dataDir });
    // The stop has begun another segment, which would also reveal the loss.
    fs.rmSync(readEnd(dataDir).file);
    const { file, records } = readEnd(dataDir);
    const { offset } = records.findLast(({ type }) => type === RecordType.txn) ?? assert.fail();
    fs.writeFileSync(file, fs.readFileSync(file).fill(0, offset));
    assert.throws(read, /which was flushed up to byte/);
    fs.rmSync(path.join(dataDir, 'snapshots', END_MARK_NAME));
    assert.doesNotThrow(read);
  });
}

for (const release of RELEASES) {
  const { version } = release;
  test(`a server with data from ${version} replicates it to two empty servers`, async (context) => {
    const folder = `released-${version}/after-kill`;
    const homes = [new ServerHome(), new ServerHome(), createHomeFromFixture(folder)];
    const dataDirs = homes.map(({ dataDir }) => dataDir);
    // An `initialize` file lets one empty server vote, which gives the server with the data a
    // quorum.
    const [first = ''] = dataDirs;
    fs.mkdirSync(first);
    fs.writeFileSync(path.join(first, 'initialize'), '');
    const ensemble = await PicketEnsemble.start(3, {
      dataDirs,
      config: ['maxSessionTimeout=86400000'],
    });
    context.after(async () => {
      await ensemble.stop();
      for (const home of homes) home.remove();
    });
    for (const port of ensemble.clientPorts) {
      const client = await connectClient(port);
      const znodes = await readZnodes(client).finally(() => client.close());
      assert.deepEqual(znodes, asSeenByClients(readExpected(folder).znodes));
      if (isBefore(release, '0.3.0')) continue;
      const stored = fs.readFileSync(path.join(FIXTURES, folder, 'data/ensemble'), 'utf8');
      const [, id] = /^id=(\w+)$/m.exec(stored) ?? assert.fail(stored);
      assert.match(await fourLetter(port, 'brds'), new RegExp(`"ensembleId":"${id}"`));
    }
  });
}

for (const folder of folders) {
  describe(folder, { timeout: 60_000 }, () => {
    test('the tools read the same content as that release', (context) => {
      const home = createHomeFromFixture(folder);
      context.after(() => home.remove());
      const { dataDir } = home;
      const { tree } = readPicketData({ dataDir, dataLogDir: dataDir });
      assert.deepEqual(extractContent(tree), readExpected(folder));
    });

    // With `--short`, servers run on only one folder of each earlier release.
    const isInFull = !isShortRun || folder.includes(LAST_RELEASE.version);
    if (!isInFull && !folder.endsWith('/after-kill')) return;

    test('a server starts from it, serves all of it and accepts writes', async (context) => {
      const home = createHomeFromFixture(folder);
      context.after(() => home.remove());
      const [port = 0] = await claimPorts(1);
      home.configure(port, ['4lw.commands.whitelist=*', 'maxSessionTimeout=86400000']);
      const { znodes: storedZnodes, sessions } = readExpected(folder);
      const znodes = asSeenByClients(storedZnodes);

      const server = await home.serve();
      context.after(() => server.stop());
      const client = await connectClient(port);
      assert.deepEqual(await readZnodes(client), znodes);
      const dump = await fourLetter(port, 'dump');
      for (const id of Object.keys(sessions)) assert.ok(dump.includes(id), `${id} in ${dump}`);
      await client.setData('/long', 'written by this version');
      await client.close();
      assert.deepEqual(await server.stop('SIGTERM'), { code: 0, signal: null });

      const restarted = await home.serve();
      context.after(() => restarted.stop());
      const secondClient = await connectClient(port);
      const { '/long': changed, ...others } = await readZnodes(secondClient);
      const { '/long': _old, ...untouched } = znodes;
      assert.deepEqual(others, untouched);
      assert.equal(changed?.data, 'written by this version');
      await secondClient.close();
    });

    const backup = path.join(FIXTURES, folder, 'tree.backup');
    if (!fs.existsSync(backup)) return;

    test('its backup is restored, without the ephemeral znode', async (context) => {
      const home = new ServerHome();
      context.after(() => home.remove());
      const [port = 0] = await claimPorts(1);
      home.configure(port);
      await picketOutput(['restore', backup, '--config', home.configFile, '--yes']);
      const server = await home.serve();
      context.after(() => server.stop());
      const client = await connectClient(port);
      // Deleting the ephemeral changes the root's Stat.
      const { '/': _root, ...restored } = await readZnodes(client).finally(() => client.close());
      const { '/': _oldRoot, '/ephemeral': _ended, ...kept } = readExpected(folder).znodes;
      assert.deepEqual(restored, asSeenByClients(kept));
    });
  });
}
