/**
 * `npm run suite -- operator-bugs [--first S] [BUG...]`: builds the product without one safeguard,
 * and runs ordinary seeds until one fails. The same steps must pass on the unchanged product.
 */
import assert from 'node:assert/strict';
import { execFileSync } from 'node:child_process';
import fs from 'node:fs';
import path from 'node:path';
import { parseArgs } from 'node:util';
import { REPO_DIR } from '../../helpers/servers/picket.ts';
import { tempDir } from '../../helpers/system/temp-dir.ts';
import { patchFiles } from '../../sim/bugs/patch.ts';
import { BUGS } from './seeded-bugs.ts';
import { runTrial, STEPS_PER_SEED } from './trial.ts';

const SEEDS_MAX = 30;

const { values, positionals } = parseArgs({
  options: { first: { type: 'string', default: '1' } },
  allowPositionals: true,
});
assert.match(values.first, /^\d+$/, '--first must be a whole number');
const scratch = tempDir();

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
    'docs/examples/browser',
    'deploy',
    'package.json',
    'tsconfig.json',
  ])
    fs.cpSync(path.join(REPO_DIR, part), path.join(root, part), { recursive: true });
  fs.symlinkSync(path.join(REPO_DIR, 'node_modules'), path.join(root, 'node_modules'));
  const texts = patchFiles(path.join(root, 'node'), '.ts', [{ name, patches }]);
  for (const [file, text] of texts) fs.writeFileSync(file, text);
  const script = "import('./scripts/bundle.js').then(({ bundle }) => bundle('dist/node'))";
  execFileSync(process.execPath, ['-e', script], { cwd: root, stdio: 'inherit' });
  return path.join(root, 'dist/node/cli/main.js');
}
