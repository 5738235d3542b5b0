/**
 * Acts on the board's signals. Heat and undervoltage pause snapshots, because writing one draws
 * power and generates heat, and unlike a transaction it can wait. A degraded board transfers
 * leadership. An unhealthy board sends a dying gasp and halts; if the fault leaves time, it halts
 * only when it is safe to take down.
 */
import { SENSOR_POLL_MS } from '../../../firmware-host/signals/board.ts';
import type {
  BoardState,
  FaultAction,
  Finding,
  SignalName,
} from '../../../firmware-host/signals/signal.ts';
import { formatAction } from '../../../firmware-host/signals/signal-format.ts';
import type { Cancel, Timers } from '../../core/clock.ts';
import type { Log } from '../../core/log-sink.ts';
import type { Store } from '../../replica/store.ts';
import type { BoardReports } from './board-reports.ts';

/** Keeps two warm boards from passing leadership back and forth. */
const TRANSFER_INTERVAL_MS = 600_000;
/** Boards with a common fault all report it within this time. */
const TOGETHER_MS = 3000;
const NEEDED = 'it is not safe to take down';
const HOLD = 'the board is hot or its voltage is low';

/** The source of this board's readings and findings. */
export interface BoardSource {
  poll(): Promise<BoardState>;
  /** True if the server may start without waiting for `poll`: no reading can be critical. */
  readonly isClear: boolean;
  /** The server had halted for this signal, so it counts as bad until it has stayed good. */
  resume(signal: SignalName, reason: string): void;
}

export interface BoardMonitorOptions {
  /** Null for a board without signals. */
  readonly source: BoardSource | null;
  readonly store: Pick<Store, 'holdSnapshots' | 'releaseSnapshots' | 'isLowOnSpace'>;
  readonly boards: Pick<BoardReports, 'setLocalState' | 'isAnyBetter'>;
  readonly timers: Timers;
  readonly log: Log;
  readonly isObserver: boolean;
  readonly isLeading: () => boolean;
  /** The server is waiting to rejoin, so it has no leadership to transfer and need not halt. */
  readonly isWaiting: () => boolean;
  /** A degraded server becomes leader only if no other can. */
  readonly setDegraded: (isDegraded: boolean) => void;
  readonly transferLeadership: (reason: string) => void;
  readonly halt: (finding: Finding) => void;
  readonly onPolled: (state: BoardState | null) => void;
}

export class BoardMonitor {
  /** The result of the last poll. */
  state: BoardState | null = null;
  private readonly options: BoardMonitorOptions;
  private readonly actions = new Map<SignalName, FaultAction>();
  private isDegraded = false;
  private degradedSinceMs = 0;
  /** The leader has denied this board's request to halt. */
  private isNeeded = false;
  private haltSuppressedUntilMs = Number.NEGATIVE_INFINITY;
  private holdsSnapshots = false;
  private readonly transferredAtMs = new Map<SignalName, number>();
  private isStopped = false;
  private cancel: Cancel | null = null;

  constructor(options: BoardMonitorOptions) {
    this.options = options;
  }

  /** Polls immediately, and then periodically. */
  async start(): Promise<void> {
    const { source, timers, onPolled } = this.options;
    const state = source === null ? null : await source.poll();
    if (this.isStopped) return;
    this.state = state;
    if (state !== null) this.act(state);
    onPolled(state);
    if (this.isStopped) return;
    this.cancel = timers.after(SENSOR_POLL_MS, () => void this.start());
  }

  /** Stops polling. A poll in progress has no effect. */
  stop(): void {
    this.isStopped = true;
    this.cancel?.();
  }

  /** Suppresses requests to halt for this long, even if the board is unhealthy. */
  suppressHaltFor(ms: number): void {
    this.haltSuppressedUntilMs = this.options.timers.nowMs() + ms;
  }

  /** Handles the leader's response to a request to halt. */
  handlePermission(mayGo: boolean): void {
    const halt = this.state?.findings.find(wantsToHalt);
    if (halt === undefined || this.isStopped) return;
    // Defer until the packet has been processed, or the dying gasp would wait behind it.
    if (mayGo) return this.options.timers.afterIteration(() => this.options.halt(halt));
    if (!this.isNeeded) this.options.log.warn(`this board keeps running: ${NEEDED}`);
    this.isNeeded = true;
  }

