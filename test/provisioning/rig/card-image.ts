/**
 * The SD card image for the boards, and the apt repository that they install from. Building takes a
 * minute or two, so the results are cached in the temporary directory under a hash of the build
 * script. PICKET_BOARDS_DEBIAN=13 selects Debian 13 instead of 12.
 */
import { createHash } from 'node:crypto';
import fs from 'node:fs';
import os from 'node:os';
import path from 'node:path';
import { REPO_DIR } from '../../helpers/servers/picket.ts';
import { run } from '../../helpers/system/processes.ts';

const BUILD_SCRIPT = path.join(REPO_DIR, 'test/provisioning/rig/build-image.sh');
const ARM_BUILD_SCRIPT = path.join(REPO_DIR, 'test/provisioning/arm/build-image.sh');
const CACHE_DIR = path.join(os.tmpdir(), 'picket-board-images');
const BUILD_TIMEOUT_MS = 20 * 60_000;
const SUITES: Readonly<Record<string, string>> = { 12: 'bookworm', 13: 'trixie' };

export interface CardImage {
  readonly file: string;
  readonly repositoryDir: string;
}

export async function buildCardImage(hasZooKeeper: boolean): Promise<CardImage> {
  const suite = selectSuite();
  const base = await buildLayer(BUILD_SCRIPT, 'base', suite, ...(await aptArguments(suite)));
  const top = hasZooKeeper ? await buildLayer(BUILD_SCRIPT, 'zookeeper', base) : base;
  return { file: path.join(top, 'card.img'), repositoryDir: path.join(base, 'apt') };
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
  const hash = createHash('sha256').update(fs.readFileSync(script)).update(args.join('\n'));
  const dir = path.join(CACHE_DIR, `${layer}-${hash.digest('hex').slice(0, 16)}`);
  fs.mkdirSync(CACHE_DIR, { recursive: true, mode: 0o755 });
  // Check the owner: root boots these images, and any user could have created the folder.
  if (fs.lstatSync(CACHE_DIR).uid !== 0)
    throw new Error(`${CACHE_DIR} is not owned by root: remove it`);
  if (fs.existsSync(dir)) return dir;
  process.stderr.write(`building the boards' image ${dir}, which takes a minute or two\n`);
  const build = ['unshare', '--mount', 'sh', script, dir, layer, ...args];
  await run('flock', [`${dir}.lock`, ...build], { timeoutMs: BUILD_TIMEOUT_MS });
  return dir;
}
