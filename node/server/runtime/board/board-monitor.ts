/**
 * Acts on the board's signals. A degraded board transfers leadership, but does all its other work,
 * because a fault may last for months. On a severe fault, the server sends a dying gasp and halts;
 * unless the fault is urgent, it first waits until the others can tolerate another failure. After
 * such a halt, the next start waits for the board to recover.
 */

import type { PeerConfig } from '../../../common/config/peer-config.ts';
import { SENSOR_POLL_MS } from '../../../common/signals/board.ts';
import type {
  BoardState,
  FaultAction,
  Finding,
  LostSignal,
  SignalName,
} from '../../../common/signals/signal.ts';
import { formatAction } from '../../../common/signals/signal-format.ts';
import type { DataStatus } from '../../../core/boards/self-care.ts';
import { toleratedFailures } from '../../../core/boards/spare.ts';
import type { Cancel, Clock } from '../../../core/clock.ts';
import type { Log } from '../../../core/log-sink.ts';
import { limitRepeats } from '../../../core/repeat-limit.ts';
import type { Input } from '../../../core/zab/inputs.ts';
import type { Role } from '../../../core/zab/outputs.ts';
import type { ZabPeer } from '../../../core/zab/peer.ts';
import type { BoardReports } from './board-reports.ts';
import type { FaultCause, FaultStore } from './fault-store.ts';
import {
  consecutiveHalts,
  pendingHalt,
  RejoinBackoff,
  type RejoinTimeouts,
} from './rejoin-backoff.ts';

/** Keeps two hot boards from passing leadership back and forth. */
const TRANSFER_INTERVAL_MS = 600_000;
/**
 * A slow flush turns a transfer into an election, which this server wins again if the others
 * decline to lead. It then retries after this delay, doubled for each attempt.
 */
const TRANSFER_RETRY_MS = 30_000;
/** Delays a leadership transfer until any other boards with the same fault have reported it. */
const SHARED_FAULT_WINDOW_MS = 3000;
const UNSAFE_REASON = 'the others could not tolerate another failure';
const DAMAGE_REASON = 'it would not return from a halt, because its data is damaged';

export interface BoardSource {
  poll(): Promise<BoardState>;
  /** The readings are fresh and none is critical, so the server may start without a `poll`. */
  readonly isClear: boolean;
  /** Treats the signal that halted the server as bad until it has been good for a while. */
  resume(signal: SignalName, reason: string): void;
}

export interface MonitoredServer {
  readonly role: Role;
  readonly dataStatus?: DataStatus;
  readonly peer: Pick<ZabPeer, 'othersHaveLeader'> &
    Partial<Pick<ZabPeer, 'probedVoters' | 'verifier'>>;
  step(input: Input): void;
  transferLeadership(reason: string): void;
  failStop(reason: string, cause: FaultCause): void;
}

export interface BoardMonitorOptions {
  readonly config: Pick<PeerConfig, 'isObserver' | 'faults' | 'file' | 'installation'> &
    Partial<Pick<PeerConfig, 'sid' | 'voters'>>;
  /** Null for a board without signals. */
  readonly source: BoardSource | null;
  /** Without a fault store, the server skips the rejoin backoff. */
  readonly faults?: FaultStore | undefined;
  readonly rejoinTimeouts: RejoinTimeouts;
  readonly server: MonitoredServer;
  readonly boards: Pick<BoardReports, 'setLocalState' | 'hasHealthyCandidate' | 'rejoinWait'>;
  readonly clock: Clock;
  readonly log: Log;
}

export class BoardMonitor {
  state: BoardState | null = null;
  private readonly options: BoardMonitorOptions;
  private readonly actions = new Map<SignalName, FaultAction>();
  private lostSignals: readonly SignalName[] = [];
  private backoff: RejoinBackoff | null = null;
  private isDegraded = false;
  private requestsHalt = false;
  private degradedSinceMs = 0;
  /** The leader has denied this board's request to halt. */
  private isHaltDenied = false;
  private haltSuppressedUntilMs = Number.NEGATIVE_INFINITY;
  private readonly transferredAtMs = new Map<SignalName, number>();
  /** The last transfer, until this server follows another one. */
  private pendingTransfer: { signal: SignalName; atMs: number; retryMs: number } | null = null;
  private isStopped = false;
  private cancelPoll: Cancel | null = null;

  constructor(options: BoardMonitorOptions) {
    this.options = { ...options, log: limitRepeats(options.log, options.clock) };
  }

  /** Why the server has not joined the ensemble; null if it is not waiting for its board. */
  get waitReason(): string | null {
    if (this.backoff === null) return null;
    return this.backoff.wait?.reason ?? 'waiting for the first power supply readings';
  }

