/**
 * Reads locks, elections and semaphores from the tree, and applies each recipe's rule for who holds
 * them. Only ephemeral znodes are contenders: a name such as `block-N` proves nothing. Long queues
 * are read in steps, between which the tree may change.
 */
import type { DataTree } from '../tree/data-tree.ts';
import { childPath, nameOf, parentOf } from '../tree/path.ts';
import type { Znode } from '../tree/table/znode.ts';
import type { NameSink } from '../tree/table/znode-table.ts';
import { decodeAscii } from '../tree/utf8.ts';
import {
  type ContenderName,
  CURATOR_LEASES,
  CURATOR_MUTEX,
  KAZOO_MUTEX_SUFFIX,
  parseContenderName,
} from './lock-layouts.ts';

/** A contender's data identifies it only up to this size, and is then cut to this length. */
export const IDENTIFIER_BYTES_MAX = 1024;
export const IDENTIFIER_CHARS_MAX = 200;

const NAMES_PER_STEP = 64;
/** A name from ZooKeeper can have more characters than a call can have arguments. */
const ARGUMENTS_MAX = 4096;
const PERMITS_DIGITS_MAX = 9;

type Role = ContenderName['role'];
const LOCK_ROLES: readonly Role[] = ['exclusive', 'write', 'read', 'leader'];

/** Yields the work done. */
type Scan<T> = Generator<number, T>;

export interface LockReaderOptions {
  readonly tree: DataTree;
  /** Whether the caller may see the children and the data of a lock's znode. */
  readonly canRead: (node: Znode) => boolean;
  /** A contender whose path fails this test keeps its place, but is not listed or counted. */
  readonly isShown?: ((path: string) => boolean) | undefined;
  /** Contenders listed for each lock. */
  readonly contendersMax: number;
  /** The work of reading one name, in the caller's units. */
  readonly unitsPerName: number;
}

/** Its znodes are valid until the next transaction. */
export interface LockState {
  readonly path: string;
  readonly kind: 'lock' | 'readWrite' | 'semaphore' | 'election';
  readonly layout: 'curator' | 'kazoo' | 'mixed';
  readonly permits?: number;
  /** Holders and waiters, including those that `contenders` omits. */
  readonly count: number;
  readonly holderCount: number;
  /** Holders, then waiters in order. */
  readonly contenders: readonly ContenderState[];
}

export interface ContenderState {
  readonly node: Znode;
  readonly isHolder: boolean;
  /** Only in a read-write lock. */
  readonly mode?: 'read' | 'write';
}

interface Entry extends ContenderName {
  readonly node: Znode;
}

export class LockReader {
  private readonly options: LockReaderOptions;

  constructor(options: LockReaderOptions) {
    this.options = options;
  }

  /** The lock at `path`, or the semaphore that `path` is a part of. Null without contenders. */
  *read(path: string): Scan<LockState | null> {
    if (this.getIfReadable(path) === undefined) return null;
    const isKazooPart = path.endsWith(KAZOO_MUTEX_SUFFIX);
    const kazooPath = isKazooPart ? path.slice(0, -KAZOO_MUTEX_SUFFIX.length) : path;
    return (
      (yield* this.readKazooSemaphore(kazooPath)) ??
      (isCuratorPart(path) ? yield* this.readCuratorSemaphore(parentOf(path)) : null) ??
      (yield* this.readQueuedLock(path)) ??
      (yield* this.readCuratorSemaphore(path))
    );
  }

  /** The first contender holds the lock. So does each reader with only readers ahead of it. */
  private *readQueuedLock(path: string): Scan<LockState | null> {
    const queue = yield* this.readQueue(path, LOCK_ROLES);
    const entries = this.resolve(queue);
    const [first] = entries;
    if (first === undefined) return null;
    const isReadWrite = queue.roles.has('read') || queue.roles.has('write');
    const kind = isReadWrite ? 'readWrite' : first.role === 'leader' ? 'election' : 'lock';
    let isShared = true;
    const contenders = entries.map((entry): ContenderState => {
      isShared &&= entry.role === 'read';
      // A Curator writer that also takes the read lock reuses its sequence number and holds both.
      const contender = describe(entry, isShared || entry.sequence === first.sequence);
      if (!isReadWrite) return contender;
      return { ...contender, mode: entry.role === 'read' ? 'read' : 'write' };
    });
    const holds = (it: number): boolean => it < queue.firstExclusive || it === first.sequence;
    const holderCount = queue.sequences.filter(holds).length;
    const layout = queue.layouts.size > 1 ? 'mixed' : first.isKazoo ? 'kazoo' : 'curator';
    return this.shown({ path, kind, layout, count: queue.count, holderCount, contenders });
  }

