/**
 * Amnesia: a peer whose disk is new, was replaced, or has lost flushed data no longer has every
 * epoch that it promised (acceptedEpoch) and every proposal that it acknowledged. Zab requires any
 * two quorums to share a member that still has that state. An amnesiac peer therefore has no vote:
 * it cannot be elected, its promises and its ACK of NEWLEADER are not counted, and it acknowledges
 * no proposals. It is synchronized like any other learner.
 *
 * THE RULE: the peer regains its vote when a transaction t that was proposed after its UPTODATE is
 * committed. The peer acknowledges nothing until then, so t was committed by a quorum Q that does
 * not include it. This is sufficient:
 *
 * - The peer again holds everything that it had acknowledged. Its leader was established without
 *   counting the peer, so the leader has every committed transaction and has sent them all. On the
 *   peer's disk, t comes after them.
 * - Its forgotten promises are harmless. Suppose that a candidate C for a later epoch still counts
 *   such a promise. C's quorum shares a member m with Q, and m is not the amnesiac peer. If m had
 *   promised C's epoch before t, m would not have acknowledged t. So m promised after t and reports
 *   a history that contains t, and C gives up unless it has t itself. But if C has t, it became a
 *   candidate after t, when the incarnation that lost its data had already exited. That incarnation
 *   cannot have promised C anything. (In a leadership transfer, followers keep acknowledging after
 *   they have promised. In that case, however, the leader of t has confirmed that the successor has
 *   every proposal: see leadership-transfer.ts.)
 *
 * The rule uses only standard ZooKeeper messages, so it also holds under a ZooKeeper leader.
 * However, such a leader counts every peer's ACK of NEWLEADER while it establishes its epoch.
 *
 * THE FIRST START: if every participant is present and none has a transaction, there is nothing to
 * remember. An empty peer assumes a first start until another peer reports a transaction.
 */
import { counterOf, epochOf, formatZxid, makeZxid, type Zxid } from '../zxid.ts';
import type { ZabContext } from './context.ts';
import type { Notification } from './election/vote.ts';
import type { JournalRecord } from './journal-record.ts';
import type { VoterList } from './voter-list.ts';

export const NO_VOTE_WARNING =
  'this server has no vote: its disk is new or has lost acknowledged data. It regains the vote ' +
  'when the others commit a write. If they cannot, ' +
  'see picket help operate/recovery#replacing-a-disk';

export const AWAITING_ALL_SERVERS = 'a new ensemble waits for all its servers';

/** Tracks the peers that take part in establishing an epoch, and whether they are a quorum. */
export class EpochQuorum {
  private readonly ctx: ZabContext;
  private readonly present = new Set<number>();
  private readonly voters = new Set<number>();
  private readonly lists = new Map<number, readonly VoterList[]>();

  constructor(ctx: ZabContext) {
    this.ctx = ctx;
    this.add(ctx.config.sid, ctx.history.hasVote);
  }

  /** `lists` are the voter lists that the peer remembers (see membership-memory.ts). */
  add(sid: number, hasVote: boolean, lists: readonly VoterList[] = []): void {
    this.present.add(sid);
    this.lists.set(sid, lists);
    if (hasVote) this.voters.add(sid);
  }

  get isReached(): boolean {
    const { history, members } = this.ctx;
    if (members.isQuorum(this.voters, this.lists)) return true;
    // A first start needs every participant, because an absent one might have data.
    return history.last === 0 && this.missing.length === 0;
  }

  get missing(): readonly number[] {
    return [...this.ctx.config.verifier.participants].filter((sid) => !this.present.has(sid));
  }
}

/**
 * Stops assuming a first start if a voter or its candidate has transactions. Returns whether this
 * notification has ended the assumption.
 */
export function ruleOutFirstStart(ctx: ZabContext, from: number, { zxid }: Notification): boolean {
  const reportsTransactions = zxid > 0 && ctx.config.verifier.isParticipant(from);
  if (!ctx.assumesFirstStart || !reportsTransactions) return false;
  ctx.assumesFirstStart = false;
  return true;
}

/** On a first start, returns the record that gives an empty peer its vote as it joins an epoch. */
export function takeFirstStartRecords(ctx: ZabContext): readonly JournalRecord[] {
  const { history } = ctx;
  const isFirstStart = ctx.assumesFirstStart && history.last === 0;
  ctx.assumesFirstStart = false;
  if (!isFirstStart) return [];
  history.hasVote = true;
  return [{ type: 'vote', hasVote: true }];
}

/** Records what a departing learner of `epoch` acknowledged, to detect data loss on its return. */
export function recordAcknowledged(
  { acknowledged, history }: ZabContext,
  { sid, ackedZxid }: { readonly sid: number; readonly ackedZxid: Zxid },
  epoch: number,
): void {
  const previous = Math.max(acknowledged.get(sid) ?? 0, makeZxid(epoch, 0));
  acknowledged.set(sid, Math.max(previous, Math.min(ackedZxid, history.committed)));
}

/** Whether this voter lacks data that it acknowledged, after a disk fault or an old restore. */
export function hasLostData(ctx: ZabContext, acknowledged: Zxid): boolean {
  const { history } = ctx;
  if (!history.hasVote) return false;
  const hasJoined = history.currentEpoch >= epochOf(acknowledged);
  return !hasJoined || (counterOf(acknowledged) !== 0 && history.last < acknowledged);
}

/**
 * Gives up this peer's vote because it lost data that it had acknowledged to `leader`. Returns the
 * reason for leaving that leader.
 *
 * Exception: this peer has ZooKeeper's bootstrap marker (the file `initialize`), and the leader has
 * no quorum without this peer (`isNeeded`). Giving up the vote would then block the ensemble
 * forever, so the peer keeps it and waits for the leader to restart. The restart clears the
 * leader's record of what the peer acknowledged.
 */
export function handleDataLoss(
  ctx: ZabContext,
  leader: number,
  acknowledged: Zxid,
  isNeeded: boolean,
): string {
  if (ctx.isBootstrapping && isNeeded) {
    const problem = `server ${leader} remembers data that this server had before it was wiped`;
    ctx.refusal = `${problem}; restart server ${leader} for the file "initialize" to take effect`;
    return ctx.refusal;
  }
  const facts = { acknowledged: formatZxid(acknowledged), found: formatZxid(ctx.history.last) };
  const text = 'the disk has lost acknowledged data; replace it. This server gives up its vote';
  if (!ctx.isBootstrapping) ctx.log('error', text, facts);
  ctx.giveUpVote();
  return 'this server gave up its vote after connecting as a voter';
}
