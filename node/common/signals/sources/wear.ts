/**
 * The used lifetime of an eMMC. SD cards do not report it, so `flash-wear.ts` estimates theirs. The
 * kernel reads the eMMC's registers when it initializes the device, so the values change only on
 * reboot.
 */
import path from 'node:path';
import { type BlockDevice, parseUsedPercent } from '../flash-device.ts';
import { readText } from '../kernel-files.ts';
import { known, type SourceLookup, unknown, unsupported } from './source.ts';

/** More than 90 % of the reserved blocks are used. */
const PRE_EOL_URGENT = '0x03';

export async function findWear(disk: BlockDevice | null): Promise<SourceLookup> {
  if (disk === null) return unsupported('the journal is not on a block device');
  const lifeTime = path.join(disk.disk, 'device/life_time');
  if (parseUsedPercent(await readText(lifeTime)) === null) {
    return unsupported(`${disk.name} does not report its wear`);
  }
  return {
    intervalMs: 60_000,
    read: async () => {
      const percent = parseUsedPercent(await readText(lifeTime));
      if (percent === null) return unknown();
      const preEolInfo = await readText(path.join(disk.disk, 'device/pre_eol_info'));
      const text = `${disk.name}, up to ${percent} % used`;
      if (preEolInfo !== PRE_EOL_URGENT) return known(percent, text);
      return known(Math.max(percent, 100), `${text}, almost no spare blocks left`);
    },
  };
}
