/**
 * Kills the leader of an ensemble again and again while a test works on it. One round: wait until
 * somebody leads, SIGKILL, wait until another leads, start the killed one, wait until it follows.
 * Rounds begin `everyMs` apart, but never before the last one is over, so a majority is always up.
 * A round that does not come about in time fails `killed` and `stop`.
 */

import { until, within } from '../system/processes.ts';
import { awaitLeader, type Ensemble } from './ensemble.ts';

const FOLLOWS_TIMEOUT_MS = 60_000;

export interface LeaderKillerOptions {
  /** From one kill to the next, and from the start to the first one. */
  readonly everyMs: number;
  readonly signal?: NodeJS.Signals;
}

export class LeaderKiller {
  private readonly ensemble: Ensemble;
  private readonly options: LeaderKillerOptions;
  private readonly stopping = new AbortController();
  private readonly finished: Promise<void>;
  private readonly victims: number[] = [];
  private failure: unknown;

  constructor(ensemble: Ensemble, options: LeaderKillerOptions) {
    this.ensemble = ensemble;
    this.options = options;
    this.finished = this.kill().catch((error: unknown) => {
      this.failure = error ?? new Error('unknown');
    });
  }

  /** How many rounds are over: leaders killed and following again. */
  get kills(): number {
    return this.victims.length;
  }

  /** The sids of those leaders, in order. */
  get killedSids(): readonly number[] {
    return this.victims;
  }

  /** Resolves when `count` rounds are over. */
  async killed(count: number, timeoutMs: number): Promise<void> {
    await until(`${count} killed leaders to follow again`, timeoutMs, () => {
      if (this.failure !== undefined) throw this.failure;
      return this.kills >= count;
    });
  }

  /** Ends after the round under way: every server runs and follows or leads. */
  async stop(): Promise<void> {
    this.stopping.abort();
    const timeoutMs = 3 * FOLLOWS_TIMEOUT_MS;
    await within(timeoutMs, 'the last round of the leader killer', this.finished);
    if (this.failure !== undefined) throw this.failure;
  }

  private async kill(): Promise<void> {
    const { everyMs, signal = 'SIGKILL' } = this.options;
    let startedMs = Date.now();
    while (await this.pause(startedMs + everyMs - Date.now())) {
      const victim = await awaitLeader(this.ensemble);
      startedMs = Date.now();
      await this.ensemble.kill(victim, signal);
      await awaitLeader(this.ensemble, victim);
      await this.ensemble.restart(victim);
      await until(`killed server ${victim} to follow`, FOLLOWS_TIMEOUT_MS, async () => {
        const mode = await this.ensemble.mode(victim);
        return mode === 'follower' || mode === 'leader';
      });
      this.victims.push(victim);
    }
  }

  /** False when it was interrupted by `stop`. */
  private pause(forMs: number): Promise<boolean> {
    const { signal } = this.stopping;
    if (signal.aborted) return Promise.resolve(false);
    return new Promise((resolve) => {
      const end = (goOn: boolean): void => {
        clearTimeout(timer);
        signal.removeEventListener('abort', interrupted);
        resolve(goOn);
      };
      const interrupted = (): void => end(false);
      const timer = setTimeout(() => end(true), Math.max(0, forMs));
      signal.addEventListener('abort', interrupted);
    });
  }
}
