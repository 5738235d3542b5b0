/**
 * Learns which packets a broker answers by closing the connection (too long, not authorised). Each
 * packet in flight when a connection ends is a suspect, and travels alone from then on. When it has
 * ended `STRIKES_MAX` more connections, it is refused. If the same message passes without its data,
 * the size was the cause, and holds for all topics; otherwise the topic is skipped.
 */
import type { Timers } from '../core/clock.ts';
import type { Log } from '../core/log-sink.ts';

const STRIKES_MAX = 3;
const SUSPECTS_MAX = 256;
const TOPICS_MAX = 1024;
/** So long after the last refusal all is tried again: the broker's settings may have changed. */
const REMEMBER_MS = 10 * 60_000;

export interface Attempt {
  /** The topic of a PUBLISH, or a name for another packet. */
  readonly topic: string;
  readonly bytes: number;
  /** Whether the message has a shorter form, without its data. */
  readonly canShrink: () => boolean;
}

export class Refusals {
  /** How many packets were found to be refused. */
  count = 0;
  private readonly timers: Timers;
  private readonly log: Log;
  private readonly strikes = new Map<string, number>();
  /** By topic, the smallest size that is refused there; 0 when all are. */
  private readonly topics = new Map<string, number>();
  private refusedBytes = Number.POSITIVE_INFINITY;
  /** The largest packet acknowledged since a size was first refused. */
  private acceptedBytes = 0;
  private refusedAtMs = 0;

  constructor(timers: Timers, log: Log) {
    this.timers = timers;
    this.log = log;
  }

  isRefused({ topic, bytes }: Attempt): boolean {
    if (this.topics.size === 0 && !this.hasSizeLimit) return false;
    if (this.timers.nowMs() - this.refusedAtMs > REMEMBER_MS) this.forget();
    return bytes >= Math.min(this.refusedBytes, this.topics.get(topic) ?? this.refusedBytes);
  }

  /** True when the packet must travel alone. */
  isSuspect(attempt: Attempt): boolean {
    if (this.hasUntriedSize(attempt)) return true;
    return this.strikes.size > 0 && this.strikes.has(keyOf(attempt));
  }

  acknowledged(attempt: Attempt): void {
    const { topic, bytes } = attempt;
    if (this.strikes.size > 0) this.strikes.delete(keyOf(attempt));
    const refusedBytes = this.topics.get(topic);
    if (refusedBytes !== undefined && refusedBytes > bytes) {
      this.topics.delete(topic);
      this.refusedBytes = Math.min(this.refusedBytes, refusedBytes);
      this.log.error(
        'MQTT broker disconnects on messages of this size; they are published without their ' +
          'data. Raise its limit (mosquitto: max_packet_size)',
        { topic, bytes: refusedBytes },
      );
    }
    if (this.hasSizeLimit) this.acceptedBytes = Math.max(this.acceptedBytes, bytes);
  }

  /** The connection has ended with this packet in flight, perhaps among others. */
  suspect(attempt: Attempt): void {
    const key = keyOf(attempt);
    if (!this.strikes.has(key)) setWithin(this.strikes, key, 0, SUSPECTS_MAX);
  }

  /** The connection has ended with only this suspect in flight. */
  strike(attempt: Attempt): void {
    const key = keyOf(attempt);
    const strikes = (this.strikes.get(key) ?? 0) + 1;
    const canShrink = attempt.canShrink();
    // A broker that is known to limit sizes need not prove it three times for each smaller one.
    if (strikes < STRIKES_MAX && !(canShrink && this.hasUntriedSize(attempt))) {
      setWithin(this.strikes, key, strikes, SUSPECTS_MAX);
      return;
    }
    const { topic, bytes } = attempt;
    this.strikes.delete(key);
    this.count += 1;
    this.refusedAtMs = this.timers.nowMs();
    setWithin(this.topics, topic, canShrink ? bytes : 0, TOPICS_MAX);
    if (canShrink) return;
    this.log.error('MQTT broker disconnects on this topic; it is skipped. See its ACL', { topic });
  }

  forget(): void {
    this.topics.clear();
    this.refusedBytes = Number.POSITIVE_INFINITY;
    this.acceptedBytes = 0;
  }

  private get hasSizeLimit(): boolean {
    return this.refusedBytes !== Number.POSITIVE_INFINITY;
  }

  private hasUntriedSize({ bytes }: Attempt): boolean {
    return this.hasSizeLimit && bytes > this.acceptedBytes;
  }
}

/** Recognises a packet when it is sent again on the next connection. */
function keyOf({ topic, bytes }: Attempt): string {
  return `${bytes} ${topic}`;
}

/** The oldest entry makes room. */
function setWithin(map: Map<string, number>, key: string, value: number, sizeMax: number): void {
  map.set(key, value);
  const [oldest = key] = map.keys();
  if (map.size > sizeMax) map.delete(oldest);
}
