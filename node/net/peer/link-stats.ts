/** What has gone over one link of the quorum port, for the AdminServer's list of observers. */
import type { ZabMessage } from '../../core/zab/messages.ts';
import type { Zxid } from '../../core/zxid.ts';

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
  /** Writes that the other side has forwarded for its clients. */
  requests = 0;
  /** Of the last transaction sent to an observer; -1 before the first. */
  lastZxid: Zxid = -1;

  noteSent(message: ZabMessage): void {
    this.sent += 1;
    if (message.type === 'inform') this.lastZxid = message.zxid;
  }

  noteReceived(message: ZabMessage): void {
    this.received += 1;
    if (message.type === 'request') this.requests += 1;
  }

  reset(): void {
    Object.assign(this, new LinkCounts());
  }
}