  /** Joins the ensemble, immediately or once the board has recovered. */
  join(): void {
    const {
      config,
      source,
      faults,
      rejoinTimeouts: timeouts,
      server,
      boards,
      clock,
      log,
    } = this.options;
    const halt = pendingHalt(faults, config.faults);
    if (halt === null && source?.isClear !== false) return server.step({ type: 'start' });
    const { cause = 'power', reason = '' } = halt?.fault ?? {};
    if (cause !== 'power' && cause !== 'card') source?.resume(cause, reason);
    this.haltSuppressedUntilMs = Number.POSITIVE_INFINITY;
    server.step({ type: 'probe' });
    const onRejoin = (hasRecovered: boolean): void => {
      this.haltSuppressedUntilMs = clock.nowMs() + (hasRecovered ? 0 : timeouts.relapseWindowMs);
      this.backoff = null;
      boards.rejoinWait = null;
      server.step({ type: 'start' });
    };
    const othersHaveLeader = (): boolean | null => server.peer.othersHaveLeader;
    this.backoff = new RejoinBackoff({
      site: config,
      halt,
      timeouts,
      clock,
      log,
      othersHaveLeader,
      isStandbyNeeded: (isBoardHealthy) => this.isStandbyNeeded(isBoardHealthy),
      onRejoin,
    });
    boards.rejoinWait = this.backoff.wait;
  }

  async start(): Promise<void> {
    const { source, boards, clock } = this.options;
    const state = source === null ? null : await source.poll();
    if (this.isStopped) return;
    this.state = state;
    if (state !== null) this.applyFindings(state);
    this.backoff?.handlePoll(state);
    boards.rejoinWait = this.backoff?.wait ?? null;
    if (this.isStopped) return;
    this.cancelPoll = clock.after(SENSOR_POLL_MS, () => void this.start(), 'coarse');
  }

  /** Stops polling. A poll in progress has no effect. */
  stop(): void {
    this.isStopped = true;
    this.cancelPoll?.();
  }

  /** Records the fault for the server's next start. */
  recordFault(cause: FaultCause, reason: string): void {
    const { faults, rejoinTimeouts } = this.options;
    if (faults === undefined) return;
    const atSeconds = faults.uptimeSeconds();
    const times = consecutiveHalts(faults.read(), atSeconds, rejoinTimeouts);
    const fault = { cause, reason, atSeconds, times, returnedAtSeconds: null };
    // SIGPWR carries no reason, so use the critical reading that usually comes just before it.
    const critical = this.state?.critical;
    const isCritical = critical?.signal === (cause === 'power' ? 'battery' : cause);
    faults.write(
      isCritical
        ? { ...fault, cause: critical.signal, reason: critical.reason, isCritical }
        : fault,
    );
  }

  /** Handles the leader's response to a request to halt. */
  handlePermission(isGranted: boolean): void {
    const halt = this.state?.findings.find(requiresHalt);
    if (!this.requestsHalt || halt === undefined || this.isStopped) return;
    // Halt after the current Zab step, or the halt report to the leader would be queued and lost.
    const { clock, server } = this.options;
    if (isGranted) return clock.afterIteration(() => server.failStop(halt.reason, halt.signal));
    if (!this.isHaltDenied) this.options.log.warn(`this board keeps running: ${UNSAFE_REASON}`);
    this.isHaltDenied = true;
  }

  /** Yields metrics, but only for signals that the board supports. */
  *gauges(): Generator<readonly [name: string, value: number]> {
    const celsius = celsiusOf(this.state);
    if (celsius !== null) yield ['board_temperature_celsius', celsius];
    const signals = ['heat', 'voltage'] as const;
    const isMonitored = signals.some(
      (signal) => (this.state?.readings.get(signal)?.state ?? 'unsupported') !== 'unsupported',
    );
    // A released metric, which dashboards may still query.
    if (isMonitored) yield ['snapshots_held', 0];
  }

  private applyFindings(state: BoardState): void {
    const { findings, lost = [] } = state;
    const { server, boards, clock } = this.options;
    this.logLosses(lost);
    this.logFindings(findings);
    // Search all findings, because the most severe finding may be one that has already recovered.
    const urgent = findings.find((it) => it.action === 'halt' && this.haltsImmediately(it));
    if (urgent !== undefined) return server.failStop(urgent.reason, urgent.signal);
    const halt = findings.find(requiresHalt);
    const faults = findings.filter(({ action }) => action !== 'observe');
    const fault = halt ?? faults.find(({ isBadNow }) => isBadNow) ?? faults[0];
    const isDegraded = fault !== undefined;
    this.isHaltDenied &&= halt !== undefined;
    if (isDegraded !== this.isDegraded) {
      this.isDegraded = isDegraded;
      this.degradedSinceMs = clock.nowMs();
      server.step({ type: 'boardDegraded', isDegraded });
    }
    const isDue = halt !== undefined && clock.nowMs() >= this.haltSuppressedUntilMs;
    this.requestsHalt = isDue && this.wouldReturn;
    const denial = isDue && !this.wouldReturn ? DAMAGE_REASON : this.isHaltDenied && UNSAFE_REASON;
    boards.setLocalState({
      health: isDegraded ? 'degraded' : 'sound',
      reason: [fault?.reason ?? '', ...(denial ? [denial] : [])].join('; '),
      faultSignal: fault?.signal,
      sinceMs: fault?.sinceMs ?? null,
      celsius: celsiusOf(state),
      asksToGo: this.requestsHalt,
      sensorProblem: lost.map(describeLoss).join('; '),
    });
    if (this.pendingTransfer !== null && server.role === 'following') {
      this.transferredAtMs.set(this.pendingTransfer.signal, this.pendingTransfer.atMs);
      this.pendingTransfer = null;
    }
    if (fault !== undefined && server.role === 'leading') this.maybeTransferLeadership(fault);
  }

