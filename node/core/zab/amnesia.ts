/**
 * Amnesia: a peer whose medium is new, was exchanged, or has lost what it had flushed, knows less
 * than the peer once promised and acknowledged. Zab rests on any two quorums having a member in
 * common that remembers. So such a peer has no vote: it is not elected, its promises and its ACK of
 * NEWLEADER are not counted, and it acknowledges no proposal. It is synchronised like any other.
 *
 * THE RULE: the peer gets its vote back when a transaction t that was proposed after its UPTODATE
 * is committed. The peer acknowledges nothing until then, so a quorum Q without it has committed t.
 * Why that is enough:
 *
 * - What the peer had acknowledged, it holds again: its leader was established without counting it,
 *   so the leader has all that is committed, and has sent it; t stands behind that on this medium.
 * - What the peer had promised does no harm. Say that a candidate C for a later epoch still counts
 *   the forgotten promise. C's quorum has a member m in common with Q, and m is not the forgetful
 *   peer. Had m promised C its epoch before t, m would not have acknowledged t. So m promised after
 *   t and shows C a history with t, and C gives up unless it has t itself. But if C has t, it
 *   became a candidate after t, when the run that was forgotten had ended: that run cannot have
 *   promised C anything. (In a hand-over, followers go on acknowledging after they have promised;
 *   but there the leader of t has told the successor that it lacks nothing: see hand-over.ts.)
 *
 * All this needs no message that Apache ZooKeeper does not know, so it also holds under an Apache
 * leader. But while such a leader establishes itself, it counts every peer's ACK of NEWLEADER.
 *
 * THE FIRST START: where every participant is there and none has a transaction, there is nothing to
 * remember. An empty peer takes this for the first start until another peer shows a transaction.
 */
import { counterOf, epochOf, formatZxid, makeZxid, type Zxid } from '../zxid.ts';
import type { ZabContext } from './context.ts';
import type { Notification } from './election/vote.ts';
import type { JournalRecord } from './journal-record.ts';
import type { VoterList } from './voter-list.ts';

/** The zxid in the notification of a peer without a vote: all others ignore it. */
export const FORGETFUL_ZXID = -1;

export const WITHOUT_VOTE =
  'this peer has no vote: its medium is new, or has lost what was acknowledged. The vote ' +
  'comes back once the others work without it. If they cannot: docs/failures.md, "Replacing a disk"';

export const AWAITS_ALL = 'a new ensemble waits for all its servers';

/** Who takes part in founding an epoch, and whether that is enough. */
export class Attendance {
  private readonly ctx: ZabContext;
  private readonly present = new Set<number>();
  private readonly remembering = new Set<number>();
  private readonly lists = new Map<number, readonly VoterList[]>();

  constructor(ctx: ZabContext) {
    this.ctx = ctx;
    this.add(ctx.config.sid, ctx.history.hasVote);
  }

  /** `lists`: those of voters that it remembers (see membership-memory.ts). */
  add(sid: number, hasVote: boolean, lists: readonly VoterList[] = []): void {
    this.present.add(sid);
    this.lists.set(sid, lists);
    if (hasVote) this.remembering.add(sid);
  }

  get isEnough(): boolean {
    const { history, members } = this.ctx;
    if (members.isQuorum(this.remembering, this.lists)) return true;
    // A first start: a peer that had any transaction would not follow this one.
    return history.last === 0 && this.missing.length === 0;
  }

  get missing(): readonly number[] {
    return [...this.ctx.config.verifier.participants].filter((sid) => !this.present.has(sid));
  }
}

/** The sender, or the peer it votes for, has transactions: this is no first start. */
export function showsMemory(notification: Notification): boolean {
  return notification.zxid > 0;
}

/** On the first start, the record that gives an empty peer its vote as it joins an epoch. */
export function recordsOfFirstStart(ctx: ZabContext): readonly JournalRecord[] {
  const { history } = ctx;
  const isFirst = ctx.believesNew && history.last === 0;
  ctx.believesNew = false;
  if (!isFirst) return [];
  history.hasVote = true;
  return [{ type: 'vote', hasVote: true }];
}

/** A learner of `epoch` leaves: what it has acknowledged, it must still have when it comes back. */
export function noteAcknowledged(
  { acknowledged, history }: ZabContext,
  { sid, ackedZxid }: { readonly sid: number; readonly ackedZxid: Zxid },
  epoch: number,
): void {
  const known = Math.max(acknowledged.get(sid) ?? 0, makeZxid(epoch, 0));
  acknowledged.set(sid, Math.max(known, Math.min(ackedZxid, history.committed)));
}

/**
 * Whether this peer, a voter, lacks what it has acknowledged to its leader: its medium has lost
 * what was flushed, or was replaced by an older copy.
 */
export function hasLost(ctx: ZabContext, acknowledged: Zxid): boolean {
  const { history } = ctx;
  if (!history.hasVote) return false;
  const hasJoined = history.currentEpoch >= epochOf(acknowledged);
  return !hasJoined || (counterOf(acknowledged) !== 0 && history.last < acknowledged);
}

/**
 * This peer has lost what it acknowledged to `leader`, so it gives up its vote. Returns why it
 * leaves that leader.
 *
 * The exception is a peer with the file `initialize` that the leader needs for its quorum. Without
 * its vote the ensemble could never go on, so it waits for the leader to restart and forget.
 */
export function answerLoss(
  ctx: ZabContext,
  leader: number,
  acknowledged: Zxid,
  isNeeded: boolean,
): string {
  if (ctx.isBootstrapping && isNeeded) {
    const problem = `server ${leader} remembers data that this server had before it was emptied`;
    ctx.refusal = `${problem}; restart server ${leader} for the file "initialize" to take effect`;
    return ctx.refusal;
  }
  const facts = { acknowledged: formatZxid(acknowledged), found: formatZxid(ctx.history.last) };
  const text = 'this medium has lost what was acknowledged: replace it; the vote is given up';
  if (!ctx.isBootstrapping) ctx.log('error', text, facts);
  ctx.giveUpVote();
  return 'this peer has given up the vote with which it introduced itself';
}
