/**
 * Entry point of the `server` module: runs one server from a configuration and a logger, and
 * returns the exit code. `serveLocked` has the order in which the parts start and stop.
 *
 * It must never access a data directory without holding its lock, and must keep the lock until
 * nothing more can be written. It must never leave the process running after the server stops.
 */

import process from 'node:process';
import { watchConfigFile } from '../../common/config/file-watch.ts';
import type { PeerConfig } from '../../common/config/peer-config.ts';
import { systemClock } from '../../common/system/system-clock.ts';
import type { Clock } from '../../core/clock.ts';
import type { Log } from '../../core/log-sink.ts';
import { openDataDirs } from '../../storage/log/data-dir.ts';
import { DiskFullError, explainOwnership } from '../../storage/log/errors.ts';
import type { JournalOptions } from '../../storage/log/journal/journal.ts';
import type { DirectoryLock } from '../../storage/log/lock/lock-file.ts';
import { OsDisk } from '../../storage/log/os-disk.ts';
import { EventLog } from '../admin/events/event-log.ts';
import type { ServiceManager } from '../net/local/service-manager.ts';
import { type Fault, RunDirectoryFaultStore } from '../runtime/board/fault-store.ts';
import { ExitCode } from '../runtime/exit-codes.ts';
import { exitCodeOf, HaltError, startPort } from '../runtime/halt.ts';
import { createLogger } from '../runtime/logger.ts';
import type { PeerRuntime } from '../runtime/peer-runtime.ts';
import type { AuditLog } from '../sessions/audit-log.ts';
import { makeSpaceToStart, markFullDisk, refuseFullDisk } from './free-space.ts';
import { mayWriteHistory, openHistory, writeFinalHistory } from './history-wiring.ts';
import { refuseTakenPorts } from './port-check.ts';
import { type PreviousRun, readPreviousRun } from './previous-run.ts';
import { monitorRenames } from './renamed-boards.ts';
import { startSelfCheck } from './self-check.ts';
import { recordServedConfig } from './served-config.ts';
import { createParts, type ServerContext, type ServerParts } from './server-parts.ts';
import {
  exitOnUncaughtError,
  reportFailedStart,
  Shutdown,
  scheduleExit,
  shutDownOnSignal,
} from './shutdown.ts';

/** How long a graceful shutdown may take before the process exits anyway. */
const STOP_TIMEOUT_MS = 10_000;
/** A journal flush that takes this long is considered hung. */
const STALLED_MS = 60_000;
/** A server reloads only the failure domains, which are not urgent. */
const CONFIG_POLL_MS = 2000;
const SHORT_RUN_MS = 3_600_000;

/**
 * Resolves to the exit code when the server has stopped. `version` is the package version. Tests
 * pass a faster `boardClock` so that sensor and rejoin delays take seconds instead of minutes.
 */
export async function serve(
  config: PeerConfig,
  log: Log,
  version: string,
  boardClock: Clock = systemClock,
  manager: ServiceManager | null = null,
): Promise<number> {
  const faults = config.faults.isTrial ? undefined : new RunDirectoryFaultStore(config.dataDir);
  // Check for a recorded disk failure before anything is written to the disk.
  const fault = faults?.read() ?? null;
  const wasFull = refuseFullDisk(config);
  refuseFailedDisk(fault);
  makeSpaceToStart(config, wasFull);
  const previousRun = readPreviousRun(config, fault);
  const lock = lockDataDirs(config, log);
  const shutdown = new Shutdown(manager);
  process.once('exit', () => {
    // Release the lock only at exit, since writes may be pending until then. After a fault, leave
    // the lock file, because even deleting it would write to the disk.
    if (shutdown.isFault) return;
    try {
      lock.releaseAtExit();
    } catch (error) {
      log.warn(`could not remove the lock; the next start will reclaim it: ${String(error)}`);
    }
  });
  try {
    const events = new EventLog();
    const journal = { ...config.journal, ...journalOptionsAfter(previousRun) };
    const context = {
      config: { ...config, journal },
      version,
      boardClock,
      manager,
      faults,
      shutdown,
      events,
    };
    return await serveLocked(
      { ...context, log: events.wrap(log), disk: new OsDisk(), startedAtMs: performance.now() },
      previousRun,
    );
  } catch (thrown) {
    const error = explainOwnership(thrown, [config.dataDir, config.dataLogDir]);
    if (error instanceof DiskFullError) markFullDisk(config);
    // Notify systemd now, because the exit timer below would not wait for the notification.
    await reportFailedStart(manager, exitCodeOf(error), error);
    throw error;
  } finally {
    // Force the exit, or a leaked handle could keep this process alive and its directories locked.
    scheduleExit();
  }
}

function journalOptionsAfter(run: PreviousRun | null): Pick<JournalOptions, 'hasCrashedEarly'> {
  return { hasCrashedEarly: run?.end === 'crash' && run.endMs - run.startMs < SHORT_RUN_MS };
}

function lockDataDirs(config: PeerConfig, log: Log): DirectoryLock {
  try {
    return openDataDirs(config, { warn: (message) => log.warn(message) }).lock;
  } catch (error) {
    if (error instanceof DiskFullError) markFullDisk(config);
    throw explainOwnership(error, [config.dataDir, config.dataLogDir]);
  }
}

