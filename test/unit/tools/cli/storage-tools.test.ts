/** Writing a tree as Picket data and reading it back, including failures and interruptions. */
import assert from 'node:assert/strict';
import fs from 'node:fs';
import path from 'node:path';
import { beforeEach, test } from 'node:test';
import { OpCode } from '../../../../node/core/request/op-code.ts';
import { recordOf } from '../../../../node/core/tree/table/znode.ts';
import { openDataDirs } from '../../../../node/storage/log/data-dir.ts';
import { DataDirLockedError } from '../../../../node/storage/log/errors.ts';
import { KERNEL_LOCK_NAME } from '../../../../node/storage/log/layout.ts';
import { lockDirectory } from '../../../../node/storage/log/lock/lock-file.ts';
import { OsDisk } from '../../../../node/storage/log/os-disk.ts';
import { readPicketData } from '../../../../node/storage/offline/picket-data.ts';
import { TargetExistsError } from '../../../../node/storage/offline/staging.ts';
import { TreeCheck } from '../../../../node/storage/offline/tree-check.ts';
import { writePicketData } from '../../../../node/storage/offline/write-picket-data.ts';
import { Quarantine } from '../../../../node/storage/replica/quarantine.ts';
import { verifyData } from '../../../../node/tools/cli/log/verify.ts';
import { ApacheFixture, create, SESSION } from '../../../helpers/apache/apache-files.ts';
import { Program } from '../../../helpers/system/processes.ts';

const EPOCHS = { acceptedEpoch: 5, currentEpoch: 4 };
let fixture: ApacheFixture;
let dataDir: string;

beforeEach(() => {
  fixture = new ApacheFixture();
  fixture.write({ type: OpCode.createSession, timeoutMs: 4000 }, create('/a'), create('/b'));
  dataDir = path.join(fixture.dataDir, 'picket');
});

function write(sid = 1): Promise<void> {
  return writePicketData({ dataDir, dataLogDir: dataDir }, sid, fixture.tree, EPOCHS);
}

function read(): ReturnType<typeof readPicketData> {
  return readPicketData({ dataDir, dataLogDir: dataDir });
}

/** The entries of `dataDir`, except for the permanent lock file. */
function listDataDir(): string[] {
  const names = fs.readdirSync(dataDir).sort();
  return names.filter((name) => name !== KERNEL_LOCK_NAME);
}

test('the written data is a valid initial history', async () => {
  await write(3);
  assert.deepEqual(listDataDir(), ['journal', 'myid', 'snapshots']);
  const { tree, history } = read();
  assert.equal(tree.digest.text, fixture.tree.digest.text);
  assert.equal(tree.sessions.get(SESSION), 4000);
  const { promisedEpoch, currentEpoch, committed, confirmed, snapshotZxid } = history;
  assert.deepEqual({ promisedEpoch, currentEpoch }, { promisedEpoch: 5, currentEpoch: 4 });
  assert.deepEqual([committed, confirmed, snapshotZxid, history.sid], [3, 3, 3, 3]);
  assert.equal(history.hasVote, true, 'an imported ensemble needs votes to start');
});

test('existing data is never overwritten, and a failure leaves no files', async () => {
  await write();
  const initialFiles = fs.readdirSync(dataDir, { recursive: true });
  await assert.rejects(write(), TargetExistsError);
  assert.deepEqual(fs.readdirSync(dataDir, { recursive: true }), initialFiles);
});

const FOREVER = 'await new Promise((resolve) => setInterval(resolve, 2 ** 31 - 1))';

/** Starts staging into `dataDir` in a child process, which then runs the code `extraCode`. */
async function startStaging(extraCode: string): Promise<Program> {
  const staging = new URL('../../../../node/storage/offline/staging.js', import.meta.url);
  const code = `
    import fs from 'node:fs';
    import { stageAndPublish, stagingDirectoryOf } from ${JSON.stringify(staging)};
    const dataDir = ${JSON.stringify(dataDir)};
    await stageAndPublish([dataDir + '/snapshots', dataDir + '/journal'], async () => {
      const staged = stagingDirectoryOf(dataDir);
      for (const name of ['snapshots', 'journal']) fs.mkdirSync(staged + '/' + name);
      console.log('writing');
      ${extraCode};
    });`;
  const program = new Program(process.execPath, ['--input-type=module', '-e', code]);
  await program.waitFor(/writing/);
  return program;
}

test('an interruption leaves no files, and the next import cleans up after a kill', async () => {
  for (const signal of ['SIGINT', 'SIGTERM'] as const) {
    const program = await startStaging(FOREVER);
    assert.equal((await program.stop(signal)).signal, signal);
    assert.deepEqual(listDataDir(), []);
  }
  const killed = await startStaging(FOREVER);
  await assert.rejects(write(), DataDirLockedError);
  await killed.stop('SIGKILL');
  assert.deepEqual(listDataDir(), ['picket.lock', 'picket.unfinished']);
  await write();
  assert.deepEqual(listDataDir(), ['journal', 'myid', 'snapshots']);
});

