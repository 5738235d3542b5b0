/** A broker and its bridges in virtual time, for scenarios that need many resyncs or leaders. */
import { MqttBridge, type MqttBridgeOptions } from '../../../node/server/mqtt/bridge.ts';
import type { BrokerLink, LinkEvents } from '../../../node/server/mqtt/broker-link.ts';
import { VirtualClock } from '../sim/virtual-time.ts';
import { type FakeTree, quietLog, type ReceivedEvent } from './mqtt.ts';
import { RuleSubscriber } from './subscriber-rule.ts';

const CURSOR = 'picket/cursor';
const WILDCARD = /[+#]/;

export class MemoryBroker {
  readonly clock = new VirtualClock();
  /** Bytes are kept as Latin-1. */
  retained = new Map<string, string>();
  readonly published: { topic: string; payload: string }[] = [];
  readonly subscriber = new RuleSubscriber();
  /** Whether `subscriber` misses a message. */
  drops: (topic: string, payload: string) => boolean = () => false;
  /** A subscription gets at most this many retained messages. */
  listingMax = Number.POSITIVE_INFINITY;
  /** RabbitMQ sends retained messages only for a filter without wildcards. */
  listsWildcards = true;
  /** The time until a packet is acknowledged, and the limit on unacknowledged messages. */
  roundTripMs = 1;
  inFlightMax = Number.POSITIVE_INFINITY;
  private readonly connections = new Map<LinkEvents, Set<string>>();

  get events(): ReceivedEvent[] {
    const events = this.published.filter(({ topic }) => topic.startsWith('picket/event'));
    return events.map(({ payload }) => JSON.parse(payload));
  }

  /** The retained payloads under `picket/KIND`, by the rest of their topic. */
  retainedUnder(kind: string): Record<string, string> {
    const prefix = `picket/${kind}`;
    const entries = [...this.retained].filter(([topic]) => topic.startsWith(prefix));
    return Object.fromEntries(entries.map(([topic, text]) => [topic.slice(prefix.length), text]));
  }

  /** Starts a server's bridge, which follows until it is told to lead. */
  startBridge(tree: FakeTree, sid: number, options: Partial<MqttBridgeOptions> = {}): MqttBridge {
    const bridge = new MqttBridge({
      ...{ url: 'mqtt://127.0.0.1:1883', sid, log: quietLog, source: tree, clock: this.clock },
      ...options,
      newLink: (events) => this.createLink(events),
    });
    bridge.restart(tree.zxid);
    tree.observers.add(bridge);
    bridge.start();
    this.settle();
    return bridge;
  }

  /** Makes the bridge the leader of the tree's next epoch. */
  elect(bridge: MqttBridge, tree: FakeTree): MqttBridge {
    bridge.lead(tree.epoch + 1, tree.zxid);
    tree.epoch += 1;
    tree.counter = 0;
    this.settle();
    return bridge;
  }

  /** Runs until everything is published, and the subscriber has checked the retained cursor. */
  settle(): void {
    this.clock.time.runFor(20_000);
    this.subscriber.receive(CURSOR, this.retained.get(CURSOR) ?? '');
    this.subscriber.tick();
    this.subscriber.tick();
  }

  publish(topic: string, payload: string, isRetained = true): void {
    this.published.push({ topic, payload });
    if (isRetained && payload === '') this.retained.delete(topic);
    else if (isRetained) this.retained.set(topic, payload);
    if (!this.drops(topic, payload)) this.subscriber.receive(topic, payload);
    for (const [events, filters] of this.connections) {
      if (![...filters].some((filter) => matches(filter, topic))) continue;
      this.clock.after(1, () => events.onMessage(topic, Buffer.from(payload, 'latin1'), false));
    }
  }

  /** Disconnects all bridges, runs `outage`, and comes back with the retained messages `kept`. */
  restart(kept: ReadonlyMap<string, string>, outage = (): void => {}): void {
    const connections = [...this.connections];
    for (const [events, filters] of connections) {
      filters.clear();
      events.onDown();
    }
    outage();
    this.retained = new Map(kept);
    for (const [events] of connections) events.onUp();
    this.settle();
  }

  createLink(events: LinkEvents): BrokerLink {
    const filters = new Set<string>();
    const later = (action?: () => void): void =>
      void this.clock.after(this.roundTripMs, () => action?.());
    let inFlight = 0;
    const hasCapacity = (): boolean => inFlight < this.inFlightMax;
    return {
      ...{ isUp: true, problem: '', protocolVersion: 4 },
      get hasCapacity() {
        return hasCapacity();
      },
      messageBytesMax: Number.POSITIVE_INFINITY,
      start: () => {
        this.connections.set(events, filters);
        events.onUp();
      },
      publish: (topic, payload, isRetained, onAck) => {
        this.publish(topic, Buffer.from(payload).toString('latin1'), isRetained);
        inFlight += 1;
        later(() => {
          inFlight -= 1;
          onAck?.();
        });
      },
      subscribe: (filter, _qos, onDone) => {
        filters.add(filter);
        later(onDone);
        const isListing = WILDCARD.test(filter) && this.listsWildcards;
        const topics = isListing ? [...this.retained.keys()] : [filter];
        const listed = topics.filter((topic) => this.retained.has(topic) && matches(filter, topic));
        for (const topic of listed.slice(0, this.listingMax)) {
          const payload = this.retained.get(topic) ?? '';
          later(() => events.onMessage(topic, Buffer.from(payload, 'latin1'), true));
        }
      },
      unsubscribe: (filter, onDone) => {
        filters.delete(filter);
        later(onDone);
      },
      drop: (reason) => {
        throw new Error(reason);
      },
      reconnect: () => later(() => this.restart(this.retained)),
      stop: async () => void this.connections.delete(events),
    };
  }
}

function matches(filter: string, topic: string): boolean {
  if (!WILDCARD.test(filter)) return filter === topic;
  const [wanted, levels] = [filter.split('/'), topic.split('/')];
  const fixed = wanted.at(-1) === '#' ? wanted.slice(0, -1) : wanted;
  if (fixed === wanted ? levels.length !== fixed.length : levels.length < fixed.length)
    return false;
  return fixed.every((level, i) => level === '+' || level === levels[i]);
}
