/**
 * The timeouts between peers, which outlast elections. This file collects the evidence for
 * adaptive-timeout.ts, and tracks which peers start sending heartbeats right after an election. A
 * vote carries its sender's heartbeat interval. ZooKeeper servers send no interval, so their
 * timeout is initLimit.
 */
import { AdaptiveTimeout, type RaisedTimeout } from './adaptive-timeout.ts';
import type { Notification } from './election/vote.ts';
import type { QuorumVerifier } from './quorum-verifier.ts';

export interface HeartbeatConfig {
  readonly sid: number;
  readonly verifier: QuorumVerifier;
  readonly tickTimeMs: number;
  readonly initLimitTicks: number;
  readonly syncLimitTicks: number;
  /** Interval of a leader's pings to Picket learners. 0 means twice per tick, as in ZooKeeper. */
  readonly heartbeatMs: number;
  /** Timeout between a leader and a learner that exchange heartbeats. */
  readonly heartbeatLimitMs: number;
  /** The timeout may grow from `heartbeatLimitMs`: see adaptive-timeout.ts. */
  readonly isTimeoutAdaptive: boolean;
}

/** The heartbeat timeout in force, and why it has that value. */
export interface TimeoutStatus {
  readonly timeoutMs: number;
  readonly reason: string;
}

interface HeartbeatContext {
  readonly config: HeartbeatConfig;
  readonly nowMs: number;
  log(level: 'info', text: string): void;
}

type Limits = Pick<HeartbeatConfig, 'heartbeatLimitMs' | 'syncLimitTicks' | 'tickTimeMs'>;

/** A peer may always miss this many heartbeats, regardless of the configured timeout. */
export const MISSED_HEARTBEATS_MAX = 4;

/** The shortest timeout for a peer that sends a heartbeat every `intervalMs`. */
export function heartbeatTimeoutMs(config: Limits, intervalMs: number): number {
  return Math.min(
    config.syncLimitTicks * config.tickTimeMs,
    Math.max(config.heartbeatLimitMs, MISSED_HEARTBEATS_MAX * intervalMs),
  );
}

export class Heartbeats {
  private readonly ctx: HeartbeatContext;
  private readonly config: HeartbeatConfig;
  private readonly adaptive: AdaptiveTimeout;
  private readonly intervals = new Map<number, number>();
  /** How often each leader has timed out since this peer last served. */
  private readonly timeouts = new Map<number, number>();
  /** Peers that have timed out: their incarnation, and when they were last heard. */
  private readonly suspects = new Map<number, { boot: string; sinceMs: number }>();
  private lateDial: { attempt: number; leader: number; sinceMs: number } | null = null;
  private loggedVersion = 0;

  constructor(ctx: HeartbeatContext) {
    const { config } = ctx;
    this.ctx = ctx;
    this.config = config;
    const minMs = heartbeatTimeoutMs(config, config.heartbeatMs);
    const maxMs = config.isTimeoutAdaptive ? config.syncLimitTicks * config.tickTimeMs : minMs;
    this.adaptive = new AdaptiveTimeout({ intervalMs: config.heartbeatMs, minMs, maxMs });
  }

  /** The timeout for a peer that sends a heartbeat every `intervalMs`. */
  timeoutMs(intervalMs = this.config.heartbeatMs): number {
    const minMs = heartbeatTimeoutMs(this.config, intervalMs);
    return this.version === 0 ? minMs : Math.max(minMs, this.adaptive.timeoutMs(this.ctx.nowMs));
  }

  /** Changes whenever the timeout grows. */
  get version(): number {
    return this.adaptive.version;
  }

  /** What to tell other peers; null while the timeout is at its minimum. */
  get raised(): RaisedTimeout | null {
    return this.adaptive.raised(this.ctx.nowMs);
  }

