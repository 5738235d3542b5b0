/** The Debian package of this checkout, built once for all trials. */
import fs from 'node:fs';
import path from 'node:path';
import { sourceDate } from '../../../deploy/debian/checkout.ts';
import { packageVersion } from '../../../node/tools/management/package-files.ts';
import { buildPackage } from '../../helpers/commands/debian-package.ts';
import { REPO_DIR } from '../../helpers/servers/picket.ts';
import { run } from '../../helpers/system/processes.ts';
import { cacheEntry } from './cache.ts';

/** More than a package is made from, so that a new kind of file in it cannot be overlooked. */
const LIST_INPUTS = `git ls-files -z --cached --others --exclude-standard ':!test'
  find dist/node dist/deploy dist/test/helpers/commands -type f -print0`;

/** Resolves to the path of a copy in `out`. */
export async function copyPackage(out: string, version?: string): Promise<string> {
  const cached = await cachedPackage(version);
  const file = path.join(out, path.basename(cached));
  fs.mkdirSync(out, { recursive: true });
  fs.copyFileSync(cached, file);
  return file;
}

/** Resolves to a shared file, whose path changes with its content. */
export async function cachedPackage(version = packageVersion()): Promise<string> {
  const dir = cacheEntry('package', [version, sourceDate().toISOString(), ...(await readInputs())]);
  if (!fs.existsSync(dir)) {
    const out = fs.mkdtempSync(`${dir}.`);
    try {
      await buildPackage({ out, version });
      fs.renameSync(out, dir);
    } catch (error) {
      // Another trial may have finished first.
      if (!fs.existsSync(dir)) throw error;
    } finally {
      fs.rmSync(out, { recursive: true, force: true });
    }
  }
  return path.join(dir, ...fs.readdirSync(dir));
}

async function readInputs(): Promise<(string | Buffer)[]> {
  const names = (await run('sh', ['-ec', LIST_INPUTS], { cwd: REPO_DIR })).split('\0').sort();
  return names.flatMap((name) => {
    const file = path.join(REPO_DIR, name);
    const isFile = fs.statSync(file, { throwIfNoEntry: false })?.isFile();
    return isFile ? [name, fs.readFileSync(file)] : [];
  });
}
