/** Builds a lightly compressed Debian package from the current `dist`, for tests. */
import process from 'node:process';
import { ARCHITECTURES, type ArchName } from '../../../deploy/debian/architectures.ts';
import { makePackage } from '../../../deploy/debian/make-package.ts';
import { fetchNodeRuntime } from '../../../deploy/debian/node-runtime.ts';
import { packageVersion } from '../../../node/tools/management/package-files.ts';

const OWN_ARCH = process.arch === 'arm64' ? 'arm64' : 'amd64';

export interface TestPackage {
  /** Output directory. */
  readonly out: string;
  /** Defaults to the checkout's version. */
  readonly version?: string;
  /** Defaults to this machine's architecture. */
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

/** Fills the cache, so that `buildPackage` works offline for `arch`. */
export async function fetchNodeForPackage(arch: ArchName = OWN_ARCH): Promise<void> {
  await fetchNodeRuntime(ARCHITECTURES[arch]);
}
