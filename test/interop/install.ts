/**
 * Installs missing interop dependencies with apt-get, and reports those that it cannot install. It
 * never fails: the affected tests are skipped, or fail with PICKET_REQUIRE_INTEROP=1.
 */
import { spawnSync } from 'node:child_process';
import process from 'node:process';
import { SOFTWARE } from './software.ts';

function log(line: string): void {
  process.stdout.write(`interop: ${line}\n`);
}

function aptGet(...args: string[]): boolean {
  log(`apt-get ${args.join(' ')}`);
  const { status } = spawnSync('apt-get', args, {
    stdio: ['ignore', 'ignore', 'inherit'],
    env: { ...process.env, DEBIAN_FRONTEND: 'noninteractive' },
  });
  return status === 0;
}

function installBlocker(): string | undefined {
  if (spawnSync('apt-get', ['--version']).status !== 0) return 'apt-get is not available';
  if (process.getuid?.() !== 0) return 'only root may install packages';
  return undefined;
}

function findMissing(): (typeof SOFTWARE)[keyof typeof SOFTWARE][] {
  return Object.values(SOFTWARE).filter((software) => !software.isPresent());
}

const missing = findMissing();
if (missing.length > 0) {
  const packages = [...new Set(missing.flatMap((software) => software.packages))];
  const blocker = installBlocker();
  if (blocker !== undefined) log(`cannot install ${packages.join(' ')}: ${blocker}`);
  else if (aptGet('update', '-qq')) {
    aptGet('install', '-y', '-qq', '--no-install-recommends', ...packages);
  }
}
for (const software of Object.values(SOFTWARE)) {
  const state = software.isPresent() ? 'present' : 'ABSENT, its tests will not run';
  log(`${software.description}: ${state}`);
}
