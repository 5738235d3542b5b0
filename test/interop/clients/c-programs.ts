/** Compiles programs/*.c against either C client library. */
import path from 'node:path';
import { PROGRAMS_DIR } from '../../helpers/interop/harness.ts';
import { run } from '../../helpers/system/processes.ts';

const FLAGS = ['-std=gnu11', '-O1', '-Wall', '-Wextra', '-Werror'];

export const THREADED = ['-DTHREADED', '-l:libzookeeper_mt.so.2', '-lpthread'];
export const SINGLE_THREADED = ['-l:libzookeeper_st.so.2'];

/** Compiles `source` with the flags in `linkFlags`; returns the binary's path. */
export async function compileC(
  source: string,
  linkFlags: readonly string[],
  binary: string,
): Promise<string> {
  await run('gcc', [...FLAGS, path.join(PROGRAMS_DIR, source), '-o', binary].concat(linkFlags));
  return binary;
}
