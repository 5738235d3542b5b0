/**
 * Finds the znodes that may be locks: the parents of ephemerals that are named like the contenders
 * of a lock recipe (see lock-layouts.ts). The search reads only the ephemerals. It ignores ACLs, so
 * that all users of the web UI can share one result.
 */
import { parseContenderName } from '../../../../core/locks/lock-layouts.ts';
import type { SessionId } from '../../../../core/session-id.ts';
import type { DataTree } from '../../../../core/tree/data-tree.ts';
import type { PeerRuntime } from '../../../runtime/peer-runtime.ts';
import { WorkUnits } from '../../../sessions/sliced-work.ts';
import { WEB_UI_LIMITS } from '../limits.ts';
import type { AccessChecker } from './access-checker.ts';
import { BYTES_PER_UNIT, runScan, type Scan } from './scan.ts';

const PATH_CHARS_MAX = 1_000_000;
/** A result is reused for this long, and longer if the search was expensive. */
const REUSE_MS = 500;
const REUSE_MS_PER_EPHEMERAL = 0.05;

export interface LockCandidates {
  /** Sorted. */
  readonly paths: readonly string[];
  /** The estimated cost of reading these znodes and their children, in `WorkUnits`. */
  readonly units: number;
  /** The search stopped at a limit. */
  readonly isPartial: boolean;
}

export class LockFinder {
  private readonly runtime: PeerRuntime;
  private latest: Promise<LockCandidates> | null = null;
  private staleAtMs = 0;

  constructor(runtime: PeerRuntime) {
    this.runtime = runtime;
  }

  find(): Promise<LockCandidates> {
    if (this.latest !== null && performance.now() < this.staleAtMs) return this.latest;
    const { replica, clients } = this.runtime;
    const { tree } = replica;
    const count = tree.ephemeralsCount + tree.sessions.size;
    const scan = findCandidates(tree, tree.sessions.entries());
    this.staleAtMs = Number.POSITIVE_INFINITY;
    this.latest = runScan(clients.slices, scan, count * WorkUnits.znode, () => undefined).finally(
      () => {
        this.staleAtMs = performance.now() + REUSE_MS + count * REUSE_MS_PER_EPHEMERAL;
      },
    );
    return this.latest;
  }
}

/** With `access`, skips contenders that the caller may not read, so as not to reveal the owner. */
export function* findCandidates(
  tree: DataTree,
  sessions: Iterable<readonly [SessionId, unknown]>,
  access?: AccessChecker,
): Scan<LockCandidates> {
  const paths = new Set<string>();
  let [chars, units] = [0, 0];
  const result = (isPartial: boolean): LockCandidates => ({
    paths: [...paths].sort(),
    units,
    isPartial,
  });
  for (const [session] of sessions) {
    for (const node of tree.ephemeralNodesOf(session)) {
      const { name, parent } = node;
      const role = parseContenderName(name)?.role;
      // Many applications name ephemerals by UUID, so a UUID counts as a kazoo lease only if the
      // parent has data. That is where a semaphore stores its number of permits.
      const isContender = role === 'kazooLease' ? parent.dataLength > 0 : role !== undefined;
      const path = isContender ? parent.path : '';
      if (isContender && !paths.has(path) && access?.canRead(node.acl) !== false) {
        if (paths.size === WEB_UI_LIMITS.lockPathsMax || chars > PATH_CHARS_MAX)
          return result(true);
        paths.add(path);
        chars += path.length;
        units += (1 + parent.numChildren) * WorkUnits.znode;
      }
      yield WorkUnits.znode + name.length / BYTES_PER_UNIT + path.length;
    }
    yield WorkUnits.name;
  }
  return result(false);
}