  /**
   * The number of permits is not stored. A contender takes the mutex, creates its lease, and keeps
   * the mutex until the lease is granted. So only the newest lease can be waiting.
   */
  private *readCuratorSemaphore(path: string): Scan<LockState | null> {
    const leases = yield* this.readQueue(childPath(path, CURATOR_LEASES), ['lease']);
    if (leases.last === null) return null;
    const mutex = yield* this.readQueue(childPath(path, CURATOR_MUTEX), LOCK_ROLES);
    const waiters = this.resolve(mutex);
    const head = waiters[0]?.node;
    const [newest] = this.resolve(leases, [leases.last]);
    const isWaiting =
      head !== undefined &&
      newest !== undefined &&
      newest.node.czxid > head.czxid &&
      newest.node.ephemeralOwner.equals(head.ephemeralOwner);
    const contenders = [
      ...this.resolve(leases).map((it) => describe(it, !isWaiting || it.name !== newest.name)),
      ...waiters.slice(isWaiting ? 1 : 0).map((it) => describe(it, false)),
    ].slice(0, this.options.contendersMax);
    const count = leases.count + mutex.count - (isWaiting && this.isShown(head) ? 1 : 0);
    const holderCount = leases.count - (isWaiting && this.isShown(newest.node) ? 1 : 0);
    const layout = 'curator';
    return this.shown({ path, kind: 'semaphore', layout, count, holderCount, contenders });
  }

  /** In kazoo, every lease znode is a holder, and the contenders for the mutex are the waiters. */
  private *readKazooSemaphore(path: string): Scan<LockState | null> {
    const mutexPath = `${path}${KAZOO_MUTEX_SUFFIX}`;
    const node = this.getIfReadable(path);
    const data = node !== undefined && node.dataLength <= PERMITS_DIGITS_MAX ? node.dataView : null;
    const text = data === null ? '' : decodeAscii(data);
    if (!/^\d+$/.test(text) || this.options.tree.get(mutexPath) === undefined) return null;
    const leases = yield* this.readQueue(path, ['kazooLease']);
    const mutex = yield* this.readQueue(mutexPath, LOCK_ROLES);
    const contenders = [
      ...this.resolve(leases).map((it) => describe(it, true)),
      ...this.resolve(mutex).map((it) => describe(it, false)),
    ].slice(0, this.options.contendersMax);
    if (contenders.length === 0) return null;
    const counts = { count: leases.count + mutex.count, holderCount: leases.count };
    const permits = Number(text);
    return this.shown({ path, kind: 'semaphore', layout: 'kazoo', permits, ...counts, contenders });
  }

  private shown(lock: LockState): LockState {
    const contenders = lock.contenders.filter(({ node }) => this.isShown(node));
    // The counts are as old as the start of the read, and holders may have left since.
    const holderCount = Math.max(lock.holderCount, contenders.filter((it) => it.isHolder).length);
    return { ...lock, holderCount, contenders };
  }

  private isShown(node: Znode): boolean {
    return this.options.isShown?.(node.path) ?? true;
  }

  private *readQueue(path: string, roles: readonly Role[]): Scan<Queue> {
    const queue = new Queue(path, roles, this.options);
    const parent = this.getIfReadable(path);
    if (parent === undefined || parent.numChildren === 0) return queue;
    if (parent.numChildren <= NAMES_PER_STEP) {
      parent.writeChildNames(queue);
      return queue;
    }
    const walk = this.options.tree.listChildren(parent);
    try {
      while (walk.remaining > 0) {
        walk.write(NAMES_PER_STEP, queue);
        yield NAMES_PER_STEP * this.options.unitsPerName;
      }
    } finally {
      walk.close();
    }
    return queue;
  }

