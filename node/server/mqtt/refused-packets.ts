/**
 * Learns which packets make the broker disconnect (too large, not authorized, a character that it
 * does not support). Every packet in flight at a disconnect becomes a suspect and is resent with
 * nothing else in flight, if possible in a trial (trial.ts). After `STRIKES_MAX` more disconnects
 * (strikes) it counts as refused. If the same message succeeds without the znode's data, the cause
 * was a size limit, which then applies to all topics. Otherwise the topic is skipped. Each rule
 * lapses, so that one packet tests it again.
 */
import type { Timers } from '../../core/clock.ts';
import type { Log } from '../../core/log-sink.ts';
import { describeCharacters } from './topics.ts';

const STRIKES_MAX = 3;
const SUSPECTS_MAX = 256;
const TOPICS_MAX = 1024;
/** A rule lapses after this long, in case the broker was reconfigured. */
const RETRY_AFTER_MS = 5 * 60_000;
/** `problem` reports a skipped message for this long. */
const REPORT_MS = 10 * 60_000;
/** Some brokers map topics to names of their own, in which punctuation has a meaning. */
const PUNCTUATION = /[^\w/\-\u0080-\uffff]/g;
const TOO_LARGE =
  'MQTT broker refuses messages of this size; they are published without their data. Raise its ' +
  'limit (mosquitto: max_packet_size, message_size_limit)';
const TOPIC_REFUSED = 'the broker disconnects on some topics, so they are skipped; check its ACL';

/** Precedes the filter in the `topic` of a subscription. */
export const SUBSCRIPTION = 'subscription to ';

export interface PacketInfo {
  /** The topic of a PUBLISH, or a label for another packet type. */
  readonly topic: string;
  readonly bytes: number;
  /** Whether omitting the znode's data makes the message shorter. */
  readonly canShrink: () => boolean;
}

interface Rule {
  /** The smallest refused size; 0 if every size is refused. */
  readonly bytes: number;
  untilMs: number;
}

export class RefusedPackets {
  /** The number of packets identified as refused. */
  count = 0;
  private readonly timers: Timers;
  private readonly log: Log;
  private readonly strikes = new Map<string, number>();
  private readonly topicRules = new Map<string, Rule>();
  private readonly characterRules = new Map<string, Rule>();
  private readonly acceptedCharacters = new Set<string>();
  /** Refused topics and their parents, until the broker accepts a child. ACLs cover subtrees. */
  private readonly suspectParents = new Map<string, true>();
  private sizeRule: Rule | undefined;
  /** The largest packet acknowledged since a size was first refused. */
  private acceptedBytes = 0;
  private loggedLimitBytes = 0;
  private skipped = { atMs: Number.NEGATIVE_INFINITY, isForCharacter: false };

  constructor(timers: Timers, log: Log) {
    this.timers = timers;
    this.log = log;
  }

  /** Why a message was recently skipped, or ''. Never names a topic. */
  get problem(): string {
    const { atMs, isForCharacter } = this.skipped;
    if (this.timers.nowMs() - atMs > REPORT_MS) return '';
    const characters = [...this.characterRules.keys()];
    const cause = isForCharacter ? explainCharacters(characters) : TOPIC_REFUSED;
    return `${cause} (reported until ten minutes after the last skipped message)`;
  }

  isRefused(packet: PacketInfo): boolean {
    if (!this.hasRules) return false;
    const nowMs = this.timers.nowMs();
    return this.rulesFor(packet).some(({ untilMs }) => nowMs < untilMs);
  }

  onSkipped({ topic }: PacketInfo): void {
    const isForCharacter = punctuationOf(topic).some((it) => this.characterRules.has(it));
    this.skipped = { atMs: this.timers.nowMs(), isForCharacter };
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
    if (this.strikes.size > 0 && this.strikes.has(keyOf(packet))) return true;
    if (!this.hasRules) return false;
    // A broker that refuses one character is likely to refuse others.
    const mayHaveOther =
      this.characterRules.size > 0 && this.untriedCharacter(packet) !== undefined;
    return mayHaveOther || this.resemblesRefused(packet);
  }

  /** Whether more speaks against a suspect than one disconnect, which may have been an outage. */
  needsTrial(packet: PacketInfo): boolean {
    return this.hasRules || (this.strikes.get(keyOf(packet)) ?? 0) > 0;
  }

  /** A character of the topic that has had no trial, or whose rule has lapsed. */
  untriedCharacter({ topic }: PacketInfo): string | undefined {
    return punctuationOf(topic).find((it) => !this.acceptedCharacters.has(it));
  }

  /** Returns true if the character was refused before. */
  onCharacterAccepted(character: string): boolean {
    this.acceptedCharacters.add(character);
    return this.lift(this.characterRules, character);
  }

  onCharacterRefused(character: string, { topic }: PacketInfo): void {
    const isNew = !this.characterRules.has(character);
    this.characterRules.set(character, this.newRule(0));
    if (isNew) this.log.error(`MQTT bridge: ${explainCharacters([character])}`, { topic });
  }

