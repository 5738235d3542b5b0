/**
 * Assembles a subtree from pages that were read at different times. With all changes from the first
 * page's position to the last one's, the result is the tree as it was after the last change.
 */
import type { ChainPosition } from '../event-chain.ts';
import type { Change, ReloadReason, Znode } from './mqtt-api.ts';

export class TreeLoad {
  readonly reason: ReloadReason | undefined;
  /** Names the next page. */
  next: unknown;
  /** The position of the last page, once it has arrived. */
  end: ChainPosition | undefined;
  private readonly znodes = new Map<string, Znode>();
  private readonly lastChanges = new Map<string, Change>();

  constructor(reason?: ReloadReason) {
    this.reason = reason;
  }

  addZnode(state: Znode): void {
    this.znodes.set(state.path, znodeOf(state));
  }

  addChange(change: Change): void {
    this.lastChanges.set(change.path, change);
  }

  /** Sorted by path, so that parents come first. */
  finish(): Znode[] {
    const { znodes } = this;
    for (const [path, change] of this.lastChanges) {
      // A page that already has the change also reflects later changes of the ACL.
      if (Number(znodes.get(path)?.zxid ?? -1) < Number(change.zxid)) applyChange(znodes, change);
    }
    return [...znodes.values()].sort((a, b) => (a.path < b.path ? -1 : 1));
  }
}

export function applyChange(znodes: Map<string, Znode>, change: Change): void {
  if (change.event === 'deleted') znodes.delete(change.path);
  else znodes.set(change.path, znodeOf(change));
}

/** Keeps the fields that states and events have in common. */
function znodeOf({ path, zxid, version, data, encoding, reason, dataLength }: Znode): Znode {
  return {
    ...{ path, zxid, version, data },
    ...(encoding && { encoding }),
    ...(reason && { dataOmitted: true, reason }),
    ...(dataLength !== undefined && { dataLength }),
  };
}
