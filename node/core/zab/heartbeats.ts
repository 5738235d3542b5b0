/**
 * Which peers send heartbeats from the election on, and how long they may be silent. A vote states
 * its sender's interval. Apache servers and earlier versions state none, and keep initLimit.
 */
import type { ZabConfig } from './context.ts';
import type { Notification } from './election/vote.ts';

type Limits = Pick<ZabConfig, 'heartbeatLimitMs' | 'syncLimitTicks' | 'tickTimeMs'>;

/** So many heartbeats may be missing, whatever the configured limit. */
const MISSED_HEARTBEATS_MAX = 4;

/** How long a peer that sends a heartbeat every `intervalMs` may be silent. */
export function silenceLimitMs(config: Limits, intervalMs: number): number {
  return Math.min(
    config.syncLimitTicks * config.tickTimeMs,
    Math.max(config.heartbeatLimitMs, MISSED_HEARTBEATS_MAX * intervalMs),
  );
}

export class Heartbeats {
  private readonly config: ZabConfig;
  private readonly intervals = new Map<number, number>();
  /** How often each leader has timed out since this peer last served. */
  private readonly timeouts = new Map<number, number>();

  constructor(config: ZabConfig) {
    this.config = config;
  }

  noteVote(from: number, { heartbeatMs = 0 }: Notification): void {
    if (this.config.verifier.isParticipant(from)) this.intervals.set(from, heartbeatMs);
  }

  /**
   * 0: no heartbeats before that peer serves. A candidate known only from the votes of others is
   * assumed to send them, because it may be dead.
   */
  intervalOf(sid: number): number {
    const { heartbeatMs } = this.config;
    return heartbeatMs === 0 ? 0 : (this.intervals.get(sid) ?? heartbeatMs);
  }

  /**
   * How long `leader` may be silent while this peer joins it. The limit doubles with each timeout,
   * so that a leader that stalls at the same step of every synchronisation is joined in the end.
   */
  joinLimitMs(leader: number, intervalMs: number): number {
    const initLimitMs = this.config.initLimitTicks * this.config.tickTimeMs;
    if (intervalMs === 0 || this.config.heartbeatMs === 0) return initLimitMs;
    const factor = 2 ** (this.timeouts.get(leader) ?? 0);
    return Math.min(initLimitMs, factor * silenceLimitMs(this.config, intervalMs));
  }

  timedOut(leader: number): void {
    this.timeouts.set(leader, (this.timeouts.get(leader) ?? 0) + 1);
  }

  served(): void {
    this.timeouts.clear();
  }
}
