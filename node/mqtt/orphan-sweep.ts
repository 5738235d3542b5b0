/**
 * Retained state of znodes that are gone: a broker keeps a topic for ever unless someone clears it,
 * and a deletion may have happened while nobody could publish it. The sweep lists what the broker
 * retains, compares it with the tree, and yields the topics to clear. A message whose payload does
 * not name the path of its topic is somebody else's, and stays.
 *
 * A broker may cut a long listing short. Then the sweep goes on in portions, subtree by subtree.
 */
import type { Clock } from '../core/clock.ts';
import type { Log } from '../core/log-sink.ts';
import { isPublishedPath, type TreeSource } from './committed-change.ts';
import type { DeletedPaths } from './deleted-paths.ts';
import { pathOfEnvelope } from './envelope.ts';
import type { BridgeLimits } from './limits.ts';
import { type ListingOptions, RetainedListing } from './retained-listing.ts';
import { eventTopic, stateFilter, stateTopic, topicToPath } from './topics.ts';

export interface OrphanSweepOptions {
  readonly base: string;
  readonly outbox: ListingOptions['outbox'];
  readonly clock: Clock;
  readonly source: Pick<TreeSource, 'has' | 'count'>;
  readonly deleted: DeletedPaths;
  readonly limits: BridgeLimits;
  readonly log: Log;
}

/** What the broker has sent for one filter. */
interface Portion {
  count: number;
  /** Messages of znodes that exist. */
  living: number;
  orphans: number;
  /** The first `sweepOrphansMax` topics. */
  readonly topics: string[];
}

/** Yields the filters to list, and is given each result. */
type Plan<Result = void> = Generator<string, Result, Portion>;

/** With more children, one listing first shows whether they need one each. */
const FEW_CHILDREN = 16;
/** A broker that ignores the clearing would otherwise be asked for ever. */
const REPEATS_MAX = 1000;

export class OrphanSweep {
  private readonly options: OrphanSweepOptions;
  private readonly onChange: () => void;
  private plan: Plan | undefined;
  private nextFilter: string | undefined;
  private listing: RetainedListing | undefined;
  private portion = emptyPortion();
  /** Paths whose topics are to be cleared. */
  private orphans: string[] = [];
  /** A topic with more children than one listing is sure to hold. */
  private crowded: string | undefined;
  private hasSeenClearing = false;

  /** `onChange` runs when the sweep has work for the publisher, or lets it go on. */
  constructor(options: OrphanSweepOptions, onChange: () => void) {
    this.options = options;
    this.onChange = onChange;
  }

  get isActive(): boolean {
    return this.plan !== undefined || this.orphans.length > 0;
  }

  /** `listNext` is due, as soon as nothing is in flight. */
  get wantsToList(): boolean {
    return this.nextFilter !== undefined && this.orphans.length === 0 && !this.isListing;
  }

  /** Nothing may be published now, because the broker could drop its PUBACK. */
  get isListing(): boolean {
    return this.listing?.isDrained === false;
  }

  /** Another client has cleared state since the sweep began, and has now stopped. */
  get wasDisturbed(): boolean {
    return this.hasSeenClearing && this.listing === undefined;
  }

  start(): void {
    this.hasSeenClearing = false;
    this.orphans = [];
    this.crowded = undefined;
    this.plan = this.sweepAll();
    this.advance();
  }

  end(): void {
    this.listing?.end();
    this.listing = undefined;
    this.plan = undefined;
    this.nextFilter = undefined;
    this.orphans = [];
  }

  listNext(): void {
    const { nextFilter: filter, plan } = this;
    if (filter === undefined) return;
    const { outbox, clock, base, limits } = this.options;
    this.nextFilter = undefined;
    this.portion = emptyPortion();
    this.listing?.end();
    this.listing = new RetainedListing({
      outbox,
      timers: clock,
      filter,
      unusedTopic: eventTopic(base, '/'),
      quietMs: filter === stateFilter(base) ? limits.sweepQuietMs : 0,
      onDrained: this.onChange,
      onEnd: () => {
        this.listing = undefined;
        if (plan === this.plan) this.advance();
        this.onChange();
      },
    });
    this.listing.start();
  }