/** The caller must hold the lock on the data directories. */
async function serveLocked(
  context: ServerContext,
  previousRun: PreviousRun | null,
): Promise<number> {
  const { config, log, shutdown, manager } = context;
  const history = openHistory(context, previousRun);
  const audit = config.hasAuditLog ? await openAuditLog() : null;
  await refuseTakenPorts(config);
  exitOnUncaughtError(log, shutdown);
  // While the data loads, an unhandled signal terminates the process immediately. PID 1 in a
  // container would not receive such a signal at all, so in that case install the handlers first.
  const isPid1 = process.pid === 1;
  if (isPid1) shutDownOnSignal(shutdown);
  manager?.setStatus(`Loading data from ${config.dataDir}`);
  const parts = await createParts(context, audit);
  const { runtime, bridge, metrics, agentSocket, board, clientTls, http } = parts;

  await bridge?.start();
  if (!isPid1) shutDownOnSignal(shutdown);
  process.on('SIGUSR2', () => runtime.transferLeadership('requested by SIGUSR2'));
  // Sent by init and UPS daemons when power is about to fail.
  process.once('SIGPWR', () => {
    shutdown.isPowerFailing = true;
    runtime.failStop('SIGPWR: the power is failing');
  });
  const openPorts = async (): Promise<void> => {
    if (metrics !== null) await startPort(ExitCode.adminPort, metrics.start());
    if (!shutdown.isRequested) await agentSocket.start();
    // Poll the sensors before the first vote, so that a faulty board does not join the ensemble.
    if (!shutdown.isRequested) await board.poll();
    const reserve = {
      start: () => agentSocket.openReserve((it) => runtime.clientPort.acceptReserved(it)),
    };
    for (const part of [clientTls, runtime, reserve, http])
      if (!shutdown.isRequested) await part?.start();
  };
  try {
    // Each port may wait seconds for a name server, which must not delay a shutdown.
    await Promise.race([openPorts(), shutdown.done]);
  } catch (error) {
    // Close the ports that did open, or they would keep the process alive.
    clientTls?.close();
    await http.close();
    await stopOrExit(exitCodeOf(error), parts);
    throw error;
  }
  if (!shutdown.isRequested) {
    logStarted(context, runtime);
    audit?.onStarted();
    manager?.notifyReady();
  }
  const stopMonitors = startMonitors(context, parts);
  const { memberList } = runtime;
  const stopWatchingFile =
    memberList &&
    watchConfigFile(
      config.file,
      { timers: systemClock, log },
      (file) => memberList.reload(file),
      CONFIG_POLL_MS,
    );
  const stopWatchingUsers = parts.users.watch();
  history.start(() => mayWriteHistory(runtime));

  const exitCode = await shutdown.done;
  history.stop(shutdown.publicReason);
  const writesHistory = mayWriteHistory(runtime);
  stopWatchingFile?.();
  stopWatchingUsers();
  manager?.notifyStopping();
  void http.close();
  clientTls?.close();
  stopMonitors();
  parts.lastBackup.close();
  // After a fault nothing may be written, and closing the socket would delete its file.
  if (exitCode !== ExitCode.ok) return await exitAfterFault(exitCode, parts);
  agentSocket.close();
  await stopOrExit(exitCode, parts);
  // Write the history last, so that a slow disk does not delay the leadership transfer.
  if (writesHistory) await writeFinalHistory(history);
  log.info('stopped', { exitCode });
  return exitCode;
}

function logStarted({ config, log, version }: ServerContext, runtime: PeerRuntime): void {
  log.info('picket is up', {
    version,
    sid: config.sid,
    mode: config.mode,
    clientPort: runtime.clientPort.port,
    ...(runtime.clientPort.secureListener?.isOpen
      ? { secureClientPort: config.secureClientPort }
      : {}),
    dataDir: config.dataDir,
  });
}

/** Returns a function that stops the monitors, except the watchdog. */
function startMonitors(
  { manager, log }: ServerContext,
  { runtime, flash, sampler, selfCheck }: ServerParts,
): () => void {
  manager?.startWatchdog(systemClock, () => runtime.pendingFlushMs < STALLED_MS);
  const stops = [
    flash.start(),
    sampler.start(),
    startSelfCheck(selfCheck),
    monitorRenames(runtime, log),
    recordServedConfig(runtime),
  ];
  return () => {
    for (const stop of stops) stop();
  };
}

/** Refuses to start after a disk failure: a failed SD card may work briefly, then fail again. */
function refuseFailedDisk(fault: Fault | null): void {
  if (fault?.cause !== 'card') return;
  const remedy = 'Replace it, or if it is in fact healthy, run: picket board --clear';
  throw new HaltError(
    ExitCode.cardFailed,
    `the disk has failed since this board booted: ${fault.reason}. ${remedy}`,
  );
}

/** Closes everything, and exits the process if that takes too long. */
async function stopOrExit(
  exitCode: number,
  { runtime, bridge, metrics }: ServerParts,
): Promise<void> {
  const timer = setTimeout(() => process.exit(exitCode), STOP_TIMEOUT_MS).unref();
  await Promise.all([runtime.stop(), metrics?.close()]);
  await bridge?.stop(exitCode);
  clearTimeout(timer);
}

/** After a fault: disconnects from the MQTT broker and exits, even if the disconnect hangs. */
async function exitAfterFault(exitCode: number, { bridge, metrics }: ServerParts): Promise<never> {
  setTimeout(() => process.exit(exitCode), STOP_TIMEOUT_MS).unref();
  await Promise.all([bridge?.stop(exitCode), metrics?.close()]);
  process.exit(exitCode);
}

async function openAuditLog(): Promise<AuditLog> {
  const { AuditLog } = await import('../sessions/audit-log.ts');
  // Use a separate logger, so that audit lines ignore PICKET_LOG_LEVEL and stay out of the web UI's
  // event list.
  const audit = new AuditLog(createLogger({ level: 'info' }), systemClock);
  // Run before the logger's exit listener flushes its backlog, so that the last lines are included.
  process.prependOnceListener('exit', () => audit.onExit());
  return audit;
}
