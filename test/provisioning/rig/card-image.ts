/**
 * The SD card image for the boards, and the apt repository that they install from. Building takes a
 * minute or two, so the results are cached. PICKET_BOARDS_DEBIAN=13 selects Debian 13, not 12.
 */
import fs from 'node:fs';
import path from 'node:path';
import { REPO_DIR } from '../../helpers/servers/picket.ts';
import { run } from '../../helpers/system/processes.ts';
import { cacheEntry } from './cache.ts';
import { cachedPackage } from './cached-package.ts';

const BUILD_SCRIPT = path.join(REPO_DIR, 'test/provisioning/rig/build-image.sh');
const ARM_BUILD_SCRIPT = path.join(REPO_DIR, 'test/provisioning/arm/build-image.sh');
const BUILD_TIMEOUT_MS = 20 * 60_000;
const SUITES: Readonly<Record<string, string>> = { 12: 'bookworm', 13: 'trixie' };

export interface CardImage {
  readonly file: string;
  readonly repositoryDir: string;
}

export async function buildCardImage(hasZooKeeper: boolean): Promise<CardImage> {
  const suite = selectSuite();
  const base = await buildLayer(BUILD_SCRIPT, 'base', suite, ...(await aptArguments(suite)));
  const [file, repositoryDir] = [path.join(base, 'card.img'), path.join(base, 'apt')];
  if (!hasZooKeeper) return { file, repositoryDir };
  const top = await buildLayer(BUILD_SCRIPT, 'zookeeper', file, repositoryDir);
  return { file: path.join(top, 'card.img'), repositoryDir };
}

/** Resolves to a copy of the card with what site.yml installs first: chrony and this checkout. */
export async function buildProvisionedCard({ file, repositoryDir }: CardImage): Promise<string> {
  const args = [file, repositoryDir, await cachedPackage()];
  return path.join(await buildLayer(BUILD_SCRIPT, 'provisioned', ...args), 'card.img');
}

/** Resolves to a copy of the card with cloud-init, which reads the board's boot partition. */
export async function buildCloudInitCard({ file, repositoryDir }: CardImage): Promise<string> {
  return path.join(await buildLayer(BUILD_SCRIPT, 'cloud', file, repositoryDir), 'card.img');
}

/** Resolves to the folder with the ARM board's card and kernels. Debian 12 has no 16 KB kernel. */
export async function buildArmImage(): Promise<string> {
  return await buildLayer(ARM_BUILD_SCRIPT, 'arm', 'trixie', ...(await aptArguments('trixie')));
}

function selectSuite(): string {
  const { PICKET_BOARDS_DEBIAN = '12' } = process.env;
  const suite = SUITES[PICKET_BOARDS_DEBIAN];
  if (suite !== undefined) return suite;
  throw new Error(`PICKET_BOARDS_DEBIAN is "${PICKET_BOARDS_DEBIAN}": set it to 12 or 13`);
}

/** Arguments that make mmdebstrap use the same mirror and settings as apt. */
export async function aptArguments(suite: string): Promise<string[]> {
  const targets = await run('apt-get', [
    'indextargets',
    '--format',
    '$(REPO_URI)',
    'Label: Debian',
  ]);
  const [mirror] = targets.split('\n');
  if (!mirror) throw new Error('apt has no Debian mirror: add one, and run apt-get update');
  const settings = (await run('apt-config', ['dump'])).match(/^Acquire::(?:Check-|https?::).*/gm);
  return [`deb ${mirror} ${suite} main`, ...(settings ?? []).map((it) => `--aptopt=${it}`)];
}

async function buildLayer(
  script: string,
  layer: string,
  ...args: readonly string[]
): Promise<string> {
  const dir = cacheEntry(layer, [fs.readFileSync(script), ...args]);
  if (fs.existsSync(dir)) return dir;
  process.stderr.write(`building the boards' image ${dir}\n`);
  const build = ['unshare', '--mount', 'sh', script, dir, layer, ...args];
  await run('flock', [`${dir}.lock`, ...build], { timeoutMs: BUILD_TIMEOUT_MS });
  return dir;
}
