/**
 * Runs requests one at a time, in the order of arrival. A plain set (a raw value on a `set/` topic)
 * that exceeds the write budget is deferred instead of refused. A later value for its path replaces
 * it, so the last value of a burst, as from a dashboard slider, is always written. Requests for
 * unrelated paths may overtake a deferred set, but a request that could observe the reordering
 * never does.
 */
import type { Cancel, Timers } from '../../core/clock.ts';
import { ErrorCode } from '../../core/request/error-code.ts';
import { isInSubtree } from '../../core/tree/path.ts';
import { notExecuted, overBudget } from './executor.ts';
import { REQUEST_LIMITS } from './limits.ts';
import { type Request, RequestError } from './request.ts';
import type { WriteBudget } from './write-budget.ts';

export interface Job {
  readonly request: Request;
  /** The memory that the job holds. */
  readonly bytes: number;
  /** Never rejects. */
  run(): Promise<void>;
  refuse(error: RequestError): void;
  /** A later plain set has replaced this one. */
  supersede(): void;
}

const DEFERRED_POLL_MS = 100;

export class RequestQueue {
  private readonly budget: WriteBudget;
  private readonly timers: Timers;
  private readonly waiting: { job: Job; readonly sinceMs: number }[] = [];
  private waitingBytes = 0;
  /** Plain sets by path, oldest first. */
  private readonly deferred = new Map<string, Job>();
  private deferredBytes = 0;
  private running: Promise<void> | undefined;
  private cancelPoll: Cancel | undefined;

  constructor(budget: WriteBudget, timers: Timers) {
    this.budget = budget;
    this.timers = timers;
  }

  add(job: Job): void {
    if (this.coalesce(job)) return;
    if (!fits(this.waiting.length, this.waitingBytes + job.bytes)) {
      const message = 'too many requests are waiting; send them more slowly';
      return job.refuse(new RequestError(ErrorCode.throttledOp, message));
    }
    this.waiting.push({ job, sinceMs: this.timers.nowMs() });
    this.waitingBytes += job.bytes;
    this.runNext();
  }

  /** Refuses all jobs that have not started. Resolves when the running one has finished. */
  async close(): Promise<void> {
    const jobs = [...this.deferred.values(), ...this.waiting.splice(0).map(({ job }) => job)];
    this.deferred.clear();
    this.cancelPoll?.();
    for (const job of jobs) job.refuse(notExecuted());
    await this.running;
  }

  /** Keeps a flood of values for one path from filling the queue. */
  private coalesce(job: Job): boolean {
    const { path, isPlain } = job.request;
    const { waiting } = this;
    const isCrowded =
      waiting.length >= REQUEST_LIMITS.coalesceFromCount ||
      !fits(waiting.length, 2 * this.waitingBytes);
    if (!isPlain || !isCrowded) return false;
    const last = waiting.findLast(({ job: { request } }) =>
      request.isPlain ? request.path === path : isRelated(request.path, path),
    );
    if (last === undefined || !last.job.request.isPlain) return false;
    const bytes = this.waitingBytes + job.bytes - last.job.bytes;
    if (!fits(0, bytes)) return false;
    this.waitingBytes = bytes;
    last.job.supersede();
    last.job = job;
    return true;
  }

  private runNext(): void {
    if (this.running !== undefined) return;
    const job = this.takeNext();
    this.running = job?.run().then(() => {
      this.running = undefined;
      this.runNext();
    });
    if (job !== undefined || this.deferred.size === 0) return;
    this.cancelPoll ??= this.timers.after(DEFERRED_POLL_MS, () => {
      this.cancelPoll = undefined;
      this.runNext();
    });
  }

  private takeNext(): Job | undefined {
    const { budget, waiting } = this;
    // Deferred sets come first, or a stream of requests could use up the whole write budget.
    const due = budget.allowsWrite && this.findDeferred((path) => budget.allowsPlainSet(path));
    if (due) return this.undefer(due);
    for (let head = waiting[0]; head !== undefined; head = waiting[0]) {
      const { job, sinceMs } = head;
      const { path, isPlain } = job.request;
      const earlier = isPlain ? undefined : this.findDeferred((other) => isRelated(path, other));
      if (earlier !== undefined && budget.allowsWrite) return this.undefer(earlier);
      waiting.shift();
      this.waitingBytes -= job.bytes;
      if (isPlain) {
        if (budget.allowsPlainSet(path) && !this.deferred.has(path)) return job;
        this.defer(job);
      } else if (earlier !== undefined) job.refuse(overBudget());
      else if (this.timers.nowMs() - sinceMs <= REQUEST_LIMITS.waitMsMax) return job;
      else job.refuse(new RequestError(ErrorCode.throttledOp, 'the request waited too long'));
    }
    return undefined;
  }

  private defer(job: Job): void {
    const { deferred } = this;
    const earlier = deferred.get(job.request.path);
    const bytes = this.deferredBytes + job.bytes - (earlier?.bytes ?? 0);
    if (!fits(earlier === undefined ? deferred.size : 0, bytes)) return job.refuse(overBudget());
    earlier?.supersede();
    deferred.set(job.request.path, job);
    this.deferredBytes = bytes;
  }

  private undefer(job: Job): Job {
    this.deferred.delete(job.request.path);
    this.deferredBytes -= job.bytes;
    return job;
  }

  private findDeferred(isWanted: (path: string) => boolean): Job | undefined {
    for (const [path, job] of this.deferred) if (isWanted(path)) return job;
    return undefined;
  }
}

/** Whether a queue of `count` entries can take another, which brings it to `bytes`. */
export function fits(count: number, bytes: number): boolean {
  return count < REQUEST_LIMITS.queueCountMax && bytes <= REQUEST_LIMITS.queueBytesMax;
}

/** Whether one path is in the other's subtree. A sequential create's path may end in a slash. */
function isRelated(requestPath: string, setPath: string): boolean {
  const path = requestPath.replace(/(?<=.)\/$/, '');
  return isInSubtree(path, setPath) || isInSubtree(setPath, path);
}
