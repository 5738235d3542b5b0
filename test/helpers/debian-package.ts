/** A Debian package for a test: lightly compressed, and made from `dist` as it is. */
import process from 'node:process';
import type { ArchName } from '../../deploy/debian/architectures.ts';
import { makePackage } from '../../deploy/debian/make-package.ts';
import { packageVersion } from '../../node/cli/package-version.ts';

export interface TestPackage {
  /** The directory for the package. */
  readonly out: string;
  /** By default that of the checkout. */
  readonly version?: string;
  /** By default that of the machine that runs the test. */
  readonly arch?: ArchName;
}

/** Resolves to the absolute path of the package. */
export async function buildPackage({
  out,
  version = packageVersion(),
  arch = process.arch === 'arm64' ? 'arm64' : 'amd64',
}: TestPackage): Promise<string> {
  const { file } = await makePackage({ out, version, arch, isQuick: true });
  return file;
}