  /**
   * Looks up the contenders' znodes, omitting those that were deleted or became unreadable during
   * the scan. The result is valid until the next yield.
   */
  private resolve({ path, first }: Queue, names: readonly ContenderName[] = first): Entry[] {
    if (this.getIfReadable(path) === undefined) return [];
    return names.flatMap((name) => {
      const node = this.options.tree.get(childPath(path, name.name));
      return node?.isEphemeral ? { ...name, node } : [];
    });
  }

  private getIfReadable(path: string): Znode | undefined {
    const node = this.options.tree.get(path);
    return node !== undefined && this.options.canRead(node) ? node : undefined;
  }
}

/** The paths for which `LockReader.read` may give another result once this znode has changed. */
export function locksAffectedBy(tree: DataTree, path: string): readonly string[] {
  const role = parseContenderName(nameOf(path))?.role;
  const asSemaphore = kazooParts(tree, path);
  if (role === undefined) return asSemaphore;
  const parent = parentOf(path);
  // Many applications name znodes by UUID, so such a name alone does not make a lock.
  const queues = role === 'kazooLease' ? [] : [parent];
  if (role !== 'kazooLease' && isCuratorPart(parent)) {
    const root = parentOf(parent);
    queues.push(root, childPath(root, CURATOR_LEASES), childPath(root, CURATOR_MUTEX));
  }
  return [...asSemaphore, ...queues, ...kazooParts(tree, parent)];
}

function isCuratorPart(path: string): boolean {
  return [CURATOR_LEASES, CURATOR_MUTEX].includes(nameOf(path));
}

/** Both znodes of a kazoo semaphore, if `path` may be one of them. */
function kazooParts(tree: DataTree, path: string): readonly string[] {
  if (path.endsWith(KAZOO_MUTEX_SUFFIX)) return [path.slice(0, -KAZOO_MUTEX_SUFFIX.length), path];
  const mutexPath = `${path}${KAZOO_MUTEX_SUFFIX}`;
  return tree.get(mutexPath) === undefined ? [] : [path, mutexPath];
}

/**
 * Collects the contenders with the lowest sequence numbers. It sorts them, because children that
 * were loaded from a snapshot may be listed in any order.
 */
class Queue implements NameSink {
  readonly path: string;
  readonly first: ContenderName[] = [];
  last: ContenderName | null = null;
  /** The sequence numbers of the contenders that are shown. */
  readonly sequences: number[] = [];
  /** The lowest sequence number that is not a reader's. */
  firstExclusive = Number.POSITIVE_INFINITY;
  readonly roles = new Set<Role>();
  /** The distinct values of `isKazoo`. Two values mean a mix of Curator and kazoo clients. */
  readonly layouts = new Set<boolean>();
  private readonly wanted: readonly Role[];
  private readonly options: LockReaderOptions;

  constructor(path: string, wanted: readonly Role[], options: LockReaderOptions) {
    this.path = path;
    this.wanted = wanted;
    this.options = options;
  }

  get count(): number {
    return this.sequences.length;
  }

  latin1(bytes: Uint8Array, start: number, length: number): void {
    let name = '';
    for (let at = start, end = start + length; at < end; at += ARGUMENTS_MAX) {
      const part = bytes.subarray(at, Math.min(end, at + ARGUMENTS_MAX));
      name += Reflect.apply(String.fromCharCode, null, part);
    }
    this.string(name);
  }

  string(name: string): void {
    const contender = parseContenderName(name);
    if (contender === null || !this.wanted.includes(contender.role)) return;
    const { tree, isShown, contendersMax } = this.options;
    const path = childPath(this.path, name);
    if (!tree.get(path)?.isEphemeral) return;
    const { first } = this;
    const { sequence } = contender;
    if (isShown?.(path) ?? true) this.sequences.push(sequence);
    if (contender.role !== 'read') this.firstExclusive = Math.min(this.firstExclusive, sequence);
    this.roles.add(contender.role);
    this.layouts.add(contender.isKazoo);
    if (sequence >= (this.last?.sequence ?? 0)) this.last = contender;
    first.splice(first.findLastIndex((it) => it.sequence <= sequence) + 1, 0, contender);
    if (first.length > contendersMax) first.pop();
  }
}

function describe({ node }: Entry, isHolder: boolean): ContenderState {
  return { node, isHolder };
}
