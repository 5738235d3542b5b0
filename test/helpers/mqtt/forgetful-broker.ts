/** A broker in virtual time that stores or delivers less than it acknowledges. */
import type { MqttBridge, MqttBridgeOptions } from '../../../node/server/mqtt/bridge.ts';
import type { BrokerLink, LinkEvents } from '../../../node/server/mqtt/broker-link.ts';
import { MemoryBroker } from './memory-broker.ts';
import type { FakeTree } from './mqtt.ts';

export const NOT_AUTHORIZED = { code: 0x87, text: '0x87 Not authorized', detail: undefined };

/** Allows `perSecond` calls in each second. */
export function rateLimit(perSecond: number, nowMs: () => number): () => boolean {
  let second = 0;
  let used = 0;
  return () => {
    const current = Math.floor(nowMs() / 1000);
    used = current === second ? used + 1 : 1;
    second = current;
    return used <= perSecond;
  };
}

export class ForgetfulBroker extends MemoryBroker {
  /** Whether a retained message, or its deletion, is stored. It is forwarded in any case. */
  stores: (topic: string) => boolean = () => true;
  /** Whether the check's connection receives a message. */
  delivers: (topic: string, isRetained: boolean) => boolean = () => true;
  refusesSubscription: (filter: string) => boolean = () => false;
  refusesCheckLinks = false;
  /** Also hides from the publisher's connection what `delivers` forbids. */
  hasAcl = false;
  checkLinks = 0;
  openCheckLinks = 0;
  checkSubscriptions = 0;

  /**
   * EMQX's `retainer.max_publish_rate` covers deletions too. Above its `retainer.delivery_rate`,
   * this model drops retained messages, which is worse than the delay of newer versions.
   */
  limitLikeEmqx(storesPerSecond = 1000): void {
    const nowMs = (): number => this.clock.nowMs();
    const mayDeliver = rateLimit(1000, nowMs);
    this.stores = rateLimit(storesPerSecond, nowMs);
    this.delivers = (_topic, isRetained) => !isRetained || mayDeliver();
  }

  override publish(topic: string, payload: string, isRetained = true): void {
    super.publish(topic, payload, isRetained && this.stores(topic));
  }

  override startBridge(
    tree: FakeTree,
    sid: number,
    options: Partial<MqttBridgeOptions> = {},
  ): MqttBridge {
    const newCheckLink = (events: LinkEvents): BrokerLink => this.createCheckLink(events);
    return super.startBridge(tree, sid, { newCheckLink, ...options });
  }

  override createLink(events: LinkEvents, isFiltered = this.hasAcl): BrokerLink {
    return super.createLink({
      ...events,
      onMessage: (topic, payload, isRetained) => {
        if (isFiltered && !this.delivers(topic, isRetained)) return;
        events.onMessage(topic, payload, isRetained);
      },
    });
  }

  createCheckLink(events: LinkEvents): BrokerLink {
    const link = this.createLink(events, true);
    this.checkLinks += 1;
    this.openCheckLinks += 1;
    return {
      ...link,
      start: () => (this.refusesCheckLinks ? events.onUnreachable('refused') : link.start()),
      subscribe: (filter, qos, onDone) => {
        this.checkSubscriptions += 1;
        if (this.refusesSubscription(filter)) this.clock.after(1, () => onDone?.(NOT_AUTHORIZED));
        else link.subscribe(filter, qos, onDone);
      },
      stop: () => {
        this.openCheckLinks -= 1;
        return link.stop();
      },
    };
  }
}
