/** Reads the input voltage and throttling state from the Raspberry Pi firmware. */
import { readBoardModel } from '../../signals/board-model.ts';
import { type ToldReading, told } from '../../signals/sources/host-readings.ts';
import { findInputVoltage } from '../../signals/sources/input-voltage.ts';
import { findThrottling } from '../../signals/sources/throttling.ts';
import type { RunProgram } from '../../signals/sources/vcgencmd.ts';

/** Resolves to a function that queries the firmware once. `root` contains `sys` and `proc`. */
export async function findFirmwareSense(
  root: string,
  run: RunProgram,
): Promise<() => Promise<ToldReading[]>> {
  const model = await readBoardModel(root);
  const inputVoltage = findInputVoltage(model, run);
  const throttling = findThrottling(model, run);
  return async () => [
    told('inputVoltage', 'read' in inputVoltage ? await inputVoltage.read() : inputVoltage),
    told('throttling', 'read' in throttling ? await throttling.read() : throttling),
  ];
}
