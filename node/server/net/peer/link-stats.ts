/** Traffic statistics of one quorum link, for the AdminServer's list of observers. */
import type { ZabMessage } from '../../../core/zab/messages.ts';
import type { Zxid } from '../../../core/zxid.ts';

export interface LinkStats {
  /** `/address:port`, as Java prints it. */
  readonly remote: string;
  readonly ageMs: number;
  readonly queuedBytes: number;
  readonly counts: LinkCounts;
}

export class LinkCounts {
  sent = 0;
  received = 0;
  /** Client writes forwarded by the other side. */
  requests = 0;
  /** The zxid of the last transaction sent to an observer; -1 before the first. */
  lastZxid: Zxid = -1;

  recordSent(message: ZabMessage): void {
    this.sent += 1;
    if (message.type === 'inform') this.lastZxid = message.zxid;
  }

  recordReceived(message: ZabMessage): void {
    this.received += 1;
    if (message.type === 'request') this.requests += 1;
  }

  reset(): void {
    Object.assign(this, new LinkCounts());
  }
}
