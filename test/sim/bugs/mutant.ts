/** A temporary copy of the built product and simulator, with one bug applied. */
import fs from 'node:fs';
import os from 'node:os';
import path from 'node:path';
import { fileURLToPath } from 'node:url';
import type { Bug, Patch } from './bug.ts';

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
  const texts = patchesOf(bug).map((patch) => {
    const file = path.join('node', `${patch.file}.js`);
    return {
      file,
      text: applyPatch(bug.name, patch, fs.readFileSync(path.join(buildDir, file), 'utf8')),
    };
  });
  const root = fs.mkdtempSync(path.join(os.tmpdir(), 'picket-bug-'));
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
  for (const { file, text } of texts) fs.writeFileSync(path.join(dist, file), text);
  return {
    main: path.join(dist, 'node/cli/main.js'),
    worker: path.join(dist, 'test/sim/campaign/worker.js'),
    testFile: (name) => path.join(dist, 'test', `${name}.js`),
    remove: () => fs.rmSync(root, { recursive: true, force: true }),
  };
}

export function patchesOf(bug: Bug): Patch[] {
  return [bug, bug.extraPatch ?? []].flat();
}

export function applyPatch(name: string, { file, from, to }: Patch, text: string): string {
  const count = text.split(from).length - 1;
  if (count !== 1) {
    throw new Error(`bug "${name}" must be updated: its text occurs ${count} times in ${file}.js`);
  }
  return text.replace(from, () => to);
}
