/**
 * Reads locks, elections and semaphores, and applies each recipe's rule for who holds them. The
 * caller needs READ on a znode to see its contenders, and on a contender to see its owner.
 */
import type { DataTree } from '../../../core/tree/data-tree.ts';
import { childPath, nameOf, parentOf } from '../../../core/tree/path.ts';
import type { Znode } from '../../../core/tree/table/znode.ts';
import type { NameSink } from '../../../core/tree/table/znode-table.ts';
import { WorkUnits } from '../../../sessions/sliced-work.ts';
import type { Contender, Lock, Locks } from '../api-types.ts';
import { decodeText } from '../content.ts';
import { WEB_UI_LIMITS } from '../limits.ts';
import type { AccessChecker } from './access-checker.ts';
import type { LockCandidates } from './lock-finder.ts';
import {
  type ContenderName,
  CURATOR_LEASES,
  CURATOR_MUTEX,
  KAZOO_MUTEX_SUFFIX,
  parseContenderName,
} from './lock-layouts.ts';
import { BYTES_PER_UNIT, type Scan } from './scan.ts';
import { ReachableSet } from './search.ts';

const NAMES_PER_STEP = 64;
const IDENTIFIER_BYTES_MAX = 1024;
const IDENTIFIER_CHARS_MAX = 200;
const RESPONSE_CHARS_MAX = 500_000;

type Role = ContenderName['role'];
const LOCK_ROLES: readonly Role[] = ['exclusive', 'write', 'read', 'leader'];

export interface LockReaderOptions {
  readonly tree: DataTree;
  readonly access: AccessChecker;
  /** Contenders listed for each lock. */
  readonly contendersMax: number;
  /** The address of a contender's client, if it is known and the caller may see it. */
  readonly addressOf: (node: Znode) => string | undefined;
}

interface Entry extends ContenderName {
  readonly node: Znode;
}

export class LockReader {
  private readonly options: LockReaderOptions;

  constructor(options: LockReaderOptions) {
    this.options = options;
  }

  /** Lists the locks that the caller can reach from the root and whose path contains `text`. */
  *list({ paths, isPartial }: LockCandidates, text = ''): Scan<Locks> {
    const { tree, access } = this.options;
    const locks = new Map<string, Lock>();
    const needle = text.toLowerCase();
    let chars = 0;
    for (const path of paths) {
      yield WorkUnits.znode + path.length;
      const node = path.toLowerCase().includes(needle) ? tree.get(path) : undefined;
      if (node === undefined || !new ReachableSet(tree.get('/'), access).has(node)) continue;
      const lock = yield* this.read(path);
      if (lock === null || locks.has(lock.path)) continue;
      if (locks.size === WEB_UI_LIMITS.rowsMax || chars > RESPONSE_CHARS_MAX) {
        return { locks: [...locks.values()], hasMore: true };
      }
      locks.set(lock.path, lock);
      const { length } = JSON.stringify(lock);
      chars += length;
      yield length / BYTES_PER_UNIT;
    }
    return { locks: [...locks.values()], hasMore: isPartial };
  }

  /** The lock at `path`, or the semaphore that `path` is a part of. Null without contenders. */
  *read(path: string): Scan<Lock | null> {
    if (this.getIfReadable(path) === undefined) return null;
    const isCuratorPart = [CURATOR_LEASES, CURATOR_MUTEX].includes(nameOf(path));
    const isKazooPart = path.endsWith(KAZOO_MUTEX_SUFFIX);
    const kazooPath = isKazooPart ? path.slice(0, -KAZOO_MUTEX_SUFFIX.length) : path;
    return (
      (yield* this.readKazooSemaphore(kazooPath)) ??
      (isCuratorPart ? yield* this.readCuratorSemaphore(parentOf(path)) : null) ??
      (yield* this.readQueuedLock(path)) ??
      (yield* this.readCuratorSemaphore(path))
    );
  }

  /** The first contender holds the lock. So does each reader with only readers ahead of it. */
  private *readQueuedLock(path: string): Scan<Lock | null> {
    const queue = yield* this.readQueue(path, LOCK_ROLES);
    const entries = this.resolve(queue);
    const [first] = entries;
    if (first === undefined) return null;
    const isReadWrite = queue.roles.has('read') || queue.roles.has('write');
    const kind = isReadWrite ? 'readWrite' : first.role === 'leader' ? 'election' : 'lock';
    let isShared = true;
    const contenders = entries.map((entry): Contender => {
      isShared &&= entry.role === 'read';
      // A Curator writer that also takes the read lock reuses its sequence number and holds both.
      const contender = this.describe(entry, isShared || entry.sequence === first.sequence);
      if (!isReadWrite) return contender;
      return { ...contender, mode: entry.role === 'read' ? 'read' : 'write' };
    });
    const layout = queue.layouts.size > 1 ? 'mixed' : first.isKazoo ? 'kazoo' : 'curator';
    return { path, kind, layout, count: queue.count, contenders };
  }