  /** Yields metrics, but only for signals that the board supports. */
  *gauges(): Generator<readonly [name: string, value: number]> {
    const celsius = celsiusOf(this.state);
    if (celsius !== null) yield ['board_temperature_celsius', celsius];
    const signals = ['heat', 'voltage'] as const;
    const isWatched = signals.some(
      (signal) => (this.state?.readings.get(signal)?.state ?? 'unsupported') !== 'unsupported',
    );
    if (isWatched) yield ['snapshots_held', this.holdsSnapshots ? 1 : 0];
  }

  private act(state: BoardState): void {
    const { findings } = state;
    this.logFindings(findings);
    const shouldHold = findings.some(({ holdsSnapshots }) => holdsSnapshots);
    this.hold(shouldHold && !this.options.store.isLowOnSpace);
    // Check all findings: a more severe one that outlasted its cause must not hide a current one.
    const urgent = findings.find((it) => it.action === 'halt' && this.haltsImmediately(it));
    if (urgent !== undefined) return this.options.halt(urgent);
    const halt = findings.find(wantsToHalt);
    const faults = findings.filter(({ action }) => action !== 'observe');
    const fault = halt ?? faults.find(({ isBadNow }) => isBadNow) ?? faults[0];
    const isDegraded = fault !== undefined;
    this.isNeeded &&= halt !== undefined;
    if (isDegraded !== this.isDegraded) {
      this.isDegraded = isDegraded;
      this.degradedSinceMs = this.options.timers.nowMs();
      this.options.setDegraded(isDegraded);
    }
    this.options.boards.setLocalState({
      health: isDegraded ? 'degraded' : 'sound',
      reason: [fault?.reason ?? '', ...(this.isNeeded ? [NEEDED] : [])].join('; '),
      sinceMs: fault?.sinceMs ?? null,
      celsius: celsiusOf(state),
      asksToGo: halt !== undefined && this.options.timers.nowMs() >= this.haltSuppressedUntilMs,
    });
    if (fault !== undefined && this.options.isLeading()) this.maybeTransferLeadership(fault);
  }

  /**
   * A signal that has recovered is no reason to halt, even if its finding persists: the server may
   * have rejoined in the meantime because the others need it.
   */
  private haltsImmediately({ asksFirst, isBadNow }: Finding): boolean {
    const { isObserver, isWaiting } = this.options;
    return isBadNow && (!asksFirst || isObserver) && !isWaiting();
  }

  /** Logs each finding once, and again when it clears. */
  private logFindings(findings: readonly Finding[]): void {
    const { log } = this.options;
    for (const finding of findings) {
      const { signal, action, reason } = finding;
      if (this.actions.get(signal) === action) continue;
      this.actions.set(signal, action);
      const follows = this.options.isWaiting() ? 'keeps waiting' : formatAction(finding);
      const text = `${reason}: this server ${follows}`;
      if (action === 'observe') log.info(text);
      else log.warn(text);
    }
    for (const signal of this.actions.keys()) {
      if (findings.some((finding) => finding.signal === signal)) continue;
      this.actions.delete(signal);
      log.info(`the board signal "${signal}" has recovered`);
    }
  }

  private hold(holdsSnapshots: boolean): void {
    if (holdsSnapshots === this.holdsSnapshots) return;
    this.holdsSnapshots = holdsSnapshots;
    const { store, log } = this.options;
    if (holdsSnapshots) store.holdSnapshots(HOLD);
    else store.releaseSnapshots(HOLD);
    log.info(holdsSnapshots ? `snapshots are paused while ${HOLD}` : 'snapshots are resumed');
  }

  private maybeTransferLeadership({ signal, reason }: Finding): void {
    const nowMs = this.options.timers.nowMs();
    if (nowMs - this.degradedSinceMs < TOGETHER_MS) return;
    const lastMs = this.transferredAtMs.get(signal) ?? Number.NEGATIVE_INFINITY;
    if (nowMs - lastMs < TRANSFER_INTERVAL_MS || !this.options.boards.isAnyBetter()) return;
    this.transferredAtMs.set(signal, nowMs);
    this.options.transferLeadership(reason);
  }
}

/** Undervoltage comes in bursts, so it also counts between them. A critical reading does not. */
function wantsToHalt({ action, asksFirst, endsInMs }: Finding): boolean {
  return action === 'halt' && (asksFirst || endsInMs === undefined);
}

function celsiusOf(state: BoardState | null): number | null {
  const heat = state?.readings.get('heat');
  return heat?.state === 'known' ? heat.value : null;
}
