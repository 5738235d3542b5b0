/** Finds a scenario by the name of a bundled scenario or by file path. */
import fs from 'node:fs';
import path from 'node:path';
import { didYouMean, quote, suggestion } from './mistake.ts';
import { readScenario, ScenarioError } from './read-scenario.ts';
import type { Scenario } from './scenario.ts';

export function namesIn(folder: string): string[] {
  return fs
    .readdirSync(folder)
    .filter((file) => file.endsWith('.yaml'))
    .map((file) => path.parse(file).name)
    .sort();
}

/** Throws ScenarioError or WrittenFileError. */
export function findScenario(folder: string, nameOrFile: string): Scenario {
  const names = namesIn(folder);
  if (names.includes(nameOrFile)) return readScenario(path.join(folder, `${nameOrFile}.yaml`));
  if (/[./\\]/.test(nameOrFile) || fs.existsSync(nameOrFile)) return readScenario(nameOrFile);
  const file = [`${nameOrFile}.yaml`, `${nameOrFile}.yml`].find((it) => fs.existsSync(it));
  throw new ScenarioError(
    `${quote(nameOrFile)} is neither a scenario nor a file; ` +
      (file === undefined ? suggestion(nameOrFile, names) : didYouMean(file)),
  );
}
