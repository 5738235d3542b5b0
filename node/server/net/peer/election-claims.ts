/**
 * Holds election connections from unexpected addresses (claimants) until their identity is
 * verified. Such a connection replaces no link and delivers nothing until its first vote has been
 * checked (election-identity.ts), so a clone of a server cannot displace the real one.
 */
import type { Cancel, Timers } from '../../../core/clock.ts';
import type { Notification } from '../../../core/zab/election/vote.ts';
import type { Socket } from '../network.ts';
import type { NetAddress } from '../sockets.ts';
import type { Claim, ElectionIdentity, IdentityVerdict } from './election-identity.ts';
import { ElectionLink } from './election-link.ts';

export interface Claimant extends Omit<Claim, 'boot'> {
  readonly socket: Socket;
  readonly rest: Buffer;
  /** The server's address in zoo.cfg. */
  readonly address: NetAddress;
  /** The sender has the smaller sid: it votes, disconnects and expects us to connect back. */
  readonly wantsCallback: boolean;
  /** The last vote that this server sent to the claimed sid, if any. */
  lastVote(): Buffer | null;
  /** Called with the result of the identity check. The link may already be closed. */
  onChecked(link: ElectionLink, vote: Notification, verdict: IdentityVerdict): void;
  /** The connection closed without a vote. */
  onClosed(): void;
}

/** Send our vote if the claimant has not voted by then, because it may be waiting for ours. */
const VOTE_DELAY_MS = 100;
const CLAIMS_MAX = 64;

export class ElectionClaims {
  private readonly identity: ElectionIdentity;
  private readonly timers: Timers;
  private readonly timeoutMs: number;
  /** The cancel function of each pending claim, oldest first. */
  private readonly pending = new Set<Cancel>();

  constructor(identity: ElectionIdentity, timers: Timers, timeoutMs: number) {
    this.identity = identity;
    this.timers = timers;
    this.timeoutMs = timeoutMs;
  }

  add(claimant: Claimant): void {
    const { sid, from, address, isStranger = false } = claimant;
    const [oldest] = this.pending;
    if (this.pending.size >= CLAIMS_MAX) oldest?.();
    let latest: Notification | null = null;
    let cancelStep = this.timers.after(VOTE_DELAY_MS, () => {
      cancelStep = this.timers.after(this.timeoutMs, abandon);
      const vote = claimant.lastVote();
      if (vote !== null && !claimant.wantsCallback) link.send(vote);
    });
    const abandon = (): void => {
      if (!this.pending.delete(abandon)) return;
      cancelStep();
      link.close();
    };
    const link = new ElectionLink(sid, claimant.socket, {
      onNotification: (_, vote) => {
        const isFirst = latest === null;
        latest = vote;
        if (!isFirst) return;
        cancelStep();
        // Show that we support pings, so that the claimant can keep the link alive while we verify
        // its identity.
        if (!claimant.wantsCallback) link.ping();
        const claim = { sid, from, boot: vote.boot, isStranger };
        cancelStep = this.identity.verify(claim, address, (verdict) => {
          this.pending.delete(abandon);
          claimant.onChecked(link, latest ?? vote, verdict);
        });
      },
      onDown: () => {
        if (latest !== null) return;
        abandon();
        claimant.onClosed();
      },
    });
    this.pending.add(abandon);
    link.start(claimant.rest);
  }

  close(): void {
    for (const abandon of this.pending) abandon();
  }
}
