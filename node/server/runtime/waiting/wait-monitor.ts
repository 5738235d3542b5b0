/**
 * Monitors a server while it is not serving. It tracks the reason, logs it with backoff, and
 * redials missing peers. Without redialing, the server could keep waiting long after the network
 * has recovered, because votes are resent up to a minute apart.
 */
import type { PeerConfig } from '../../../common/config/peer-config.ts';
import type { Cancel } from '../../../core/clock.ts';
import type { Input } from '../../../core/zab/inputs.ts';
import type { PeerRuntimeOptions } from '../peer-options.ts';
import { explainWait, type WaitingConfig, type WaitingPeer } from './wait-reason.ts';

export interface WaitMonitorOptions extends Pick<PeerRuntimeOptions, 'clock' | 'log'> {
  readonly config: WaitingConfig &
    Pick<PeerConfig, 'maxNotificationIntervalMs' | 'initLimitTicks' | 'tickTimeMs'>;
  readonly peer: WaitingPeer;
  /** What keeps the server out of elections, if anything: its address or its board's health. */
  readonly blockedBy: () => string | null;
  /** Why connections to other servers fail in their TLS or SASL handshake. */
  readonly refusals?: () => readonly string[];
  readonly redial: () => void;
  /** Called after each poll, because `WaitMonitor.reason` may have changed. */
  readonly onPolled: () => void;
}

const POLL_MS = 1000;
/** Most elections finish within this time, so nothing is logged before it. */
const INITIAL_DELAY_MS = 3000;
const REMINDER_MS = 600_000;

export class WaitMonitor {
  private readonly options: WaitMonitorOptions;
  private readonly lastVotes = new Map<number, { readonly zxid: number; readonly atMs: number }>();
  /** Null while the server is serving. */
  private sinceMs: number | null = null;
  private lastLoggedText = '';
  private loggedAtMs = 0;
  /**
   * The delay before a changed reason is logged. It doubles, to limit the log for flapping links.
   */
  private backoffMs = INITIAL_DELAY_MS;
  private nextLogAtMs = 0;
  private cancel: Cancel = () => undefined;

  constructor(options: WaitMonitorOptions) {
    this.options = options;
  }

  get reason(): string | null {
    const { config, clock, peer, blockedBy, refusals } = this.options;
    if (this.sinceMs === null) return null;
    // TCP takes minutes to detect an unplugged cable, so only a recent vote proves a peer is up.
    const voteTimeoutMs =
      config.maxNotificationIntervalMs + config.initLimitTicks * config.tickTimeMs;
    const cutoffMs = Math.max(this.sinceMs - POLL_MS, clock.nowMs() - voteTimeoutMs);
    const recentVotes = [...this.lastVotes].filter(([, { atMs }]) => atMs >= cutoffMs);
    return blockedBy() ?? explainWait(config, peer, new Map(recentVotes), refusals?.());
  }

  onInput(input: Input): void {
    if (input.type === 'notification') {
      const { zxid } = input.notification;
      this.lastVotes.set(input.from, { zxid, atMs: this.options.clock.nowMs() });
    } else if (input.type === 'electionLink' && !input.isUp) this.lastVotes.delete(input.sid);
  }

  /** Call when the server stops serving. Idempotent. */
  start(): void {
    const { clock } = this.options;
    if (this.sinceMs !== null) return;
    this.sinceMs = clock.nowMs();
    this.lastLoggedText = '';
    this.loggedAtMs = this.sinceMs;
    this.backoffMs = INITIAL_DELAY_MS;
    this.nextLogAtMs = this.sinceMs + INITIAL_DELAY_MS;
    this.schedulePoll(this.sinceMs);
  }

  /** Call when the server starts serving. */
  end(): void {
    const { clock, log } = this.options;
    if (this.sinceMs !== null && this.lastLoggedText !== '') {
      log.info(`serving after waiting ${Math.round((clock.nowMs() - this.sinceMs) / 1000)} s`);
    }
    this.stop();
  }

  stop(): void {
    this.cancel();
    this.sinceMs = null;
  }

  private schedulePoll(sinceMs: number): void {
    const { clock, redial, onPolled } = this.options;
    this.cancel = clock.after(POLL_MS, () => {
      this.schedulePoll(sinceMs);
      this.logIfDue();
      if (clock.nowMs() - sinceMs >= INITIAL_DELAY_MS) redial();
      onPolled();
    });
  }

  private logIfDue(): void {
    const { clock, log } = this.options;
    const nowMs = clock.nowMs();
    const text = `not serving: ${this.reason}`;
    const hasChanged = text !== this.lastLoggedText && nowMs >= this.nextLogAtMs;
    if (!hasChanged && nowMs - this.loggedAtMs < REMINDER_MS) return;
    log.warn(text);
    this.lastLoggedText = text;
    this.loggedAtMs = nowMs;
    this.backoffMs = Math.min(2 * this.backoffMs, REMINDER_MS);
    this.nextLogAtMs = nowMs + this.backoffMs;
  }
}
