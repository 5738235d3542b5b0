/**
 * Kills `picket recover` before each of its file operations, on the first and the second survivor.
 * Afterward the server must have its old data or refuse to start, and another run must finish.
 */
import assert from 'node:assert/strict';
import fs from 'node:fs';
import path from 'node:path';
import { test } from 'node:test';
import { ExitCode } from '../../../node/server/runtime/exit-codes.ts';
import { inspectDataDirs } from '../../../node/storage/log/data-dir.ts';
import { OsDisk } from '../../../node/storage/log/os-disk.ts';
import { readPicketData } from '../../../node/storage/offline/picket-data.ts';
import { listDataFiles } from '../../../node/storage/offline/set-aside.ts';
import { readJournalId } from '../../../node/storage/replica/ensemble-file.ts';
import {
  fileOf,
  killAll,
  listRoot,
  recover,
  startAll,
  writeTo,
} from '../../helpers/commands/recover-command.ts';
import { PicketEnsemble } from '../../helpers/servers/picket.ts';

const FLAGS = ['--off', 'server.3,server.4', '--yes'];

test('a recovery can be finished after a kill at any step', async (t) => {
  const config = ['picket.journal.segmentBytes=65536'];
  const ensemble = await PicketEnsemble.start(4, { clientAddresses: true, config });
  t.after(() => ensemble.stop());
  await writeTo(ensemble, [1, 2, 3, 4], '/all');
  await ensemble.kill(2);
  await writeTo(ensemble, [1, 3, 4], '/ahead');
  await killAll(ensemble, [1, 3, 4]);

  const copy = (from: string, to: string): void => {
    fs.rmSync(to, { recursive: true, force: true });
    fs.cpSync(from, to, { recursive: true, filter: (name) => !name.endsWith('.sock') });
  };
  for (const sid of [1, 2]) {
    await startAll(ensemble, [3 - sid]);
    const { dir } = ensemble.server(sid);
    const dataDir = path.join(dir, 'data');
    const run = (step?: number) => recover(fileOf(ensemble, sid), FLAGS, step);
    copy(dir, `${dir}.saved`);
    const before = readState(dir);
    assert.equal((await run()).code, ExitCode.ok);
    const after = readState(dir);

    let step = 1;
    for (; ; step += 1) {
      copy(`${dir}.saved`, dir);
      if ((await run(step)).code !== null) break;
      if (fs.existsSync(path.join(dataDir, 'picket.recovery')))
        assert.throws(() => inspectDataDirs({ dataDir, dataLogDir: dataDir }), /has not finished/);
      else assert.ok([before, after].includes(readState(dir)), `step ${step}: ${readState(dir)}`);
      const { code, output } = await run();
      assert.equal(code, ExitCode.ok, `step ${step}: ${output}`);
      assert.equal(readState(dir), after, `step ${step}`);
      assert.deepEqual(findLostFiles(`${dir}.saved/data`, dataDir), [], `step ${step}`);
    }
    assert.ok(step > 10);
    process.stderr.write(`survivor ${sid}: killed at each of ${step - 1} steps\n`);
    await ensemble.kill(2);
  }
  await ensemble.restart(2);
  assert.deepEqual(await listRoot(ensemble, 2), ['ahead', 'all']);
});

/** The old data files that no `set-aside.N` has. An interrupted move continues in the next one. */
function findLostFiles(oldDataDir: string, dataDir: string): string[] {
  const copies = fs.readdirSync(dataDir).filter((name) => name.startsWith('set-aside.'));
  const names = ['journal', 'snapshots'].flatMap((folder) =>
    listDataFiles(path.join(oldDataDir, folder)).map((it) => path.relative(oldDataDir, it)),
  );
  return [...names, 'ensemble', 'voters'].filter((name) => {
    const bytes = fs.readFileSync(path.join(oldDataDir, name));
    const files = copies.map((copy) => path.join(dataDir, copy, name));
    return !files.some((file) => fs.existsSync(file) && fs.readFileSync(file).equals(bytes));
  });
}

/** All that a starting server goes by, except the random ids and the checksum over them. */
function readState(dir: string): string {
  const dataDir = path.join(dir, 'data');
  const { tree, history } = readPicketData({ dataDir, dataLogDir: dataDir });
  const files = ['zoo.cfg', 'data/ensemble', 'data/voters'].map((name) => {
    const file = path.join(dir, name);
    return fs.existsSync(file) ? fs.readFileSync(file, 'utf8') : '';
  });
  const journalId = readJournalId(new OsDisk(), { dataDir, dataLogDir: dataDir });
  const isIdValid = files[1]?.includes(`journal=${journalId}`);
  const { promisedEpoch, hasVote } = history;
  const texts = files.map((text) => text.replace(/^(id=|journal=|# checksum ).*$/gm, ''));
  return JSON.stringify([texts, isIdValid, promisedEpoch, hasVote, tree.lastZxid]);
}
