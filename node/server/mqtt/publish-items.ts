/**
 * Generates the leader's messages on demand and in order: the retained state of each change, then
 * its event. During a resync, a walk of the whole tree uses the capacity that the changes leave.
 *
 * A value message holds only the znode's data, not its path, so the cleanup in orphan-sweep.ts can
 * find it only through the znode's state message. A value is therefore published after that state,
 * and cleared before it.
 */
import type { Zxid } from '../../core/zxid.ts';
import type { Payload } from './broker-link.ts';
import type { ChangePosition, ChangeRing } from './change-ring.ts';
import type { CommittedChange, TreeSource, ZnodeState } from './committed-change.ts';
import {
  type Cursor,
  encodeCursor,
  encodeEvent,
  encodeResync,
  encodeState,
  encodeValue,
} from './envelope.ts';
import { type ChainLink, type ChainPosition, endOf } from './event-chain.ts';
import type { BridgeLimits } from './limits.ts';
import type { PathFilter } from './path-filter.ts';
import {
  cursorTopic,
  eventTopic,
  pathToTopic,
  type RetainedKind,
  stateTopic,
  valueTopic,
} from './topics.ts';

/** The walk yields to the event loop after this many consecutive skipped znodes. */
const SKIPS_MAX = 256;
/** Under overload, the resync still gets one item after this many of the stream. */
const STREAM_RUN_MAX = 15;
/** It gives that up while unpublished changes take this share of the ring, to avoid an overflow. */
const BACKLOG_SHARE_MAX = 3 / 4;
const EMPTY_MARKER: PublishItem = { topic: '', payload: '', isRetained: false };

export interface PublishItem {
  /** Empty for a marker, which is not published and only carries `completes`. */
  readonly topic: string;
  readonly payload: Payload;
  readonly isRetained: boolean;
  /** The payload without data, for a broker that refuses the full message. */
  readonly withoutData?: () => Payload;
  /** Returns a replacement payload if the znode has since stopped being world-readable. */
  readonly redacted?: () => Payload | undefined;
  /** The path of the lock that this message reports or clears. */
  readonly lockPath?: string;
  /** Once this and all earlier items are acknowledged, everything up to this zxid is published. */
  readonly completes?: Zxid;
  /** The chain link for the next event. Set only on a resync event or a transaction's last item. */
  readonly chain?: ChainLink;
}

export interface PublishItemsOptions {
  readonly base: string;
  readonly ring: ChangeRing;
  readonly source: TreeSource;
  readonly limits: BridgeLimits;
  /** If false, the data of private (not world-readable) znodes is published too. */
  readonly appliesAcls: boolean;
  readonly filter: PathFilter;
  readonly publishesValues: boolean;
}

export class PublishItems {
  /** Set if value topics are switched off, but the broker may still retain some to clear. */
  clearsValues = false;
  private readonly options: PublishItemsOptions;
  /** The ring sequence number of the next change to publish. */
  private next = 0;
  /** The next change's state message has been returned, but not yet its event. */
  private isStateTaken = false;
  /** The chain link (see event-chain.ts) for the next event. */
  private chain: ChainLink = { stream: '', previous: endOf(0) };
  /** Goes before any other item: a resync event, or the second retained message of a znode. */
  private pending: PublishItem | undefined;
  private walk: Iterator<ZnodeState> | undefined;
  private marker: PublishItem | undefined;
  /** Changes were lost after the walk began, so a whole new walk must follow it. */
  private isWalkOutdated = false;
  /** The items of the stream since the resync's last turn. */
  private streamRun = 0;
  /** The walk publishes state at least this new, so older changes need only an event. */
  private walkCoversTo: Zxid = 0;
  /** The evicted events that go before a resync event: those after `after`, up to `toZxid`. */
  private replay: { readonly from: ChainPosition; after: ChainPosition; toZxid: Zxid } | undefined;

  constructor(options: PublishItemsOptions) {
    this.options = options;
  }

  get position(): number {
    return this.next;
  }

  get hasPending(): boolean {
    return this.pending !== undefined;
  }

  get isWalking(): boolean {
    return this.walk !== undefined;
  }

  /** Whether the walk or the sweep may send an item. They can wait, but changes get evicted. */
  get isResyncDue(): boolean {
    const { ring } = this.options;
    if (this.next >= ring.end) return true;
    return this.streamRun >= STREAM_RUN_MAX && ring.shareFrom(this.next) < BACKLOG_SHARE_MAX;
  }

  streamAfter(zxid: Zxid, chain: ChainLink): void {
    this.chain = chain;
    this.next = this.options.ring.seqAfter(zxid);
    this.isStateTaken = false;
  }

