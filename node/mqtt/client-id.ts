/**
 * The MQTT client id of a peer: topic and sid, which a broker's ACL may rely on. A broker closes a
 * connection when another arrives with the same id, and MQTT 3.1.1 gives no reason. So the id gets
 * a random suffix when connections keep being closed although the broker accepts each new one.
 */
import { randomBytes } from 'node:crypto';
import type { Timers } from '../core/clock.ts';
import type { Log } from '../core/log-sink.ts';
import type { BridgeLimits } from './limits.ts';

const LOSSES_MAX = 3;

export class ClientId {
  private readonly usual: string;
  private readonly timers: Timers;
  private readonly limits: BridgeLimits;
  private readonly log: Log;
  private suffix = '';
  private losses = 0;
  private lostAtMs = 0;

  constructor(base: string, sid: number, timers: Timers, limits: BridgeLimits, log: Log) {
    this.usual = `${base.replaceAll('/', '-')}-${sid}`;
    this.timers = timers;
    this.limits = limits;
    this.log = log;
  }

  get text(): string {
    return this.usual + this.suffix;
  }

  makeUnique(): void {
    this.suffix ||= `-${randomBytes(3).toString('hex')}`;
  }

  makeUsual(): void {
    this.suffix = '';
    this.losses = 0;
  }

  /** A connection has ended; `isExplained` when another client is not the likely cause. */
  lost(isExplained: boolean): void {
    const nowMs = this.timers.nowMs();
    // Another peer with this id would have been back sooner.
    if (nowMs - this.lostAtMs > 2 * this.limits.backoffMaxMs) this.losses = 0;
    this.lostAtMs = nowMs;
    this.losses = isExplained ? 0 : this.losses + 1;
    if (this.losses < LOSSES_MAX || this.suffix !== '') return;
    this.makeUnique();
    this.log.warn('MQTT bridge: another client seems to use the client id; it is changed', {
      from: this.usual,
      to: this.text,
    });
  }
}
