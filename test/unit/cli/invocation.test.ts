import assert from 'node:assert/strict';
import fs from 'node:fs';
import os from 'node:os';
import path from 'node:path';
import { after, test } from 'node:test';
import { ownCommand, withOwnCommand } from '../../../node/cli/invocation.ts';

const root = fs.realpathSync(fs.mkdtempSync(path.join(os.tmpdir(), 'picket-command-')));
after(() => fs.rmSync(root, { recursive: true, force: true }));

/** Creates a file or a symlink, with its parent directories. */
function make(name: string, target?: string): string {
  const file = path.join(root, name);
  fs.mkdirSync(path.dirname(file), { recursive: true });
  if (target === undefined) fs.writeFileSync(file, '');
  else fs.symlinkSync(target, file);
  return file;
}

const installed = make('global/lib/picket.js');
make('global/bin/picket', installed);
const local = make('project/node_modules/picket-zk/picket.js');
make('project/node_modules/.bin/picket', local);
make('project/package.json');
make('project/part/package.json');
make('project/docs/web-ui.md');
make('stranger/bin/picket');
const clone = make('a clone/deploy/bin/picket.js');
make('a clone/package.json');

/** `folder` and the entries of `searchPath` are relative to `root`. */
function typed(program: string, folder: string, ...searchPath: string[]): string {
  const absolute = searchPath.map((it) => path.join(root, it)).join(path.delimiter);
  return ownCommand({ program, directory: path.join(root, folder), searchPath: absolute });
}

test('uses `picket` if the PATH resolves it to this program', () => {
  assert.equal(typed(installed, 'project', 'empty', 'global/bin', 'stranger/bin'), 'picket');
  assert.notEqual(typed(installed, 'project', 'stranger/bin', 'global/bin'), 'picket');
  assert.notEqual(typed(installed, 'project'), 'picket');
});

test('uses `npx picket` only where npm finds this program', () => {
  assert.equal(typed(local, 'project'), 'npx picket');
  assert.equal(typed(local, 'project/docs'), 'npx picket');
  // The PATH entries that npm adds for scripts are missing in the user's next shell.
  assert.equal(typed(local, 'project', 'project/node_modules/.bin'), 'npx picket');
  for (const elsewhere of ['project/part', 'stranger', 'a clone']) {
    assert.equal(typed(local, elsewhere), `node ${local}`);
  }
});

test('uses the quoted path of the program in a clone', () => {
  assert.equal(typed(clone, 'a clone'), 'node deploy/bin/picket.js');
  assert.equal(typed(clone, 'a clone/deploy'), 'node bin/picket.js');
  assert.equal(typed(clone, 'project'), `node '${clone}'`);
});

test('rewrites the commands in a text and leaves other words unchanged', () => {
  const own = ownCommand();
  assert.equal(
    withOwnCommand('`picket check FILE` says; picket import A'),
    `\`${own} check FILE\` says; ${own} import A`,
  );
  const other = 'picket is up; /var/lib/picket server; picket-zk up';
  assert.equal(withOwnCommand(other), other);
});
