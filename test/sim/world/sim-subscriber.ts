/**
 * The subscriber of `picket-zk/mqtt` on a bad connection to the simulated broker. Until the faults
 * are healed, it disconnects, and messages in both directions are lost, late or duplicated.
 */
import type { Prng } from '../../../node/core/prng.ts';
import { PAGE_BYTES_MIN } from '../../../node/server/mqtt/catch-up/protocol.ts';
import type { FollowOptions } from '../../../node/server/mqtt/subscriber/mqtt-api.ts';
import { TICK_MS, TreeFollower } from '../../../node/server/mqtt/subscriber/tree-follower.ts';
import type { Timeline } from '../../helpers/sim/virtual-time.ts';
import { QUIET_PATH } from '../workload.ts';
import { type BrokerClient, CATCH_UP, matches, type SimBroker } from './sim-broker.ts';

export const SCALED_TICK_MS = TICK_MS / 5;
const DELAY_MAX_MS = 20;
const LATE_MAX_MS = 1500;
const OFFLINE_MAX_MS = 1500;
/** Long enough for the other subtrees to fill the replay buffer. */
const QUIET_OFFLINE_MAX_MS = 6000;
const DISCONNECTS_ONE_IN_TICKS = 50;
const CATCH_UP_FAULT_ONE_IN = 6;
/** How often another client sends a request for another path, with the same name and id. */
const COLLIDES_ONE_IN = 30;
const FAULTS = ['lost', 'lost', 'late', 'duplicated'] as const;

export interface SubscriberOptions extends Pick<FollowOptions, 'onState' | 'onChange'> {
  readonly name: string;
  readonly path: string;
  readonly broker: SimBroker;
  readonly time: Timeline;
  readonly prng: Prng;
  readonly startMs: number;
  /** Called before the subscriber reads a reply. */
  readonly onReply: (payload: string) => void;
}

export class SimSubscriber implements BrokerClient {
  readonly follower: TreeFollower;
  private readonly options: SubscriberOptions;
  private readonly eventFaultOneIn: number;
  private isConnected = false;
  private offlineUntilMs = 0;
  private lastArrivalMs = 0;
  /** The rest of a burst of lost messages, as when the broker's queue overflows. */
  private toDrop = 0;

  constructor(options: SubscriberOptions) {
    const { broker, time, prng, startMs } = options;
    this.options = options;
    this.eventFaultOneIn = prng.pick([20, 100, 500]);
    this.follower = new TreeFollower({
      ...options,
      topic: 'picket',
      pageBytes: prng.pick([PAGE_BYTES_MIN, 1024, 2048, 4096, undefined]),
      publish: (topic, payload) => this.publish(topic, payload),
    });
    broker.addClient(this);
    time.at(startMs, () => this.tick());
  }

  offer(topic: string, payload: string): void {
    if (!this.follower.filters.some((filter) => matches(filter, topic))) return;
    this.transmit(topic, () => {
      if (topic.startsWith(CATCH_UP)) this.options.onReply(payload);
      this.follower.onMessage(topic, payload);
    });
  }

  cut(): void {
    const { time, prng, path } = this.options;
    this.isConnected = false;
    this.offlineUntilMs =
      time.nowMs + prng.below(path === QUIET_PATH ? QUIET_OFFLINE_MAX_MS : OFFLINE_MAX_MS);
  }

  private tick(): void {
    const { broker, time, prng } = this.options;
    time.at(time.nowMs + SCALED_TICK_MS, () => this.tick());
    if (this.isConnected) {
      if (broker.breaksConnections && prng.oneIn(DISCONNECTS_ONE_IN_TICKS)) this.cut();
    } else if (time.nowMs >= Math.max(this.offlineUntilMs, broker.downUntilMs)) {
      this.isConnected = true;
      this.follower.onConnect();
      for (const [topic, payload] of broker.retained) this.offer(topic, payload);
    }
    this.follower.tick();
  }

  private publish(topic: string, payload: string): void {
    const { broker, prng } = this.options;
    if (broker.breaksConnections && prng.oneIn(COLLIDES_ONE_IN))
      broker.forward(topic, JSON.stringify({ ...JSON.parse(payload), path: '/b' }));
    this.transmit(topic, () => broker.forward(topic, payload));
  }

  private transmit(topic: string, deliver: () => void): void {
    if (!this.isConnected) return;
    const { time, prng } = this.options;
    const arriveAt = (atMs: number): void => time.at(atMs, () => this.isConnected && deliver());
    const fault = this.pickFault(topic);
    this.lastArrivalMs = Math.max(this.lastArrivalMs, time.nowMs + prng.below(DELAY_MAX_MS));
    if (fault === undefined || fault === 'duplicated') arriveAt(this.lastArrivalMs);
    if (fault === 'late' || fault === 'duplicated')
      arriveAt(this.lastArrivalMs + prng.below(prng.pick([4 * DELAY_MAX_MS, LATE_MAX_MS])));
  }

  private pickFault(topic: string): (typeof FAULTS)[number] | undefined {
    const { broker, prng } = this.options;
    if (!broker.breaksConnections) return undefined;
    if (topic.startsWith(CATCH_UP))
      return prng.oneIn(CATCH_UP_FAULT_ONE_IN) ? prng.pick(FAULTS) : undefined;
    if (this.toDrop > 0) {
      this.toDrop -= 1;
      return 'lost';
    }
    if (!prng.oneIn(this.eventFaultOneIn)) return undefined;
    this.toDrop = prng.pick([0, 0, 0, 1, 5, 70]);
    return prng.pick(FAULTS);
  }
}
