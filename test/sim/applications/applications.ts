/** The applications of a run, and the rules for their locks and for the duration of their calls. */
import { Violation } from '../../../node/lab/checkers/violation.ts';
import type { Agreement } from '../checkers/agreement.ts';
import type { Checker, CheckerContext } from '../checkers/checker.ts';
import { Application, type ApplicationEvents, type Hold, type Write } from './application.ts';
import type { ApplicationSetup } from './setup.ts';
import { findWrongView } from './views.ts';
import { checkWrites } from './writes.ts';

/** `syncLimit`, for which a lagging server keeps its clients, plus an election and an expiry tick. */
const FAILOVER_MS = 15_000;
const CHECK_INTERVAL_MS = 250;

export class Applications implements Checker, ApplicationEvents {
  readonly all: readonly Application[];
  /** The latest hold of each lock. */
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
    this.all = Array.from(
      { length: setup.count },
      (_, i) => new Application(scene.ensemble, i, this),
    );
  }

  get writeCount(): number {
    return this.all.reduce((sum, { writes }) => sum + writes.length, 0);
  }

  onAcquired(hold: Hold): void {
    const { application, path, lock } = hold;
    const previous = this.holds.get(path);
    this.holds.set(path, hold);
    this.heldAtMs.set(path, this.scene.ensemble.time.nowMs);
    if (previous === undefined) return;
    const { name, machine } = previous.application;
    if (lock.token <= previous.lock.token) {
      this.violation ??= new Violation(
        'tokens',
        `${application.name} has an old token for ${path}`,
      );
    }
    // A frozen process is asked as soon as it resumes.
    machine.host.run(machine.host.processNumber, () => {
      if (!previous.lock.isHeld) return;
      this.violation ??= new Violation(
        'one holder',
        `${name} and ${application.name} hold ${path}`,
      );
    });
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

  onFailure({ name }: Application, error: unknown): void {
    const text = error instanceof Error ? error.stack : error;
    this.violation ??= new Violation('application', `${name} fails with ${text}`);
  }

  afterEvent(): void {
    if (this.violation !== undefined) throw this.violation;
    const { nowMs } = this.scene.ensemble.time;
    if (nowMs < this.nextCheckMs || this.isSettled) return;
    this.nextCheckMs = nowMs + CHECK_INTERVAL_MS;
    for (const [path, { application, lock }] of this.holds) {
      if (!lock.signal.aborted && !application.machine.host.frozen) this.heldAtMs.set(path, nowMs);
    }
    for (const application of this.all) this.checkDurations(application, nowMs);
    if (this.all.every((it) => it.isFinished)) this.checkViews(nowMs);
  }

  finish(): void {
    checkWrites(this.all, this.agreement.committed);
  }

  /** The time in which a dead client's znodes go. A new leader restarts the session's timeout. */
  private get expiryLimitMs(): number {
    return 2 * this.longestTimeoutMs + FAILOVER_MS;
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
      if (waitedMs > this.expiryLimitMs)
        throw new Violation(
          'locks pass on',
          `${name} has waited ${waitedMs} ms for unused ${path}`,
        );
    }
  }

  private checkViews(nowMs: number): void {
    const tree = this.scene.ensemble.leader?.peer?.replica.tree;
    const problem = tree === undefined ? 'there is no leader' : findWrongView(this.all, tree);
    this.finishedAtMs ??= nowMs;
    if (problem === undefined) this.isSettled = true;
    else if (nowMs > this.finishedAtMs + this.expiryLimitMs) throw new Violation('views', problem);
  }
}
