/**
 * What the proposals in flight add to each quota's usage. The stats znodes count only applied
 * transactions, so one multi or a burst of requests could otherwise exceed a hard limit at will.
 */
import type { Usage } from '../tree/quota.ts';
import type { Zxid } from '../zxid.ts';

interface Change extends Usage {
  readonly zxid: Zxid;
  readonly root: string;
}

export class PendingUsage {
  private readonly sums = new Map<string, Usage>();
  /** In zxid order; those before `head` are applied. */
  private readonly changes: Change[] = [];
  private head = 0;

  /** For the quota of the subtree at `root`. */
  get(root: string): Usage | undefined {
    return this.sums.get(root);
  }

  add(change: Change): void {
    this.changes.push(change);
    this.count(change, 1);
  }

  /** Undoes the changes of the last request, which has this zxid. */
  withdraw(zxid: Zxid): void {
    for (let last = this.changes.at(-1); last?.zxid === zxid; last = this.changes.at(-1)) {
      this.changes.pop();
      this.count(last, -1);
    }
  }

  applied(zxid: Zxid): void {
    const { changes } = this;
    for (let it = changes[this.head]; it && it.zxid <= zxid; it = changes[++this.head]) {
      this.count(it, -1);
    }
    if (this.head === 0 || this.head * 2 < changes.length) return;
    changes.splice(0, this.head);
    this.head = 0;
  }

  private count(change: Change, sign: 1 | -1): void {
    const sum = this.sums.get(change.root);
    const count = (sum?.count ?? 0) + sign * change.count;
    const bytes = (sum?.bytes ?? 0) + sign * change.bytes;
    if (count === 0 && bytes === 0) this.sums.delete(change.root);
    else this.sums.set(change.root, { count, bytes });
  }
}
