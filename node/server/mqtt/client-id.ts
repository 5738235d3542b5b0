/**
 * A server's MQTT client id. It is built from the base topic and the sid, and broker ACLs may rely
 * on that form. A broker closes a connection when another client uses the same id, and MQTT 3.1.1
 * gives no reason. So if the broker repeatedly accepts and then closes connections, a conflict is
 * assumed and the id gets a random suffix.
 */
import { randomBytes } from 'node:crypto';
import type { Timers } from '../../core/clock.ts';
import type { Log } from '../../core/log-sink.ts';
import type { BridgeLimits } from './limits.ts';

const DISCONNECTS_MAX = 3;

export class ClientId {
  private readonly defaultId: string;
  private readonly timers: Timers;
  private readonly limits: BridgeLimits;
  private readonly log: Log;
  private suffix = '';
  private disconnects = 0;
  private disconnectedAtMs = 0;

  constructor(base: string, sid: number, timers: Timers, limits: BridgeLimits, log: Log) {
    this.defaultId = `${base.replaceAll('/', '-')}-${sid}`;
    this.timers = timers;
    this.limits = limits;
    this.log = log;
  }

  get text(): string {
    return this.defaultId + this.suffix;
  }

  makeUnique(): void {
    this.suffix ||= `-${randomBytes(3).toString('hex')}`;
  }

  useDefault(): void {
    this.suffix = '';
    this.disconnects = 0;
  }

  /** Call on disconnect. `hasKnownCause` is true if an id conflict is not the likely cause. */
  onDisconnect(hasKnownCause: boolean): void {
    const nowMs = this.timers.nowMs();
    // Reset the count after a long gap, because an id conflict causes disconnects in quick
    // succession.
    if (nowMs - this.disconnectedAtMs > this.limits.reconnectGraceMs) this.disconnects = 0;
    this.disconnectedAtMs = nowMs;
    this.disconnects = hasKnownCause ? 0 : this.disconnects + 1;
    if (this.disconnects < DISCONNECTS_MAX || this.suffix !== '') return;
    this.makeUnique();
    this.log.warn(
      'MQTT bridge: another client seems to use this client id; switching to a new one',
      {
        from: this.defaultId,
        to: this.text,
      },
    );
  }
}