test('no server starts from a partly published import, and the next import works', async () => {
  const directories = { dataDir, dataLogDir: dataDir };
  for (const [renames, published] of [[], ['snapshots']].entries()) {
    const killed = await startStaging(`
      const { renameSync } = fs;
      let left = ${renames};
      fs.renameSync = (from, to) => {
        if (left === 0) process.kill(process.pid, 'SIGKILL');
        left -= 1;
        renameSync(from, to);
      }`);
    assert.equal((await killed.exited).signal, 'SIGKILL');
    const names = ['picket.lock', 'picket.unfinished', ...published];
    assert.deepEqual(listDataDir(), names);
    assert.throws(() => openDataDirs(directories), /import was interrupted: run it again/);
    assert.equal(verifyData(directories).state, 'damaged');
    await write();
    assert.deepEqual(listDataDir(), ['journal', 'myid', 'snapshots']);
    read();
    fs.rmSync(dataDir, { recursive: true });
  }
});

test('data that a server has used is never mistaken for import leftovers', async () => {
  const dataLogDir = path.join(fixture.dataDir, 'log');
  const directories = { dataDir, dataLogDir };
  await writePicketData(directories, 1, fixture.tree, EPOCHS);
  // Simulate an import that was killed before its cleanup.
  const stagingDirectory = path.join(dataDir, 'picket.unfinished');
  fs.mkdirSync(stagingDirectory);
  fs.writeFileSync(path.join(stagingDirectory, 'publishing'), path.join(dataLogDir, 'journal'));
  await assert.rejects(write(), TargetExistsError, 'the journal exists in another directory');
  openDataDirs(directories).lock.release();
  assert.deepEqual(listDataDir(), ['myid', 'snapshots']);
  // Simulate an unmounted journal disk.
  fs.renameSync(dataLogDir, path.join(fixture.dataDir, 'away'));
  await assert.rejects(writePicketData(directories, 1, fixture.tree, EPOCHS), TargetExistsError);
});

test('a signal that arrives during blocking work is not lost', async () => {
  const program = await startStaging("process.kill(process.pid, 'SIGTERM')");
  assert.equal((await program.exited).signal, 'SIGTERM');
  assert.deepEqual(listDataDir(), []);
});

test('the data of a running or diverged server is not read', async () => {
  assert.throws(read, /contains no Picket journal/);
  await write();
  const lock = lockDirectory(dataDir);
  assert.throws(read, DataDirLockedError);
  lock.release();
  const quarantine = new Quarantine({ disk: new OsDisk(), dataDir, dataLogDir: dataDir });
  quarantine.mark('for the test');
  assert.throws(read, /diverged from that of its quorum/);
  quarantine.open();
  assert.throws(read, /diverged from that of its quorum/);
  quarantine.markResynchronized();
  read();
});

test('TreeCheck detects changed fields, missing znodes and missing sessions', () => {
  const { tree } = fixture;
  const nodes = [...tree.all()].map(recordOf);
  const check = (change: (record: (typeof nodes)[number]) => object): void => {
    const comparison = new TreeCheck(tree, 'the file');
    comparison.addSession(SESSION, 4000);
    for (const node of nodes) {
      comparison.addNode(node.path === '/a' ? { ...node, ...change(node) } : node);
    }
    comparison.finish();
  };
  check(() => ({}));
  const changes = [
    { data: null },
    { data: Buffer.from('y') },
    { acl: [] },
    { ephemeralOwner: SESSION },
    { path: '/c' },
    ...['czxid', 'mzxid', 'pzxid', 'ctime', 'mtime', 'version', 'cversion', 'aversion'].map(
      (name) => ({ [name]: 77 }),
    ),
  ];
  for (const change of changes) {
    assert.throws(() => check(() => change), /\/[ac] differs/, JSON.stringify(change));
  }
  const empty = new TreeCheck(tree, 'the file');
  assert.throws(() => empty.finish(), /number of sessions/);
  empty.addSession(SESSION, 4000);
  assert.throws(() => empty.finish(), /number of znodes/);
  assert.throws(() => empty.addSession(SESSION, 1), /session 0x/);
});

test('data without its journal or its snapshot is reported as damaged', async () => {
  await write();
  const directories = { dataDir, dataLogDir: dataDir };
  assert.deepEqual(
    [verifyData(directories).state, verifyData(directories).canStart],
    ['whole', true],
  );
  const journal = path.join(dataDir, 'journal');
  const movedJournal = path.join(dataDir, 'away');
  fs.renameSync(journal, movedJournal);
  fs.mkdirSync(journal);
  const report = verifyData(directories);
  assert.deepEqual([report.state, report.canStart], ['damaged', false]);
  assert.match(report.problem ?? '', /expected the journal that .*snap belongs to/);
  fs.rmdirSync(journal);
  fs.renameSync(movedJournal, journal);
  fs.rmSync(path.join(dataDir, 'snapshots'), { recursive: true });
  assert.equal(verifyData(directories).state, 'damaged');
});
