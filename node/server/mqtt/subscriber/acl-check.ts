/**
 * Tracks which ACL changes a subscriber has seen. They have no events. Instead, cursors and pages
 * name the last one, and the subscriber then requests the znodes that may be affected.
 */

import type { JsonObject } from '../../../common/formats/json.ts';
import { formatZxid, type Zxid } from '../../../core/zxid.ts';
import { type ChainPosition, isAfter, parseZxid } from '../event-chain.ts';
import type { Znode } from './mqtt-api.ts';

export interface AclPage {
  readonly position: ChainPosition;
  readonly znodes: readonly Znode[];
  /** Undefined on the last page. */
  readonly next: unknown;
}

export class AclCheck {
  /** The subscriber's znodes reflect all ACL changes up to here. */
  checkedTo: Zxid;
  /** The latest ACL change that was announced since the last check began. */
  private announced: Zxid = 0;
  /** The position of the first page, during a check. */
  private startedAt: Zxid | undefined;
  private next: unknown;
  private page: AclPage | undefined;

  constructor(checkedTo: Zxid) {
    this.checkedTo = checkedTo;
  }

  get needsPage(): boolean {
    return !this.page && (this.startedAt !== undefined || this.announced > this.checkedTo);
  }

  get needsEvents(): boolean {
    return this.page !== undefined;
  }

  /** The leader had reached `zxid` when it sent `aclZxid`. */
  onAnnounced(aclZxid: unknown, zxid: Zxid): void {
    const last = parseZxid(aclZxid);
    if (last === undefined) return;
    if (last > this.checkedTo) this.announced = Math.max(this.announced, last);
    else if (this.startedAt === undefined) this.checkedTo = Math.max(this.checkedTo, zxid);
  }

  /** The fields of the request for the next page. */
  request(): JsonObject {
    if (this.startedAt === undefined) this.announced = 0;
    this.startedAt ??= this.checkedTo;
    return { aclAfter: formatZxid(this.checkedTo), next: this.next };
  }

  addPage(page: AclPage): void {
    if (this.next === undefined) this.startedAt = page.position.zxid;
    this.page = page;
  }

  /** A page waits for all earlier events, because a late one could bring private data back. */
  applyPage(reached: ChainPosition, apply: (znode: Znode) => void): void {
    const { page, startedAt = 0 } = this;
    if (page === undefined || isAfter(page.position, reached)) return;
    for (const znode of page.znodes) apply(znode);
    this.page = undefined;
    this.next = page.next;
    if (page.next !== undefined) return;
    this.checkedTo = startedAt;
    this.startedAt = undefined;
  }
}
