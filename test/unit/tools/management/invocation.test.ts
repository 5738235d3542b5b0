import assert from 'node:assert/strict';
import fs from 'node:fs';
import path from 'node:path';
import { test } from 'node:test';
import { picketInvocation } from '../../../../node/tools/management/command/invocation.ts';
import { tempDir } from '../../../helpers/system/temp-dir.ts';

const root = fs.realpathSync(tempDir());

/** Creates a file or a symlink, with its parent directories. */
function createEntry(name: string, target?: string): string {
  const file = path.join(root, name);
  fs.mkdirSync(path.dirname(file), { recursive: true });
  if (target === undefined) fs.writeFileSync(file, '');
  else fs.symlinkSync(target, file);
  return file;
}

const globalProgram = createEntry('global/lib/picket.js');
createEntry('global/bin/picket', globalProgram);
const localProgram = createEntry('project/node_modules/picket-zk/picket.js');
createEntry('project/node_modules/.bin/picket', localProgram);
createEntry('project/package.json');
createEntry('project/part/package.json');
createEntry('project/docs/operate/monitoring.md');
createEntry('stranger/bin/picket');
const cloneProgram = createEntry('a clone/deploy/bin/picket.js');
createEntry('a clone/package.json');

/** `folder` and the entries of `searchPath` are relative to `root`. */
function resolveCommand(program: string, folder: string, ...searchPath: string[]): string {
  const absolute = searchPath.map((it) => path.join(root, it)).join(path.delimiter);
  return picketInvocation({ program, directory: path.join(root, folder), searchPath: absolute });
}

test('uses `picket` if the PATH resolves it to this program', () => {
  assert.equal(
    resolveCommand(globalProgram, 'project', 'empty', 'global/bin', 'stranger/bin'),
    'picket',
  );
  assert.notEqual(resolveCommand(globalProgram, 'project', 'stranger/bin', 'global/bin'), 'picket');
  assert.notEqual(resolveCommand(globalProgram, 'project'), 'picket');
});

test('uses `npx picket` only where npm finds this program', () => {
  assert.equal(resolveCommand(localProgram, 'project'), 'npx picket');
  assert.equal(resolveCommand(localProgram, 'project/docs'), 'npx picket');
  // The PATH entries that npm adds for scripts are missing in the user's next shell.
  assert.equal(resolveCommand(localProgram, 'project', 'project/node_modules/.bin'), 'npx picket');
  for (const folder of ['project/part', 'stranger', 'a clone']) {
    assert.equal(resolveCommand(localProgram, folder), `node ${localProgram}`);
  }
});

test('uses the quoted path of the program in a clone', () => {
  assert.equal(resolveCommand(cloneProgram, 'a clone'), 'node deploy/bin/picket.js');
  assert.equal(resolveCommand(cloneProgram, 'a clone/deploy'), 'node bin/picket.js');
  assert.equal(resolveCommand(cloneProgram, 'project'), `node '${cloneProgram}'`);
});
