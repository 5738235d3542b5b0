/**
 * Queries the Raspberry Pi firmware with `vcgencmd`. A server process runs no sensor programs, so
 * it has no `RunProgram` and reports the signals that need `vcgencmd` as unsupported.
 */
import { errorCode } from '../../../core/system-error.ts';
import type { Reading } from '../signal.ts';
import { type Unsupported, unknown, unsupported } from './source.ts';

/** Resolves to the program's output. Rejects if it fails, times out, or does not exist (ENOENT). */
export type RunProgram = (program: string, args: readonly string[]) => Promise<string>;

/** Starting a subprocess is expensive, so poll rarely. */
export const VCGENCMD_INTERVAL_MS = 10_000;

export const NO_RESPONSE = unknown('vcgencmd does not respond');
const NO_PROGRAM = unsupported('vcgencmd is not installed: apt-get install raspi-utils');
/** vcgencmd prints this on stdout, not on stderr. */
const DEVICE_ERROR = /^Can't open device file: (\S+)/m;

/** Resolves to the output, or to a reading that explains the failure. */
export type Vcgencmd = (...args: readonly string[]) => Promise<string | Reading>;

/** `run` is undefined in a server. */
export function createVcgencmd(run: RunProgram | undefined): Vcgencmd | Unsupported {
  if (run === undefined) return unsupported('requires vcgencmd, which the host agent runs');
  return async (...args) => {
    try {
      return await run('vcgencmd', args);
    } catch (error) {
      if (errorCode(error) === 'ENOENT') return NO_PROGRAM;
      const output = error instanceof Error && 'stdout' in error ? String(error.stdout) : '';
      const device = DEVICE_ERROR.exec(output)?.[1];
      if (device === undefined) return NO_RESPONSE;
      const causes = 'the group video needs access, or the kernel lacks it';
      return unknown(`vcgencmd cannot open ${device}: ${causes}`);
    }
  };
}
