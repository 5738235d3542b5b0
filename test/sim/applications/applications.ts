/** The applications of a run, and the rules for their locks and for the duration of their calls. */
import { Violation } from '../../../node/tools/lab/checkers/violation.ts';
import type { Agreement } from '../checkers/agreement.ts';
import type { Checker, CheckerContext } from '../checkers/checker.ts';
import { Application, type ApplicationEvents, type Hold, type Write } from './application.ts';
import { type ApplicationSetup, STOCK_NAMES } from './setup.ts';
import { StockApplication, type StockEvents } from './stock-application.ts';
import { isExcused } from './stock-trust.ts';
import { findWrongView } from './views.ts';
import { checkWrites } from './writes.ts';

/** `syncLimit`, for which a lagging server keeps its clients, plus an election and an expiry tick. */
const FAILOVER_MS = 15_000;
/** Without other faults: a check that hangs, and a few late packets for each contender. */
const HEALTH_ABSENCE_MS = 4000;
const CHECK_INTERVAL_MS = 250;

export class Applications implements Checker, ApplicationEvents, StockEvents {
  /** Those that use the library. */
  readonly all: readonly Application[];
  readonly stock: readonly StockApplication[];
  readonly programs: readonly (Application | StockApplication)[];
  /** The latest hold of each lock through the library. */
  readonly holds = new Map<string, Hold>();
  /** When a fault last froze an application or cut it off. It may have been the next in line. */
  impairedAtMs = 0;
  /** All have finished, and show the right state. */
  isSettled = false;
  private readonly scene: CheckerContext;
  private readonly agreement: Agreement;
  private readonly healthyFromMs: number;
  /** When each lock was last seen with a holder that could work. */
  private readonly heldAtMs = new Map<string, number>();
  /** The holder of each lock with the highest token so far, on any client. */
  private readonly newest = new Map<string, { readonly name: string; readonly token: number }>();
  private readonly hasOnlyHealthFaults: boolean;
  private boardMoves = 0;
  private longestTimeoutMs = 10_000;
  /** When a server last lost the results of recent writes. */
  private forgotAtMs = 0;
  private nextCheckMs = 0;
  private finishedAtMs: number | undefined;
  /** Thrown after the event, because the applications run in promises. */
  private violation: Violation | undefined;

  constructor(scene: CheckerContext, agreement: Agreement, setup: ApplicationSetup) {
    this.scene = scene;
    this.agreement = agreement;
    this.healthyFromMs = setup.hasHealthyQuorum ? 0 : scene.plan.durationMs;
    this.hasOnlyHealthFaults = setup.health === 'only';
    const { count, hasStockClients = false } = setup;
    this.all = Array.from(
      { length: count },
      (_, i) => new Application(scene.ensemble, i, this, setup),
    );
    this.stock = (hasStockClients ? STOCK_NAMES : []).map(
      (name, i) => new StockApplication(scene.ensemble, count + i, name, this),
    );
    this.programs = [...this.all, ...this.stock];
  }

  get writeCount(): number {
    return this.programs.reduce((sum, { writes }) => sum + writes.length, 0);
  }

  onAcquired(hold: Hold): void {
    const { application, path, lock } = hold;
    if (lock.token <= (this.newest.get(path)?.token ?? 0)) {
      this.violation ??= new Violation(
        'tokens',
        `${application.name} has an old token for ${path}`,
      );
    }
    this.passOn(path, application.name, lock.token);
    this.holds.set(path, hold);
  }

  /** A stock client may learn late of its turn. `checkStockHolder` judges that. */
  onStockAcquired({ name }: StockApplication, path: string, token: number): void {
    if (token > (this.newest.get(path)?.token ?? 0)) this.passOn(path, name, token);
  }

  /** No plan lasts ten minutes, but other faults may set a clock forward. */
  onBoardMove(): void {
    this.boardMoves += 1;
    if (this.boardMoves > 1 && this.hasOnlyHealthFaults)
      this.violation ??= new Violation('work stays', 'the election has moved twice for a board');
  }

  onStart(): void {
    this.forgotAtMs = this.scene.ensemble.time.nowMs;
  }

  onTreeReplaced(): void {
    this.onStart();
  }

