/**
 * `npm run suite -- recipe-bugs [BUG...]`: seeds bugs in the library. Under the given fault, each
 * of a bug's checkers must report a violation.
 */
import assert from 'node:assert/strict';
import path from 'node:path';
import { build, type Plugin } from 'esbuild';
import { REPO_DIR } from '../../../helpers/servers/picket.ts';
import { tempDir } from '../../../helpers/system/temp-dir.ts';
import { type PatchSet, patchFiles } from '../../../sim/bugs/patch.ts';
import { FAULTS } from './faults.ts';
import { SESSION_TIMEOUT_MS } from './history.ts';
import { RUNS, type Run } from './seeded-bugs.ts';
import { startSite, Trial } from './trial.ts';

const { PICKET_SEED = '1' } = process.env;
const scratch = tempDir();

const known = RUNS.flatMap(({ bugs }) => bugs.map(({ name }) => name));
const names = process.argv.length > 2 ? process.argv.slice(2) : known;
for (const name of names) assert.ok(known.includes(name), `the bugs are ${known.join(', ')}`);
for (const run of RUNS) {
  const bugs = run.bugs.filter(({ name }) => names.includes(name));
  if (bugs.length === 0) continue;
  const violations = await runWith({ ...run, bugs });
  const isSilent = (checker: string) => !violations.some((line) => line.startsWith(checker));
  for (const { name, checkers } of bugs) {
    const missed = checkers.filter(isSilent);
    if (missed.length === 0) {
      process.stdout.write(`${name}: found by ${checkers.join(', ')}\n`);
    } else {
      const lines = violations.slice(0, 20).map((line) => `    ${line.slice(0, 120)}\n`);
      process.stdout.write(`${name}: NOT FOUND by ${missed.join(', ')}\n${lines.join('')}`);
      process.exitCode = 1;
    }
  }
}

async function runWith({ fault, servers, bugs }: Run): Promise<string[]> {
  const program = path.join(scratch, 'worker.mjs');
  await build({
    entryPoints: [path.join(REPO_DIR, 'test/integration/library/recipes/worker.ts')],
    outfile: program,
    bundle: true,
    platform: 'node',
    format: 'esm',
    logLevel: 'error',
    plugins: [patcher(bugs)],
  });
  const site = await startSite(servers, fault === 'a deposed leader' ? 3 : 1);
  let trial: Trial | undefined;
  try {
    const options = { program, seed: Number(PICKET_SEED), waitMs: 15 * SESSION_TIMEOUT_MS };
    trial = await Trial.start(site, options);
    return await trial.run(FAULTS[fault]);
  } finally {
    trial?.stop();
    await site.stop();
  }
}

function patcher(bugs: readonly PatchSet[]): Plugin {
  const texts = patchFiles(path.join(REPO_DIR, 'node/client/library'), bugs);
  return {
    name: 'seeded-bugs',
    setup({ onLoad }) {
      onLoad({ filter: /\/node\/client\/library\// }, (it) => {
        const contents = texts.get(it.path);
        return contents === undefined ? undefined : { contents, loader: 'ts' };
      });
    },
  };
}
