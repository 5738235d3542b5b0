/**
 * How much of its life an eMMC reports as used. SD cards report nothing: `flash-wear.ts` estimates
 * how long they last. The kernel reads the eMMC's registers when it initialises the device, so the
 * values change only with a reboot.
 */
import path from 'node:path';
import { type BlockDevice, usedPercentOf } from '../flash-device.ts';
import { readText } from '../kernel-files.ts';
import { type Found, known, unknown, unsupported } from './source.ts';

/** More than 90 % of the blocks are used that were to replace worn ones. */
const URGENT = '0x03';

export async function findWear(medium: BlockDevice | null): Promise<Found> {
  if (medium === null) return unsupported('the journal is on no block device');
  const lifeTime = path.join(medium.disk, 'device/life_time');
  if (usedPercentOf(await readText(lifeTime)) === null) {
    return unsupported(`${medium.name} does not say how worn it is`);
  }
  return {
    everyMs: 60_000,
    read: async () => {
      const percent = usedPercentOf(await readText(lifeTime));
      if (percent === null) return unknown();
      const spares = await readText(path.join(medium.disk, 'device/pre_eol_info'));
      const text = `${medium.name}, up to ${percent} % used`;
      if (spares !== URGENT) return known(percent, text);
      return known(Math.max(percent, 100), `${text}, hardly a spare block left`);
    },
  };
}
