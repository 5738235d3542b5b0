/** A temporary copy of the built product and simulator, with one bug applied. */
import fs from 'node:fs';
import path from 'node:path';
import { fileURLToPath } from 'node:url';
import { tempDir } from '../../helpers/system/temp-dir.ts';
import type { Bug } from './bug.ts';
import { patchFiles } from './patch.ts';

/** The build directory, which contains node/ and test/. */
const DIST = fileURLToPath(new URL('../../../', import.meta.url));
const PARTS = ['node', 'firmware-host', 'test/sim', 'test/helpers'];
/** Also copied for bugs that a test finds. */
const TEST_PARTS = ['test/unit', 'test/scenario'];

export interface Mutant {
  /** The copy's `picket` command, which has the bug only if the build was not bundled. */
  readonly main: string;
  /** The copy's simulator worker. */
  readonly worker: string;
  /** The path of a compiled test, given its name in `Bug`. */
  readonly testFile: (name: string) => string;
  readonly remove: () => void;
}

/** `buildDir` is the build directory to copy. Throws if the bug no longer applies. */
export function makeMutant(bug: Bug, buildDir = DIST): Mutant {
  const root = tempDir();
  const dist = path.join(root, 'dist');
  for (const part of bug.test === undefined ? PARTS : [...PARTS, ...TEST_PARTS]) {
    const filter = (file: string): boolean => !file.endsWith('.map');
    fs.cpSync(path.join(buildDir, part), path.join(dist, part), { recursive: true, filter });
  }
  fs.copyFileSync(path.join(DIST, '..', 'package.json'), path.join(root, 'package.json'));
  fs.symlinkSync(path.join(DIST, '..', 'node_modules'), path.join(root, 'node_modules'));
  // Tests read files next to the build directory.
  for (const part of ['test', 'deploy', 'docs'])
    fs.symlinkSync(path.join(DIST, '..', part), path.join(root, part));
  for (const [file, text] of patchBuild(bug, dist)) fs.writeFileSync(file, text);
  return {
    main: path.join(dist, 'node/cli/main.js'),
    worker: path.join(dist, 'test/sim/campaign/worker.js'),
    testFile: (name) => path.join(dist, 'test', `${name}.js`),
    remove: () => fs.rmSync(root, { recursive: true, force: true }),
  };
}

/** The texts of the compiled files that the bug changes, by path. */
export function patchBuild(bug: Bug, buildDir = DIST): Map<string, string> {
  const all = [bug, bug.extraPatch ?? []].flat();
  const patches = all.map(({ file, from, to }) => [file, from, to] as const);
  return patchFiles(path.join(buildDir, 'node'), '.js', [{ name: bug.name, patches }]);
}
