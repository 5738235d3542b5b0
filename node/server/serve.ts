/**
 * Entry point of the `server` module: runs one server from a configuration and a logger, and
 * returns the exit code. It wires together the runtime, four-letter words, MQTT bridge and metrics.
 *
 * It must never access a data directory without holding its lock, and must keep the lock until
 * nothing more can be written. It must never leave the process running after the server stops.
 */

import fs from 'node:fs';
import process from 'node:process';
import { setTimeout as delay } from 'node:timers/promises';
import { BoardSensors } from '../../firmware-host/signals/board.ts';
import { FlashMonitor } from '../../firmware-host/signals/flash-monitor.ts';
import { HostReadings } from '../../firmware-host/signals/sources/host-readings.ts';
import { EventLog } from '../admin/events/event-log.ts';
import type { PrometheusPort } from '../admin/prometheus.ts';
import { PeerControl } from '../admin/view/peer-control.ts';
import { createServerView } from '../admin/view/server-view.ts';
import type { ServerView } from '../admin/view/view-types.ts';
import { FOUR_LETTER_WORDS, fourLetterWhitelist } from '../admin/words/four-letter.ts';
import { FourLetterService } from '../admin/words/service.ts';
import { readClusterKey } from '../config/cluster-key.ts';
import { watchConfigFile } from '../config/file-watch.ts';
import { readJaasFile } from '../config/jaas.ts';
import { offersClientTls } from '../config/keys/secure-port-keys.ts';
import type { PeerConfig } from '../config/peer-config.ts';
import { privateSettings } from '../config/private-settings.ts';
import { MQTT_PASSWORD, readSecret } from '../config/secret-file.ts';
import { type BoardFacts, parseBoardFacts } from '../core/boards/board-facts.ts';
import type { Clock } from '../core/clock.ts';
import { LIMITS } from '../core/limits.ts';
import type { Log } from '../core/log-sink.ts';
import { openDataDirs } from '../log/data-dir.ts';
import { explainOwnership } from '../log/errors.ts';
import type { DirectoryLock } from '../log/lock/lock-file.ts';
import { OsDisk, writtenBytes } from '../log/os-disk.ts';
import { findVolatileData } from '../log/volatile-data.ts';
import type { MqttBridge } from '../mqtt/bridge.ts';
import type { TreeSource } from '../mqtt/committed-change.ts';
import { assignBridgeId, ChangeNumbering, treeSource } from '../mqtt/peer-bridge.ts';
import type { ServiceManager } from '../net/local/service-manager.ts';
import { computeConnectionLimit, openFilesMax } from '../net/open-files.ts';
import { systemClock } from '../net/system-clock.ts';
import { readOrigin } from '../replica/ensemble-file.ts';
import {
  type Fault,
  type FaultStore,
  RunDirectoryFaultStore,
} from '../runtime/board/fault-store.ts';
import { ExitCode } from '../runtime/exit-codes.ts';
import { exitCodeOf, HaltError, startPort } from '../runtime/halt.ts';
import { createLogger } from '../runtime/logger.ts';
import { monitorPauses } from '../runtime/pause-monitor.ts';
import { PeerRuntime } from '../runtime/peer-runtime.ts';
import type { AuditLog } from '../sessions/audit-log.ts';
import type { SaslUserTable } from '../sessions/sasl-users.ts';
import { loadedExpiries } from '../tls/expiry.ts';
import type { ClientTls } from './client-tls.ts';
import { FaultHistory, openCarryOver } from './fault-history.ts';
import { HostAgentSocket } from './host-agent-socket.ts';
import { HttpPorts, httpReservedFiles } from './http-ports.ts';
import { LastBackup } from './last-backup.ts';
import { LocalBackups } from './local-backups.ts';
import { openPeerSecurity } from './peer-security.ts';
import { type PreviousRun, readPreviousRun } from './previous-run.ts';
import { formatServerStatus } from './server-status.ts';
import {
  exitOnUncaughtError,
  reportFailedStart,
  Shutdown,
  scheduleExit,
  shutDownOnSignal,
} from './shutdown.ts';
import { StatsSampler } from './stats-sampler.ts';

/** How long a graceful shutdown may take before the process exits anyway. */
const STOP_TIMEOUT_MS = 10_000;
/** How long an exit waits for the MQTT broker. On a timeout, the Last Will reports the exit. */
const BROKER_TIMEOUT_MS = 400;
/** How long a shutdown waits for the fault history to be written. */
const HISTORY_TIMEOUT_MS = 2000;
/** A journal flush that takes this long is considered hung. */
const STALLED_MS = 60_000;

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
  refuseFailedDisk(fault);
  const previousState = { faults, previousRun: readPreviousRun(config, fault) };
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
    return await serveLocked(config, log, version, shutdown, previousState, boardClock, manager);
  } catch (thrown) {
    const error = explainOwnership(thrown, [config.dataDir, config.dataLogDir]);
    // Notify systemd now, because the exit timer below would not wait for the notification.
    await reportFailedStart(manager, exitCodeOf(error), error);
    throw error;
  } finally {
    // Force the exit, or a leaked handle could keep this process alive and its directories locked.
    scheduleExit();
  }
}

