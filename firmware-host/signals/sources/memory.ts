/** Memory pressure: the percentage of the last ten seconds in which all processes were stalled. */
import path from 'node:path';
import { readText } from '../kernel-files.ts';
import { known, type SourceLookup, unknown, unsupported } from './source.ts';

export async function findMemory(root: string): Promise<SourceLookup> {
  const file = path.join(root, 'proc/pressure/memory');
  if ((await readText(file)) === null) {
    return unsupported('the kernel does not measure it: add psi=1 to its command line');
  }
  return {
    everyMs: 5000,
    read: async () => {
      const [, share] = /^full avg10=(\d+\.\d+)/m.exec((await readText(file)) ?? '') ?? [];
      if (share === undefined) return unknown();
      return known(Number(share), `${Math.round(Number(share))} % of the time`);
    },
  };
}
