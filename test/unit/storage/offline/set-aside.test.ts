/** The same cases for `setAside` and for the playbooks, which also serve releases that lack it. */
import assert from 'node:assert/strict';
import { on } from 'node:events';
import fs from 'node:fs';
import path from 'node:path';
import { describe, it } from 'node:test';
import type { DataDirs } from '../../../../node/storage/log/layout.ts';
import { setAside } from '../../../../node/storage/offline/set-aside.ts';
import { PYTHON_SKIP_REASON, runWithPeerData } from '../../../helpers/commands/ansible.ts';
import { tempDir } from '../../../helpers/system/temp-dir.ts';

describe('setAside', () => sharedCases(async (dirs) => setAside(dirs)));

describe("Ansible's set_aside", { skip: PYTHON_SKIP_REASON }, () => {
  const moveAside = ({ dataDir, dataLogDir }: DataDirs) =>
    runWithPeerData('Data(*args).set_aside()', dataDir, dataLogDir);
  sharedCases(moveAside);

  it('clears an interrupted import, which has snapshots but no journal', async () => {
    const dirs = dirsWith('snapshots/1.snap', 'picket.unfinished/publishing');
    await moveAside(dirs);
    assert.deepEqual(list(dirs.dataDir), ['set-aside.1']);
  });

  it('makes way for a copy, even if the journal is a link to the source', async () => {
    const [from, to] = [dirsWith('journal/1.seg').dataDir, tempDir()];
    fs.symlinkSync(`${from}/journal`, `${to}/journal`);
    await runWithPeerData('a, b = args; Data(a, a).copy_to(Data(b, b))', from, to);
    for (const dir of [from, to]) assert.deepEqual(list(dir, 'journal'), ['1.seg']);
  });
});

function sharedCases(moveAside: (dirs: DataDirs) => Promise<unknown>): void {
  /** Sets the data aside, and checks the order in which `names` leave `directory`. */
  async function expectMoves(dirs: DataDirs, directory: string, names: string[]): Promise<void> {
    const watcher = fs.watch(directory);
    try {
      const changes = on(watcher, 'change');
      await moveAside(dirs);
      fs.writeFileSync(path.join(directory, 'end'), '');
      const moved: string[] = [];
      for await (const [, name] of changes) {
        if (name === 'end') break;
        if (names.includes(name)) moved.push(name);
      }
      assert.deepEqual(moved, names);
      assert.deepEqual(list(directory, 'set-aside.1'), [...names].sort());
    } finally {
      watcher.close();
    }
  }

  it('moves the bootstrap marker first, then the journal, and the snapshots last', async () => {
    const state = ['ensemble', 'superseded', 'voters', 'diverged/found'];
    const files = ['initialize', 'journal/1.seg', ...state, 'snapshots/1.snap'];
    const names = files.map((file) => file.replace(/\/.*/, ''));
    const dirs = dirsWith(...files, 'notes.txt');
    await expectMoves(dirs, dirs.dataDir, names);
  });

  for (const name of ['journal', 'snapshots']) {
    it(`keeps a link named ${name} and its lock, and moves the oldest file first`, async () => {
      const disk = dirsWith('2', '3', '1', 'picket.flock', 'lost+found/x').dataDir;
      const dirs = dirsWith(name === 'journal' ? 'snapshots/1.snap' : 'journal/1.seg');
      fs.symlinkSync(disk, path.join(dirs.dataDir, name));
      await expectMoves(dirs, disk, ['1', '2', '3']);
      assert.equal(fs.readlinkSync(path.join(dirs.dataDir, name)), disk);
    });
  }

  it('moves the kept snapshots, also from behind a link and without other files', async () => {
    const disk = dirsWith('1.snap', 'history/0.snap').dataDir;
    const linked = dirsWith('journal/1.seg');
    fs.symlinkSync(disk, path.join(linked.dataDir, 'snapshots'));
    await expectMoves(linked, disk, ['history', '1.snap']);
    const bare = dirsWith('snapshots/history/0.snap');
    await expectMoves(bare, bare.dataDir, ['snapshots']);
  });

  it('uses one unused number on all disks', async () => {
    const { dataDir } = dirsWith('snapshots/1.snap', 'set-aside.1/voters');
    const { dataLogDir } = dirsWith('journal/1.seg');
    await moveAside({ dataDir, dataLogDir });
    assert.deepEqual(list(dataDir, 'set-aside.2'), ['snapshots']);
    assert.deepEqual(list(dataLogDir, 'set-aside.2'), ['journal']);
  });

  it("changes nothing while the journal's disk is not mounted", async () => {
    const dirs = dirsWith('ensemble', 'snapshots/1.snap', 'set-aside.1/voters');
    await assert.rejects(moveAside({ ...dirs, dataLogDir: tempDir() }), /contains no journal/);
    fs.symlinkSync('unmounted', path.join(dirs.dataDir, 'journal'));
    await assert.rejects(moveAside(dirs), /contains no journal/);
    assert.deepEqual(list(dirs.dataDir), ['ensemble', 'journal', 'set-aside.1', 'snapshots']);
  });

  it('finishes a run that was interrupted after the journal', async () => {
    const dirs = dirsWith('set-aside.1/journal/1.seg', 'ensemble', 'snapshots/1.snap');
    await moveAside(dirs);
    assert.deepEqual(list(dirs.dataDir, 'set-aside.2'), ['ensemble', 'snapshots']);
  });
}

function dirsWith(...files: string[]): DataDirs {
  const dataDir = tempDir();
  for (const file of files) {
    fs.mkdirSync(path.join(dataDir, path.dirname(file)), { recursive: true });
    fs.writeFileSync(path.join(dataDir, file), '');
  }
  return { dataDir, dataLogDir: dataDir };
}

function list(...parts: string[]): string[] {
  return fs.readdirSync(path.join(...parts)).sort();
}