function lockDataDirs(config: PeerConfig, log: Log): DirectoryLock {
  try {
    return openDataDirs(config, { warn: (message) => log.warn(message) }).lock;
  } catch (error) {
    throw explainOwnership(error, [config.dataDir, config.dataLogDir]);
  }
}

/** The caller must hold the lock on the data directories. */
async function serveLocked(
  config: PeerConfig,
  sink: Log,
  version: string,
  shutdown: Shutdown,
  { faults, previousRun }: { faults: FaultStore | undefined; previousRun: PreviousRun | null },
  boardClock: Clock,
  manager: ServiceManager | null,
): Promise<number> {
  const startedAtMs = performance.now();
  const events = new EventLog();
  const log = events.wrap(sink);
  const disk = new OsDisk();
  const { sid, dataDir } = config;
  const carryOver = faults === undefined ? null : openCarryOver(dataDir);
  // SIGPWR may also arrive during a shutdown, when the runtime no longer reacts to it.
  let isPowerFailing = false;
  const isHalted = (): boolean => shutdown.isFault || isPowerFailing;
  const history = new FaultHistory(
    { sid, dataDir, events, disk, clock: boardClock, log, carryOver, isHalted },
    previousRun,
  );
  process.once('exit', () => {
    history.stop(shutdown.publicReason);
    history.carryOver();
  });
  const audit = config.hasAuditLog ? await openAuditLog() : null;
  exitOnUncaughtError(log, shutdown);
  // While the data loads, an unhandled signal terminates the process immediately. PID 1 in a
  // container would not receive such a signal at all, so in that case install the handlers first.
  const isPid1 = process.pid === 1;
  if (isPid1) shutDownOnSignal(shutdown);
  manager?.setStatus(`Loading data from ${config.dataDir}`);
  const volatileData = config.faults.isTrial ? [] : findVolatileData(config);
  for (const { warning } of volatileData) log.warn(warning);
  const clusterKey = readClusterKey(config);
  const peerSecurity = await openPeerSecurity(config, clusterKey, systemClock, log);
  const saslUsers = await readSaslUsers(config);
  const bridge = await newBridge(
    config,
    log,
    {
      ...treeSource(() => runtime.replica.tree),
      restoredEpoch: () => runtime.peer.ensembleId?.restore && runtime.peer.ensembleId.epoch,
    },
    () => flash.wearPercent,
  );
  const hostReadings = new HostReadings(systemClock, config.supplies);
  let facts: BoardFacts = {};
  const board = await BoardSensors.open({
    rules: config.faults,
    timers: boardClock,
    wallMs: boardClock.wallMs,
    device: fs.statSync(config.dataLogDir).dev,
    longestPauseMs: () => runtime.metrics.longest.pause.take(),
    longestFlushMs: () => runtime.longestFlushMs(),
    host: hostReadings,
  });
  const numbering = new ChangeNumbering();
  const flash = FlashMonitor.of(config.dataLogDir, {
    config: config.flash,
    timers: systemClock,
    log,
    processBytes: writtenBytes,
  });
  const lastBackup = new LastBackup(config.dataDir, log);
  const origin = readOrigin(disk, config.dataDir);
  const fingerprints = privateSettings(config, clusterKey);
  const context = { version, startedAtMs, flash, bridge, lastBackup, origin, fingerprints };
  const view = (): ServerView => createServerView(runtime, context);
  const runtime: PeerRuntime = new PeerRuntime({
    config,
    disk,
    clock: systemClock,
    board,
    boardClock,
    describeDisk: () => flash.text,
    volatileStorage: volatileData[0]?.storage,
    facts: () => facts,
    certificates: loadedExpiries,
    stats: () => sampler.stats(),
    ...(faults === undefined ? {} : { faults }),
    openFilesForClients: computeConnectionLimit(
      openFilesMax(),
      LIMITS.reservedFiles + httpReservedFiles(config),
    ),
    log,
    ...(clusterKey === undefined ? {} : { clusterKey }),
    peerSecurity,
    fourLetterWords: FOUR_LETTER_WORDS,
    hooks: {
      onFourLetterWord: (connection, word, argument) => words.answer(connection, word, argument),
      onRole: (role, _leader, epoch) => {
        bridge?.setRole(role, epoch);
        if (role === 'leading') bridge?.lead(epoch, runtime.replica.tree.lastZxid);
        else bridge?.stopLeading();
        if (bridge !== null) assignBridgeId(runtime.leaderService);
      },
      onChange: (kind, node, header) => bridge?.observe(numbering.change(kind, node, header)),
      onBoards: (view) => {
        bridge?.updateBoards(view, runtime.memberList?.reconfigured?.isMember);
        events.recordBoards(view, runtime.boards.incarnations);
        agentSocket.refresh();
        manager?.setStatus(formatServerStatus(view, runtime));
      },
      onVote: (sid, boot) => events.servers.onVote(sid, boot),
      onElectionLinkDown: (sid) => events.servers.onLinkDown(sid),
      onMembers: () => {
        events.recordMembers(runtime.config.servers);
        agentSocket.refresh();
      },
      onWaiting: () => manager?.setStatus(formatServerStatus(runtime.boards.view(), runtime)),
      onTreeReplaced: () => bridge?.restart(runtime.replica.tree.lastZxid),
      onHalt: (exitCode, reason) => shutdown.request(exitCode, reason),
    },
  });
  events.recordMembers(runtime.config.servers);
  const sampler: StatsSampler = new StatsSampler(runtime, context);
  runtime.clients.audit = audit;
  runtime.clients.saslUsers = saslUsers;
  if (audit !== null) runtime.replica.recorders.push(audit);
  const backups = new LocalBackups(runtime, lastBackup, log);
  const agentSocket = new HostAgentSocket({
    directory: config.dataDir,
    log,
    state: () => ({
      sid: config.sid,
      runs: runtime.boards.incarnations,
      leaderSid: runtime.boards.view().leaderSid,
      members: runtime.memberList?.text,
    }),
    onReadings: (readings) => hostReadings.update(readings),
    onFacts: (reportedFacts) => {
      facts = parseBoardFacts(reportedFacts);
    },
    onOtherMessage: (fields, link) => void backups.handle(fields, link),
  });
  const whitelist = fourLetterWhitelist(config.fourLetterWhitelist, config.readOnlyMode);
  const control = new PeerControl(runtime);
  const wordServer = { view, control, whitelist, faultHistory: () => history.text };
  const words = new FourLetterService(wordServer, runtime.clients.slices, log);
  const clientTls = await newClientTls(runtime, log);
  const http = new HttpPorts({ runtime, view, control, events, sampler, log });
  const metrics = await newMetricsPort(config, log, view, (error) => {
    shutdown.request(ExitCode.adminPort, error.message);
  });
  if (bridge !== null) await addMqttRequests(bridge, runtime, log);
  bridge?.restart(runtime.replica.tree.lastZxid);
  bridge?.start();
  if (!isPid1) shutDownOnSignal(shutdown);
  process.on('SIGUSR2', () => runtime.transferLeadership('requested by SIGUSR2'));
  // Sent by init and UPS daemons when power is about to fail.
  process.once('SIGPWR', () => {
    isPowerFailing = true;
    runtime.failStop('SIGPWR: the power is failing');
  });
  const openPorts = async (): Promise<void> => {
    if (metrics !== null) await startPort(ExitCode.adminPort, metrics.start());
    if (!shutdown.isRequested) await agentSocket.start();
    // Poll the sensors before the first vote, so that a faulty board does not join the ensemble.
    if (!shutdown.isRequested) await board.poll();
    for (const part of [clientTls, runtime, http]) if (!shutdown.isRequested) await part?.start();
  };
  try {
    // Each port may wait seconds for a name server, which must not delay a shutdown.
    await Promise.race([openPorts(), shutdown.done]);
  } catch (error) {
    // Close the ports that did open, or they would keep the process alive.
    clientTls?.close();
    await http.close();
    await stopOrExit(exitCodeOf(error), runtime, bridge, metrics);
    throw error;
  }
  if (!shutdown.isRequested) {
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
    audit?.onStarted();
    manager?.notifyReady();
  }
  manager?.startWatchdog(systemClock, () => {
    const sinceMs = runtime.peer.oldestAppendMs;
    return sinceMs === null || systemClock.monotonicMs() - sinceMs < STALLED_MS;
  });
  const { detailed, longest } = runtime.metrics;
  const stopPauseMonitor = monitorPauses((pauseMs) => {
    detailed.jvm_pause_time_ms.record(pauseMs);
    longest.pause.record(pauseMs);
  }, systemClock);
  const stopFlashMonitor = flash.start();
  const stopSampler = sampler.start();
  const { memberList } = runtime;
  const stopWatchingFile =
    memberList &&
    watchConfigFile(config.file, { timers: systemClock, log }, (file) => memberList.reload(file));
  const mayWriteHistory = (): boolean =>
    runtime.role !== 'looking' && !runtime.monitor.holdsSnapshots;
  history.start(mayWriteHistory);
  const exitCode = await shutdown.done;
  history.stop(shutdown.publicReason);
  const writesHistory = mayWriteHistory();
  stopWatchingFile?.();
  manager?.notifyStopping();
  void http.close();
  clientTls?.close();
  stopPauseMonitor();
  stopFlashMonitor();
  stopSampler();
  lastBackup.close();
  // After a fault nothing may be written, and closing the socket would delete its file.
  if (exitCode !== ExitCode.ok) return await exitAfterFault(exitCode, bridge, metrics);
  agentSocket.close();
  await stopOrExit(exitCode, runtime, bridge, metrics);
  // Write the history last, so that a slow disk does not delay the leadership transfer.
  if (writesHistory)
    await Promise.race([
      history.writeIfDue(),
      delay(HISTORY_TIMEOUT_MS, undefined, { ref: false }),
    ]);
  log.info('stopped', { exitCode });
  return exitCode;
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
  runtime: PeerRuntime,
  bridge: MqttBridge | null,
  metrics: PrometheusPort | null,
): Promise<void> {
  const timer = setTimeout(() => process.exit(exitCode), STOP_TIMEOUT_MS).unref();
  await Promise.all([runtime.stop(), metrics?.close()]);
  await stopBridge(bridge, exitCode);
  clearTimeout(timer);
}

