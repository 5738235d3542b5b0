/**
 * Describes locks, elections and semaphores for the web UI. The caller needs READ on a znode to see
 * its contenders, and on a contender to see its owner.
 */
import {
  type ContenderState,
  IDENTIFIER_BYTES_MAX,
  IDENTIFIER_CHARS_MAX,
  LockReader,
} from '../../../../core/locks/lock-reader.ts';
import { problemOfTwin, twinOf } from '../../../../core/locks/twins.ts';
import type { DataTree } from '../../../../core/tree/data-tree.ts';
import type { Znode } from '../../../../core/tree/table/znode.ts';
import { WorkUnits } from '../../../sessions/sliced-work.ts';
import type { Contender, Lock, LockRole, Locks } from '../api-types.ts';
import { decodeText } from '../content.ts';
import { WEB_UI_LIMITS } from '../limits.ts';
import type { AccessChecker } from './access-checker.ts';
import type { LockCandidates } from './lock-finder.ts';
import { BYTES_PER_UNIT, type Scan } from './scan.ts';
import { ReachableSet } from './search.ts';

const RESPONSE_CHARS_MAX = 500_000;
const ROLE_PATH_CHARS_MAX = 1000;

export interface LockQueryOptions {
  readonly tree: DataTree;
  readonly access: AccessChecker;
  /** Contenders listed for each lock. */
  readonly contendersMax: number;
  /** The address of a contender's client, if it is known and the caller may see it. */
  readonly addressOf: (node: Znode) => string | undefined;
}

export class LockQuery {
  private readonly options: LockQueryOptions;
  private readonly reader: LockReader;

  constructor(options: LockQueryOptions) {
    const { tree, access, contendersMax } = options;
    const canRead = (node: Znode): boolean => access.canRead(node.acl);
    this.options = options;
    this.reader = new LockReader({ tree, canRead, contendersMax, unitsPerName: WorkUnits.znode });
  }

  /** Lists the locks that the caller can reach from the root and whose path contains `text`. */
  *list({ paths, isPartial }: LockCandidates, text = ''): Scan<Locks> {
    const locks = new Map<string, Lock>();
    const needle = text.toLowerCase();
    let chars = 0;
    for (const path of paths) {
      yield WorkUnits.znode + path.length;
      if (!path.toLowerCase().includes(needle) || !this.isReachable(path)) continue;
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

  /** One reachable lock for each of `sessions`, preferably one that it holds. */
  *roles({ paths }: LockCandidates, sessions: readonly string[]): Scan<Map<string, LockRole>> {
    const wanted = new Set(sessions);
    const roles = new Map<string, LockRole>();
    for (const candidate of paths) {
      yield WorkUnits.znode + candidate.length;
      const lock = this.isReachable(candidate) ? yield* this.read(candidate) : null;
      if (lock === null) continue;
      const path = lock.path.slice(0, ROLE_PATH_CHARS_MAX);
      for (const { session = '', isHolder, identifier } of lock.contenders) {
        if (!wanted.has(session) || (roles.has(session) && !isHolder)) continue;
        roles.set(session, { path, kind: lock.kind, isHolder, ...(identifier && { identifier }) });
      }
      yield lock.contenders.length * WorkUnits.znode;
    }
    return roles;
  }

  /** The lock at `path`, or the semaphore that `path` is a part of. Null without contenders. */
  *read(path: string): Scan<Lock | null> {
    const lock = yield* this.reader.read(path);
    if (lock === null) return null;
    const { holderCount: _, contenders, ...fields } = lock;
    return { ...fields, contenders: contenders.map((it) => this.describe(it)) };
  }

  private isReachable(path: string): boolean {
    const { tree, access } = this.options;
    const node = tree.get(path);
    return node !== undefined && new ReachableSet(tree.get('/'), access).has(node);
  }

  private describe({ node, ...state }: ContenderState): Contender {
    const { access, addressOf } = this.options;
    const { path } = node;
    if (!access.canRead(node.acl)) return { path, ...state };
    const identifier = readText(node)?.slice(0, IDENTIFIER_CHARS_MAX);
    const address = addressOf(node);
    const problem = this.readProblem(path);
    return {
      path,
      ...state,
      ctime: node.ctime,
      session: String(node.ephemeralOwner),
      ...(identifier !== undefined && { identifier }),
      ...(address !== undefined && { address }),
      ...(problem !== undefined && { problem }),
    };
  }

  private readProblem(path: string): string | undefined {
    const { tree, access } = this.options;
    const twinPath = twinOf(path);
    const twin = twinPath === undefined ? undefined : tree.get(twinPath);
    if (twin === undefined || !access.canRead(twin.acl)) return undefined;
    return problemOfTwin(readText(twin) ?? '')?.slice(0, IDENTIFIER_CHARS_MAX);
  }
}

/** Undefined unless the data is a short text. */
function readText(node: Znode): string | undefined {
  const data = node.dataLength > IDENTIFIER_BYTES_MAX ? null : node.dataView;
  return (data && decodeText(data)) || undefined;
}
