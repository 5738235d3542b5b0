/** Builds one Debian package from the compiled program in `dist`. Does not need root. */
import fs from 'node:fs';
import path from 'node:path';
import { ARCHITECTURES, type ArchName } from './architectures.ts';
import { sourceDate } from './checkout.ts';
import { addControl, formatMegabytes } from './control.ts';
import { addDocumentation } from './documentation.ts';
import { fetchNodeRuntime } from './node-runtime.ts';
import { addProgram } from './program-files.ts';
import { Staging } from './staging.ts';
import { PackagingError, runTool } from './tools.ts';

export interface PackageRequest {
  /** Output directory. */
  readonly out: string;
  readonly version: string;
  readonly arch: ArchName;
  /** Favors speed over compression ratio. */
  readonly isQuick: boolean;
}

export interface BuiltPackage {
  readonly file: string;
  /** Human-readable download and installed sizes. */
  readonly sizes: string;
}

export async function makePackage(request: PackageRequest): Promise<BuiltPackage> {
  const { out, version, arch, isQuick } = request;
  if (!/^\d[\dA-Za-z.+~]*$/.test(version)) {
    throw new PackagingError(
      `--version is "${version}": start with a digit and use only letters, digits and . + ~, ` +
        'as in 1.2.3 or 1.2.3~rc1',
    );
  }
  const date = sourceDate();
  const scratch = createScratchDirectory(out);
  try {
    const target = { version, arch, date, node: await fetchNodeRuntime(ARCHITECTURES[arch]) };
    const staging = new Staging(path.join(scratch, 'root'));
    await addProgram(staging, target);
    addDocumentation(staging, target);
    const installedSize = addControl(staging, target);
    const archive = path.join(scratch, 'packed');
    const compression = isQuick ? ['-Zzstd', '-z1'] : ['-Zxz'];
    const args = ['--root-owner-group', ...compression, '--build', staging.root, archive];
    const SOURCE_DATE_EPOCH = String(Math.floor(date.getTime() / 1000));
    await runTool('dpkg-deb', 'dpkg', args, { SOURCE_DATE_EPOCH });
    const file = path.resolve(out, `picket_${version}_${arch}.deb`);
    fs.renameSync(archive, file);
    return { file, sizes: `${formatMegabytes(fs.statSync(file).size)}. ${installedSize}` };
  } finally {
    fs.rmSync(scratch, { recursive: true, force: true });
  }
}

/** The scratch directory is inside `out`, so a rename publishes the package atomically. */
function createScratchDirectory(out: string): string {
  try {
    fs.mkdirSync(out, { recursive: true });
    return fs.mkdtempSync(path.resolve(out, '.picket-'));
  } catch (error) {
    throw new PackagingError(
      `--out is "${out}": name a directory that you can write to (${error})`,
    );
  }
}