  /**
   * Has the next resync begin with the evicted events after `from` of the znodes that seem to
   * have lost none. By default, they follow the last event taken. An unfinished replay goes on.
   */
  replayEvicted(from = this.chain.previous): void {
    this.replay ??= { from, after: from, toZxid: 0 };
  }

  /** The next event of the replay. Its link is true, so subscribers still detect the gaps. */
  takeEvicted(): PublishItem | undefined {
    const { replay } = this;
    if (replay === undefined) return undefined;
    const { overflow } = this.options.ring;
    for (const { change, previous } of overflow.after(replay.after)) {
      if (change.zxid > replay.toZxid) break;
      if (change.kind === 'acl' || overflow.hasLostAfter(replay.from, change.path)) continue;
      replay.after = { zxid: change.zxid, index: change.index };
      return this.buildEvent(change, { stream: this.chain.stream, previous });
    }
    this.replay = undefined;
    return undefined;
  }

  /** Starts a tree walk, interleaved with the changes after `zxid`. Returns its end marker. */
  walkAndStreamAfter(
    zxid: Zxid,
    link: ChainLink,
    reason: string,
    from: Zxid | undefined,
  ): PublishItem {
    const { base, ring } = this.options;
    if (this.replay !== undefined) this.replay.toZxid = zxid;
    this.streamAfter(zxid, { stream: link.stream, previous: endOf(zxid) });
    this.pending = {
      topic: `${base}/event`,
      payload: encodeResync(reason, from, zxid, link),
      isRetained: false,
      chain: this.chain,
    };
    // A walk that started over at each overflow would never reach the end of the tree.
    if (this.walk === undefined) this.restartWalk();
    else this.isWalkOutdated = true;
    this.marker = createMarker(zxid);
    this.walkCoversTo = Math.max(zxid, ring.lastZxid ?? 0);
    return this.marker;
  }

  /** The next item of the resync or the stream; undefined if there is none or the walk pauses. */
  take(): PublishItem | undefined {
    const { pending } = this;
    this.pending = undefined;
    if (pending !== undefined) return pending;
    const walked = this.isResyncDue ? this.takeFromWalk() : undefined;
    if (walked !== undefined) return walked;
    this.streamRun += 1;
    return this.takeFromStream();
  }

  /** Clears the retained messages of a znode. Call it only while nothing is pending. */
  clear(path: string): PublishItem {
    const { base, publishesValues } = this.options;
    const state = createClearing(stateTopic(base, path));
    if (!publishesValues && !this.clearsValues) return state;
    this.pending = state;
    return this.clearValue(path);
  }

  clearOrphan(path: string, kind: RetainedKind | 'lock'): PublishItem {
    const { base } = this.options;
    this.streamRun = 0;
    if (kind === 'lock') return clearLock(base, path);
    return kind === 'state' ? this.clear(path) : this.clearValue(path);
  }

  private clearValue(path: string): PublishItem {
    return createClearing(valueTopic(this.options.base, path));
  }

  /** What one topic of a znode should hold now. Its last change must already be published. */
  current(path: string, kind: RetainedKind): PublishItem {
    const { base, ring, source, filter, publishesValues } = this.options;
    const isValue = kind === 'value';
    const topic = (isValue ? valueTopic : stateTopic)(base, path);
    const node = filter.isSelected(path) ? source.get(path) : undefined;
    if (node === undefined || (isValue && !publishesValues)) return createClearing(topic);
    const at = { path, zxid: (ring.lastZxid ?? 0) + 1, index: 0 };
    const payloads = this.buildPayloads(node, at, isValue ? encodeValue : encodeState);
    return { topic, isRetained: true, ...payloads };
  }

  cursor(cursor: Cursor): PublishItem {
    return {
      topic: cursorTopic(this.options.base),
      payload: encodeCursor(cursor),
      isRetained: true,
    };
  }

  end(): void {
    this.walk?.return?.();
    this.walk = undefined;
    this.pending = undefined;
  }

  private restartWalk(): void {
    this.walk?.return?.();
    this.walk = this.options.source.nodes()[Symbol.iterator]();
    this.isWalkOutdated = false;
  }

  private takeFromWalk(): PublishItem | undefined {
    const { ring, source, filter } = this.options;
    if (this.walk === undefined) return undefined;
    this.streamRun = 0;
    // Once the stream has caught up, the new walk is likely to be the last.
    if (this.isWalkOutdated && this.next >= ring.end) this.restartWalk();
    for (let skips = 0; skips < SKIPS_MAX; skips += 1) {
      const step = this.walk.next();
      if (step.done && this.isWalkOutdated) {
        this.restartWalk();
        continue;
      }
      if (step.done) {
        this.walk = undefined;
        return this.marker;
      }
      const node = step.value;
      const { path } = node;
      // The stream publishes new znodes, which may be created faster than the walk could follow.
      if (!filter.isSelected(path) || node.stat.czxid > this.walkCoversTo) continue;
      if (node.isPrivate && !source.has(path)) continue;
      return this.buildRetainedItems(node, { path, zxid: (ring.lastZxid ?? 0) + 1, index: 0 });
    }
    return undefined;
  }

