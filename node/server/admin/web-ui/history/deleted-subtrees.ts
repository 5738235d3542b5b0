/**
 * Copies of the subtrees that were recently deleted through the web UI. On a busy server the change
 * history is complete for only seconds, which is too short for a person to notice a mistake.
 */
import type { CreateRequest } from '../../../../core/request/requests.ts';
import { WEB_UI_LIMITS } from '../limits.ts';

export interface DeletedSubtree {
  /** Only the user who deleted the subtree may restore it. */
  readonly user: string | null;
  /** Parents first. */
  readonly creates: readonly CreateRequest[];
  readonly bytes: number;
}

interface Entry extends DeletedSubtree {
  readonly expiry: NodeJS.Timeout;
}

export class DeletedSubtrees {
  /** By token, oldest first. */
  private readonly entries = new Map<string, Entry>();
  private bytes = 0;
  private znodes = 0;

  /** Older copies are dropped if the limits require it. */
  add(token: string, subtree: DeletedSubtree): void {
    const { subtreeBytesMax, subtreeZnodesMax, restoreMs } = WEB_UI_LIMITS;
    this.remove(token);
    this.bytes += subtree.bytes;
    this.znodes += subtree.creates.length;
    for (const oldest of this.entries.keys()) {
      if (this.bytes <= subtreeBytesMax && this.znodes <= subtreeZnodesMax) break;
      this.remove(oldest);
    }
    const expiry = setTimeout(() => this.remove(token), restoreMs).unref();
    this.entries.set(token, { ...subtree, expiry });
  }

  find(token: string, user: string | null): DeletedSubtree | undefined {
    const entry = this.entries.get(token);
    return entry?.user === user ? entry : undefined;
  }

  remove(token: string): void {
    const entry = this.entries.get(token);
    if (entry === undefined) return;
    clearTimeout(entry.expiry);
    this.entries.delete(token);
    this.bytes -= entry.bytes;
    this.znodes -= entry.creates.length;
  }
}
