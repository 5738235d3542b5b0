/**
 * The leader's heartbeats: when to ping each learner, and whether a quorum is responding. A
 * ZooKeeper learner is pinged twice per tick. A learner that supports heartbeats is pinged at the
 * leader's own `heartbeatMs` interval, and has a shorter timeout. A learner that announced
 * `earlyHeartbeats` is also pinged during discovery. Observers are relaxed: see ../observers.ts.
 */
import type { ZabContext } from '../context.ts';
import type { Notification } from '../election/vote.ts';
import type { LearnerHandler } from './learner-handler.ts';

/** A session lasts at least two ticks, and a confirmation is late after a tenth of it. */
const SOON_TICKS = 1 / 10;

export class LeaderHeartbeat {
  private readonly ctx: ZabContext;
  private nextMs: number;
  /** After a leadership transfer, followers have until this time to connect. */
  private graceEndMs = Number.NEGATIVE_INFINITY;
  private readonly responsive = new Set<number>();
  /** When the timeouts of all learners were last reset because this process had stalled. */
  private lastStallMs = Number.NEGATIVE_INFINITY;
  private readonly electedMs: number;
  /** Voters that have been LOOKING since this peer was elected, and have not connected. */
  private readonly looking = new Set<number>();

  constructor(ctx: ZabContext) {
    this.ctx = ctx;
    this.electedMs = ctx.nowMs;
    this.nextMs = ctx.nowMs + this.maxIntervalMs;
  }

  get deadlineMs(): number {
    return this.nextMs;
  }

  get isDue(): boolean {
    return this.ctx.nowMs >= this.nextMs;
  }

  /** Starts a grace period: after a transfer, this peer leads before its followers connect. */
  awaitFollowers(): void {
    const { nowMs, heartbeats, config } = this.ctx;
    this.graceEndMs = nowMs + (heartbeats.raised?.timeoutMs ?? config.heartbeatLimitMs);
  }

  heardFrom(handler: LearnerHandler, isPing: boolean): void {
    const { sid, lastReceivedMs, upToDateAtMs, heartbeatMs } = handler;
    if (handler.isCounted && heartbeatMs > 0)
      this.ctx.heartbeats.recordGap(sid, lastReceivedMs, upToDateAtMs, this.intervalMs(handler));
    handler.touch(this.ctx.nowMs, isPing);
  }

  /** Call when this leader gives up for lack of a quorum. */
  suspectSilent(handlers: Iterable<LearnerHandler>): void {
    for (const it of handlers) {
      if (it.isCounted && !this.isResponsive(it))
        this.ctx.heartbeats.suspect(it.sid, it.boot, it.lastReceivedMs);
    }
  }

  /** A new learner may need a ping before the next scheduled heartbeat. */
  learnerConnected(handler: LearnerHandler): void {
    this.looking.delete(handler.sid);
    this.nextMs = Math.min(this.nextMs, this.ctx.nowMs + this.intervalMs(handler));
  }

  /** Brings the next pings forward for voters without heartbeats, whose interval is half a tick. */
  pingVotersSoon(handlers: Iterable<LearnerHandler>): void {
    const { nowMs, config } = this.ctx;
    const dueMs = nowMs + Math.max(config.heartbeatMs, config.tickTimeMs * SOON_TICKS);
    for (const handler of handlers) {
      if (!handler.isCounted || handler.nextPingMs <= dueMs) continue;
      handler.nextPingMs = dueMs;
      this.nextMs = Math.min(this.nextMs, dueMs);
    }
  }

  /** Records a peer that is LOOKING while this leader is not serving yet. */
  recordLooking(sid: number, { electionEpoch }: Notification): void {
    const { config } = this.ctx;
    // Ignore round 0: its sender only asks who leads (leader-probe.ts) and would not vote.
    if (config.heartbeatMs === 0 || electionEpoch === 0) return;
    if (!config.verifier.isParticipant(sid)) return;
    this.looking.add(sid);
    this.checkSoon();
  }

  /**
   * Whether this leader, not serving yet, is waiting for unresponsive followers while other voters
   * are LOOKING. A LOOKING voter joins an elected leader only if a quorum confirms that leader, so
   * those voters are stuck until a new election. If no voter is LOOKING, a new election would not
   * help, so the leader keeps waiting, for example for a follower that is loading a large snapshot.
   */
  blocksElection(handlers: Iterable<LearnerHandler>): boolean {
    const { config, heartbeats, nowMs } = this.ctx;
    if (this.looking.size === 0) return false;
    this.checkSoon();
    if (nowMs - this.electedMs <= heartbeats.timeoutMs()) return false;
    const possibleSupporters = new Set([config.sid]);
    for (const sid of config.verifier.participants) {
      if (heartbeats.intervalOf(sid) === 0 && !this.looking.has(sid)) possibleSupporters.add(sid);
    }
    for (const handler of handlers) {
      if (!handler.hasEarlyHeartbeats || this.isResponsive(handler))
        possibleSupporters.add(handler.sid);
    }
    return !config.verifier.containsQuorum(possibleSupporters);
  }

