/**
 * Assembles a subtree from pages that were read at different times. With all changes from the first
 * page's position to the last one's, the result is the tree as it was after the last change.
 */
import type { ChainPosition } from '../event-chain.ts';
import type { Change, ReloadReason, TreeChange, Znode } from './mqtt-api.ts';

/** The zxid that created each znode. It tells a changed znode from one that was created again. */
const creations = new WeakMap<Znode, string | undefined>();

export class TreeLoad {
  readonly reason: ReloadReason | undefined;
  /** The stream of the state that a reload replaces. */
  readonly oldStream: string | undefined;
  /** Names the next page. */
  next: unknown;
  /** The position of the last page, once it has arrived. */
  end: ChainPosition | undefined;
  private readonly znodes = new Map<string, Znode>();
  private readonly lastChanges = new Map<string, Change>();
  private readonly lastCreations = new Map<string, string>();

  constructor(reason?: ReloadReason, oldStream?: string) {
    this.reason = reason;
    this.oldStream = oldStream;
  }

  addZnode(state: Znode & { readonly czxid?: string }): void {
    setZnode(this.znodes, state, state.czxid);
  }

  addChange(change: Change): void {
    this.lastChanges.set(change.path, change);
    if (change.event === 'created') this.lastCreations.set(change.path, change.zxid);
  }

  /** Sorted by path, so that parents come first. */
  finish(): Znode[] {
    const { znodes } = this;
    for (const [path, change] of this.lastChanges) {
      // A page that already has the change also reflects later changes of the ACL.
      if (Number(znodes.get(path)?.zxid ?? -1) < Number(change.zxid))
        applyChange(znodes, change, this.lastCreations.get(path));
    }
    return [...znodes.values()].sort((a, b) => (a.path < b.path ? -1 : 1));
  }
}

export function applyChange(znodes: Map<string, Znode>, change: TreeChange, czxid?: string): void {
  const { path, zxid } = change;
  if (change.event === 'deleted') znodes.delete(path);
  else if (change.event === 'created') setZnode(znodes, change, zxid);
  else setZnode(znodes, change, czxid ?? creationOf(znodes.get(path)));
}

export function creationOf(znode: Znode | undefined): string | undefined {
  return znode && creations.get(znode);
}

function setZnode(znodes: Map<string, Znode>, state: Znode, czxid: string | undefined): void {
  const znode = znodeOf(state);
  znodes.set(znode.path, znode);
  creations.set(znode, czxid);
}

/** Keeps the fields that states and events have in common. */
export function znodeOf({ path, zxid, version, data, encoding, reason, dataLength }: Znode): Znode {
  return {
    ...{ path, zxid, version, data },
    ...(encoding && { encoding }),
    ...(reason && { dataOmitted: true, reason }),
    ...(dataLength !== undefined && { dataLength }),
  };
}