async function stopBridge(bridge: MqttBridge | null, exitCode: number): Promise<void> {
  const reason = exitCode === ExitCode.ok ? undefined : `halted with exit code ${exitCode}`;
  await Promise.race([bridge?.stop(reason), delay(BROKER_TIMEOUT_MS, undefined, { ref: false })]);
}

/** After a fault: disconnects from the MQTT broker and exits, even if the disconnect hangs. */
async function exitAfterFault(
  exitCode: number,
  bridge: MqttBridge | null,
  metrics: PrometheusPort | null,
): Promise<never> {
  setTimeout(() => process.exit(exitCode), STOP_TIMEOUT_MS).unref();
  await Promise.all([stopBridge(bridge, exitCode), metrics?.close()]);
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

async function readSaslUsers(config: PeerConfig): Promise<SaslUserTable | null> {
  if (config.sasl.jaasFile === undefined) return null;
  const { SaslUserTable } = await import('../sessions/sasl-users.ts');
  return SaslUserTable.read(readJaasFile(config.sasl.jaasFile), config);
}

async function newClientTls(
  { config, clientPort }: PeerRuntime,
  log: Log,
): Promise<ClientTls | null> {
  if (!offersClientTls(config)) return null;
  const { ClientTls } = await import('./client-tls.ts');
  return new ClientTls(config, clientPort, log);
}

async function newBridge(
  config: PeerConfig,
  log: Log,
  source: TreeSource,
  wearPercent: () => number | null,
): Promise<MqttBridge | null> {
  const { mqtt } = config;
  if (mqtt === undefined) return null;
  // A server without a bridge does not load the MQTT client.
  const { MqttBridge } = await import('../mqtt/bridge.ts');
  const password =
    mqtt.passwordFile === undefined ? undefined : readSecret(mqtt.passwordFile, MQTT_PASSWORD);
  return new MqttBridge({
    url: mqtt.url,
    tls: mqtt.tls,
    base: mqtt.topic,
    username: mqtt.username,
    password: password?.text,
    verbatimPassword: password?.verbatim,
    publishesAll: mqtt.publishesAll ?? config.skipAcl,
    selection: mqtt,
    publishesValues: mqtt.publishesValues,
    replayBytesMax: mqtt.replayBytesMax,
    homeAssistantPrefix: mqtt.homeAssistantPrefix,
    wearPercent,
    sid: config.sid,
    log,
    source,
  });
}

async function addMqttRequests(bridge: MqttBridge, runtime: PeerRuntime, log: Log): Promise<void> {
  const { mqtt } = runtime.config;
  if (mqtt?.writes === undefined) return;
  const { RequestService } = await import('../mqtt/requests/request-service.ts');
  const clients = await runtime.openInProcessClients();
  const newLink = bridge.newExtraLink;
  const { writes } = mqtt;
  bridge.requests = new RequestService({ mqtt, writes, runtime, clients, newLink, log });
}

async function newMetricsPort(
  { metrics }: PeerConfig,
  log: Log,
  view: () => ServerView,
  onFailed: (error: Error) => void,
): Promise<PrometheusPort | null> {
  if (metrics === undefined) return null;
  // A server without a metrics port does not load the Prometheus client.
  const { PrometheusPort } = await import('../admin/prometheus.ts');
  return new PrometheusPort({ ...metrics, view, log, onFailed });
}