  /**
   * Whether to halt without the leader's permission. The last reading must be bad, because a
   * finding persists after its signal recovers; otherwise a server that rejoined early to restore
   * the quorum would halt again.
   */
  private haltsImmediately({ asksFirst, isBadNow }: Finding): boolean {
    const isExpendable = this.options.config.isObserver && !this.mayBePromoted;
    const needsNoPermission = !asksFirst || (isExpendable && this.wouldReturn);
    return isBadNow && needsNoPermission && this.backoff === null;
  }

  private get mayBePromoted(): boolean {
    const { voters } = this.options.config;
    return voters !== undefined && voters.max > 0 && voters.isEligible;
  }

  /**
   * A healthy board fills any vacancy. One that still has its fault returns only if the leader
   * would now deny its request to halt.
   */
  private isStandbyNeeded(isBoardHealthy: boolean): boolean {
    const { sid = -1, voters } = this.options.config;
    const { verifier, probedVoters: online } = this.options.server.peer;
    // A waiting voter may have been demoted, which only the verifier shows before it rejoins.
    if (!this.mayBePromoted || !online || !verifier || verifier.isParticipant(sid)) return false;
    if (toleratedFailures(verifier, online) < 1) return true;
    const members = verifier.participants.size + verifier.observers.size;
    return isBoardHealthy && voters?.max === 5 && members >= 5 && online.size < 5;
  }

  private get wouldReturn(): boolean {
    return this.options.server.dataStatus?.onRestart !== 'fails';
  }

  /** Logs each finding once, and again when it clears. */
  private logFindings(findings: readonly Finding[]): void {
    const { log } = this.options;
    for (const finding of findings) {
      const { signal, action, reason } = finding;
      if (this.actions.get(signal) === action) continue;
      this.actions.set(signal, action);
      const consequence = this.backoff !== null ? 'keeps waiting' : formatAction(finding);
      const text = `${reason}: this server ${consequence}`;
      if (action === 'observe') log.info(text);
      else log.warn(text);
    }
    for (const signal of this.actions.keys()) {
      if (findings.some((finding) => finding.signal === signal)) continue;
      this.actions.delete(signal);
      const isDropped = this.lostSignals.includes(signal);
      const outcome = isDropped ? 'no longer counts as a fault' : 'has recovered';
      log.info(`the board signal "${signal}" ${outcome}`);
    }
  }

  private logLosses(lost: readonly LostSignal[]): void {
    const { log } = this.options;
    const before = this.lostSignals;
    this.lostSignals = lost.map(({ signal }) => signal);
    for (const loss of lost) if (!before.includes(loss.signal)) log.warn(describeLoss(loss));
    for (const signal of before) {
      if (!this.lostSignals.includes(signal))
        log.info(`the board signal "${signal}" is monitored again`);
    }
  }

  private maybeTransferLeadership({ signal, reason }: Finding): void {
    const nowMs = this.options.clock.nowMs();
    if (nowMs - this.degradedSinceMs < SHARED_FAULT_WINDOW_MS) return;
    const lastMs = this.transferredAtMs.get(signal) ?? Number.NEGATIVE_INFINITY;
    if (nowMs - lastMs < TRANSFER_INTERVAL_MS) return;
    if (!this.options.boards.hasHealthyCandidate(signal === 'flushes')) return;
    const pending = this.pendingTransfer;
    if (pending !== null && nowMs - pending.atMs < pending.retryMs) return;
    const retryMs =
      pending === null ? TRANSFER_RETRY_MS : Math.min(2 * pending.retryMs, TRANSFER_INTERVAL_MS);
    this.pendingTransfer = { signal, atMs: nowMs, retryMs };
    this.options.server.transferLeadership(reason);
  }
}

/**
 * Only an ongoing fault requires a halt. A finding that needs the leader's permission counts as
 * ongoing until it clears, even while the readings are good, because undervoltage is intermittent.
 */
function requiresHalt({ action, asksFirst, endsInMs }: Finding): boolean {
  return action === 'halt' && (asksFirst || endsInMs === undefined);
}

function describeLoss({ signal, why }: LostSignal): string {
  return `the board signal "${signal}" is not monitored: ${why}`;
}

function celsiusOf(state: BoardState | null): number | null {
  const heat = state?.readings.get('heat');
  return heat?.state === 'known' ? heat.value : null;
}
