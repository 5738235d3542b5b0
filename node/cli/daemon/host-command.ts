/** `picket host FILE`: runs the host agent in the foreground. */
import process from 'node:process';
import { Host } from '../../../firmware-host/host/host.ts';
import { PlaceTakenError } from '../../../firmware-host/host/host-place.ts';
import { readClusterKey } from '../../config/cluster-key.ts';
import { loadConfigFile } from '../../config/load-config.ts';
import { ServiceManager } from '../../net/local/service-manager.ts';
import { systemClock } from '../../net/system-clock.ts';
import { ExitCode } from '../../runtime/exit-codes.ts';
import { exitCodeOf } from '../../runtime/halt.ts';
import { exitSoon } from '../../server/ending.ts';
import { reportFailedStart } from '../../server/failed-start.ts';
import { onStopSignal } from '../../server/signals.ts';
import { asTyped } from '../invocation.ts';
import { MAIN_FILE } from '../package-files.ts';
import { setUpDaemon } from './daemon.ts';
import { hostParts } from './host-parts.ts';

export interface HostCommandOptions {
  /** Only watch the server, which is started externally. */
  readonly watch: boolean;
}

/**
 * Exit codes that need an operator, so the server is not restarted. A full disk is not one of them:
 * the server recovers when space is freed.
 */
const FINAL_CODES: ReadonlySet<number> = new Set([
  ExitCode.ok,
  ExitCode.invalidInvocation,
  ExitCode.journalDamaged,
  ExitCode.lostWrites,
  ExitCode.cardFailed,
]);

/** Resolves to the exit code when the host agent has stopped. */
export async function runHost(file: string, { watch }: HostCommandOptions): Promise<number> {
  const log = setUpDaemon();
  if (log === null) return ExitCode.invalidInvocation;
  // Node.js would print the stack without a priority, and not as JSON.
  process.once('uncaughtException', (error) => {
    log.error(`the host agent exits after an unexpected error: ${error.stack ?? error}`);
    process.exit(ExitCode.unexpected);
  });
  const manager = ServiceManager.open(log);
  try {
    const asked = new Promise((resolve) => onStopSignal(resolve));
    const { config } = loadConfigFile(file);
    const host = new Host({
      config,
      clusterKey: readClusterKey(config),
      clock: systemClock,
      log,
      command: watch ? null : serverCommand(file),
      finalCodes: FINAL_CODES,
      parts: hostParts,
    });
    // init and UPS daemons may send SIGPWR only to the host agent.
    process.on('SIGPWR', () => host.powerFails('SIGPWR'));
    await host.start();
    manager?.ready();
    manager?.watch(systemClock, () => true);
    await asked;
    manager?.stopping();
    await host.stop();
    return ExitCode.ok;
  } catch (error) {
    const message = error instanceof Error ? error.message : String(error);
    for (const line of asTyped(message).split('\n')) log.error(line);
    const exitCode = error instanceof PlaceTakenError ? ExitCode.dataDirInUse : exitCodeOf(error);
    await reportFailedStart(manager, exitCode, error);
    return exitCode;
  } finally {
    exitSoon();
  }
}

function serverCommand(file: string): readonly string[] {
  return [process.execPath, ...process.execArgv, MAIN_FILE, 'server', file];
}
