/** Builds one Debian package from the compiled program in `dist`. Needs only Node.js and npm. */
import fs from 'node:fs';
import path from 'node:path';
import { ARCHITECTURES, type ArchName } from './architectures.ts';
import { sourceDate } from './checkout.ts';
import { describeSize, formatMegabytes, stageControl } from './control.ts';
import { encodeDeb } from './deb-archive.ts';
import { addDocumentation } from './documentation.ts';
import { fetchNodeRuntime } from './node-runtime.ts';
import { addProgram } from './program-files.ts';
import { Staging } from './staging.ts';
import { PackagingError } from './tools.ts';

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
  /** False if this machine has no `strip` for the architecture. */
  readonly isStripped: boolean;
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
    const data = new Staging();
    const isStripped = await addProgram(data, target);
    addDocumentation(data, target);
    const deb = await encodeDeb({ control: stageControl(data, target), data, date }, isQuick);
    const file = path.resolve(out, `picket_${version}_${arch}.deb`);
    fs.writeFileSync(path.join(scratch, 'packed'), deb);
    fs.renameSync(path.join(scratch, 'packed'), file);
    return { file, sizes: `${formatMegabytes(deb.length)}. ${describeSize(data)}`, isStripped };
  } finally {
    fs.rmSync(scratch, { recursive: true, force: true });
  }
}

/** The scratch directory is inside `out`, so a rename publishes the package atomically. */
export function createScratchDirectory(out: string): string {
  try {
    fs.mkdirSync(out, { recursive: true });
    return fs.mkdtempSync(path.resolve(out, '.picket-'));
  } catch (error) {
    throw new PackagingError(
      `--out is "${out}": name a directory that you can write to (${error})`,
    );
  }
}
