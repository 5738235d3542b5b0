/**
 * `npm run suite -- audit` runs `npm audit` on a lockfile of exactly the bundled packages. Exits
 * with code 1 if one has an advisory, and with code 2 if the registry did not audit them.
 */
import fs from 'node:fs';
import path from 'node:path';
import process from 'node:process';
import { readFile } from '../../../helpers/repository/source-files.ts';
import { Program } from '../../../helpers/system/processes.ts';
import { tempDir } from '../../../helpers/system/temp-dir.ts';

/**
 * Has a known advisory (GHSA-35jh-r3h4-6jhm), and is never installed. It tells a clean report from
 * the empty one that npm prints, with exit code 0, when it is offline or the registry has no data.
 */
const CONTROL = { name: 'lodash', version: '4.17.20' };
const CONTROL_ALIAS = 'control';
const TIMEOUT_MS = 600_000;

interface Package {
  readonly name: string;
  readonly version: string;
}

interface Report {
  readonly vulnerabilities?: Record<string, Vulnerability>;
}

interface Vulnerability {
  readonly nodes: readonly string[];
  readonly via: readonly Record<'name' | 'range' | 'severity' | 'title' | 'url', string>[];
}

async function main(): Promise<number> {
  const bundled = listBundled();
  const cwd = writeProject(bundled);
  // `npm run --silent` passes on its log level, which would hide why the audit failed.
  const npm = new Program('npm', ['audit', '--json', '--loglevel=warn'], { cwd });
  const { stdout, stderr } = await npm.awaitExit(TIMEOUT_MS);
  const report: Report = JSON.parse(stdout || '{}');
  const found = Object.values(report.vulnerabilities ?? {});
  const isControl = (node: string): boolean => node === `node_modules/${CONTROL_ALIAS}`;
  if (!found.some(({ nodes }) => nodes.some(isControl))) {
    print(stderr.trim() || `npm missed the known advisory on ${CONTROL.name} ${CONTROL.version}.`);
    print('NOT AUDITED: the registry offers no audit, or npm is offline. Run this suite online,');
    print('with a registry that answers `npm audit`; `npm config get registry` shows yours.');
    return 2;
  }
  const advisories = found.flatMap(({ nodes, via }) => (nodes.every(isControl) ? [] : via));
  for (const { name, range, severity, title, url } of advisories)
    print(`${name} ${range} (${severity}): ${title} ${url}`);
  print(`Audited ${bundled.length} bundled packages. Advisories: ${advisories.length}.`);
  if (advisories.length === 0) return 0;
  print('Update these packages with `npm update NAME`, or those that depend on them.');
  return 1;
}

function listBundled(): Package[] {
  const file = 'dist/node/LICENSES.txt';
  const headings = [...readFile(file).text.matchAll(/^-{78}\n\n(\S+) (\d\S*) \(/gm)];
  if (headings.length === 0) throw new Error(`${file} lists no packages`);
  return headings.map(([, name = '', version = '']) => ({ name, version }));
}

/** Each package gets an alias, because some are bundled in two versions. */
function writeProject(bundled: readonly Package[]): string {
  const dependencies: Record<string, string> = {};
  const packages: Record<string, object> = { '': { dependencies } };
  for (const [alias, it] of [...bundled.entries(), [CONTROL_ALIAS, CONTROL] as const]) {
    dependencies[alias] = `npm:${it.name}@${it.version}`;
    packages[`node_modules/${alias}`] = it;
  }
  const dir = tempDir();
  const lockfile = { lockfileVersion: 3, packages };
  fs.writeFileSync(path.join(dir, 'package.json'), JSON.stringify({ dependencies }));
  fs.writeFileSync(path.join(dir, 'package-lock.json'), JSON.stringify(lockfile));
  return dir;
}

function print(line: string): void {
  process.stdout.write(`${line}\n`);
}

process.exitCode = await main();
