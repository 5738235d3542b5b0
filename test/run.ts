/** `npm test`: selects test files by tier and path, and runs them. README.md has the options. */
import { spawnSync } from 'node:child_process';
import fs from 'node:fs';
import os from 'node:os';
import process from 'node:process';
import { MAIN } from './helpers/commands/run-picket.ts';
import { ROOT } from './helpers/repository/source-files.ts';
import { runFiles } from './helpers/runner/runner.ts';
import { selectShard, takeShard } from './helpers/runner/shards.ts';
import { OMITTED_FILES } from './helpers/runner/short-run.ts';
import { groupFiles, nameOf, selectFiles, TIERS } from './helpers/runner/test-files.ts';

/** The longest files start first, so that none of them runs alone at the end. */
const START_ORDER = [/^sim\/|\/mixed\./, /operator\/|manual\//, /^inte/, /./];
/** These only import modules. All other tests may also start the bundled program. */
const NEEDS_NO_PROGRAM = /^(sim\/|scenario\/|(unit|tidy)\/.*\.test\.ts$)/;
const FLAGS = [...Object.keys(TIERS), '--all', '--list', '--short', '--shard'];

const args = process.argv.slice(2);
const shard = takeShard(args);
if (typeof shard === 'string') refuse(shard);
const parts = args.filter((it) => !it.startsWith('--'));
const unknown = args.find((it) => it.startsWith('--') && !FLAGS.includes(it));
if (unknown !== undefined) refuse(`unknown option ${unknown}; choose from ${FLAGS.join(', ')}`);
const unmatched = parts.find((it) => selectFiles(['--all', it]).length === 0);
if (unmatched !== undefined) refuse(`no test file has ${unmatched} in its path; see --list`);

const hasTier = args.some((it) => Object.hasOwn(TIERS, it));
const isShort = args.includes('--short');
const selected = selectFiles(args.includes('--list') && !hasTier ? ['--all', ...parts] : args);
const kept = selected.filter((it) => !isShort || !OMITTED_FILES.includes(nameOf(it)));
const others = selectFiles(['--all', ...parts]).filter((it) => !selected.includes(it));
const listOf = (list: string[]): string => list.map((it) => `test/${nameOf(it)}\n`).join('');
const hint = `Add --all to include these files of other tiers:\n${listOf(others)}`;
if (selected.length === 0) refuse(`No file of this tier matches. ${hint}`);
if (kept.length === 0) refuse('--short omits every matching file; run them without it');
const files = selectShard(kept, shard);
if (files.length === 0) refuse(`--shard: only ${kept.length} files match; use fewer shards`);

if (args.includes('--list')) {
  process.stdout.write(listOf(files));
} else {
  if (!hasTier && parts.length > 0 && others.length > 0) process.stdout.write(`${hint}\n`);
  // The build removes a program that is out of date.
  if (!fs.existsSync(MAIN) && !files.every((it) => NEEDS_NO_PROGRAM.test(nameOf(it)))) {
    const build = ['scripts/build.js', 'program'];
    if (spawnSync(process.execPath, build, { cwd: ROOT, stdio: 'inherit' }).status !== 0)
      process.exit(1);
  }
  if (isShort) process.stdout.write('--short omits some tests; see test/README.md.\n');
  Object.assign(process.env, { PICKET_TEST_SHORT: isShort ? '1' : '0' });
  const has = (suffix: string): boolean => files.some((it) => it.endsWith(`${suffix}.js`));
  // Every process would read these certificates at startup, and only downloads need them.
  if (!has('.long') && !has('.interop')) Reflect.deleteProperty(process.env, 'NODE_EXTRA_CA_CERTS');
  // Interop tests start several JVMs. Earlier tiers mostly wait for elections and processes.
  const concurrency = has('.long') ? 1 : has('.interop') ? 2 : 2 * os.availableParallelism() + 1;
  const rank = (file: string): number => START_ORDER.findIndex((it) => it.test(nameOf(file)));
  await runFiles(groupFiles(files.sort((a, b) => rank(a) - rank(b))), concurrency);
}

function refuse(message: string): never {
  process.stderr.write(`${message.trimEnd()}\n`);
  process.exit(2);
}
