/** A Debian package for a test: lightly compressed, and made from `dist` as it is. */
import process from 'node:process';
import { ARCHITECTURES, type ArchName } from '../../../deploy/debian/architectures.ts';
import { makePackage } from '../../../deploy/debian/make-package.ts';
import { nodeRuntime } from '../../../deploy/debian/node-runtime.ts';
import { packageVersion } from '../../../node/cli/package-files.ts';

const OWN_ARCH = process.arch === 'arm64' ? 'arm64' : 'amd64';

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
  arch = OWN_ARCH,
}: TestPackage): Promise<string> {
  const { file } = await makePackage({ out, version, arch, isQuick: true });
  return file;
}

/** Afterwards `buildPackage` needs no network for this machine's architecture. */
export async function fetchNodeForPackage(): Promise<void> {
  await nodeRuntime(ARCHITECTURES[OWN_ARCH]);
}
