/**
 * Learns which packets make the broker disconnect (too large, not authorized). Every packet in
 * flight at a disconnect becomes a suspect and is resent with nothing else in flight. After
 * `STRIKES_MAX` more disconnects (strikes) it counts as refused. If the same message succeeds
 * without the znode's data, the cause was a size limit, which then applies to all topics. Otherwise
 * the topic is skipped.
 */
import type { Timers } from '../../core/clock.ts';
import type { Log } from '../../core/log-sink.ts';

const STRIKES_MAX = 3;
const SUSPECTS_MAX = 256;
const TOPICS_MAX = 1024;
/** Everything is retried this long after the last refusal, in case the broker was reconfigured. */
const RETRY_AFTER_MS = 10 * 60_000;
const TOO_LARGE =
  'MQTT broker refuses messages of this size; they are published without their data. Raise its ' +
  'limit (mosquitto: max_packet_size, message_size_limit)';

export interface PacketInfo {
  /** The topic of a PUBLISH, or a label for another packet type. */
  readonly topic: string;
  readonly bytes: number;
  /** Whether omitting the znode's data makes the message shorter. */
  readonly canShrink: () => boolean;
}

export class RefusedPackets {
  /** The number of packets identified as refused. */
  count = 0;
  private readonly timers: Timers;
  private readonly log: Log;
  private readonly strikes = new Map<string, number>();
  /** By topic, the smallest refused size; 0 if every size is refused. */
  private readonly refusedBytesByTopic = new Map<string, number>();
  private refusedBytes = Number.POSITIVE_INFINITY;
  /** The largest packet acknowledged since a size was first refused. */
  private acceptedBytes = 0;
  private refusedAtMs = 0;
  private loggedLimitBytes = 0;

  constructor(timers: Timers, log: Log) {
    this.timers = timers;
    this.log = log;
  }

  isRefused({ topic, bytes }: PacketInfo): boolean {
    if (this.refusedBytesByTopic.size === 0 && !this.hasSizeLimit) return false;
    if (this.timers.nowMs() - this.refusedAtMs > RETRY_AFTER_MS) this.reset();
    return (
      bytes >= Math.min(this.refusedBytes, this.refusedBytesByTopic.get(topic) ?? this.refusedBytes)
    );
  }

  /** Whether the packet exceeds the limit that an MQTT 5 broker announced. Logs each limit once. */
  exceedsLimit({ topic, bytes }: PacketInfo, limitBytes: number): boolean {
    if (bytes <= limitBytes) return false;
    this.count += 1;
    if (this.loggedLimitBytes !== limitBytes) this.log.error(TOO_LARGE, { topic, bytes });
    this.loggedLimitBytes = limitBytes;
    return true;
  }

  /** True if the packet must be sent with nothing else in flight. */
  isSuspect(packet: PacketInfo): boolean {
    if (this.hasUntriedSize(packet)) return true;
    return this.strikes.size > 0 && this.strikes.has(keyOf(packet));
  }

  onAcknowledged(packet: PacketInfo): void {
    const { topic, bytes } = packet;
    if (this.strikes.size > 0) this.strikes.delete(keyOf(packet));
    const refusedBytes = this.refusedBytesByTopic.get(topic);
    if (refusedBytes !== undefined && refusedBytes > bytes) {
      this.refusedBytesByTopic.delete(topic);
      this.refusedBytes = Math.min(this.refusedBytes, refusedBytes);
      this.log.error(TOO_LARGE, { topic, bytes: refusedBytes });
    }
    if (this.hasSizeLimit) this.acceptedBytes = Math.max(this.acceptedBytes, bytes);
  }

  /** The connection closed with this packet in flight, possibly among others. */
  markSuspect(packet: PacketInfo): void {
    const key = keyOf(packet);
    if (!this.strikes.has(key)) setBounded(this.strikes, key, 0, SUSPECTS_MAX);
  }

  /** The connection closed with only this suspect in flight. */
  recordStrike(packet: PacketInfo): void {
    const key = keyOf(packet);
    const strikes = (this.strikes.get(key) ?? 0) + 1;
    const canShrink = packet.canShrink();
    // If the broker has a size limit, one strike is enough for a packet above all accepted sizes.
    if (strikes < STRIKES_MAX && !(canShrink && this.hasUntriedSize(packet))) {
      setBounded(this.strikes, key, strikes, SUSPECTS_MAX);
      return;
    }
    const { topic, bytes } = packet;
    this.strikes.delete(key);
    this.count += 1;
    this.refusedAtMs = this.timers.nowMs();
    setBounded(this.refusedBytesByTopic, topic, canShrink ? bytes : 0, TOPICS_MAX);
    if (canShrink) return;
    this.log.error("MQTT broker disconnects on this topic; skipping it. Check the broker's ACL", {
      topic,
    });
  }

  reset(): void {
    this.refusedBytesByTopic.clear();
    this.refusedBytes = Number.POSITIVE_INFINITY;
    this.acceptedBytes = 0;
  }

  private get hasSizeLimit(): boolean {
    return this.refusedBytes !== Number.POSITIVE_INFINITY;
  }

  private hasUntriedSize({ bytes }: PacketInfo): boolean {
    return this.hasSizeLimit && bytes > this.acceptedBytes;
  }
}

/** Identifies a packet that is resent on a later connection. */
function keyOf({ topic, bytes }: PacketInfo): string {
  return `${bytes} ${topic}`;
}

/** Evicts the oldest entry if the map is full. */
function setBounded(map: Map<string, number>, key: string, value: number, sizeMax: number): void {
  map.set(key, value);
  const [oldest = key] = map.keys();
  if (map.size > sizeMax) map.delete(oldest);
}
