/** Sync requests, each waiting until everything proposed before it is committed. */
import type { Zxid } from '../../zxid.ts';
import type { ZabContext } from '../context.ts';

export class PendingSyncs {
  private readonly ctx: ZabContext;
  /** Oldest first. */
  private readonly waiting: { readonly token: number; readonly zxid: Zxid }[] = [];

  constructor(ctx: ZabContext) {
    this.ctx = ctx;
  }

  add(token: number, lastProposed: Zxid): void {
    if (this.ctx.history.outstanding === 0) this.ctx.put({ type: 'syncDone', token });
    else this.waiting.push({ token, zxid: lastProposed });
  }

  /** The zxid that the oldest sync waits for; Infinity if there is none. */
  get first(): Zxid {
    return this.waiting[0]?.zxid ?? Number.POSITIVE_INFINITY;
  }

  committed(zxid: Zxid): void {
    while (this.waiting[0] !== undefined && this.waiting[0].zxid <= zxid) {
      this.ctx.put({ type: 'syncDone', token: this.waiting[0].token });
      this.waiting.shift();
    }
  }
}
