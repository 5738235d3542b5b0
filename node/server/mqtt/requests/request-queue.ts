/**
 * Runs requests one at a time, in the order of arrival. A plain set (a raw value on a `set/` topic)
 * that exceeds the write budget is deferred instead of refused. A later value for its path replaces
 * it, so the last value of a burst, as from a dashboard slider, is written. A value that is still
 * waiting when another client writes its znode is dropped, because it is the older of the two.
 */

import type { Cancel, Timers } from '../../../core/clock.ts';
import { ErrorCode } from '../../../core/request/error-code.ts';
import { isInSubtree } from '../../../core/tree/path.ts';
import type { CommittedChange } from '../committed-change.ts';
import { notExecuted, overBudget } from './executor.ts';
import { REQUEST_LIMITS } from './limits.ts';
import { isReadRequest, type Request, RequestError } from './request.ts';
import type { WriteBudget } from './write-budget.ts';

export interface Job {
  readonly request: Request;
  /** The memory that the job holds. */
  readonly bytes: number;
  /** Never rejects. For `isOvertaken`, see `Executor.execute`. */
  run(isOvertaken?: () => boolean): Promise<void>;
  refuse(error: RequestError): void;
  /** A later write has replaced this plain set. */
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
  private runningJob: Job | undefined;
  private readonly overtaken = new WeakSet<Job>();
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
    this.runNext(job);
  }

  /** Drops the values that would undo this change, which another client has made. */
  dropOvertaken({ kind, path, data }: CommittedChange): void {
    // Creating an empty znode, usually as a parent, sets no value.
    if (kind === 'acl' || (kind === 'created' && !data?.length)) return;
    const isUndoing = ({ request }: Job): boolean =>
      request.isPlain &&
      (kind === 'deleted' ? isInSubtree(request.path, path) : request.path === path);
    for (const job of this.deferred.values()) if (isUndoing(job)) this.undefer(job).supersede();
    for (const { job } of this.waiting) if (isUndoing(job)) this.overtaken.add(job);
    if (this.runningJob && isUndoing(this.runningJob)) this.overtaken.add(this.runningJob);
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

  /** If the job that has just `arrived` starts at once, it is concurrent with other writes. */
  private runNext(arrived?: Job): void {
    if (this.running !== undefined) return;
    const job = this.takeNext();
    const mustYield = job?.request.isPlain && job !== arrived;
    this.runningJob = job;
    this.running = job?.run(mustYield ? () => this.overtaken.has(job) : undefined).then(() => {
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
    const due = this.findDeferred((set) => budget.allowsPlainSet(set));
    if (due) return this.undefer(due);
    for (let head = waiting[0]; head !== undefined; head = waiting[0]) {
      const { job, sinceMs } = head;
      const { request } = job;
      const earlier = request.isPlain ? undefined : this.takeEarlier(request);
      if (earlier !== undefined) return earlier;
      waiting.shift();
      this.waitingBytes -= job.bytes;
      if (this.overtaken.has(job)) job.supersede();
      else if (request.isPlain) {
        if (budget.allowsPlainSet(request) && !this.deferred.has(request.path)) return job;
        this.defer(job);
      } else if (this.findDeferred((set) => mustFollow(request, set))) job.refuse(overBudget());
      else if (this.timers.nowMs() - sinceMs <= REQUEST_LIMITS.waitMsMax) return job;
      else job.refuse(new RequestError(ErrorCode.throttledOp, 'the request waited too long'));
    }
    return undefined;
  }

  /** A deferred set that the request could observe, if the budget allows writing it first. */
  private takeEarlier(request: Request): Job | undefined {
    const { budget } = this;
    const related = this.findDeferred(
      (set) => isRelated(request.path, set.path) && budget.allowsWrite(set),
    );
    if (related !== undefined) return this.undefer(related);
    // A write that must not overtake a set pays for it from its own share.
    const blocking = this.findDeferred((set) => mustFollow(request, set));
    if (blocking === undefined || !budget.allowsWrite(request)) return undefined;
    budget.recordUse(request, 1);
    return this.undefer(blocking);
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

  private findDeferred(isWanted: (set: Request) => boolean): Job | undefined {
    for (const job of this.deferred.values()) if (isWanted(job.request)) return job;
    return undefined;
  }
}

/** Whether a queue of `count` entries can take another, which brings it to `bytes`. */
export function fits(count: number, bytes: number): boolean {
  return count < REQUEST_LIMITS.queueCountMax && bytes <= REQUEST_LIMITS.queueBytesMax;
}

/** Whether the tree would end up different if the request overtook the plain set. */
function mustFollow(request: Request, set: Request): boolean {
  if (isReadRequest(request)) return false;
  return request.op === 'set' ? request.path === set.path : isRelated(request.path, set.path);
}

/** Whether one path is in the other's subtree. A sequential create's path may end in a slash. */
function isRelated(requestPath: string, setPath: string): boolean {
  const path = requestPath.replace(/(?<=.)\/$/, '');
  return isInSubtree(path, setPath) || isInSubtree(setPath, path);
}
