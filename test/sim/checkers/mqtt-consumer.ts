/**
 * A consumer of `changes()` that stalls and falls behind. Each change must fit the map that the
 * earlier ones have built, and only a reload may skip events.
 */
import { parentOf } from '../../../node/core/tree/path.ts';
import { ChangeFeed } from '../../../node/server/mqtt/subscriber/change-feed.ts';
import type { Change, TreeChange, Znode } from '../../../node/server/mqtt/subscriber/mqtt-api.ts';
import type { TreeFollower } from '../../../node/server/mqtt/subscriber/tree-follower.ts';
import { SimSubscriber, type SubscriberOptions } from '../world/sim-subscriber.ts';

const STEP_MS = 50;
const STALL_MAX_MS = 4000;

export class SlowConsumer {
  readonly name: string;
  readonly znodes = new Map<string, Znode>();
  /** The events, without the differences. */
  readonly events: Change[] = [];
  /** The changes that did not fit the map, each with the children that it had for the path. */
  readonly misfits: { change: TreeChange; children: string[] }[] = [];
  /** The number of reloads that can have caused a gap in `events`. */
  reloads = 0;
  /** The source of the changes. It is replaced when the consumer falls behind. */
  follower: TreeFollower;
  isIdle = false;
  private readonly feed: ChangeFeed;
  private readonly options: Pick<SubscriberOptions, 'broker' | 'time' | 'prng'>;

  constructor(shared: TreeFollower, options: Omit<SubscriberOptions, 'onReply' | 'startMs'>) {
    const { time, prng } = options;
    this.name = options.name;
    this.options = options;
    this.follower = this.countReloads(shared);
    this.feed = new ChangeFeed(shared, {
      queueCharsMax: prng.pick([1000, 10_000, 100_000]),
      newFollower: () => {
        const { follower } = new SimSubscriber({ ...options, startMs: time.nowMs, onReply() {} });
        this.follower = this.countReloads(follower);
        return follower;
      },
    });
    this.step();
  }

  private countReloads(follower: TreeFollower): TreeFollower {
    follower.listeners.add({
      onChange: () => {
        this.isIdle = false;
      },
      onState: (_before, reason) => {
        this.isIdle = false;
        if (reason !== 'initial' && follower === this.follower) this.reloads += 1;
      },
    });
    return follower;
  }

  private step(): void {
    const { broker, time, prng } = this.options;
    const isSlow = broker.breaksConnections;
    for (let count = isSlow ? prng.below(20) : 1000; count > 0; count -= 1) {
      const change = this.feed.take();
      this.isIdle = change === undefined;
      if (change === undefined) break;
      this.apply(change);
    }
    const pauseMs = isSlow && prng.oneIn(40) ? prng.below(STALL_MAX_MS) : STEP_MS;
    time.at(time.nowMs + pauseMs, () => this.step());
  }

  private apply(change: TreeChange): void {
    const { znodes } = this;
    const { event, path } = change;
    const children = (): string[] =>
      [...znodes.keys()].filter((it) => it !== '/' && parentOf(it) === path);
    // Another selection can publish the parent of a subtree that was published before.
    const mayBeParent =
      event === 'changed' || (event === 'created' && change.difference === 'otherStream');
    if (znodes.has(path) === (event === 'created') || (!mayBeParent && children().length > 0))
      this.misfits.push({ change, children: children() });
    if (change.event === 'deleted') znodes.delete(path);
    else znodes.set(path, change);
    if (change.difference === undefined) this.events.push(change);
  }
}
