/**
 * Shares a znode among the clients that update it. The one nearest to the leader wins every race,
 * so the others get a turn only if it rests after a win. Versions tell it how many rivals have
 * written. A rival that never wins can only *knock*: use up zxids, which leaves a gap between the
 * winner's. The size of the gap says how long a rest it needs.
 */
import { delay } from '../../session/environment.ts';
import type { Stat } from '../api.ts';
import { type Deadline, until } from '../deadline.ts';

/** A knock needs this much time and this many lost attempts. Its empty writes share a flush. */
export const KNOCK = { intervalMs: 300, attempts: 3, zxidsMin: 8, zxidsMax: 80, restMsPerZxid: 25 };
/** Any burst of writes looks like a knock, so a winner without rivals rests a third at most. */
const RESTS_PER_KNOCK = 3;
const PATHS_MAX = 1_000;
/** A znode is uncontended after this many wins in a row. */
const STREAK_MAX = 12;
const RIVALS_MAX = 12;
const REST_MS_MAX = 800;

interface Win {
  readonly stat: Stat;
  readonly atMs: number;
  readonly attemptMs: number;
  readonly restMs: number;
  /** The wins since the last sign of a rival. */
  readonly streak: number;
  /** The rest, in attempts, beyond one for each rival. It grows while no rival makes use of it. */
  readonly slack: number;
  /** The zxids that others used between the last two wins. */
  readonly gap: number;
  readonly nextKnockAtMs: number;
}

type OnWin = (stat: Stat, attemptMs: number, hasLost: boolean) => void;

export class UpdateTurns {
  /** The latest win by path, oldest first. */
  private readonly wins = new Map<string, Win>();

  /** Waits for this client's turn. Returns the function that records the successful attempt. */
  async wait(path: string, deadline: Deadline): Promise<OnWin> {
    const { env } = deadline;
    const last = this.wins.get(path);
    const idleMs = env.nowMs() - (last?.atMs ?? Number.NEGATIVE_INFINITY);
    const waitMs = Math.min((last?.restMs ?? 0) - idleMs, (deadline.atMs - env.nowMs()) / 4);
    if (waitMs > 0) await until(deadline, delay(env, waitMs), path);
    return (stat, attemptMs, hasLost) => {
      // A program that pauses between its updates leaves room by itself.
      const before = last !== undefined && idleMs < last.attemptMs / 2 ? last.stat : stat;
      const rivals = Math.max(0, stat.version - before.version - 1);
      const streak = hasLost || rivals > 0 ? 0 : (last?.streak ?? STREAK_MAX) + 1;
      const isContended = streak < STREAK_MAX;
      const slack = isContended ? Math.max(1, (last?.slack ?? 1) + (streak > 0 ? 1 : -0.2)) : 1;
      const turnsMs = (Math.min(rivals, RIVALS_MAX) + slack) * attemptMs * (0.5 + env.random());
      let restMs = isContended ? Math.min(turnsMs, REST_MS_MAX) : 0;
      const atMs = env.nowMs();
      const gap = stat.mzxid - before.mzxid - 1;
      const extraZxids = Math.min(gap - (last?.gap ?? gap), KNOCK.zxidsMax);
      let nextKnockAtMs = last?.nextKnockAtMs ?? atMs;
      if (extraZxids >= KNOCK.zxidsMin - 2 && (isContended || atMs >= nextKnockAtMs)) {
        restMs = Math.max(restMs, extraZxids * KNOCK.restMsPerZxid);
        nextKnockAtMs = atMs + restMs * RESTS_PER_KNOCK;
      }
      this.wins.delete(path);
      this.wins.set(path, { stat, atMs, attemptMs, restMs, streak, slack, gap, nextKnockAtMs });
      if (this.wins.size > PATHS_MAX) this.wins.delete(this.wins.keys().next().value ?? path);
    };
  }
}

/** The rest must fit two attempts, because a winner notices the knock only by its next write. */
export function knockSize(attemptMs: number): number {
  const zxids = Math.ceil((2.5 * attemptMs) / KNOCK.restMsPerZxid);
  return Math.min(Math.max(zxids, KNOCK.zxidsMin), KNOCK.zxidsMax);
}
