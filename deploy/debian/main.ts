/** `npm run package`: builds the Debian packages and prints their sizes. */
import path from 'node:path';
import process from 'node:process';
import { Command, Option } from 'commander';
import { displayPath } from '../../node/tools/management/command/invocation.ts';
import { packageVersion } from '../../node/tools/management/package-files.ts';
import { ARCH_NAMES, type ArchName } from './architectures.ts';
import { checkoutPath } from './checkout.ts';
import { makePackage } from './make-package.ts';
import { stripHint } from './strip.ts';
import { PackagingError } from './tools.ts';

const command = new Command('npm run package --')
  .description('build Debian packages of Picket')
  .addOption(new Option('--arch <name>', 'build only for this architecture').choices(ARCH_NAMES))
  .option('--out <directory>', 'output directory', checkoutPath('packages'))
  .option('--version <version>', 'version of the package and the program', packageVersion())
  .option('--quick', 'compress lightly: larger, but fast to pack and unpack', false)
  .parse();
const options = command.opts<{ arch?: ArchName; out: string; version: string; quick: boolean }>();
// npm runs scripts in the checkout's root and passes the original directory in INIT_CWD.
const { INIT_CWD: invokedFrom = process.cwd() } = process.env;
const request = {
  out: path.resolve(invokedFrom, options.out),
  version: options.version,
  isQuick: options.quick,
};

try {
  for (const arch of options.arch === undefined ? ARCH_NAMES : [options.arch]) {
    const { file, sizes, isStripped } = await makePackage({ ...request, arch });
    process.stdout.write(`${displayPath(file, invokedFrom)}: ${sizes}\n`);
    if (!isStripped) process.stdout.write(`  Works, but is not stripped: ${stripHint(arch)}.\n`);
  }
} catch (error) {
  if (!(error instanceof PackagingError)) throw error;
  command.error(`error: ${error.message}`);
}
