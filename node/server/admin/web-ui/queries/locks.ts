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
import type { DataTree } from '../../../../core/tree/data-tree.ts';
import type { Znode } from '../../../../core/tree/table/znode.ts';
import { WorkUnits } from '../../../sessions/sliced-work.ts';
import type { Contender, Lock, Locks } from '../api-types.ts';
import { decodeText } from '../content.ts';
import { WEB_UI_LIMITS } from '../limits.ts';
import type { AccessChecker } from './access-checker.ts';
import type { LockCandidates } from './lock-finder.ts';
import { BYTES_PER_UNIT, type Scan } from './scan.ts';
import { ReachableSet } from './search.ts';

const RESPONSE_CHARS_MAX = 500_000;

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
    const lock = yield* this.reader.read(path);
    if (lock === null) return null;
    const { holderCount: _, contenders, ...fields } = lock;
    return { ...fields, contenders: contenders.map((it) => this.describe(it)) };
  }

  private describe({ node, ...state }: ContenderState): Contender {
    const { access, addressOf } = this.options;
    const { path } = node;
    if (!access.canRead(node.acl)) return { path, ...state };
    const identifier = readIdentifier(node);
    const address = addressOf(node);
    return {
      path,
      ...state,
      ctime: node.ctime,
      session: String(node.ephemeralOwner),
      ...(identifier !== undefined && { identifier }),
      ...(address !== undefined && { address }),
    };
  }
}

/** Undefined unless the data is a short text. */
function readIdentifier(node: Znode): string | undefined {
  const data = node.dataLength > IDENTIFIER_BYTES_MAX ? null : node.dataView;
  return (data && decodeText(data)?.slice(0, IDENTIFIER_CHARS_MAX)) || undefined;
}
