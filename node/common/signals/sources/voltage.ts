/** The Raspberry Pi's undervoltage detector: 1 if it triggered in the last two seconds. */
import path from 'node:path';
import type { BoardModel } from '../board-model.ts';
import { listDevices, readNumber } from '../kernel-files.ts';
import { known, type SourceLookup, unknown, unsupported } from './source.ts';

export async function findVoltage(root: string, model: BoardModel): Promise<SourceLookup> {
  // Check the model first, because boards without a detector have an alarm file that is always 0.
  const missingReason = model.unsupportedSignals.get('voltage');
  if (missingReason !== undefined) return unsupported(missingReason);
  const monitors = await listDevices(path.join(root, 'sys/class/hwmon'), 'name');
  const monitor = monitors.find(({ kind }) => kind === 'rpi_volt');
  if (monitor === undefined) return unsupported('the kernel reports no undervoltage detector');
  const alarmFile = path.join(monitor.directory, 'in0_lcrit_alarm');
  return {
    intervalMs: 0,
    read: async () => {
      const alarm = await readNumber(alarmFile);
      if (alarm === null) return unknown();
      return alarm === 0 ? known(0, 'good') : known(1, 'low');
    },
  };
}
