/** `npm test`: selects test files by tier and path, and runs them. README.md has the options. */
import { spawnSync } from 'node:child_process';
import os from 'node:os';
import process from 'node:process';
import { ROOT } from './helpers/repository/source-files.ts';
import { runFiles } from './helpers/runner/runner.ts';
import { selectShard, takeShard } from './helpers/runner/shards.ts';
import { OMITTED_FILES } from './helpers/runner/short-run.ts';
import {
  groupFiles,
  nameOf,
  needsProgram,
  selectFiles,
  TIERS,
} from './helpers/runner/test-files.ts';
import { watch } from './helpers/runner/watch.ts';

/** The longest files start first, so that none of them runs alone at the end. */
const START_ORDER = [/^sim\/|\/mixed\./, /operator\/|manual\//, /^inte/, /./];
const FLAGS = [
  ...[...Object.keys(TIERS), '--all', '--list', '--short', '--shard'],
  ...['--name', '--watch', '--debug'],
];

const { npm_lifecycle_event } = process.env;
const args = process.argv.slice(2).flatMap(normalize);
const shard = takeShard(args);
if (typeof shard === 'string') refuse(shard);
const pattern = takeNamePattern();
const parts = args.filter((it) => !it.startsWith('-'));
const unknown = args.find((it) => it.startsWith('-') && !FLAGS.includes(it));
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
if (args.includes('--debug') && files.length > 1)
  refuse(`--debug takes one file, but ${files.length} match:\n${listOf(files.slice(0, 10))}`);

if (args.includes('--list')) {
  process.stdout.write(listOf(files));
} else if (args.includes('--watch')) {
  await watch(process.argv.slice(2).filter((it) => it !== '--watch'));
} else {
  if (!hasTier && parts.length > 0 && others.length > 0) process.stdout.write(`${hint}\n`);
  if (isShort) process.stdout.write('--short omits some tests; see test/README.md.\n');
  // A suite has built the program already, and must keep it although the sources change.
  if (files.map(nameOf).some(needsProgram) && npm_lifecycle_event !== 'suite')
    runNode(['scripts/build.js', 'program']);
  await runTests();
}

async function runTests(): Promise<void> {
  Object.assign(process.env, { PICKET_TEST_SHORT: isShort ? '1' : '0' });
  const has = (suffix: string): boolean => files.some((it) => it.endsWith(`${suffix}.js`));
  // Every process would read these certificates at startup, and only downloads need them.
  if (!has('.long') && !has('.interop')) Reflect.deleteProperty(process.env, 'NODE_EXTRA_CA_CERTS');
  // Interop tests start several JVMs. Earlier tiers mostly wait for elections and processes.
  const concurrency = has('.long') ? 1 : has('.interop') ? 2 : 2 * os.availableParallelism() + 1;
  const rank = (file: string): number => START_ORDER.findIndex((it) => it.test(nameOf(file)));
  if (args.includes('--debug')) {
    const filter = pattern === undefined ? [] : [`--test-name-pattern=${pattern.source}`];
    runNode(['--inspect-brk', '--enable-source-maps', ...filter, ...files]);
  } else {
    await runFiles(groupFiles(files.sort((a, b) => rank(a) - rank(b))), concurrency, pattern);
  }
}

/** An editor passes a file by its absolute path. */
function normalize(arg: string): string[] {
  if (arg.startsWith('--name=')) return ['--name', arg.slice('--name='.length)];
  return [arg.startsWith(`${ROOT}/test/`) ? arg.slice(ROOT.length + 1) : arg];
}

function takeNamePattern(): RegExp | undefined {
  const at = args.indexOf('--name');
  if (at < 0) return undefined;
  const [, text = '--'] = args.splice(at, 2);
  if (text.startsWith('--')) refuse("--name needs a pattern, as in --name 'stalled journal'");
  if (args.includes('--name')) refuse('--name can be given only once');
  try {
    return new RegExp(text);
  } catch (error) {
    refuse(`--name takes a regular expression: ${error}`);
  }
}

function runNode(nodeArgs: readonly string[]): void {
  const { status } = spawnSync(process.execPath, nodeArgs, { cwd: ROOT, stdio: 'inherit' });
  if (status !== 0) process.exit(status ?? 1);
}

function refuse(message: string): never {
  process.stderr.write(`${message.trimEnd()}\n`);
  process.exit(2);
}
