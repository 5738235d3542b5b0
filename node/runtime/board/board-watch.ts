/**
 * Acts on what this board says of itself. Heat and low voltage hold snapshots back, because writing
 * one takes power and gives off heat, and unlike a transaction it can wait. A board that degrades
 * lets another lead. One that fails tells the others and stops. Where the fault leaves time, it
 * stops only if the others can do without it.
 */
import { LOOK_EVERY_MS } from '../../../firmware-host/signals/board.ts';
import { whatFollows } from '../../../firmware-host/signals/policy-words.ts';
import type {
  BoardState,
  FaultAction,
  Finding,
  SignalName,
} from '../../../firmware-host/signals/signal.ts';
import type { Cancel, Timers } from '../../core/clock.ts';
import type { Log } from '../../core/log-sink.ts';
import type { Store } from '../../replica/store.ts';
import type { Boards } from './boards.ts';

/** Two warm boards must not pass the lead to and fro. */
const HAND_OVER_EVERY_MS = 600_000;
/** Boards that fail together all say so within this time. */
const TOGETHER_MS = 3000;
const NEEDED = 'the others cannot spare it';
const HOLD = 'the board is hot or its voltage low';

/** What can be asked how this board is. */
export interface BoardSource {
  look(): Promise<BoardState>;
  /** True if the server may start without waiting for `look`: no reading can be critical. */
  readonly isClear: boolean;
  /** The peer had stopped because of this signal: it counts as bad until it has been good. */
  resume(signal: SignalName, reason: string): void;
}

export interface BoardWatchOptions {
  /** Null: a board that says nothing. */
  readonly source: BoardSource | null;
  readonly store: Pick<Store, 'holdSnapshots' | 'releaseSnapshots' | 'isSpaceShort'>;
  readonly boards: Pick<Boards, 'tell' | 'isAnyBetter'>;
  readonly timers: Timers;
  readonly log: Log;
  readonly isObserver: boolean;
  readonly isLeading: () => boolean;
  /** It takes no part until its board is well, so it has nothing to hand over or to stop. */
  readonly isWaiting: () => boolean;
  /** Whether this peer leads only where nobody else can. */
  readonly setDegraded: (isDegraded: boolean) => void;
  readonly handOver: (reason: string) => void;
  readonly halt: (finding: Finding) => void;
  readonly onLooked: (state: BoardState | null) => void;
}

export class BoardWatch {
  /** What the last look has found. */
  state: BoardState | null = null;
  private readonly options: BoardWatchOptions;
  private readonly actions = new Map<SignalName, FaultAction>();
  private isDegraded = false;
  private degradedSinceMs = 0;
  /** This board has asked whether it may stop, and may not. */
  private isNeeded = false;
  private staysUntilMs = Number.NEGATIVE_INFINITY;
  private holdsSnapshots = false;
  private readonly handedOverAtMs = new Map<SignalName, number>();
  private isStopped = false;
  private cancel: Cancel | null = null;

  constructor(options: BoardWatchOptions) {
    this.options = options;
  }

  /** Looks at once and then again and again. */
  async start(): Promise<void> {
    const { source, timers, onLooked } = this.options;
    const state = source === null ? null : await source.look();
    if (this.isStopped) return;
    this.state = state;
    if (state !== null) this.judge(state);
    onLooked(state);
    if (this.isStopped) return;
    this.cancel = timers.after(LOOK_EVERY_MS, () => void this.start());
  }

  /** No look begins any more, and one that is under way changes nothing. */
  stop(): void {
    this.isStopped = true;
    this.cancel?.();
  }

  /** For so long this board does not ask to stop, though it may be failing. */
  stayFor(ms: number): void {
    this.staysUntilMs = this.options.timers.nowMs() + ms;
  }

  /** The leader has said whether this board may stop. */
  answered(mayGo: boolean): void {
    const halt = this.state?.findings.find(wantsToStop);
    if (halt === undefined || this.isStopped) return;
    // Not while the packet is still being read, or the last words would wait behind it.
    if (mayGo) return this.options.timers.afterTurn(() => this.options.halt(halt));
    if (!this.isNeeded) this.options.log.warn(`this board goes on working: ${NEEDED}`);
    this.isNeeded = true;
  }

