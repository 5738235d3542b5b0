/** Runs plans in worker processes and reports each verdict as it arrives. */
import { type ChildProcess, fork } from 'node:child_process';
import { fileURLToPath } from 'node:url';
import type { Plan } from '../plan.ts';
import type { Verdict } from './verdict.ts';
import type { Job } from './worker.ts';

const OWN_WORKER = fileURLToPath(new URL('worker.js', import.meta.url));

/** Detects a livelock. On a busy machine, the heaviest plans take two minutes. */
const RUN_MS_MAX = 600_000;

export interface PoolOptions {
  readonly workers: number;
  /** Path of the compiled worker, for example from another build. */
  readonly worker?: string;
  /** Trace lines to keep per run. */
  readonly linesMax: number;
}

export class WorkerPool {
  private readonly options: PoolOptions;
  private readonly children = new Set<ChildProcess>();

  constructor(options: PoolOptions) {
    this.options = options;
  }

  /** Runs plans until `next` returns null; resolves after the last call to `done`. */
  async run(next: () => Plan | null, done: (plan: Plan, verdict: Verdict) => void): Promise<void> {
    const { workers } = this.options;
    await Promise.all(Array.from({ length: workers }, () => this.work(next, done)));
  }

  close(): void {
    for (const child of this.children) child.kill('SIGKILL');
    this.children.clear();
  }

  private async work(
    next: () => Plan | null,
    done: (plan: Plan, verdict: Verdict) => void,
  ): Promise<void> {
    const child = this.spawn();
    try {
      for (let plan = next(); plan !== null; plan = next()) {
        done(plan, await runJob(child, { plan, linesMax: this.options.linesMax }));
      }
    } finally {
      child.kill('SIGKILL');
      this.children.delete(child);
    }
  }

  private spawn(): ChildProcess {
    const child = fork(this.options.worker ?? OWN_WORKER);
    this.children.add(child);
    return child;
  }
}

function runJob(child: ChildProcess, job: Job): Promise<Verdict> {
  return new Promise((resolve, reject) => {
    const fail = (problem: string): void => {
      cleanUp();
      reject(new Error(`the worker ${problem} in seed ${job.plan.seed}`));
    };
    const onExit = (code: number | null, signal: string | null): void => {
      fail(`exited with ${code ?? signal}`);
    };
    const onMessage = (verdict: Verdict): void => {
      cleanUp();
      resolve(verdict);
    };
    const timer = setTimeout(() => fail(`ran for ${RUN_MS_MAX} ms`), RUN_MS_MAX);
    const cleanUp = (): void => {
      clearTimeout(timer);
      child.off('exit', onExit);
      child.off('message', onMessage);
    };
    child.once('exit', onExit);
    child.once('message', onMessage);
    child.send(job);
  });
}
