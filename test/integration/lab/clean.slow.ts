/**
 * Tests the guardian, a process that cleans up after a killed lab run, and what `picket lab clean`
 * removes and keeps.
 */
import assert from 'node:assert/strict';
import fs from 'node:fs';
import path from 'node:path';
import { afterEach, beforeEach, describe, it } from 'node:test';
import { RUN_MARKER_ENV } from '../../../node/tools/lab/boards/cleanup/marked-processes.ts';
import { newRunName } from '../../../node/tools/lab/boards/cleanup/run-name.ts';
import { PICKET_MAIN } from '../../../node/tools/lab/boards/commands.ts';
import { killAll, Program } from '../../helpers/system/processes.ts';
import { defineKillTests, localSubject } from './killed/killed-runs.ts';
import { Scratch } from './killed/scratch.ts';

const NOBODY = 65_534;

describe('the guardian', () => defineKillTests(localSubject('processes'), 'few'));

describe('picket lab clean', () => {
  let scratch: Scratch;
  beforeEach(() => {
    scratch = new Scratch();
  });
  afterEach(() => {
    killAll();
    scratch.remove();
  });

  /** The name of a finished lab run whose pid now belongs to this process. */
  const deadName = (): string => newRunName().replace(/(?<=^picket-lab-\d+-)\d+/, (it) => `${it}0`);

  function makeRunDir(name: string): string {
    fs.mkdirSync(path.join(scratch.runsDir, name), { mode: 0o700 });
    return path.join(scratch.runsDir, name);
  }

  async function clean(): Promise<string> {
    const program = new Program(process.execPath, [PICKET_MAIN, 'lab', 'clean'], scratch);
    await program.exited;
    return program.output;
  }

  it('removes a dead run whose pid was reused, and nothing else', async () => {
    const [dead, live, link] = [deadName(), newRunName(), deadName()];
    const [deadRunProcess, ...others] = [dead, live, 'picket-lab-notes'].map((name) => {
      return new Program('cat', [], {
        cwd: makeRunDir(name),
        env: { ...scratch.env, [RUN_MARKER_ENV]: name },
      });
    });
    fs.symlinkSync(live, path.join(scratch.runsDir, link));
    assert.match(await clean(), /skipped .*: it is not a directory/);
    assert.deepEqual(new Set(scratch.processes().keys()), new Set(others.map(({ pid }) => pid)));
    assert.equal((await deadRunProcess?.exited)?.signal, 'SIGKILL');
    assert.deepEqual(
      fs.readdirSync(scratch.runsDir).sort(),
      [live, link, 'picket-lab-notes'].sort(),
    );
  });

  it('keeps the marker file of a relay that it cannot switch on', async () => {
    const markerFile = path.join(makeRunDir(deadName()), 'off-relay-2');
    fs.writeFileSync(markerFile, path.join(scratch.dir, 'missing.cfg'));
    assert.match(await clean(), /board 2 may be off/);
    assert.ok(fs.existsSync(markerFile));
  });

  const skip = process.getuid?.() !== 0 && 'needs root';
  it('as root, reads nothing that another user could have written', { skip }, async () => {
    const [owned, open] = [makeRunDir(deadName()), makeRunDir(deadName())];
    for (const dir of [owned, open])
      fs.writeFileSync(path.join(dir, 'off-power-1'), 'untrusted-content');
    fs.chownSync(owned, NOBODY, NOBODY);
    fs.chmodSync(open, 0o777);
    assert.doesNotMatch(await clean(), /untrusted-content/);
    assert.equal(fs.readdirSync(scratch.runsDir).length, 2);
    fs.chownSync(scratch.dir, NOBODY, NOBODY);
    assert.match(await clean(), /another user could replace root's files/);
  });
});