  heard(topic: string, payload: Uint8Array, isRetained: boolean): void {
    if (this.listing === undefined) return;
    if (!isRetained) {
      // Other live messages are echoes of this server's publications.
      if (payload.length === 0) this.heardClearing(topic);
      return;
    }
    const { base, limits } = this.options;
    const { portion } = this;
    this.listing.heard();
    portion.count += 1;
    if (portion.topics.length < limits.sweepOrphansMax) portion.topics.push(topic);
    // A hashed topic has its path in the payload only.
    const path = topicToPath(base, topic) ?? pathOfEnvelope(payload);
    if (path === undefined) return;
    if (this.exists(path)) portion.living += 1;
    else if (pathOfEnvelope(payload) === path && stateTopic(base, path) === topic) {
      portion.orphans += 1;
      if (this.orphans.length < limits.sweepOrphansMax) this.orphans.push(path);
      this.onChange();
    }
  }

  /** A topic to clear, now; its znode does not exist at this moment. */
  takeOrphan(): string | undefined {
    for (;;) {
      const orphan = this.orphans.pop();
      if (orphan === undefined) return undefined;
      if (!this.exists(orphan)) return stateTopic(this.options.base, orphan);
    }
  }

  /** An MQTT browser clears topic after topic, and is still at it when the cursor is gone. */
  private heardClearing(topic: string): void {
    const path = topicToPath(this.options.base, topic);
    if (path === undefined || !this.exists(path) || this.options.deleted.has(path)) return;
    this.hasSeenClearing = true;
    this.listing?.heard();
  }

  private advance(): void {
    const step = this.plan?.next(this.portion);
    if (step?.done === false) this.nextFilter = step.value;
    else this.plan = undefined;
  }

  private *sweepAll(): Plan {
    const { base, source, deleted, log } = this.options;
    const znodes = source.count();
    const all = yield* this.list(stateFilter(base));
    if (!this.mayBeCut(all) || all.living >= znodes) return;
    yield* this.sweepBelow(stateTopic(base, '/'));
    if (this.crowded === undefined) return;
    // No filter selects a part of the children of one topic.
    this.orphans = this.orphans.concat(deleted.all());
    log.info(
      'MQTT bridge: the broker may not have listed all below this topic. If deleted znodes stay ' +
        'retained there, raise its queue limit (mosquitto: max_queued_messages)',
      { topic: this.crowded },
    );
  }

  private *sweepBelow(topic: string): Plan {
    const children = yield* this.list(`${topic}/+`);
    if (this.mayBeCut(children)) this.crowded = topic;
    if (children.count > FEW_CHILDREN && !this.mayBeCut(yield* this.list(`${topic}/+/+/#`))) return;
    for (const child of children.topics) {
      // A broker that sends late mixes in the messages of an earlier listing.
      if (child.slice(0, child.lastIndexOf('/')) !== topic) continue;
      if (this.mayBeCut(yield* this.list(`${child}/#`))) yield* this.sweepBelow(child);
    }
  }

  /** Lists again as long as clearing the orphans may bring further ones into view. */
  private *list(filter: string): Plan<Portion> {
    for (let repeats = 0; ; repeats += 1) {
      const portion = yield filter;
      const { orphans } = portion;
      const hidesMore = this.mayBeCut(portion) || orphans > this.options.limits.sweepOrphansMax;
      if (orphans === 0 || !hidesMore || repeats === REPEATS_MAX) return portion;
    }
  }

  private mayBeCut({ count }: Portion): boolean {
    return count >= this.options.limits.sweepPortionMax;
  }

  private exists(path: string): boolean {
    return isPublishedPath(path) && this.options.source.has(path);
  }
}

function emptyPortion(): Portion {
  return { count: 0, living: 0, orphans: 0, topics: [] };
}