  onUnknown({ id }: Write, sinceMs: number): void {
    if (sinceMs <= Math.max(this.forgotAtMs, this.healthyFromMs)) return;
    this.violation ??= new Violation('known outcomes', `${id} is in doubt without a reason`);
  }

  onFailure({ name }: Application | StockApplication, error: unknown): void {
    if (error instanceof Violation) this.violation ??= error;
    const text = error instanceof Error ? error.stack : error;
    this.violation ??= new Violation('application', `${name} fails with ${text}`);
  }

  afterEvent(): void {
    if (this.violation !== undefined) throw this.violation;
    const { nowMs } = this.scene.ensemble.time;
    for (const application of this.stock) this.checkStockHolder(application, nowMs);
    if (nowMs < this.nextCheckMs || this.isSettled) return;
    this.nextCheckMs = nowMs + CHECK_INTERVAL_MS;
    for (const [path, { application, lock }] of this.holds) {
      const isHeld = !lock.signal.aborted || (this.hasOnlyHealthFaults && lock.isHeld);
      if (isHeld && !application.machine.host.frozen) this.heldAtMs.set(path, nowMs);
    }
    for (const application of this.all) this.checkDurations(application, nowMs);
    if (this.all.every((it) => it.isFinished)) this.checkViews(nowMs);
  }

  finish(): void {
    checkWrites(this.programs, this.agreement.committed);
  }

  /** The time in which a dead client's znodes go. A new leader restarts the session's timeout. */
  private get expiryLimitMs(): number {
    return 2 * this.longestTimeoutMs + FAILOVER_MS;
  }

  private passOn(path: string, successor: string, token: number): void {
    this.newest.set(path, { name: successor, token });
    this.heldAtMs.set(path, this.scene.ensemble.time.nowMs);
    const previous = this.holds.get(path);
    if (previous === undefined) return;
    const { name, machine } = previous.application;
    // A frozen process is asked as soon as it resumes.
    machine.host.run(machine.host.processNumber, () => {
      if (!previous.lock.isHeld) return;
      this.violation ??= new Violation('one holder', `${name} and ${successor} hold ${path}`);
    });
  }

  private checkStockHolder(application: StockApplication, nowMs: number): void {
    const { name, client, holds, machine } = application;
    this.longestTimeoutMs = Math.max(this.longestTimeoutMs, client.timeoutMs);
    for (const [path, { token, session }] of holds) {
      const newest = this.newest.get(path);
      if (newest === undefined || machine.host.frozen || !client.trusts(session)) continue;
      if (newest.token === token) this.heldAtMs.set(path, nowMs);
      else if (!isExcused(application, this.scene))
        throw new Violation('one holder', `${name} trusts ${path}, which ${newest.name} has taken`);
    }
  }

  private checkDurations(application: Application, nowMs: number): void {
    const { name, calls, waits, client } = application;
    this.longestTimeoutMs = Math.max(this.longestTimeoutMs, client?.sessionTimeoutMs ?? 0);
    const fromMs = Math.max(this.healthyFromMs, application.impairedUntilMs);
    for (const call of calls) {
      const waitedMs = Math.round(nowMs - Math.max(fromMs, call.startMs));
      if (waitedMs > this.longestTimeoutMs + FAILOVER_MS)
        throw new Violation('calls end', `${name} has waited ${waitedMs} ms for ${call.name}`);
    }
    for (const [path, startMs] of waits) {
      const freeAtMs = Math.max(this.impairedAtMs, this.heldAtMs.get(path) ?? 0);
      const waitedMs = Math.round(nowMs - Math.max(fromMs, startMs, freeAtMs));
      if (waitedMs > (this.hasOnlyHealthFaults ? HEALTH_ABSENCE_MS : this.expiryLimitMs))
        throw new Violation(
          'locks pass on',
          `${name} has waited ${waitedMs} ms for unused ${path}`,
        );
    }
  }

  private checkViews(nowMs: number): void {
    const tree = this.scene.ensemble.leader?.peer?.replica.tree;
    const busy = this.stock.find((it) => !it.isFinished);
    const problem =
      (busy && `${busy.name} does not finish`) ??
      (tree === undefined ? 'there is no leader' : findWrongView(this.all, tree));
    this.finishedAtMs ??= nowMs;
    if (problem === undefined) this.isSettled = true;
    else if (nowMs > this.finishedAtMs + this.expiryLimitMs) throw new Violation('views', problem);
  }
}
