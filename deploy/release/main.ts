/** `npm run release`: builds the release files and their checksums into one directory. */
import { createHash } from 'node:crypto';
import fs from 'node:fs';
import path from 'node:path';
import process from 'node:process';
import { Command } from 'commander';
import { displayPath } from '../../node/tools/management/command/invocation.ts';
import { checkoutPath } from '../debian/checkout.ts';
import { createScratchDirectory } from '../debian/make-package.ts';
import { PackagingError } from '../debian/tools.ts';
import { findParts, OUTPUT, UnavailablePart } from './parts.ts';
import { releaseVersion } from './version.ts';

interface Options {
  readonly out: string;
  readonly complete: boolean;
  readonly quick: boolean;
  readonly tag?: string;
  readonly baseImage?: string;
}

const command = new Command('npm run release --')
  .description('build the Debian packages, npm tarball, Ansible collection and container images')
  .option('--out <directory>', 'output directory, new or empty', checkoutPath('release'))
  .option('--complete', 'fail if a tool is missing, instead of leaving out its part', false)
  .option('--tag <tag>', 'fail unless this git tag, such as v1.2.3, names the version')
  .option('--base-image <image>', 'base of the container images (default: Debian 12)')
  .option('--quick', 'compress the Debian packages lightly, for a trial', false)
  .parse();
// npm runs scripts in the checkout's root and passes the original directory in INIT_CWD.
const { INIT_CWD: invokedFrom = process.cwd() } = process.env;

try {
  await makeRelease(command.opts<Options>());
} catch (error) {
  if (!(error instanceof PackagingError)) throw error;
  command.error(`error: ${error.message}`);
}

async function makeRelease(options: Options): Promise<void> {
  const version = releaseVersion(options.tag);
  const parts = await findParts();
  const lacks = parts.flatMap(({ lack }) => lack ?? []);
  if (options.complete && lacks.length > 0) {
    throw new PackagingError(`--complete forbids leaving out:\n  ${lacks.join('\n  ')}`);
  }
  const out = path.resolve(invokedFrom, options.out);
  const scratch = createScratchDirectory(out);
  const removeScratch = (): void => fs.rmSync(scratch, { recursive: true, force: true });
  for (const signal of ['SIGINT', 'SIGTERM']) {
    process.once(signal, () => {
      removeScratch();
      process.kill(process.pid, signal);
    });
  }
  try {
    const other = fs.readdirSync(out).find((it) => it !== path.basename(scratch));
    if (other !== undefined) {
      throw new PackagingError(`${out} contains ${other}: empty it, or name another with --out`);
    }
    process.stdout.write(`Building Picket ${version}...\n`);
    const { quick: isQuick, baseImage } = options;
    for (const { build } of parts) {
      await build?.({ version, isQuick, baseImage, scratch }).catch((error: unknown) => {
        if (options.complete || !(error instanceof UnavailablePart)) throw error;
        lacks.push(error.message);
      });
    }
    const built = path.join(scratch, OUTPUT);
    writeChecksums(built);
    for (const name of fs.readdirSync(built).sort()) {
      fs.renameSync(path.join(built, name), path.join(out, name));
      process.stdout.write(`${displayPath(path.join(out, name), invokedFrom)}\n`);
    }
  } finally {
    removeScratch();
  }
  for (const lack of lacks) process.stdout.write(`Left out ${lack}.\n`);
}

function writeChecksums(directory: string): void {
  const lines = fs
    .readdirSync(directory)
    .sort()
    .map((name) => {
      const hash = createHash('sha256').update(fs.readFileSync(path.join(directory, name)));
      return `${hash.digest('hex')}  ${name}\n`;
    });
  fs.writeFileSync(path.join(directory, 'SHA256SUMS'), lines.join(''));
}
