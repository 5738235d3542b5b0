/** Runs a program in a network of virtual boards, and cleans up afterward. */
import { once } from 'node:events';
import { GuardedRun } from '../../../node/tools/lab/boards/cleanup/guarded-run.ts';
import { wrapInNewNetwork } from '../../../node/tools/lab/boards/virtual/network.ts';
import { SOURCE_MAPS } from '../../helpers/system/processes.ts';
import { removeCgroups, sweepCgroups } from './cgroups.ts';

/**
 * Runs `node PROGRAM… PID DIR ARGS…`, where PID identifies the lab's cgroup and DIR is its folder.
 * Resolves to whether the program succeeded.
 */
export async function runInLab(
  boards: number,
  program: readonly string[],
  args: readonly string[],
): Promise<boolean> {
  sweepCgroups();
  const run = await GuardedRun.open();
  const remove = (): void => removeCgroups(process.pid);
  process.once('exit', remove);
  try {
    const nodeArgs = [...SOURCE_MAPS, ...program, `${process.pid}`, run.dir, ...args];
    const command = wrapInNewNetwork(boards, [process.execPath, ...nodeArgs]);
    const [code] = await once(run.spawn(command, ['ignore', 'inherit', 'inherit']), 'exit');
    return code === 0;
  } finally {
    process.off('exit', remove);
    remove();
    await run.close();
  }
}
