/**
 * Generates the leader's `lock/` messages, which report who holds each lock. Loaded only with
 * picket.mqtt.locks.
 *
 * A commit only marks its lock as changed. The lock is read from the tree later, in time slices, so
 * a burst of changes yields one message. The cursor does not cover these topics: each publisher
 * finds all locks in the tree, and orphan-sweep.ts then clears the other topics. So it does not
 * matter what an earlier leader has published, or whether it knew these topics at all.
 */
import { createHash } from 'node:crypto';
import { isIPv6 } from 'node:net';
import type { Cancel, Timers } from '../../core/clock.ts';
import { parseContenderName } from '../../core/locks/lock-layouts.ts';
import {
  IDENTIFIER_BYTES_MAX,
  IDENTIFIER_CHARS_MAX,
  LockReader,
  type LockState,
  locksAffectedBy,
} from '../../core/locks/lock-reader.ts';
import type { DataTree } from '../../core/tree/data-tree.ts';
import type { Znode } from '../../core/tree/table/znode.ts';
import { isText, parseLockPath } from './envelope.ts';
import { isPrivate } from './peer-bridge.ts';
import { clearLock, type PublishItem, type PublishItemsOptions } from './publish-items.ts';
import { pathToTopic, topicToPath } from './topics.ts';

const HOLDERS_MAX = 16;
/** Work is counted in names read. This much is done in one event-loop iteration. */
const UNITS_PER_SLICE = 512;
const UNITS_PER_ZNODE = 2;
const UNITS_PER_LOCK = 16;
/** The pause after reading the changed locks grows with the work, to limit its share of the CPU. */
const PAUSE_MIN_MS = 20;
const UNITS_PER_PAUSE_MS = 20;
/** If more locks have changed, the whole tree is searched instead. */
const CHANGED_MAX = 10_000;

export interface LockTopicsOptions extends PublishItemsOptions {
  readonly clock: Timers;
  /** Runs when `take` may have a message. */
  readonly onWork: () => void;
}

export type NewLockTopics = (options: LockTopicsOptions) => LockTopics;

/** Yields messages, and the work done. */
type Steps = Generator<PublishItem | number, void>;

export class LockTopics {
  private readonly options: LockTopicsOptions;
  private readonly tree: () => DataTree;
  /**
   * By path, the digests of the last message and of its form without ids. They are empty if the
   * broker may have lost that message.
   */
  private readonly published = new Map<string, string>();
  private changed = new Set<string>();
  /** Yields each path that may be a lock, and undefined for the other znodes. */
  private search: Iterator<string | undefined> | undefined;
  private mustSearch = false;
  private steps: Steps | undefined;
  private sliceUnits = 0;
  private totalUnits = 0;
  private cancelPause: Cancel | undefined;

  /** `tree` is a getter because a snapshot from the leader replaces the tree. */
  constructor(options: LockTopicsOptions, tree: () => DataTree) {
    this.options = options;
    this.tree = tree;
  }

  /** False until every lock in the tree has been published. */
  get isComplete(): boolean {
    return !this.mustSearch && this.search === undefined;
  }

  has(path: string): boolean {
    return this.published.has(path);
  }

  /** The published paths whose lock depends on the znode at `path`. */
  affectedBy(path: string): readonly string[] {
    const paths = locksAffectedBy(this.tree(), path);
    return paths.length === 0 ? paths : paths.filter((it) => this.options.filter.isSelected(it));
  }

  /** Whether another client's message has replaced the report of a lock. */
  isOverwrittenBy(topic: string, payload: Uint8Array): boolean {
    const path = topicToPath(this.options.base, topic, ['lock']);
    return path !== undefined && this.has(path) && !this.matches(path, payload);
  }

  /** Whether `payload` is what was last published for the lock. An empty one stands for none. */
  matches(path: string, payload: Uint8Array): boolean {
    const digests = this.published.get(path);
    if (digests === undefined) return parseLockPath(payload) !== path;
    const digest = digestOf(payload);
    return digests.startsWith(digest) || digests.endsWith(digest);
  }

  /** Publishes or clears the lock's topic, even if the lock has not changed. */
  republish(path: string): void {
    this.published.set(path, '');
    this.markChanged(path);
  }

  /** Publishes every lock, even if it has not changed. */
  restart(): void {
    this.end();
    for (const path of this.published.keys()) this.published.set(path, '');
    this.mustSearch = true;
  }

  end(): void {
    this.cancelPause?.();
    this.cancelPause = undefined;
    this.steps?.return();
    this.steps = undefined;
    this.search = undefined;
    this.changed.clear();
  }

  /** Call for excluded znodes too: an excluded holder makes the others wait. */
  onChange(znodePath: string): void {
    for (const path of this.affectedBy(znodePath)) this.markChanged(path);
  }

  /** The znode may be a lock itself, whose contenders have not changed. */
  onVisibilityChange(path: string): void {
    if (this.tree().get(path)?.numChildren) this.markChanged(path);
  }

  /** The next message, which must be sent at once; undefined if there is none for now. */
  take(): PublishItem | undefined {
    while (this.sliceUnits < UNITS_PER_SLICE) {
      this.steps ??= this.nextSteps();
      if (this.steps === undefined) return undefined;
      const step = this.steps.next();
      if (step.done) this.steps = undefined;
      else if (typeof step.value === 'number') this.charge(step.value);
      else return step.value;
    }
    return undefined;
  }

