/**
 * Kills `picket recover` before each of its file operations, on the first and the second survivor.
 * Afterward the server must have its old data or refuse to start, and another run must finish.
 */
import assert from 'node:assert/strict';
import fs from 'node:fs';
import path from 'node:path';
import { test } from 'node:test';
import { readPicketData } from '../../node/cli/storage/picket-data.ts';
import { inspectDataDirs } from '../../node/log/data-dir.ts';
import { ExitCode } from '../../node/runtime/exit-codes.ts';
import {
  fileOf,
  killAll,
  listRoot,
  recover,
  startAll,
  writeTo,
} from '../helpers/commands/recover-command.ts';
import { PicketEnsemble, STABLE_LEADER } from '../helpers/servers/picket.ts';

const FLAGS = ['--off', 'server.3,server.4', '--yes'];

test('a recovery can be finished after a kill at any step', async (t) => {
  const config = [...STABLE_LEADER, 'picket.journal.segmentBytes=1048576'];
  const ensemble = await PicketEnsemble.start(4, { clientAddresses: true, config });
  t.after(() => ensemble.stop());
  await writeTo(ensemble, [1, 2, 3, 4], '/all');
  await ensemble.kill(2);
  await writeTo(ensemble, [1, 3, 4], '/ahead');
  await killAll(ensemble, [1, 3, 4]);

  const homeOf = (sid: number): string => ensemble.server(sid).dir;
  const copy = (from: string, to: string): void => {
    fs.rmSync(to, { recursive: true, force: true });
    fs.cpSync(from, to, { recursive: true, filter: (name) => !name.endsWith('.sock') });
  };
  const save = (sid: number): void => copy(homeOf(sid), `${homeOf(sid)}.saved`);
  const restore = (sid: number): void => copy(`${homeOf(sid)}.saved`, homeOf(sid));
  const recoverFully = async (sid: number): Promise<void> => {
    const { code, output } = await recover(fileOf(ensemble, sid), FLAGS);
    assert.equal(code, ExitCode.ok, output);
  };
  const readState = (sid: number): string[] =>
    ['zoo.cfg', 'data/ensemble', 'data/voters'].map((name) => {
      const file = fileOf(ensemble, sid, name);
      return fs.existsSync(file) ? fs.readFileSync(file, 'utf8') : '';
    });

  /** Returns false if the command has fewer steps. */
  const interrupt = async (sid: number, step: number): Promise<boolean> => {
    const before = readState(sid);
    const { code } = await recover(fileOf(ensemble, sid), FLAGS, step);
    const dataDir = fileOf(ensemble, sid, 'data');
    const dirs = { dataDir, dataLogDir: dataDir };
    const [text = '', id = ''] = readState(sid);
    const isFinished = text.includes('# Before picket recover') && id.includes('founders=');
    if (fs.existsSync(path.join(dataDir, 'picket.recovery')))
      assert.throws(() => inspectDataDirs(dirs), /has not finished/);
    else if (!isFinished) {
      assert.deepEqual(readState(sid), before);
      assert.ok(readPicketData(dirs).tree.get('/all'));
    }
    await recoverFully(sid);
    const kept = path.join(dataDir, 'set-aside.1');
    assert.ok(fs.readdirSync(path.join(kept, 'journal')).some((name) => name.endsWith('.seg')));
    return code === null;
  };

  for (const sid of [1, 2]) save(sid);
  for (const victim of [1, 2]) {
    let step = 0;
    for (let wasKilled = true; wasKilled; ) {
      step += 1;
      for (const sid of [1, 2]) {
        await startAll(ensemble, [3 - sid]);
        if (sid === victim) wasKilled = await interrupt(sid, step);
        else await recoverFully(sid);
        if (sid === 1) await ensemble.kill(2);
      }
      await ensemble.restart(2);
      assert.deepEqual(await listRoot(ensemble, 2), ['ahead', 'all'], `step ${step}`);
      await killAll(ensemble, [1, 2]);
      for (const sid of [1, 2]) restore(sid);
    }
    assert.ok(step > 10);
    t.diagnostic(`survivor ${victim}: killed at each of ${step - 1} steps`);
  }
});