  private takeFromStream(): PublishItem | undefined {
    const { ring } = this.options;
    const isFirst = ring.zxidAt(this.next - 1) !== ring.zxidAt(this.next);
    if (isFirst && !this.isStateTaken) ring.orderTransaction(this.next);
    const change = ring.at(this.next);
    if (change === undefined) return undefined;
    if (!this.isStateTaken && !this.isCoveredByWalk(change)) {
      this.isStateTaken = true;
      return this.buildStateItem(change);
    }
    this.isStateTaken = false;
    this.next += 1;
    const isLast = ring.zxidAt(this.next) !== change.zxid;
    if (change.kind !== 'acl') return this.buildEventItem(change, isLast);
    return isLast ? { ...createMarker(change.zxid), chain: this.chain } : EMPTY_MARKER;
  }

  /** Whether the tree walk publishes this change's state. It skips deleted and hidden znodes. */
  private isCoveredByWalk({ zxid, stat, path }: CommittedChange): boolean {
    return zxid <= this.walkCoversTo && (stat !== null || this.options.source.has(path));
  }

  private buildStateItem(change: CommittedChange): PublishItem {
    const { path, stat } = change;
    if (change.kind === 'deleted' || stat === null) return this.clear(path);
    return this.buildRetainedItems(
      { path, data: change.data, stat, isPrivate: change.isPrivate === true },
      change,
    );
  }

  /** Returns the znode's state, and leaves its value pending. */
  private buildRetainedItems(node: ZnodeState, at: ChangePosition): PublishItem {
    const { base, publishesValues } = this.options;
    const { path } = node;
    if (publishesValues) {
      const payloads = this.buildPayloads(node, at, encodeValue);
      this.pending = { topic: valueTopic(base, path), isRetained: true, ...payloads };
    } else if (this.clearsValues) this.pending = this.clearValue(path);
    const payloads = this.buildPayloads(node, at, encodeState);
    return { topic: stateTopic(base, path), isRetained: true, ...payloads };
  }

  private buildEventItem(change: CommittedChange, isLastOfTransaction: boolean): PublishItem {
    const { zxid, index } = change;
    const item = this.buildEvent(change, this.chain);
    this.chain = { stream: this.chain.stream, previous: { zxid, index } };
    return isLastOfTransaction ? { ...item, completes: zxid, chain: this.chain } : item;
  }

  private buildEvent(change: CommittedChange, link: ChainLink): PublishItem {
    const payloads = this.buildPayloads(change, change, (it, bytesMax) =>
      encodeEvent(it, link, bytesMax),
    );
    return { topic: eventTopic(this.options.base, change.path), isRetained: false, ...payloads };
  }

  /**
   * The only place where znode data enters a message. `at` locates `value` in the stream of
   * changes. With `appliesAcls`, the data is omitted if the znode has been private since then.
   */
  private buildPayloads<T extends { readonly isPrivate?: boolean }>(
    value: T,
    at: ChangePosition,
    encode: (value: T, dataBytesMax: number) => Payload,
  ): Pick<PublishItem, 'payload' | 'withoutData' | 'redacted'> {
    const { ring, limits, appliesAcls } = this.options;
    const isPrivate = (): boolean =>
      appliesAcls && (value.isPrivate === true || ring.wasPrivateSince(at));
    const encodePayload = (bytesMax: number): Payload => {
      const isOmitted = isPrivate();
      const isUnchanged = isOmitted === (value.isPrivate === true);
      return encode(isUnchanged ? value : { ...value, isPrivate: isOmitted }, bytesMax);
    };
    return {
      payload: encodePayload(limits.dataBytesMax),
      withoutData: () => encodePayload(0),
      redacted: () => (isPrivate() ? encodePayload(0) : undefined),
    };
  }
}

export function clearLock(base: string, lockPath: string): PublishItem {
  return { ...createClearing(pathToTopic(base, 'lock', lockPath)), lockPath };
}

function createClearing(topic: string): PublishItem {
  return { topic, payload: '', isRetained: true, withoutData: () => '' };
}

function createMarker(completes: Zxid): PublishItem {
  return { ...EMPTY_MARKER, completes };
}