  private markChanged(path: string): void {
    if (this.changed.size < CHANGED_MAX) this.changed.add(path);
    else this.mustSearch = true;
    this.options.onWork();
  }

  private charge(units: number): void {
    const { clock, onWork } = this.options;
    if (this.sliceUnits === 0) {
      clock.afterIteration(() => {
        if (this.sliceUnits >= UNITS_PER_SLICE) onWork();
        this.sliceUnits = 0;
      });
    }
    this.sliceUnits += units;
    this.totalUnits += units;
  }

  /** One read runs at a time, so an older result never follows a newer one. */
  private nextSteps(): Steps | undefined {
    if (this.changed.size > 0 && this.cancelPause === undefined) return this.reportChanged();
    return this.isComplete ? undefined : this.continueSearch();
  }

  private *reportChanged(): Steps {
    const { clock, onWork } = this.options;
    const { changed, totalUnits } = this;
    this.changed = new Set();
    for (const path of changed) yield* this.report(path);
    const pauseMs = Math.max(PAUSE_MIN_MS, (this.totalUnits - totalUnits) / UNITS_PER_PAUSE_MS);
    this.cancelPause = clock.after(pauseMs, () => {
      this.cancelPause = undefined;
      if (this.changed.size > 0) onWork();
    });
  }

  private *continueSearch(): Steps {
    if (this.search === undefined) {
      this.mustSearch = false;
      this.search = this.candidates();
    }
    const { done, value: path } = this.search.next();
    if (done) this.search = undefined;
    else if (path === undefined) yield UNITS_PER_ZNODE;
    else yield* this.report(path);
  }

  private *candidates(): Generator<string | undefined> {
    const seen = new Set(this.published.keys());
    yield* seen;
    for (const node of this.tree().all()) {
      for (const path of parseContenderName(node.name) ? this.affectedBy(node.path) : []) {
        if (seen.has(path)) continue;
        seen.add(path);
        yield path;
      }
      yield undefined;
    }
  }

  private *report(path: string): Steps {
    const { base, source, filter } = this.options;
    const isShown = (it: string): boolean => filter.isSelected(it) && source.has(it);
    yield UNITS_PER_LOCK;
    const lock = yield* new LockReader({
      tree: this.tree(),
      canRead: () => true,
      isShown: filter.fingerprint === undefined ? undefined : isShown,
      contendersMax: HOLDERS_MAX,
      unitsPerName: 1,
    }).read(path);
    // A long queue seems empty if its first contenders left during the read.
    if (lock === null && this.changed.has(path)) return;
    if (lock?.path !== path || lock.count === 0 || !isShown(path)) {
      if (this.published.delete(path)) yield clearLock(base, path);
      return;
    }
    const item = this.buildItem(pathToTopic(base, 'lock', path), lock);
    const digest = digestOf(item.payload);
    if (this.published.get(path)?.startsWith(digest)) return;
    this.published.set(path, digest + digestOf(item.withoutData?.() ?? ''));
    yield item;
  }

  private buildItem(topic: string, lock: LockState): PublishItem {
    const { ring, appliesAcls } = this.options;
    const { path, kind, count, holderCount } = lock;
    const contenders = lock.contenders.filter((it) => it.isHolder);
    const holders = contenders.map(({ node, mode }) => {
      const id = appliesAcls && isPrivate(node) ? undefined : idOf(node);
      return { id, token: node.czxid, mode };
    });
    const encode = (shown: readonly object[]): string =>
      JSON.stringify({ path, kind, holders: shown, holderCount, waiting: count - holderCount });
    const withoutData = (): string => encode(holders.map(({ token, mode }) => ({ token, mode })));
    const zxid = (ring.lastZxid ?? 0) + 1;
    const positions = contenders.map(({ node }) => ({ path: node.path, zxid, index: 0 }));
    const redacted = (): string | undefined => {
      if (!appliesAcls || !positions.some((it) => ring.wasPrivateSince(it))) return undefined;
      // The change of the ACL causes another read, which restores the other holders' ids.
      if (this.has(path)) this.published.set(path, '');
      return withoutData();
    };
    const payload = encode(holders);
    return { topic, payload, isRetained: true, withoutData, redacted, lockPath: path };
  }
}

/** Undefined unless the data is a short text. By default, Curator stores the client's address. */
function idOf({ dataLength, dataView: data }: Znode): string | undefined {
  if (data === null || dataLength === 0 || dataLength > IDENTIFIER_BYTES_MAX) return undefined;
  const bytes = Buffer.from(data.buffer, data.byteOffset, data.byteLength);
  const text = bytes.toString('utf8');
  const hasAddress = /(\d{1,3}\.){3}\d/.test(text) || text.split(/[^\w:]+/).some(isIPv6Address);
  if (!isText(bytes) || hasAddress) return undefined;
  // A cut can split a surrogate pair.
  return text.slice(0, IDENTIFIER_CHARS_MAX).replace(/\p{Cs}/u, '');
}

/** With or without a port. */
function isIPv6Address(word: string): boolean {
  return word.includes(':') && (isIPv6(word) || isIPv6(word.replace(/:\d+$/, '')));
}

function digestOf(payload: PublishItem['payload']): string {
  return createHash('sha256').update(payload).digest().toString('latin1', 0, 8);
}
