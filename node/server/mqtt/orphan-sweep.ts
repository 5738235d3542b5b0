/**
 * Clears orphans: the retained messages of znodes that were deleted, hidden or deselected. A
 * broker retains a message until it is cleared, and a deletion can happen while no server can
 * publish it. The sweep lists the retained messages, compares them with the tree, and yields the
 * paths to clear. Picket's state payloads contain the znode's path, so a message without it belongs
 * to another application and is kept. If the broker may have truncated a listing, the sweep
 * continues subtree by subtree. Lock topics are swept separately, in the same way.
 */
import type { Clock } from '../../core/clock.ts';
import type { Log } from '../../core/log-sink.ts';
import type { TreeSource } from './committed-change.ts';
import type { DeletedPaths } from './deleted-paths.ts';
import { parseLockPath, parseStatePath } from './envelope.ts';
import type { BridgeLimits } from './limits.ts';
import type { LockTopics } from './lock-topics.ts';
import type { PathFilter } from './path-filter.ts';
import { type ListingOptions, RetainedListing } from './retained-listing.ts';
import {
  eventTopic,
  lockFilter,
  pathToTopic,
  stateFilter,
  stateTopic,
  topicToPath,
  valueFilter,
} from './topics.ts';

export interface OrphanSweepOptions {
  readonly base: string;
  readonly outbox: ListingOptions['outbox'];
  readonly clock: Clock;
  readonly source: Pick<TreeSource, 'has' | 'count'>;
  readonly filter: PathFilter;
  readonly deleted: DeletedPaths;
  readonly limits: BridgeLimits;
  readonly log: Log;
  /** Undefined if lock topics are off, which makes all of them orphans. */
  readonly locks?: LockTopics | undefined;
}

/** What the broker may retain, from this leader or from earlier ones with other settings. */
export interface SweepScope {
  readonly hasValues: boolean;
  /** Subtrees whose parents are not published. */
  readonly subtrees: readonly string[];
}

export interface Orphan {
  readonly path: string;
  /** A `value` is cleared without its state topic, which may hold another application's message. */
  readonly kind: 'state' | 'value' | 'lock';
}

interface ListingResult {
  count: number;
  /** Messages for znodes that exist. */
  existing: number;
  orphans: number;
  /** The first `sweepOrphansMax` topics. */
  readonly topics: string[];
}

/** Yields each filter to list and receives its result. */
type Plan<Result = void> = Generator<string, Result, ListingResult>;

/** Above this many children, the sweep first tries to list all their subtrees with one filter. */
const FEW_CHILDREN = 16;
/** Bounds the loop if a broker ignores the clearing messages. */
const REPEATS_MAX = 1000;

export class OrphanSweep {
  private readonly options: OrphanSweepOptions;
  private readonly onChange: () => void;
  private plan: Plan | undefined;
  private nextFilter: string | undefined;
  private listing: RetainedListing | undefined;
  private result = emptyResult();
  private orphans: Orphan[] = [];
  /** A topic with so many children that the broker may have truncated their listing. */
  private truncatedTopic: string | undefined;
  private sawExternalClear = false;
  private isForLocks = false;
  /** Whether the last listing of locks had any. If not, the broker's ACL may have hidden them. */
  hasListedLocks = false;

  /** `onChange` runs when the sweep has work for the publisher or unblocks it. */
  constructor(options: OrphanSweepOptions, onChange: () => void) {
    this.options = options;
    this.onChange = onChange;
  }

  get isActive(): boolean {
    return this.plan !== undefined || this.orphans.length > 0;
  }

  get isSweepingZnodes(): boolean {
    return this.isActive && !this.isForLocks;
  }

  /** True if `listNext` should be called once nothing is in flight. */
  get hasPendingListing(): boolean {
    return this.nextFilter !== undefined && this.orphans.length === 0 && !this.isListing;
  }

  /** Do not publish while true: a listing can fill the broker's queue, which then drops PUBACKs. */
  get isListing(): boolean {
    return this.listing?.isDrained === false;
  }

  get isSubscribed(): boolean {
    return this.listing !== undefined;
  }

  /** Another client cleared retained state during the sweep. False while a listing is running. */
  get wasClearedExternally(): boolean {
    return this.sawExternalClear && this.listing === undefined;
  }

  start(scope: SweepScope): void {
    this.sawExternalClear = false;
    this.orphans = [];
    this.truncatedTopic = undefined;
    this.isForLocks = false;
    this.plan = this.sweepAll(scope);
    this.advance();
  }

  /** Call while the sweep is not active, and only after every lock has been published. */
  startForLocks(): void {
    this.isForLocks = true;
    this.plan = this.sweepLocks();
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
    const { outbox, clock, base, limits, locks } = this.options;
    const isOfAll = [stateFilter(base), valueFilter(base), lockFilter(base)].includes(filter);
    this.nextFilter = undefined;
    this.result = emptyResult();
    this.listing?.end();
    this.listing = new RetainedListing({
      outbox,
      timers: clock,
      filters: [filter],
      unusedTopic: eventTopic(base, '/'),
      isOptional: this.isForLocks && locks === undefined,
      quietMs: isOfAll ? limits.sweepQuietMs : 0,
      onDrained: this.onChange,
      onEnd: () => {
        this.listing = undefined;
        if (plan === this.plan) this.advance();
        this.onChange();
      },
    });
    this.listing.start();
  }

