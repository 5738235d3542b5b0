/**
 * Sends the MQTT bridge's packets in order, and works around packets that make the broker
 * disconnect. A packet that was in flight at a disconnect (a suspect) is resent with nothing else
 * in flight, and a likely cause only after a trial (trial.ts). An oversized message is sent without
 * its data. A packet that the broker still refuses is skipped and treated as acknowledged, so no
 * packet can block the others for long.
 */
import type { Cancel, Timers } from '../../core/clock.ts';
import type {
  BrokerLink,
  ConnectionLoss,
  MessageProperties,
  OnResponse,
  Payload,
  SubscribeOptions,
} from './broker-link.ts';
import { mayBeCausedByPacket } from './reason-codes.ts';
import { type PacketInfo, type RefusedPackets, SUBSCRIPTION } from './refused-packets.ts';
import { runTrial, type TrialOptions, type TrialResult } from './trial.ts';

/** Skipped packets need no round trip, so this limits them in one event-loop iteration. */
const SKIPPED_MAX = 256;
/** After a trial without a result, suspects use the bridge's own connection for this long. */
const TRIAL_PAUSE_MS = 60_000;

export interface OutboxOptions {
  /** Without it, there are no trials. */
  readonly trial?: TrialOptions | undefined;
  /** The broker has refused a retained message that does not describe a znode. */
  readonly onStatusRefused?: (topic: string) => void;
  /** The broker accepts messages that were skipped before. */
  readonly onAuthorized?: () => void;
}

interface Packet extends PacketInfo {
  readonly kind: 'znode' | 'status' | 'subscribe' | 'unsubscribe';
  /** Only a PUBLISH has it. */
  readonly payload?: () => Payload;
  /** The same message without the znode's data. */
  readonly shrink?: (() => Packet) | undefined;
  readonly send: (onAck: OnResponse) => void;
  readonly onDone: (isRefused: boolean) => void;
}

export class Outbox {
  private readonly link: BrokerLink;
  private readonly refusedPackets: RefusedPackets;
  private readonly timers: Timers;
  /** Stays short, because the publisher stops adding packets while `hasCapacity` is false. */
  private queue: Packet[] = [];
  /**
   * Not a Set: V8 links each discarded hash table to the next, so one table in the old generation
   * would keep every later packet alive until a full collection.
   */
  private inFlight: Packet[] = [];
  private suspect: Packet | undefined;
  /** The broker has acknowledged a PUBLISH on this connection. */
  private hasPublished = false;
  /** The broker has been refusing every PUBLISH. */
  private isOutage = false;
  private readonly onCapacity: () => void;
  private readonly options: OutboxOptions;
  private skippedCount = 0;
  private cancelTrial: Cancel | undefined;
  private noTrialUntilMs = Number.NEGATIVE_INFINITY;

  constructor(
    link: BrokerLink,
    refusedPackets: RefusedPackets,
    timers: Timers,
    onCapacity: () => void,
    options: OutboxOptions = {},
  ) {
    this.options = options;
    this.link = link;
    this.refusedPackets = refusedPackets;
    this.timers = timers;
    this.onCapacity = onCapacity;
  }

  get hasCapacity(): boolean {
    const isWaiting = this.queue.length > 0 || this.suspect !== undefined;
    return this.link.hasCapacity && !isWaiting && this.skippedCount < SKIPPED_MAX;
  }

  /**
   * For a znode's state or event, `withoutData` builds the shortest payload, and `redacted`
   * replaces the payload if the znode stopped being world-readable while the packet was queued.
   */
  publish(
    topic: string,
    payload: Payload,
    isRetained: boolean,
    onDone: Packet['onDone'] = () => {},
    withoutData?: () => Payload,
    redacted?: () => Payload | undefined,
    properties?: MessageProperties,
  ): void {
    const onStatusDone = (isRefused: boolean): void => {
      if (isRefused && isRetained) this.options.onStatusRefused?.(topic);
      onDone(isRefused);
    };
    const { link } = this;
    const createPacket = (data: Payload, shrink?: () => Packet): Packet => {
      const current = (): Payload => redacted?.() ?? data;
      return {
        kind: withoutData === undefined ? 'status' : 'znode',
        topic,
        bytes: Buffer.byteLength(topic) + Buffer.byteLength(data),
        canShrink: () => withoutData !== undefined && withoutData().length < data.length,
        shrink,
        payload: current,
        send: (onAck) => link.publish(topic, current(), isRetained, onAck, properties),
        onDone: withoutData === undefined ? onStatusDone : onDone,
      };
    };
    const shrink = withoutData && ((): Packet => createPacket(withoutData()));
    const packet = createPacket(payload, shrink);
    const isTooLarge = shrink && this.refusedPackets.exceedsLimit(packet, link.messageBytesMax);
    this.add(isTooLarge ? shrink() : packet);
  }

  subscribe(
    filter: string,
    qos: 0 | 1,
    onDone: () => void = () => {},
    options?: SubscribeOptions,
  ): void {
    const send: Packet['send'] = (onAck) => this.link.subscribe(filter, qos, onAck, options);
    const topic = SUBSCRIPTION + filter;
    this.add({ kind: 'subscribe', topic, bytes: 0, canShrink: () => false, send, onDone });
  }