  /** `hasHeartbeats` is false for the learner of a leader that sends none. */
  status(hasHeartbeats: boolean): TimeoutStatus {
    const { config, raised } = this;
    if (config.heartbeatMs === 0 || !hasHeartbeats) {
      const cause = config.heartbeatMs === 0 ? 'heartbeats are off' : 'the leader sends none';
      const timeoutMs = config.syncLimitTicks * config.tickTimeMs;
      return { timeoutMs, reason: `syncLimit, because ${cause}` };
    }
    const timeoutMs = this.timeoutMs();
    if (!config.isTimeoutAdaptive) return { timeoutMs, reason: 'set by picket.heartbeat.limitMs' };
    if (raised === null) return { timeoutMs, reason: 'the minimum; no recent delays' };
    const age = `${Math.round(raised.agoMs / 1000)} s ago`;
    return { timeoutMs, reason: `raised ${age}, because ${describeSilence(raised)}` };
  }

  /**
   * Call when a peer is heard on a link that has served since `servingSinceMs`. Its first moments
   * do not count, because a peer is busy with catching up after every crash.
   */
  recordGap(from: number, sinceMs: number, servingSinceMs: number, intervalMs: number): void {
    if (this.ctx.nowMs - sinceMs < 2 * intervalMs || intervalMs === 0) return;
    if (sinceMs >= servingSinceMs + this.config.heartbeatLimitMs)
      this.recordSilence(from, sinceMs, intervalMs);
  }

  /** A peer has timed out. That was a false alarm if the same incarnation votes again. */
  suspect(sid: number, boot: string | null, sinceMs: number): void {
    if (boot !== null) this.suspects.set(sid, { boot, sinceMs });
  }

  /** A dial has timed out. That was a false alarm if it still succeeds. */
  suspectDial(attempt: number, leader: number, sinceMs: number): void {
    this.lateDial = { attempt, leader, sinceMs };
  }

  recordConnection(attempt: number): void {
    const { lateDial } = this;
    if (lateDial?.attempt === attempt) this.recordSilence(lateDial.leader, lateDial.sinceMs);
  }

  recordVote(from: number, { heartbeatMs = 0, boot, timeout }: Notification): void {
    if (!this.config.verifier.isParticipant(from)) return;
    this.intervals.set(from, heartbeatMs);
    const suspect = this.suspects.get(from);
    this.suspects.delete(from);
    if (suspect !== undefined && suspect.boot === boot) this.recordSilence(from, suspect.sinceMs);
    if (timeout !== undefined) this.adopt(timeout);
  }

  /** Call with a voter's timeout. An observer on a weak link must not slow down failovers. */
  adopt(timeout: RaisedTimeout): void {
    this.adaptive.adopt(this.ctx.nowMs, timeout);
    this.logRaise();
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
    const doubledMs = factor * heartbeatTimeoutMs(this.config, intervalMs);
    return Math.min(initLimitMs, Math.max(doubledMs, this.timeoutMs(intervalMs)));
  }

  recordTimeout(leader: number): void {
    this.timeouts.set(leader, (this.timeouts.get(leader) ?? 0) + 1);
  }

  resetTimeouts(): void {
    this.timeouts.clear();
  }

  private recordSilence(from: number, sinceMs: number, intervalMs?: number): void {
    const { nowMs } = this.ctx;
    const silence = { from, to: this.config.sid, silenceMs: nowMs - sinceMs };
    this.adaptive.record(nowMs, silence, intervalMs);
    this.logRaise();
  }

  private logRaise(): void {
    const raised = this.version === this.loggedVersion ? null : this.raised;
    this.loggedVersion = this.version;
    if (raised === null) return;
    const text = `raised the heartbeat timeout to ${raised.timeoutMs} ms`;
    this.ctx.log('info', `${text}: ${describeSilence(raised)}`);
  }
}

/** The observer may have been paused itself, so this blames neither. */
function describeSilence({ from, to, silenceMs }: RaisedTimeout): string {
  const servers = `servers ${Math.min(from, to)} and ${Math.max(from, to)}`;
  return `${servers} had no contact for ${silenceMs} ms`;
}