  onMessage(topic: string, payload: Uint8Array, isRetained: boolean): void {
    if (this.listing === undefined) return;
    if (!isRetained) {
      // Only an empty live message matters; the others are echoes of this server's publications.
      if (payload.length === 0) this.onCleared(topic);
      return;
    }
    const { base, limits } = this.options;
    const { result } = this;
    this.listing.onMessage();
    result.count += 1;
    if (result.topics.length < limits.sweepOrphansMax) result.topics.push(topic);
    const lockPath = topic.startsWith(`${base}/lock`) ? parseLockPath(payload) : undefined;
    if (lockPath !== undefined && pathToTopic(base, 'lock', lockPath) === topic) {
      if (this.isForLocks) this.addOrphan({ path: lockPath, kind: 'lock' });
      return;
    }
    const valuePath = topicToPath(base, topic, ['value']);
    // For a hashed topic, the path is only in the payload.
    const path = valuePath ?? topicToPath(base, topic) ?? parseStatePath(payload);
    if (path === undefined) return;
    if (this.exists(path)) result.existing += 1;
    else if (valuePath !== undefined) this.addOrphan({ path, kind: 'value' });
    else if (parseStatePath(payload) === path && stateTopic(base, path) === topic)
      this.addOrphan({ path, kind: 'state' });
  }

  /** The next orphan. Clear its topics immediately, before the znode can be recreated. */
  takeOrphan(): Orphan | undefined {
    for (;;) {
      const orphan = this.orphans.pop();
      if (orphan === undefined || this.isOrphan(orphan)) return orphan;
    }
  }

  private addOrphan(orphan: Orphan): void {
    if (!this.isOrphan(orphan)) return;
    this.result.orphans += 1;
    if (this.orphans.length < this.options.limits.sweepOrphansMax) this.orphans.push(orphan);
    this.onChange();
  }

  private isOrphan(orphan: Orphan): boolean {
    if (orphan.kind === 'lock') return !this.options.locks?.has(orphan.path);
    return !this.exists(orphan.path);
  }

  /** Detects that another client, such as an MQTT browser, is still clearing retained topics. */
  private onCleared(topic: string): void {
    const path = topicToPath(this.options.base, topic);
    if (path === undefined || !this.exists(path) || this.options.deleted.has(path)) return;
    this.sawExternalClear = true;
    this.listing?.onMessage();
  }

  private advance(): void {
    const step = this.plan?.next(this.result);
    if (step?.done === false) this.nextFilter = step.value;
    else this.plan = undefined;
  }

  private *sweepAll({ hasValues, subtrees }: SweepScope): Plan {
    yield* this.sweepState(subtrees);
    // Find value topics without a state topic. A leader of 0.2.0 may have left some.
    if (hasValues) yield* this.list(valueFilter(this.options.base));
  }

  private *sweepLocks(): Plan {
    const { base, deleted, locks } = this.options;
    const listed = yield* this.list(lockFilter(base));
    this.hasListedLocks = listed.count > 0;
    if (!this.mayBeTruncated(listed)) return;
    // Lock topics have no retained parents to descend through, so try the recently released locks.
    const paths = new Set(deleted.all().flatMap((path) => locks?.affectedBy(path) ?? []));
    for (const path of paths) this.orphans.push({ path, kind: 'lock' });
  }

  private *sweepState(subtrees: readonly string[]): Plan {
    const { base, source, filter, deleted, log } = this.options;
    const znodes = source.count();
    const all = yield* this.list(stateFilter(base));
    if (!this.mayBeTruncated(all) || all.existing >= znodes) return;
    yield* this.sweepBelow(stateTopic(base, '/'));
    // `sweepBelow` reaches a topic only through retained parents, which these subtrees may lack.
    for (const root of new Set([...subtrees, ...filter.excluded])) {
      yield* this.sweepSubtree(stateTopic(base, root));
    }
    if (this.truncatedTopic === undefined) return;
    // No filter can select a subset of a topic's children, so clear all recently deleted paths.
    this.orphans = this.orphans.concat(deleted.all().map((path) => ({ path, kind: 'state' })));
    log.info(
      "MQTT bridge: the broker's listing of this topic may be incomplete. If deleted znodes " +
        'stay retained there, raise its queue limit (mosquitto: max_queued_messages)',
      { topic: this.truncatedTopic },
    );
  }

  private *sweepBelow(topic: string): Plan {
    const children = yield* this.list(`${topic}/+`);
    if (this.mayBeTruncated(children)) this.truncatedTopic = topic;
    if (children.count > FEW_CHILDREN && !this.mayBeTruncated(yield* this.list(`${topic}/+/+/#`)))
      return;
    for (const child of children.topics) {
      // A slow broker can deliver messages from an earlier listing.
      if (child.slice(0, child.lastIndexOf('/')) !== topic) continue;
      yield* this.sweepSubtree(child);
    }
  }

  private *sweepSubtree(topic: string): Plan {
    if (this.mayBeTruncated(yield* this.list(`${topic}/#`))) yield* this.sweepBelow(topic);
  }

  /** Repeats the listing while clearing orphans may reveal more. */
  private *list(filter: string): Plan<ListingResult> {
    for (let repeats = 0; ; repeats += 1) {
      const result = yield filter;
      const { orphans } = result;
      const mayHaveMore =
        this.mayBeTruncated(result) || orphans > this.options.limits.sweepOrphansMax;
      if (orphans === 0 || !mayHaveMore || repeats === REPEATS_MAX) return result;
    }
  }

  private mayBeTruncated({ count }: ListingResult): boolean {
    return count >= this.options.limits.sweepListingMax;
  }

  private exists(path: string): boolean {
    return this.options.filter.isSelected(path) && this.options.source.has(path);
  }
}

function emptyResult(): ListingResult {
  return { count: 0, existing: 0, orphans: 0, topics: [] };
}