  /** Relaxes the observers if the next leader will announce itself, and otherwise ends that. */
  relaxObservers(handlers: ReadonlyMap<number, LearnerHandler>): void {
    const { config, nowMs } = this.ctx;
    let willAnnounce = config.heartbeatMs > 0;
    for (const { sid, announcesLeader } of handlers.values())
      if (!announcesLeader && config.verifier.isParticipant(sid)) willAnnounce = false;
    for (const handler of handlers.values()) {
      const { sid, link, claimsObserver, isUpToDate, announcesLeader, heartbeatMs } = handler;
      if (!claimsObserver || !isUpToDate || !announcesLeader || heartbeatMs === 0) continue;
      // The next leader does not know an unlisted observer.
      const isRelaxed = willAnnounce && config.verifier.observers.has(sid);
      const wantedMs = handler.neverVotes ? Number.POSITIVE_INFINITY : config.heartbeatMs;
      const intervalMs = isRelaxed ? Math.ceil(Math.min(wantedMs, this.maxIntervalMs)) : 0;
      if (intervalMs === handler.relaxedMs) continue;
      // A shorter timeout must not count the time since the last slow ping.
      if (this.isResponsive(handler)) handler.lastReceivedMs = nowMs;
      handler.relaxedMs = intervalMs;
      handler.nextPingMs = nowMs;
      this.ctx.send(link, { type: 'relax', intervalMs });
    }
  }

  /** Sends a ping with `zxid` to each learner that is due one. */
  sendPings(handlers: Iterable<LearnerHandler>, zxid: number): void {
    const { nowMs, pausedMs, config } = this.ctx;
    // Restart the learners' timeouts if this process stalled: it read nothing, so their silence is
    // not evidence of failure. The learners also need a full timeout: whatever stalled the leader,
    // such as a large transaction, will soon stall them for the same length of time.
    if (pausedMs > config.heartbeatLimitMs / 2) this.lastStallMs = nowMs;
    this.nextMs = nowMs + this.maxIntervalMs;
    for (const handler of handlers) {
      if (!handler.isForwarding && !handler.hasEarlyHeartbeats) continue;
      if (handler.timeoutVersion < this.ctx.heartbeats.version) this.sendTimeout(handler);
      if (nowMs >= handler.nextPingMs) {
        handler.nextPingMs = nowMs + this.intervalMs(handler);
        this.ctx.send(handler.link, { type: 'ping', zxid, sessions: [] });
      }
      this.nextMs = Math.min(this.nextMs, handler.nextPingMs);
      // Check the quorum as soon as this learner times out, not only at the following ping.
      const timedOutMs = this.responsiveUntilMs(handler) + 1;
      if (handler.isCounted && timedOutMs > nowMs) this.nextMs = Math.min(this.nextMs, timedOutMs);
    }
  }

  /** The reason to close the link to a learner, or null. */
  findFault(handler: LearnerHandler): string | null {
    const { nowMs, syncLimitMs, initLimitMs } = this.ctx;
    const silenceMs = nowMs - handler.lastProgressMs;
    const isSynced = handler.phase === 'synced';
    if (silenceMs > (isSynced ? syncLimitMs : initLimitMs)) {
      const isAlive = handler.lastReceivedMs > handler.lastProgressMs && this.isResponsive(handler);
      return `no ${isAlive ? 'progress' : 'response'} for ${Math.round(silenceMs)} ms`;
    }
    return null;
  }

  /** Like `findFault`, but only for a learner that the quorum does not need. */
  findUnansweredPing(handler: LearnerHandler): string | null {
    const { nowMs, syncLimitMs } = this.ctx;
    // A ping waits behind the proposals on a slow link.
    if (nowMs - handler.advancedAtMs < syncLimitMs) return null;
    if (handler.pingedRound > handler.answeredRound && nowMs - handler.pingedAtMs > syncLimitMs) {
      return 'a ping was not answered within syncLimit';
    }
    return null;
  }

  /** Whether the leader and its responsive learners form a quorum. */
  hasQuorum(handlers: Iterable<LearnerHandler>): boolean {
    const { config } = this.ctx;
    if (this.ctx.nowMs < this.graceEndMs) return true;
    this.responsive.clear();
    this.responsive.add(config.sid);
    for (const handler of handlers) {
      if (handler.isCounted && this.isResponsive(handler)) this.responsive.add(handler.sid);
    }
    return config.verifier.containsQuorum(this.responsive);
  }

  /**
   * Whether the learner has shown no sign of life since this process stalled. What is read just
   * after a stall does not count, because it may have arrived at its start.
   */
  isUnheardSinceStall(handler: LearnerHandler): boolean {
    return handler.lastReceivedMs < this.lastStallMs + this.intervalMs(handler);
  }

  /** Whether the learner responded recently, not counting stalls of this process. */
  isResponsive(handler: LearnerHandler): boolean {
    return this.ctx.nowMs <= this.responsiveUntilMs(handler);
  }

  private sendTimeout(handler: LearnerHandler): void {
    const { version, raised: timeout } = this.ctx.heartbeats;
    handler.timeoutVersion = version;
    if (timeout !== null) this.ctx.send(handler.link, { type: 'timeout', timeout });
  }

  private responsiveUntilMs(handler: LearnerHandler): number {
    return Math.max(handler.lastReceivedMs, this.lastStallMs) + this.limitMs(handler);
  }

  private checkSoon(): void {
    this.nextMs = Math.min(this.nextMs, this.ctx.nowMs + this.ctx.config.heartbeatMs);
  }

  private get maxIntervalMs(): number {
    return this.ctx.config.tickTimeMs / 2;
  }

  private intervalMs({ heartbeatMs, relaxedMs }: LearnerHandler): number {
    if (relaxedMs > 0) return Math.min(relaxedMs, this.maxIntervalMs);
    const configuredMs = this.ctx.config.heartbeatMs;
    return configuredMs === 0 || heartbeatMs === 0
      ? this.maxIntervalMs
      : Math.min(configuredMs, this.maxIntervalMs);
  }

  private limitMs({ heartbeatMs, relaxedMs }: LearnerHandler): number {
    const { syncLimitMs, config } = this.ctx;
    if (config.heartbeatMs === 0 || heartbeatMs === 0) return syncLimitMs;
    return this.ctx.heartbeats.timeoutMs(relaxedMs || config.heartbeatMs);
  }
}
