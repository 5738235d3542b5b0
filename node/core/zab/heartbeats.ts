/**
 * Tracks which peers start sending heartbeats right after an election, and computes their timeouts.
 * A vote carries its sender's heartbeat interval. ZooKeeper servers and earlier Picket versions
 * send no interval, so their timeout is initLimit.
 */
import type { Notification } from './election/vote.ts';
import type { QuorumVerifier } from './quorum-verifier.ts';

export interface HeartbeatConfig {
  readonly verifier: QuorumVerifier;
  readonly tickTimeMs: number;
  readonly initLimitTicks: number;
  readonly syncLimitTicks: number;
  /** Interval of a leader's pings to Picket learners. 0 means twice per tick, as in ZooKeeper. */
  readonly heartbeatMs: number;
  /** Timeout between a leader and a learner that exchange heartbeats. */
  readonly heartbeatLimitMs: number;
}

type Limits = Pick<HeartbeatConfig, 'heartbeatLimitMs' | 'syncLimitTicks' | 'tickTimeMs'>;

/** A peer may always miss this many heartbeats, regardless of the configured timeout. */
export const MISSED_HEARTBEATS_MAX = 4;

/** The timeout for a peer that sends a heartbeat every `intervalMs`. */
export function heartbeatTimeoutMs(config: Limits, intervalMs: number): number {
  return Math.min(
    config.syncLimitTicks * config.tickTimeMs,
    Math.max(config.heartbeatLimitMs, MISSED_HEARTBEATS_MAX * intervalMs),
  );
}

export class Heartbeats {
  private readonly config: HeartbeatConfig;
  private readonly intervals = new Map<number, number>();
  /** How often each leader has timed out since this peer last served. */
  private readonly timeouts = new Map<number, number>();

  constructor(config: HeartbeatConfig) {
    this.config = config;
  }

  recordVote(from: number, { heartbeatMs = 0 }: Notification): void {
    if (this.config.verifier.isParticipant(from)) this.intervals.set(from, heartbeatMs);
  }

  /**
   * The heartbeat interval of peer `sid`; 0 if it sends no heartbeats until it serves. A candidate
   * known only from other peers' votes is assumed to send them, so that the short timeout applies
   * if it is dead.
   */
  intervalOf(sid: number): number {
    const { heartbeatMs } = this.config;
    return heartbeatMs === 0 ? 0 : (this.intervals.get(sid) ?? heartbeatMs);
  }

  /**
   * The timeout for `leader` while this peer joins it. It doubles after each timeout, so a join
   * eventually succeeds even if the leader stalls at the same step of every synchronization.
   */
  joinTimeoutMs(leader: number, intervalMs: number): number {
    const initLimitMs = this.config.initLimitTicks * this.config.tickTimeMs;
    if (intervalMs === 0 || this.config.heartbeatMs === 0) return initLimitMs;
    const factor = 2 ** (this.timeouts.get(leader) ?? 0);
    return Math.min(initLimitMs, factor * heartbeatTimeoutMs(this.config, intervalMs));
  }

  recordTimeout(leader: number): void {
    this.timeouts.set(leader, (this.timeouts.get(leader) ?? 0) + 1);
  }

  resetTimeouts(): void {
    this.timeouts.clear();
  }
}
