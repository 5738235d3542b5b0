/**
 * `npm run suite -- operator-bugs [--first S] [BUG...]`: builds the product without one safeguard,
 * and runs ordinary seeds until one fails. The same steps must pass on the unchanged product.
 */
import assert from 'node:assert/strict';
import { execFileSync } from 'node:child_process';
import fs from 'node:fs';
import os from 'node:os';
import path from 'node:path';
import { parseArgs } from 'node:util';
import { REPO_DIR } from '../../helpers/servers/picket.ts';
import { applyPatch } from '../../sim/bugs/mutant.ts';
import { runTrial, STEPS_PER_SEED } from './trial.ts';

/** The file below node, a text that occurs once in its source, and the replacement. */
type Patch = readonly [file: string, from: string, to: string];

const SEEDS_MAX = 30;
const BUGS: Readonly<Record<string, readonly Patch[]>> = {
  'empty-file-runs-standalone': [
    ['replica/start-decision', 'if (dynamicConfigFile === undefined ||', 'if (true ||'],
  ],
  'restore-reuses-epochs': [
    [
      'cli/backup/restored-state',
      'skipEpochs(Math.max(backup.epoch, former.epoch))',
      'backup.epoch',
    ],
  ],
  'undialable-server-is-elected': [
    [
      'core/zab/election/undialable-leaders',
      'if (attempt === null || !hasTried) return;',
      'return;',
    ],
  ],
  'stored-address-is-kept': [
    ['runtime/moved-servers', 'if (line === undefined ||', 'if (true ||'],
    [
      'cli/members/change-plan',
      'return planNewLine(current, online, joining);',
      'return [remove(current, leaving), add(remove(current, leaving).members, joining)];',
    ],
  ],
};

const { values, positionals } = parseArgs({
  options: { first: { type: 'string', default: '1' } },
  allowPositionals: true,
});
assert.match(values.first, /^\d+$/, '--first must be a whole number');
const scratch = fs.mkdtempSync(path.join(os.tmpdir(), 'picket-operator-bugs-'));
process.once('exit', () => fs.rmSync(scratch, { recursive: true, force: true }));
process.once('SIGINT', () => process.exit(130));

for (const name of positionals.length > 0 ? positionals : Object.keys(BUGS)) {
  if (!(await hunt(name, Number(values.first)))) process.exitCode = 1;
}

async function hunt(name: string, first: number): Promise<boolean> {
  const print = (text: string) => process.stdout.write(`${name}: ${text}\n`);
  const main = buildWith(name);
  for (let seed = first; seed < first + SEEDS_MAX; seed += 1) {
    const { failure, steps } = await runTrial({ steps: { seed, length: STEPS_PER_SEED }, main });
    print(`seed ${seed} ${failure ? 'failed' : 'passed'}: ${steps.join(' ')}`);
    if (failure === undefined) continue;
    print(`${failure.rule}: ${failure.text}`);
    const control = (await runTrial({ steps })).failure;
    print(control ? `ALSO FAILS without the bug: ${control.text}` : `found by seed ${seed}`);
    return control === undefined;
  }
  print(`NOT FOUND in ${SEEDS_MAX} seeds`);
  return false;
}

/** Bundles a patched copy of the sources, and returns its `picket` command. */
function buildWith(name: string): string {
  const patches = BUGS[name];
  assert.ok(patches, `the bugs are ${Object.keys(BUGS).join(', ')}`);
  const root = path.join(scratch, name);
  for (const part of [
    'node',
    'firmware-host',
    'scripts',
    'deploy',
    'package.json',
    'tsconfig.json',
  ])
    fs.cpSync(path.join(REPO_DIR, part), path.join(root, part), { recursive: true });
  fs.symlinkSync(path.join(REPO_DIR, 'node_modules'), path.join(root, 'node_modules'));
  for (const [file, from, to] of patches) {
    const source = path.join(root, 'node', `${file}.ts`);
    fs.writeFileSync(source, applyPatch(name, { file, from, to }, fs.readFileSync(source, 'utf8')));
  }
  const script = "import('./scripts/bundle.js').then(({ bundle }) => bundle('dist/node'))";
  execFileSync(process.execPath, ['-e', script], { cwd: root, stdio: 'inherit' });
  return path.join(root, 'dist/node/cli/main.js');
}
