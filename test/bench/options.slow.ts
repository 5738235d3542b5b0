/** `npm run bench` refuses what it cannot do before it measures or overwrites anything. */
import assert from 'node:assert/strict';
import fs from 'node:fs';
import path from 'node:path';
import { test } from 'node:test';
import { REPO_DIR } from '../helpers/servers/picket.ts';
import { Program } from '../helpers/system/processes.ts';
import { tempDir } from '../helpers/system/temp-dir.ts';
import { PAGE } from './docs-page.ts';

const MAIN = path.join(import.meta.dirname, './main.js');
const dir = tempDir();

async function runAndGetError(...args: string[]): Promise<string> {
  const program = new Program(process.execPath, [MAIN, '--node', process.execPath, ...args]);
  assert.equal((await program.exited).code, 1);
  assert.doesNotMatch(program.output, /^\s+at |^round /m);
  return program.output;
}

test('the benchmark names a bad option', async () => {
  assert.match(await runAndGetError('--bord'), /--bord/);
  assert.match(await runAndGetError('--json', `${dir}/no/file`), /^--json cannot write/);
  assert.match(await runAndGetError('--json', dir), /^--json cannot write .* directory/);
  assert.match(await runAndGetError('--mips=2000'), /^--mips needs --board/);
  assert.match(await runAndGetError('--board=pi3', '--mips=999999'), /^--mips .* at most/);
  assert.match(await runAndGetError('--docs', 'read'), /^--docs needs a run of all tests/m);
});

test('the benchmark fails if a requested server is not installed', async () => {
  const args = [MAIN, '--node', process.execPath, '--servers', 'etcd'];
  const program = new Program(process.execPath, args, { env: { PATH: dir } });
  assert.equal((await program.exited).code, 1);
  assert.match(program.output, /^cannot run etcd: .*etcd-server/m);
});

test('the benchmark keeps incomplete results out of the manual', async () => {
  const readPage = (): string => fs.readFileSync(path.join(REPO_DIR, PAGE), 'utf8');
  const before = readPage();
  const kinds = ['Picket', 'ZooKeeper', 'etcd'].map((name) => ({ name, version: '1' }));
  const complete = { machine: '', rounds: 3, seconds: 3, kinds, values: {}, problems: [] };
  for (const [change, message] of [
    [{ isPartial: true }, /all tests/],
    [{ rounds: 1 }, /at least 3 rounds/],
    [{ kinds: kinds.slice(0, 2) }, /needs Picket, ZooKeeper and etcd/],
    [{ problems: ['etcd, read, round 1: ended'] }, /without failures: etcd, read/],
  ] as const) {
    const file = path.join(dir, 'results.json');
    fs.writeFileSync(file, JSON.stringify({ ...complete, ...change }));
    assert.match(await runAndGetError('--docs', '--from', file), message);
  }
  assert.equal(readPage(), before);
});
