/**
 * `picket sensor-plan`: decides whether the sensor loop can replace the full host agent, and prints
 * the input of deploy/bin/sensor-loop.sh. It changes nothing, because Ansible runs it too.
 */
import path from 'node:path';
import process from 'node:process';
import { needsFullAgent } from '../../../common/config/keys/host-keys.ts';
import { loadConfigFile } from '../../../common/config/load-config.ts';
import { readBoardModel } from '../../../common/signals/board-model.ts';
import { readFirmware } from '../../../common/signals/sources/firmware.ts';
import { sensorLoopFiles } from '../../../server/main/sensor-loop-files.ts';
import { ExitCode } from '../../../server/runtime/exit-codes.ts';
import { KERNEL_LOCK_NAME } from '../../../storage/log/layout.ts';
import { CommandError } from '../../management/command/command-error.ts';
import { runCommand } from '../../management/command/report.ts';
import { HARDWARE_PROGRAM } from './hardware-process.ts';

export function runSensorPlan(file: string): Promise<number> {
  return runCommand('sensor-plan', async () => {
    const { config } = loadConfigFile(file);
    const { readings, hardware } = sensorLoopFiles(config.dataDir);
    const files = [readings.writablePath, hardware.writablePath];
    if (needsFullAgent(config) || files.includes(undefined))
      throw new CommandError('this board needs the full host agent', ExitCode.rejected);
    const queries: string[] = [];
    await readFirmware(await readBoardModel('/'), async (_, args) => {
      queries.push(args.join(' '));
      return '';
    });
    const lock = path.resolve(config.dataDir, KERNEL_LOCK_NAME);
    const plan = [...files, lock, process.execPath, HARDWARE_PROGRAM, queries.join()];
    process.stdout.write(`${plan.join('\n')}\n`);
    return ExitCode.ok;
  });
}