  /** Returns true if messages of this topic were skipped before. */
  onAcknowledged(packet: PacketInfo): boolean {
    const { topic, bytes } = packet;
    if (this.strikes.size > 0) this.strikes.delete(keyOf(packet));
    if (!this.hasRules) return false;
    this.suspectParents.delete(parentOf(topic));
    const rule = this.topicRules.get(topic);
    if (bytes >= (this.sizeRule?.bytes ?? Number.POSITIVE_INFINITY)) this.sizeRule = undefined;
    if (rule !== undefined && rule.bytes > bytes) {
      if (rule.bytes < (this.sizeRule?.bytes ?? Number.POSITIVE_INFINITY)) this.sizeRule = rule;
      this.log.error(TOO_LARGE, { topic, bytes: rule.bytes });
    }
    this.acceptedBytes = this.sizeRule === undefined ? 0 : Math.max(this.acceptedBytes, bytes);
    if (rule?.bytes === 0) return this.lift(this.topicRules, topic);
    this.topicRules.delete(topic);
    return false;
  }

  /** The connection closed with this packet in flight, possibly among others. */
  markSuspect(packet: PacketInfo): void {
    const key = keyOf(packet);
    if (!this.strikes.has(key)) setBounded(this.strikes, key, 0, SUSPECTS_MAX);
  }

  /** A connection closed with only this suspect in flight. */
  recordStrike(packet: PacketInfo): void {
    const key = keyOf(packet);
    const strikes = (this.strikes.get(key) ?? 0) + 1;
    const canShrink = packet.canShrink();
    const [lapsed] = this.rulesFor(packet);
    const { topic, bytes } = packet;
    // One strike is enough if the packet resembles a refused one.
    const isExplained =
      lapsed !== undefined ||
      this.suspectParents.has(parentOf(topic)) ||
      (canShrink && this.hasUntriedSize(packet));
    if (strikes < STRIKES_MAX && !isExplained) {
      setBounded(this.strikes, key, strikes, SUSPECTS_MAX);
      return;
    }
    this.strikes.delete(key);
    if (lapsed !== undefined) {
      lapsed.untilMs = this.timers.nowMs() + RETRY_AFTER_MS;
      return;
    }
    setBounded(this.topicRules, topic, this.newRule(canShrink ? bytes : 0), TOPICS_MAX);
    if (canShrink) return;
    for (const it of [topic, parentOf(topic)])
      setBounded(this.suspectParents, it, true, TOPICS_MAX);
    this.log.error("MQTT broker disconnects on this topic; skipping it. Check the broker's ACL", {
      topic,
    });
  }

  /** Makes every rule lapse, because the broker may have other limits now. */
  doubt(): void {
    const rules = [this.sizeRule, ...this.topicRules.values(), ...this.characterRules.values()];
    for (const rule of rules) if (rule !== undefined) rule.untilMs = Number.NEGATIVE_INFINITY;
    this.acceptedCharacters.clear();
    this.acceptedBytes = 0;
  }

  /** Forgets every rule, because an outage has caused the disconnects. */
  reset(): void {
    this.doubt();
    for (const map of [this.topicRules, this.characterRules, this.suspectParents]) map.clear();
    this.sizeRule = undefined;
    this.skipped.atMs = Number.NEGATIVE_INFINITY;
  }

  private get hasRules(): boolean {
    return this.sizeRule !== undefined || this.topicRules.size + this.characterRules.size > 0;
  }

  /** Includes the lapsed rules. */
  private rulesFor({ topic, bytes }: PacketInfo): Rule[] {
    const forCharacters = punctuationOf(topic).map((it) => this.characterRules.get(it));
    const rules = [...forCharacters, this.topicRules.get(topic), this.sizeRule];
    return rules.filter((rule): rule is Rule => rule !== undefined && bytes >= rule.bytes);
  }

  private resemblesRefused(packet: PacketInfo): boolean {
    if (this.suspectParents.has(parentOf(packet.topic))) return true;
    return this.hasUntriedSize(packet) || this.rulesFor(packet).length > 0;
  }

  private hasUntriedSize({ bytes }: PacketInfo): boolean {
    return this.sizeRule !== undefined && bytes > this.acceptedBytes;
  }

  private newRule(bytes: number): Rule {
    this.count += 1;
    return { bytes, untilMs: this.timers.nowMs() + RETRY_AFTER_MS };
  }

  private lift(rules: Map<string, Rule>, key: string): boolean {
    if (!rules.delete(key)) return false;
    this.skipped.atMs = Number.NEGATIVE_INFINITY;
    return true;
  }
}

function explainCharacters(characters: readonly string[]): string {
  return (
    `the broker disconnects on topics that contain ${describeCharacters(characters)}, so they ` +
    'are skipped; rename these znodes, or add them to picket.mqtt.exclude'
  );
}

function punctuationOf(topic: string): string[] {
  if (topic.startsWith(SUBSCRIPTION)) return [];
  return topic.match(PUNCTUATION) ?? [];
}

function parentOf(topic: string): string {
  return topic.slice(0, topic.lastIndexOf('/'));
}

/** Identifies a packet that is resent on a later connection. */
function keyOf({ topic, bytes }: PacketInfo): string {
  return `${bytes} ${topic}`;
}

/** Evicts the oldest entry if the map is full. */
function setBounded<T>(map: Map<string, T>, key: string, value: T, sizeMax: number): void {
  map.set(key, value);
  const [oldest = key] = map.keys();
  if (map.size > sizeMax) map.delete(oldest);
}
