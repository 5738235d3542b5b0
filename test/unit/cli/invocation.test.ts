import assert from 'node:assert/strict';
import fs from 'node:fs';
import os from 'node:os';
import path from 'node:path';
import { after, test } from 'node:test';
import { asTyped, ownCommand } from '../../../node/cli/invocation.ts';

const root = fs.realpathSync(fs.mkdtempSync(path.join(os.tmpdir(), 'picket-command-')));
after(() => fs.rmSync(root, { recursive: true, force: true }));

/** A file, or a link to one, with the folders above it. */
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

/** The folders of `searchPath` and the others are below `root`. */
function typed(program: string, folder: string, ...searchPath: string[]): string {
  const absolute = searchPath.map((it) => path.join(root, it)).join(path.delimiter);
  return ownCommand({ program, directory: path.join(root, folder), searchPath: absolute });
}

test('picket, where a shell finds this program by that name', () => {
  assert.equal(typed(installed, 'project', 'empty', 'global/bin', 'stranger/bin'), 'picket');
  assert.notEqual(typed(installed, 'project', 'stranger/bin', 'global/bin'), 'picket');
  assert.notEqual(typed(installed, 'project'), 'picket');
});

test('npx picket, where npm finds this program and fetches no other', () => {
  assert.equal(typed(local, 'project'), 'npx picket');
  assert.equal(typed(local, 'project/docs'), 'npx picket');
  // What npm puts into the PATH of its scripts is not there in the next shell.
  assert.equal(typed(local, 'project', 'project/node_modules/.bin'), 'npx picket');
  for (const elsewhere of ['project/part', 'stranger', 'a clone']) {
    assert.equal(typed(local, elsewhere), `node ${local}`);
  }
});

test('the path of the program in a clone, as one word', () => {
  assert.equal(typed(clone, 'a clone'), 'node deploy/bin/picket.js');
  assert.equal(typed(clone, 'a clone/deploy'), 'node bin/picket.js');
  assert.equal(typed(clone, 'project'), `node '${clone}'`);
});

test('commands in a text are typed so, other words stay', () => {
  const own = ownCommand();
  assert.equal(
    asTyped('`picket check FILE` says; picket import A'),
    `\`${own} check FILE\` says; ${own} import A`,
  );
  const other = 'picket is up; /var/lib/picket server; picket-zk up';
  assert.equal(asTyped(other), other);
});
