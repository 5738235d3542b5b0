/**
 * `install [NAME...]` installs missing interop dependencies with apt-get, mvn and pip, and reports
 * those that it cannot install. Their tests are skipped, or fail with PICKET_REQUIRE_INTEROP=1.
 */
import { spawnSync } from 'node:child_process';
import process from 'node:process';
import { SOFTWARE, type Software } from './software.ts';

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

function isDebianPackageInstalled(name: string): boolean {
  const query = spawnSync('dpkg-query', ['--status', name], { encoding: 'utf8' });
  return /^Status: .* installed$/m.test(query.stdout ?? '');
}

const names = process.argv.slice(2);
const known = Object.entries<Software>(SOFTWARE);
const unknown = names.filter((name) => !Object.hasOwn(SOFTWARE, name));
if (unknown.length > 0) {
  log(`unknown software ${unknown.join(' ')}: name any of ${Object.keys(SOFTWARE).join(' ')}`);
  process.exit(2);
}
const wanted = known
  .filter(([name, { isOptional }]) => (names.length > 0 ? names.includes(name) : !isOptional))
  .map(([, software]) => software);
const missing = wanted.filter((software) => !software.isPresent());
const packages = [...new Set(missing.flatMap((software) => software.packages))].filter(
  (name) => !isDebianPackageInstalled(name),
);
if (packages.length > 0) {
  const blocker = installBlocker();
  if (blocker !== undefined) log(`cannot install ${packages.join(' ')}: ${blocker}`);
  else if (aptGet('update', '-qq')) {
    aptGet('install', '-y', '-qq', '--no-install-recommends', ...packages);
  }
}
for (const download of missing.flatMap((software) => software.downloads ?? [])) {
  log(`downloading to ${download.dir}`);
  try {
    download.fetch();
  } catch (error) {
    log(String(error));
  }
}
for (const software of wanted) {
  const state = software.isPresent() ? 'present' : 'ABSENT, its tests will not run';
  log(`${software.description}: ${state}`);
}
