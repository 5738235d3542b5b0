/** `picket host FILE`: runs the host agent in the foreground. */

import process from 'node:process';
import type { Announcer } from '../../../../firmware-host/host/announcer.ts';
import type { HostComponent, HostContext } from '../../../../firmware-host/host/component.ts';
import { HostAgent } from '../../../../firmware-host/host/host.ts';
import { HostLockedError } from '../../../../firmware-host/host/host-lock.ts';
import { PowerControl } from '../../../../firmware-host/host/power/power-control.ts';
import { HostSensors } from '../../../../firmware-host/host/sensors/host-sensors.ts';
import { SupervisorComponent } from '../../../../firmware-host/host/supervisor-component.ts';
import type { Wiring } from '../../../../firmware-host/host/wiring.ts';
import { openRelay } from '../../../../firmware-host/relays/open-relay.ts';
import type { Relay } from '../../../../firmware-host/relays/relay.ts';
import { readClusterKey } from '../../../common/config/cluster-key.ts';
import { loadConfigFile } from '../../../common/config/load-config.ts';
import { setInvocation } from '../../../common/formats/command-text.ts';
import { systemClock } from '../../../common/system/system-clock.ts';
import { errorMessage } from '../../../core/system-error.ts';
import { reportFailedStart, scheduleExit } from '../../../server/main/shutdown.ts';
import { onStopSignal } from '../../../server/main/signals.ts';
import { ServiceManager } from '../../../server/net/local/service-manager.ts';
import { ExitCode } from '../../../server/runtime/exit-codes.ts';
import { exitCodeOf } from '../../../server/runtime/halt.ts';
import { readMembersInForce } from '../../../storage/offline/picket-data.ts';
import { absoluteInvocation } from '../../management/command/invocation.ts';
import { MAIN_FILE } from '../../management/package-files.ts';
import { createEnsembleProbe } from '../spare/ensemble-probe.ts';
import { setUpDaemon } from './daemon.ts';
import { readHardwareInfo } from './hardware-process.ts';
import { keepHeapMinimal } from './small-heap.ts';

export interface HostCommandOptions {
  /** Only watch the server, which is started externally. */
  readonly watch: boolean;
}

/** Exit codes that prevent a restart. A full disk is not listed, because space may be freed. */
const NO_RESTART_CODES: ReadonlySet<number> = new Set([
  ExitCode.ok,
  ExitCode.invalidInvocation,
  ExitCode.journalDamaged,
  ExitCode.lostWrites,
  ExitCode.cardFailed,
]);

/** Resolves to the exit code when the host agent has stopped. */
export async function runHost(file: string, { watch }: HostCommandOptions): Promise<number> {
  setInvocation(absoluteInvocation());
  const log = setUpDaemon();
  if (log === null) return ExitCode.invalidInvocation;
  keepHeapMinimal();
  // Log uncaught errors, because Node.js would print them without a log level, and not as JSON.
  process.once('uncaughtException', (error) => {
    log.error(`the host agent exits after an unexpected error: ${error.stack ?? error}`);
    process.exit(ExitCode.unexpected);
  });
  const manager = ServiceManager.open(log);
  try {
    const stopRequested = new Promise((resolve) => onStopSignal(resolve));
    const { config } = loadConfigFile(file);
    const host = new HostAgent({
      config,
      storedMembers: readMembersInForce(config)?.text,
      clusterKey: readClusterKey(config),
      clock: systemClock,
      log,
      command: watch ? null : serverCommand(file),
      noRestartExitCodes: NO_RESTART_CODES,
      components: createComponents,
    });
    // init and UPS daemons may send SIGPWR only to the host agent.
    process.on('SIGPWR', () => host.notifyPowerFailure('SIGPWR'));
    await host.start();
    manager?.notifyReady();
    manager?.startWatchdog(systemClock, () => true);
    await stopRequested;
    manager?.notifyStopping();
    await host.stop();
    return ExitCode.ok;
  } catch (error) {
    const message = errorMessage(error);
    for (const line of message.split('\n')) log.error(line);
    const exitCode = error instanceof HostLockedError ? ExitCode.dataDirInUse : exitCodeOf(error);
    await reportFailedStart(manager, exitCode, error);
    return exitCode;
  } finally {
    scheduleExit();
  }
}

function serverCommand(file: string): readonly string[] {
  return [process.execPath, ...process.execArgv, MAIN_FILE, 'server', file];
}

/** The host agent's components other than the server launcher, in start order. */
function createComponents(
  context: HostContext,
  announcer: Announcer,
  wiring: Wiring,
): readonly HostComponent[] {
  const { config, clock: timers } = context;
  const supervisor = new SupervisorComponent(context, announcer, wiring);
  const relays = new Map<number, () => Promise<Relay>>();
  let knownPower: typeof config.power = new Map();
  const updateRelays = (): void => {
    for (const sid of knownPower.keys()) if (!config.power.has(sid)) relays.delete(sid);
    for (const [sid, line] of config.power) {
      if (line === knownPower.get(sid)) continue;
      relays.set(sid, () => openRelay(line, { timers, supervisor: supervisor.link }));
    }
    knownPower = config.power;
  };
  updateRelays();
  wiring.listeners.add(updateRelays);
  const ensemble = createEnsembleProbe(config);
  const power = new PowerControl(context, { relays, ensemble, wiring });
  return [supervisor, power, new HostSensors(context, { readHardwareInfo })];
}
