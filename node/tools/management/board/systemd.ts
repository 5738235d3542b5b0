/** The package's systemd units, and the calls of `systemctl`. */
import { execFile, spawnSync } from 'node:child_process';
import { promisify } from 'node:util';
import { errorMessage } from '../../../core/system-error.ts';
import { ExitCode } from '../../../server/runtime/exit-codes.ts';
import { CommandError } from '../command/command-error.ts';

export const SERVER_UNIT = 'picket.service';
export const AGENT_UNIT = 'picket-host.service';
export const BACKUP_UNIT = 'picket-backup.service';
export const BACKUP_TIMER = 'picket-backup.timer';

const QUERY_OPTIONS = { encoding: 'utf8', timeout: 10_000 } as const;

/** A query such as `is-enabled` also prints a state when it fails. */
export function querySystemd(...args: string[]): { isOk: boolean; text: string } {
  const { status, stdout } = spawnSync('systemctl', args, QUERY_OPTIONS);
  return { isOk: status === 0, text: stdout?.trim() ?? '' };
}

/** Skips missing units. After a timeout, systemd goes on with the job. Throws CommandError. */
export async function systemctl(
  action: 'start' | 'stop' | 'restart' | 'enable' | 'disable',
  units: readonly string[],
  timeoutMs = 0,
): Promise<void> {
  const run = promisify(execFile);
  const installed = units.filter((unit) => querySystemd('cat', unit).isOk);
  const now = action === 'enable' || action === 'disable' ? ['--now'] : [];
  // This ends the restart backoff, for which a start would wait.
  for (const unit of action === 'start' || action === 'enable' ? installed : [])
    if (querySystemd('is-active', unit).text === 'activating') querySystemd('reset-failed', unit);
  try {
    await run('systemctl', [action, ...now, ...installed], { timeout: timeoutMs });
    // The board may be unplugged next, and systemctl does not flush its links.
    await run('sync', ['-f', '/etc/systemd/system']);
  } catch (error) {
    const remedy = 'Run sudo picket doctor, fix the cause, and repeat this command';
    throw new CommandError(`${errorMessage(error).trim()}\n${remedy}`, ExitCode.rejected);
  }
}
