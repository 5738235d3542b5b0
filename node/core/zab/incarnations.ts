/** Tracks each peer's incarnation (process run), so that replayed dying gasps can be ignored. */
import type { ZabConfig } from './context.ts';
import type { ZabMessage } from './messages.ts';

export class PeerIncarnations {
  private readonly config: ZabConfig;
  private readonly bySid = new Map<number, string>();

  constructor(config: ZabConfig) {
    this.config = config;
  }

  /** Records the incarnation in a peer's first packet. `leader` is the sender of a LEADERINFO. */
  record(message: ZabMessage, leader: number | undefined): void {
    if (message.type === 'leaderInfo' && leader !== undefined) {
      if (message.boot !== undefined) this.bySid.set(leader, message.boot);
    } else if (message.type === 'learnerInfo') {
      const { sid, boot } = message;
      const { verifier } = this.config;
      const isMember = verifier.isParticipant(sid) || verifier.observers.has(sid);
      if (boot !== undefined && isMember) this.bySid.set(sid, boot);
    }
  }

  /** Forgets a peer's incarnation id, `boot`. Returns false if it is not the last one recorded. */
  end(sid: number, boot: string): boolean {
    return this.bySid.get(sid) === boot && this.bySid.delete(sid);
  }
}
