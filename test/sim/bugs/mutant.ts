/** Temporary copies of the product, with one bug applied to its sources. */
import { execFileSync } from 'node:child_process';
import fs from 'node:fs';
import path from 'node:path';
import { compileModule } from '../../helpers/repository/compile.ts';
import { REPO_DIR } from '../../helpers/servers/picket.ts';
import { tempDir } from '../../helpers/system/temp-dir.ts';
import type { Bug } from './bug.ts';
import { type PatchSet, patchFiles } from './patch.ts';

const PARTS = ['node', 'firmware-host', 'test/sim', 'test/helpers'];
/** Also copied for bugs that a test finds. */
const TEST_PARTS = ['test/unit', 'test/scenario'];
const PROGRAM_SOURCES = [
  ...['node', 'firmware-host', 'scripts', 'docs/examples/browser', 'deploy'],
  ...['package.json', 'tsconfig.json'],
];

export interface Mutant {
  /** The copy's simulator worker. */
  readonly worker: string;
  /** The path of a compiled test, given its name in `Bug`. */
  readonly testFile: (name: string) => string;
  readonly remove: () => void;
}

/** A copy of the compiled modules, for the simulator or a unit test. */
export function makeMutant(bug: Bug): Mutant {
  const root = tempDir();
  const dist = path.join(root, 'dist');
  for (const part of bug.test === undefined ? PARTS : [...PARTS, ...TEST_PARTS]) {
    const filter = (file: string): boolean => !file.endsWith('.map');
    fs.cpSync(path.join(REPO_DIR, 'dist', part), path.join(dist, part), {
      recursive: true,
      filter,
    });
  }
  fs.copyFileSync(path.join(REPO_DIR, 'package.json'), path.join(root, 'package.json'));
  // Tests read files next to the build directory.
  for (const part of ['node_modules', 'test', 'deploy', 'docs'])
    fs.symlinkSync(path.join(REPO_DIR, part), path.join(root, part));
  for (const [file, text] of patchFiles(path.join(REPO_DIR, 'node'), [patchSetOf(bug)])) {
    const compiled = path.relative(REPO_DIR, file).replace(/ts$/, 'js');
    fs.writeFileSync(path.join(dist, compiled), compileModule(text));
  }
  return {
    worker: path.join(dist, 'test/sim/campaign/worker.js'),
    testFile: (name) => path.join(dist, 'test', `${name}.js`),
    remove: () => fs.rmSync(root, { recursive: true, force: true }),
  };
}

/** A bundled program, for real servers. Returns its `picket` command. */
export function bundleMutant(bug: PatchSet): string {
  const root = tempDir();
  for (const part of PROGRAM_SOURCES)
    fs.cpSync(path.join(REPO_DIR, part), path.join(root, part), { recursive: true });
  fs.symlinkSync(path.join(REPO_DIR, 'node_modules'), path.join(root, 'node_modules'));
  for (const [file, text] of patchFiles(path.join(root, 'node'), [bug]))
    fs.writeFileSync(file, text);
  const script = "import('./scripts/bundle.js').then(({ bundle }) => bundle('dist/node'))";
  execFileSync(process.execPath, ['-e', script], { cwd: root, stdio: 'inherit' });
  return path.join(root, 'dist/node/cli/main.js');
}

export function patchSetOf(bug: Bug): PatchSet {
  const all = [bug, bug.extraPatch ?? []].flat();
  return { name: bug.name, patches: all.map(({ file, from, to }) => [file, from, to]) };
}
