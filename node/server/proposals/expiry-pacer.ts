/**
 * Paces the leader's proposals for expired sessions, containers and TTL znodes: one batch at a
 * time, the next after the previous one is applied. After a network failure, thousands of sessions
 * can expire together, and client requests would otherwise queue behind all of them. Sessions go
 * first, because others may be waiting for their locks.
 */

import { PendingQueue } from '../../core/pending-queue.ts';
import type { SessionId } from '../../core/session-id.ts';
import type { DataTree } from '../../core/tree/data-tree.ts';
import type { Zxid } from '../../core/zxid.ts';

export interface ExpiryPacerOptions {
  readonly tree: () => DataTree;
  /** Each proposes one transaction and returns its zxid, or null if nothing was proposed. */
  readonly closeSession: (session: SessionId) => Zxid | null;
  readonly deleteNode: (path: string) => Zxid | null;
}

/** A znode and its mzxid at the time it expired. */
interface ExpiredNode {
  readonly path: string;
  readonly mzxid: Zxid;
}

/** The maximum work per batch, measured in deleted znodes. */
const BATCH_WEIGHT = 1024;
/** The fixed overhead of a transaction, as an equivalent number of deleted znodes. */
const TXN_WEIGHT = 4;

export class ExpiryPacer {
  private readonly options: ExpiryPacerOptions;
  private readonly sessions = new PendingQueue<SessionId>();
  private readonly nodes = new PendingQueue<ExpiredNode>();
  /** The last transaction of the batch in flight. */
  private lastZxid: Zxid = 0;
  private appliedZxid: Zxid = 0;
  private lastDeleteZxid: Zxid = 0;

  constructor(options: ExpiryPacerOptions) {
    this.options = options;
  }

  /** Whether the deletion of a znode is queued or in flight. */
  get isDeletingNodes(): boolean {
    return this.nodes.length > 0 || this.lastDeleteZxid > this.appliedZxid;
  }

  addSessions(sessions: readonly SessionId[]): void {
    for (const session of sessions) this.sessions.push(session);
  }

  addNodes(paths: readonly string[]): void {
    const tree = this.options.tree();
    for (const path of paths) {
      const node = tree.get(path);
      if (node === undefined) continue;
      this.nodes.push({ path, mzxid: node.mzxid });
    }
  }

  /**
   * Returns true if the next batch is due. This runs while the Zab core's output is being handled,
   * so the caller must defer `propose` until that has finished.
   */
  onApplied(zxid: Zxid): boolean {
    this.appliedZxid = zxid;
    return this.sessions.length + this.nodes.length > 0 && zxid >= this.lastZxid;
  }

  /** Proposes a batch, unless one is in flight. */
  propose(): void {
    if (this.lastZxid > this.appliedZxid) return;
    for (let weight = 0; weight < BATCH_WEIGHT; weight += TXN_WEIGHT) {
      const next = this.sessions.shift() ?? this.nodes.shift();
      if (next === undefined) return;
      const isNode = 'path' in next;
      if (!isNode) weight += this.options.tree().ephemeralsCountOf(next);
      const zxid = isNode ? this.delete(next) : this.options.closeSession(next);
      this.lastZxid = zxid ?? this.lastZxid;
    }
  }

  /** A znode that was modified while queued here gets its full TTL again. */
  private delete({ path, mzxid }: ExpiredNode): Zxid | null {
    if (this.options.tree().get(path)?.mzxid !== mzxid) return null;
    const zxid = this.options.deleteNode(path);
    this.lastDeleteZxid = zxid ?? this.lastDeleteZxid;
    return zxid;
  }
}
