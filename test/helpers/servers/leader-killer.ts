/**
 * Repeatedly kills an ensemble's leader during a test. Each round waits for a leader, kills it,
 * waits for a new one, restarts the killed server and waits until it has rejoined. Rounds start
 * `intervalMs` apart but never overlap, so a majority is always up. If a round times out,
 * `awaitKills` and `stop` reject.
 */

import { until, withTimeout } from '../system/processes.ts';
import { awaitLeader, type Ensemble } from './ensemble.ts';

const REJOIN_TIMEOUT_MS = 60_000;

export interface LeaderKillerOptions {
  /** Interval between kills, and delay before the first. */
  readonly intervalMs: number;
  /** Number of kills; unlimited by default. */
  readonly count?: number;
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

  /** Number of completed rounds. */
  get kills(): number {
    return this.victims.length;
  }

  /** The sids of the killed leaders, in order. */
  get killedSids(): readonly number[] {
    return this.victims;
  }

  /** Resolves when `count` rounds are complete. */
  async awaitKills(count: number, timeoutMs: number): Promise<void> {
    await until(`${count} killed leaders to follow again`, timeoutMs, () => {
      if (this.failure !== undefined) throw this.failure;
      return this.kills >= count;
    });
  }

  /** Stops after the current round, with every server serving. */
  async stop(): Promise<void> {
    this.stopping.abort();
    const timeoutMs = 3 * REJOIN_TIMEOUT_MS;
    await withTimeout(timeoutMs, 'the last round of the leader killer', this.finished);
    if (this.failure !== undefined) throw this.failure;
  }

  private async kill(): Promise<void> {
    const { intervalMs, count = Number.POSITIVE_INFINITY } = this.options;
    let startedMs = Date.now();
    while (this.kills < count && (await this.pause(startedMs + intervalMs - Date.now()))) {
      const victim = await awaitLeader(this.ensemble);
      startedMs = Date.now();
      await this.ensemble.kill(victim, 'SIGKILL');
      await awaitLeader(this.ensemble, victim);
      await this.ensemble.restart(victim);
      await until(`killed server ${victim} to follow`, REJOIN_TIMEOUT_MS, async () => {
        const mode = await this.ensemble.mode(victim);
        return mode === 'follower' || mode === 'leader';
      });
      this.victims.push(victim);
    }
  }

  /** Waits for `durationMs`. Resolves to false if `stop` interrupted the wait. */
  private pause(durationMs: number): Promise<boolean> {
    const { signal } = this.stopping;
    if (signal.aborted) return Promise.resolve(false);
    return new Promise((resolve) => {
      const end = (shouldContinue: boolean): void => {
        clearTimeout(timer);
        signal.removeEventListener('abort', interrupted);
        resolve(shouldContinue);
      };
      const interrupted = (): void => end(false);
      const timer = setTimeout(() => end(true), Math.max(0, durationMs));
      signal.addEventListener('abort', interrupted);
    });
  }
}
