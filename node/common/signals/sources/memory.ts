/** Memory pressure: the percentage of the last ten seconds in which all processes were stalled. */
import path from 'node:path';
import { readMemoryFile } from '../kernel-files.ts';
import { known, type SourceLookup, unknown, unsupported } from './source.ts';

export async function findMemory(root: string): Promise<SourceLookup> {
  const file = path.join(root, 'proc/pressure/memory');
  if (readMemoryFile(file) === null) {
    return unsupported('the kernel does not measure it: add psi=1 to its command line');
  }
  return {
    intervalMs: 5000,
    read: async () => {
      const [, percent] = /^full avg10=(\d+\.\d+)/m.exec(readMemoryFile(file) ?? '') ?? [];
      if (percent === undefined) return unknown();
      return known(Number(percent), `${Math.round(Number(percent))} % of the time`);
    },
  };
}