  /**
   * The number of permits is not stored. A contender takes the mutex, creates its lease, and keeps
   * the mutex until the lease is granted. So only the newest lease can be waiting.
   */
  private *readCuratorSemaphore(path: string): Scan<Lock | null> {
    const leases = yield* this.readQueue(childPath(path, CURATOR_LEASES), ['lease']);
    if (leases.count === 0) return null;
    const mutex = yield* this.readQueue(childPath(path, CURATOR_MUTEX), LOCK_ROLES);
    const waiters = this.resolve(mutex);
    const head = waiters[0]?.node;
    const [newest] = this.resolve(leases, leases.last === null ? [] : [leases.last]);
    const isWaiting =
      head !== undefined &&
      newest !== undefined &&
      newest.node.czxid > head.czxid &&
      newest.node.ephemeralOwner.equals(head.ephemeralOwner);
    const contenders = [
      ...this.resolve(leases).map((it) => this.describe(it, !isWaiting || it.name !== newest.name)),
      ...waiters.slice(isWaiting ? 1 : 0).map((it) => this.describe(it, false)),
    ].slice(0, this.options.contendersMax);
    const count = leases.count + mutex.count - (isWaiting ? 1 : 0);
    return { path, kind: 'semaphore', layout: 'curator', count, contenders };
  }

  /** In kazoo, every lease znode is a holder, and the contenders for the mutex are the waiters. */
  private *readKazooSemaphore(path: string): Scan<Lock | null> {
    const mutexPath = `${path}${KAZOO_MUTEX_SUFFIX}`;
    const text = readIdentifier(this.getIfReadable(path)) ?? '';
    if (!/^\d{1,9}$/.test(text) || this.options.tree.get(mutexPath) === undefined) return null;
    const leases = yield* this.readQueue(path, ['kazooLease']);
    const mutex = yield* this.readQueue(mutexPath, LOCK_ROLES);
    const contenders = [
      ...this.resolve(leases).map((it) => this.describe(it, true)),
      ...this.resolve(mutex).map((it) => this.describe(it, false)),
    ].slice(0, this.options.contendersMax);
    if (contenders.length === 0) return null;
    const count = leases.count + mutex.count;
    return { path, kind: 'semaphore', layout: 'kazoo', permits: Number(text), count, contenders };
  }

  private *readQueue(path: string, roles: readonly Role[]): Scan<Queue> {
    const queue = new Queue(path, roles, this.options.contendersMax);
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
        yield NAMES_PER_STEP * WorkUnits.znode;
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
      return node === undefined ? [] : { ...name, node };
    });
  }

  private describe({ node }: Entry, isHolder: boolean): Contender {
    const { access, addressOf } = this.options;
    const { path } = node;
    if (!access.canRead(node.acl)) return { path, isHolder };
    const identifier = readIdentifier(node);
    const address = addressOf(node);
    return {
      path,
      isHolder,
      ctime: node.ctime,
      ...(node.isEphemeral && { session: String(node.ephemeralOwner) }),
      ...(identifier !== undefined && { identifier }),
      ...(address !== undefined && { address }),
    };
  }

  private getIfReadable(path: string): Znode | undefined {
    const node = this.options.tree.get(path);
    return node !== undefined && this.options.access.canRead(node.acl) ? node : undefined;
  }
}

/**
 * Collects the contenders with the lowest sequence numbers. It sorts them, because children that
 * were loaded from a snapshot may be listed in any order.
 */
class Queue implements NameSink {
  readonly path: string;
  readonly first: ContenderName[] = [];
  last: ContenderName | null = null;
  count = 0;
  readonly roles = new Set<Role>();
  /** The distinct values of `isKazoo`. Two values mean a mix of Curator and kazoo clients. */
  readonly layouts = new Set<boolean>();
  private readonly wanted: readonly Role[];
  private readonly firstMax: number;

  constructor(path: string, wanted: readonly Role[], firstMax: number) {
    this.path = path;
    this.wanted = wanted;
    this.firstMax = firstMax;
  }

  latin1(bytes: Uint8Array, start: number, length: number): void {
    this.string(Buffer.from(bytes.buffer, bytes.byteOffset + start, length).toString('latin1'));
  }

  string(name: string): void {
    const contender = parseContenderName(name);
    if (contender === null || !this.wanted.includes(contender.role)) return;
    const { first } = this;
    const { sequence } = contender;
    this.count += 1;
    this.roles.add(contender.role);
    this.layouts.add(contender.isKazoo);
    if (sequence >= (this.last?.sequence ?? 0)) this.last = contender;
    first.splice(first.findLastIndex((it) => it.sequence <= sequence) + 1, 0, contender);
    if (first.length > this.firstMax) first.pop();
  }
}

/** Undefined unless the data is a short text. */
function readIdentifier(node: Znode | undefined): string | undefined {
  const data = node === undefined || node.dataLength > IDENTIFIER_BYTES_MAX ? null : node.dataView;
  return (data && decodeText(data)?.slice(0, IDENTIFIER_CHARS_MAX)) || undefined;
}
