/**
 * Time-slices large jobs so that they do not block the event loop. One slice runs per iteration,
 * and the server handles peers and other clients in between. Iterations alternate between starting
 * with the smallest job, so that small jobs do not wait for large ones, and starting with the
 * oldest job, so that no job starves.
 */
import type { Timers } from '../../core/clock.ts';

export interface SlicedJob {
  /** The approximate remaining work: see `WorkUnits`. */
  readonly remaining: number;
  /** True while the job must finish before the next transaction is applied. */
  readonly blocksApply: boolean;
  /** Does about `units` of work. Returns true when the job is done. */
  run(units: number): boolean;
}

/** The cost of each kind of work. One unit, 0.15 µs on a desktop, encodes one child name. */
export const WorkUnits = {
  name: 1,
  /** Building a path from its names. */
  path: 4,
  /** Looking up a znode and encoding its contents. */
  znode: 10,
  watch: 12,
} as const;

export class SlicedWork {
  /** The work budget of one event-loop iteration. */
  readonly unitsPerIteration: number;
  /** Queued and running jobs, oldest first. */
  private readonly jobs = new Set<SlicedJob>();
  private readonly timers: Pick<Timers, 'afterIteration'>;
  private readonly onIdle: () => void;
  private isScheduled = false;
  private startsWithOldest = false;

  constructor(
    timers: Pick<Timers, 'afterIteration'>,
    unitsPerIteration: number,
    onIdle: () => void = () => undefined,
  ) {
    this.timers = timers;
    this.unitsPerIteration = unitsPerIteration;
    this.onIdle = onIdle;
  }

  get length(): number {
    return this.jobs.size;
  }

  add(job: SlicedJob): void {
    this.jobs.add(job);
    this.schedule();
  }

  /** Runs the rest of a job synchronously. */
  finish(job: SlicedJob): void {
    this.jobs.delete(job);
    while (!job.run(Number.POSITIVE_INFINITY));
  }

  /** A transaction is about to be applied: finishes the jobs that must not see its changes. */
  finishBlockingJobs(): void {
    if (this.jobs.size === 0) return;
    for (const job of this.jobs) if (job.blocksApply) this.finish(job);
  }

  private schedule(): void {
    if (this.isScheduled) return;
    this.isScheduled = true;
    this.timers.afterIteration(() => {
      this.isScheduled = false;
      this.runSlice();
    });
  }

  private runSlice(): void {
    let job = this.startsWithOldest ? this.oldest() : this.smallest();
    this.startsWithOldest = !this.startsWithOldest;
    for (let units = this.unitsPerIteration; job !== undefined && units > 0; job = this.oldest()) {
      const size = job.remaining;
      if (!job.run(units)) break;
      this.jobs.delete(job);
      units -= Math.max(1, size);
    }
    if (this.jobs.size > 0) this.schedule();
    else this.onIdle();
  }

  private oldest(): SlicedJob | undefined {
    const [job] = this.jobs;
    return job;
  }

  private smallest(): SlicedJob | undefined {
    let smallest: SlicedJob | undefined;
    for (const job of this.jobs) {
      if (smallest === undefined || job.remaining < smallest.remaining) smallest = job;
    }
    return smallest;
  }
}
