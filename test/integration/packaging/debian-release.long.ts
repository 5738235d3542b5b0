/**
 * `npm run suite -- packages`: runs lintian on all three release packages, and runs the armhf
 * package on Debian 13's Node.js under emulation. Takes minutes and needs a Debian mirror.
 */
import assert from 'node:assert/strict';
import path from 'node:path';
import { ARCH_NAMES } from '../../../deploy/debian/architectures.ts';
import { makePackage } from '../../../deploy/debian/make-package.ts';
import { packageVersion } from '../../../node/tools/management/package-files.ts';
import { buildPackage } from '../../helpers/commands/debian-package.ts';
import { interopTest } from '../../helpers/interop/harness.ts';
import { run } from '../../helpers/system/processes.ts';
import { tempDir } from '../../helpers/system/temp-dir.ts';
import { assertLintianIsClean, assertServesEmulated, unpack } from './debian-checks.ts';

const TIMEOUT_MS = 20 * 60_000;

for (const arch of ARCH_NAMES) {
  const check = async (out: string): Promise<void> => {
    const { file, sizes, isStripped } = await makePackage({
      out,
      arch,
      version: packageVersion(),
      isQuick: false,
    });
    process.stdout.write(`${arch}: ${sizes}\n`);
    assert.ok(isStripped);
    await assertLintianIsClean(file);
  };
  interopTest(`${arch} passes lintian`, ['packaging'], () => check(tempDir()), TIMEOUT_MS);
}

interopTest(
  'armhf serves on Debian 13',
  ['packaging', 'boards'],
  () => serveOnArmhf(tempDir()),
  TIMEOUT_MS,
);

async function serveOnArmhf(out: string): Promise<void> {
  const system = path.join(out, 'debian');
  const bootstrapArgs = [
    '--variant=extract',
    '--architectures=armhf',
    '--include=nodejs,base-files',
  ];
  const args = [...bootstrapArgs, 'trixie', system, ...(await aptMirrorArgs('trixie'))];
  await run('mmdebstrap', args, { timeoutMs: TIMEOUT_MS });
  const root = await unpack(await buildPackage({ out, arch: 'armhf' }));
  await assertServesEmulated(root, 'qemu-arm-static', ['-L', system, `${system}/usr/bin/node`]);
}

/** Arguments that make mmdebstrap use the same mirror and settings as apt. */
async function aptMirrorArgs(suite: string): Promise<string[]> {
  const mirrors = await run('apt-get', ['indextargets', '--format=$(REPO_URI)', 'Label: Debian']);
  const settings = (await run('apt-config', ['dump'])).match(/^Acquire::(?:Check-|https?::).*/gm);
  const options = (settings ?? []).map((setting) => `--aptopt=${setting}`);
  return [`deb ${mirrors.split('\n')[0]} ${suite} main`, ...options];
}