  unsubscribe(filter: string, onDone: () => void = () => {}): void {
    const send: Packet['send'] = (onAck) => this.link.unsubscribe(filter, onAck);
    this.add({ kind: 'unsubscribe', topic: '', bytes: 0, canShrink: () => false, send, onDone });
  }

  /** Drops unsent packets without marking any packet as suspect. */
  clear(): void {
    this.queue = [];
    this.inFlight = [];
    this.suspect = undefined;
    this.hasPublished = false;
    this.cancelTrial?.();
    this.cancelTrial = undefined;
  }

  /** Call on disconnect. Returns true if a single packet is the likely cause. */
  onLinkDown(loss?: ConnectionLoss): boolean {
    const { inFlight, hasPublished } = this;
    const suspect = this.cancelTrial === undefined ? this.suspect : undefined;
    this.clear();
    if (!mayBeCausedByPacket(loss)) return false;
    if (suspect === undefined) {
      for (const packet of inFlight) this.refusedPackets.markSuspect(packet);
      return false;
    }
    if (suspect.kind === 'znode' && !hasPublished) {
      // No PUBLISH has succeeded, so treat this as an outage instead of skipping the packet.
      this.isOutage = true;
      this.refusedPackets.reset();
      return false;
    }
    this.refusedPackets.recordStrike(suspect);
    return !this.isOutage;
  }

  private add(packet: Packet): void {
    if (!this.link.isUp) return;
    this.queue.push(packet);
    this.sendQueued();
  }

  private sendQueued(): void {
    for (let packet = this.queue[0]; packet !== undefined; packet = this.queue[0]) {
      if (this.refusedPackets.isRefused(packet)) {
        this.queue.shift();
        this.shrinkOrSkip(packet);
        continue;
      }
      const isSuspect = this.refusedPackets.isSuspect(packet);
      const mustWait = this.suspect !== undefined || (isSuspect && this.inFlight.length > 0);
      if (mustWait && packet.kind !== 'unsubscribe') return;
      this.queue.shift();
      if (packet.kind === 'unsubscribe') this.sendUnsubscribe(packet);
      else if (isSuspect) this.sendSuspect(packet);
      else this.send(packet);
    }
  }

  private shrinkOrSkip(packet: Packet): void {
    if (packet.shrink !== undefined) {
      this.queue.unshift(packet.shrink());
      return;
    }
    const { inFlight } = this;
    this.refusedPackets.onSkipped(packet);
    this.skippedCount += 1;
    this.timers.afterIteration(() => {
      this.skippedCount -= 1;
      if (inFlight === this.inFlight) packet.onDone(true);
      this.onCapacity();
    });
  }

  /** Trials test each unusual character of the topic by itself, and then the message. */
  private sendSuspect(packet: Packet): void {
    const { refusedPackets, timers } = this;
    const { trial } = this.options;
    const { payload } = packet;
    this.suspect = packet;
    if (!trial || !payload || timers.nowMs() < this.noTrialUntilMs) return this.send(packet);
    const character = refusedPackets.untriedCharacter(packet);
    if (character === undefined && !refusedPackets.needsTrial(packet)) return this.send(packet);
    const onResult = (result: TrialResult): void => {
      this.cancelTrial = undefined;
      if (result === 'unknown') this.noTrialUntilMs = timers.nowMs() + TRIAL_PAUSE_MS;
      if (result === 'disconnected') {
        if (character === undefined) refusedPackets.recordStrike(packet);
        else refusedPackets.onCharacterRefused(character, packet);
      } else if (result === 'accepted' && character !== undefined) {
        if (refusedPackets.onCharacterAccepted(character)) this.notifyAuthorized();
      } else return this.send(packet);
      this.suspect = undefined;
      this.queue.unshift(packet);
      this.sendQueued();
    };
    this.cancelTrial =
      character === undefined
        ? runTrial(trial, packet.topic, payload, onResult)
        : runTrial(trial, `${trial.probeTopic}/a${character}b`, () => '{}', onResult);
  }

  private send(packet: Packet): void {
    this.inFlight.push(packet);
    packet.send((refusal) => {
      this.onAcknowledged(packet);
      packet.onDone(refusal !== undefined);
    });
  }

  /** An UNSUBACK also acknowledges every earlier SUBSCRIBE, because a busy broker drops SUBACKs. */
  private sendUnsubscribe(packet: Packet): void {
    const pendingSubscriptions = this.inFlight.filter(({ kind }) => kind === 'subscribe');
    packet.send(() => {
      for (const subscription of pendingSubscriptions) this.onAcknowledged(subscription);
      packet.onDone(false);
    });
  }

  private notifyAuthorized(): void {
    this.timers.afterIteration(() => this.options.onAuthorized?.());
  }

  private onPublished(): void {
    this.hasPublished = true;
    if (!this.isOutage) return;
    this.isOutage = false;
    this.refusedPackets.reset();
    // Reconnect to publish the status and cursor that were skipped during the outage.
    this.timers.afterIteration(() => this.link.reconnect());
  }

  private onAcknowledged(packet: Packet): void {
    const index = this.inFlight.indexOf(packet);
    if (index < 0) return;
    this.inFlight.splice(index, 1);
    if (packet === this.suspect) this.suspect = undefined;
    if (packet.kind !== 'subscribe') this.onPublished();
    if (this.refusedPackets.onAcknowledged(packet)) this.notifyAuthorized();
    this.sendQueued();
    if (packet.kind !== 'znode') this.onCapacity();
  }
}