  /** For the metrics: nothing where the board says nothing. */
  *gauges(): Generator<readonly [name: string, value: number]> {
    const celsius = celsiusOf(this.state);
    if (celsius !== null) yield ['board_temperature_celsius', celsius];
    const senses = ['heat', 'voltage'] as const;
    const isWatched = senses.some(
      (signal) => (this.state?.readings.get(signal)?.state ?? 'unsupported') !== 'unsupported',
    );
    if (isWatched) yield ['snapshots_held', this.holdsSnapshots ? 1 : 0];
  }

  private judge(state: BoardState): void {
    const { findings } = state;
    this.note(findings);
    const shouldHold = findings.some(({ holdsSnapshots }) => holdsSnapshots);
    this.hold(shouldHold && !this.options.store.isSpaceShort);
    // Not only the gravest: a finding that has outlasted its cause must not hide a present one.
    const urgent = findings.find((it) => it.action === 'halt' && this.stopsAtOnce(it));
    if (urgent !== undefined) return this.options.halt(urgent);
    const halt = findings.find(wantsToStop);
    const faults = findings.filter(({ action }) => action !== 'observe');
    const fault = halt ?? faults.find(({ isBadNow }) => isBadNow) ?? faults[0];
    const isDegraded = fault !== undefined;
    this.isNeeded &&= halt !== undefined;
    if (isDegraded !== this.isDegraded) {
      this.isDegraded = isDegraded;
      this.degradedSinceMs = this.options.timers.nowMs();
      this.options.setDegraded(isDegraded);
    }
    this.options.boards.tell({
      health: isDegraded ? 'degraded' : 'sound',
      reason: [fault?.reason ?? '', ...(this.isNeeded ? [NEEDED] : [])].join('; '),
      sinceMs: fault?.sinceMs ?? null,
      celsius: celsiusOf(state),
      asksToGo: halt !== undefined && this.options.timers.nowMs() >= this.staysUntilMs,
    });
    if (fault !== undefined && this.options.isLeading()) this.letAnotherLead(fault);
  }

  /**
   * What is good again by now is no reason to stop, though the finding still lasts: the others may
   * have called this peer back meanwhile.
   */
  private stopsAtOnce({ asksFirst, isBadNow }: Finding): boolean {
    const { isObserver, isWaiting } = this.options;
    return isBadNow && (!asksFirst || isObserver) && !isWaiting();
  }

  /** Each signal that is beyond its limit is logged once, and once more when that is over. */
  private note(findings: readonly Finding[]): void {
    const { log } = this.options;
    for (const finding of findings) {
      const { signal, action, reason } = finding;
      if (this.actions.get(signal) === action) continue;
      this.actions.set(signal, action);
      const follows = this.options.isWaiting() ? 'goes on waiting' : whatFollows(finding);
      const text = `${reason}: this peer ${follows}`;
      if (action === 'observe') log.info(text);
      else log.warn(text);
    }
    for (const signal of this.actions.keys()) {
      if (findings.some((finding) => finding.signal === signal)) continue;
      this.actions.delete(signal);
      log.info(`the signal "${signal}" of this board is good again`);
    }
  }

  private hold(holdsSnapshots: boolean): void {
    if (holdsSnapshots === this.holdsSnapshots) return;
    this.holdsSnapshots = holdsSnapshots;
    const { store, log } = this.options;
    if (holdsSnapshots) store.holdSnapshots(HOLD);
    else store.releaseSnapshots(HOLD);
    log.info(holdsSnapshots ? `no snapshots while ${HOLD}` : 'snapshots are written again');
  }

  private letAnotherLead({ signal, reason }: Finding): void {
    const nowMs = this.options.timers.nowMs();
    if (nowMs - this.degradedSinceMs < TOGETHER_MS) return;
    const lastMs = this.handedOverAtMs.get(signal) ?? Number.NEGATIVE_INFINITY;
    if (nowMs - lastMs < HAND_OVER_EVERY_MS || !this.options.boards.isAnyBetter()) return;
    this.handedOverAtMs.set(signal, nowMs);
    this.options.handOver(reason);
  }
}

/** Low voltage comes in bursts, so it counts between them. A critical reading does not. */
function wantsToStop({ action, asksFirst, endsInMs }: Finding): boolean {
  return action === 'halt' && (asksFirst || endsInMs === undefined);
}

function celsiusOf(state: BoardState | null): number | null {
  const heat = state?.readings.get('heat');
  return heat?.state === 'known' ? heat.value : null;
}
