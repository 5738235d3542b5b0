/** One directory for all server files, so that nothing is left behind after Ctrl-C. */
import { tempDir } from '../helpers/system/temp-dir.ts';

/** Creates the directory and sets it as TMPDIR for this process and its children. */
export function useScratchDirectory(): string {
  const scratch = tempDir();
  Object.assign(process.env, { TMPDIR: scratch });
  return scratch;
}
