/**
 * Sends the MQTT bridge's packets in order, and works around packets that make the broker
 * disconnect. A packet that was in flight at a disconnect (a suspect) is resent with nothing else
 * in flight. An oversized message is sent without its data. A packet that the broker still refuses
 * is skipped and treated as acknowledged, so no packet can block the others for long.
 */
import type { Timers } from '../../core/clock.ts';
import type {
  BrokerLink,
  ConnectionLoss,
  MessageProperties,
  Payload,
  SubscribeOptions,
} from './broker-link.ts';
import { mayBeCausedByPacket } from './reason-codes.ts';
import type { PacketInfo, RefusedPackets } from './refused-packets.ts';

interface Packet extends PacketInfo {
  readonly kind: 'znode' | 'status' | 'subscribe' | 'unsubscribe';
  readonly send: (onAck: () => void) => void;
  readonly onDone: () => void;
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

  constructor(
    link: BrokerLink,
    refusedPackets: RefusedPackets,
    timers: Timers,
    onCapacity: () => void,
  ) {
    this.link = link;
    this.refusedPackets = refusedPackets;
    this.timers = timers;
    this.onCapacity = onCapacity;
  }

  get hasCapacity(): boolean {
    return this.link.hasCapacity && this.queue.length === 0 && this.suspect === undefined;
  }

  /**
   * For a znode's state or event, `withoutData` builds the shortest payload, and `redacted`
   * replaces the payload if the znode stopped being world-readable while the packet was queued.
   */
  publish(
    topic: string,
    payload: Payload,
    isRetained: boolean,
    onDone: () => void = () => {},
    withoutData?: () => Payload,
    redacted?: () => Payload | undefined,
    properties?: MessageProperties,
  ): void {
    const createPacket = (data: Payload): Packet => ({
      kind: withoutData === undefined ? 'status' : 'znode',
      topic,
      bytes: Buffer.byteLength(topic) + Buffer.byteLength(data),
      canShrink: () => withoutData !== undefined && withoutData().length < data.length,
      send: (onAck) =>
        this.link.publish(topic, redacted?.() ?? data, isRetained, onAck, properties),
      onDone,
    });
    const fullPacket = createPacket(payload);
    const mustShrink =
      withoutData !== undefined &&
      (this.refusedPackets.isRefused(fullPacket) ||
        this.refusedPackets.exceedsLimit(fullPacket, this.link.messageBytesMax));
    this.add(mustShrink ? createPacket(withoutData()) : fullPacket);
  }

  subscribe(
    filter: string,
    qos: 0 | 1,
    onDone: () => void = () => {},
    options?: SubscribeOptions,
  ): void {
    const send: Packet['send'] = (onAck) => this.link.subscribe(filter, qos, onAck, options);
    const topic = `subscription to ${filter}`;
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
  }

  /** Call on disconnect. Returns true if a single packet is the likely cause. */
  onLinkDown(loss?: ConnectionLoss): boolean {
    const { suspect, inFlight, hasPublished } = this;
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
    if (this.refusedPackets.isRefused(packet)) {
      const { inFlight } = this;
      this.timers.afterIteration(() => inFlight === this.inFlight && packet.onDone());
      return;
    }
    this.queue.push(packet);
    this.sendQueued();
  }

  private sendQueued(): void {
    for (let packet = this.queue[0]; packet !== undefined; packet = this.queue[0]) {
      const isSuspect = this.refusedPackets.isSuspect(packet);
      const mustWait = this.suspect !== undefined || (isSuspect && this.inFlight.length > 0);
      if (mustWait && packet.kind !== 'unsubscribe') return;
      this.queue.shift();
      if (isSuspect) this.suspect = packet;
      if (packet.kind === 'unsubscribe') this.sendUnsubscribe(packet);
      else this.send(packet);
    }
  }

  private send(packet: Packet): void {
    this.inFlight.push(packet);
    packet.send(() => {
      this.onAcknowledged(packet);
      packet.onDone();
    });
  }

  /** An UNSUBACK also acknowledges every earlier SUBSCRIBE, because a busy broker drops SUBACKs. */
  private sendUnsubscribe(packet: Packet): void {
    const pendingSubscriptions = this.inFlight.filter(({ kind }) => kind === 'subscribe');
    packet.send(() => {
      for (const subscription of pendingSubscriptions) this.onAcknowledged(subscription);
      packet.onDone();
    });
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
    this.refusedPackets.onAcknowledged(packet);
    this.sendQueued();
    if (packet.kind !== 'znode') this.onCapacity();
  }
}
