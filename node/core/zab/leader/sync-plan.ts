/**
 * Chooses how to bring a learner to the leader's history: DIFF, TRUNC or SNAP. The test is whether
 * the history contains the learner's last transaction, never whether its zxid is within a range,
 * because a deposed leader's transactions can also fall in that range.
 */
import { invariant } from '../../invariant.ts';
import { counterOf, epochOf, formatZxid, type Zxid } from '../../zxid.ts';
import type { ZabContext } from '../context.ts';
import type { History, HistoryEntry } from '../history.ts';
import { type TxnRecord, toTxnRecord } from '../journal-record.ts';
import { withVersion } from '../voter-list.ts';
import type { LearnerHandler } from './learner-handler.ts';

/** A longer DIFF goes out in batches, so that it does not delay the leader's heartbeats. */
const UNBATCHED_ENTRIES_MAX = 100;
const BATCH_BYTES = 64 * 1024;

export type SyncPlan =
  /** The entries after `from` follow. `zxid` will be the learner's last committed zxid. */
  | { readonly type: 'diff'; readonly zxid: Zxid; readonly from: Zxid }
  /** The learner first drops everything above `zxid`. */
  | { readonly type: 'trunc'; readonly zxid: Zxid; readonly from: Zxid }
  | { readonly type: 'snap' };

/** `lastZxid` is the learner's last zxid. Transactions up to `syncPoint` are sent as committed. */
export function planSync(history: History, lastZxid: Zxid, syncPoint: Zxid): SyncPlan {
  const common = findCommonPrefix(history, lastZxid);
  if (common === null) return { type: 'snap' };
  invariant(history.contains(common.zxid), "the common prefix ends in the leader's history");
  // Uncommitted proposals are truncated and sent again, as a ZooKeeper leader does.
  const from = Math.min(common.zxid, syncPoint);
  if (from < common.zxid || common.mustTruncate) {
    // A ZooKeeper learner truncates by reading its log up to the first record at or above the zxid,
    // and keeps that record. No transaction has a zxid with counter 0, so a TRUNC to such a zxid
    // would keep one record too many. Send a snapshot instead.
    return counterOf(from) === 0 ? { type: 'snap' } : { type: 'trunc', zxid: from, from };
  }
  return { type: 'diff', zxid: syncPoint, from };
}

interface CommonPrefix {
  readonly zxid: Zxid;
  /** The learner has transactions above `zxid` that it must truncate. */
  readonly mustTruncate: boolean;
}

function findCommonPrefix(history: History, lastZxid: Zxid): CommonPrefix | null {
  if (history.contains(lastZxid)) return { zxid: lastZxid, mustTruncate: false };
  if (counterOf(lastZxid) === 0) {
    // The learner joined this epoch but logged nothing in it, so it holds the epoch's initial
    // history. Only a peer that also joined the epoch knows where that history ends.
    const base = history.baseOfEpoch(epochOf(lastZxid));
    if (base === undefined || !history.contains(base)) return null;
    return { zxid: base, mustTruncate: false };
  }
  // `floor` is the leader's last transaction before the learner's last zxid. If both are in the
  // same epoch, the learner has `floor` too, because a log has no gaps within an epoch. Otherwise
  // the leader cannot tell where the two histories diverge, and must send a snapshot.
  const floor = history.floor(lastZxid);
  if (floor === null || epochOf(floor) !== epochOf(lastZxid)) return null;
  return { zxid: floor, mustTruncate: true };
}

/**
 * Sends everything that a learner lacks, followed by NEWLEADER on the same link. Transactions up to
 * `syncPoint` are sent as committed, later ones as proposals.
 */
export function sendDifference(
  ctx: ZabContext,
  handler: LearnerHandler,
  epoch: number,
  syncPoint: Zxid,
): void {
  const { history } = ctx;
  const plan = planSync(history, handler.lastZxid, syncPoint);
  const from = plan.type === 'snap' ? history.committed : plan.from;
  if (plan.type === 'snap') ctx.put({ type: 'sendSnapshot', link: handler.link });
  else ctx.send(handler.link, { type: plan.type, zxid: plan.zxid });
  // A ZooKeeper learner activates the configuration in NEWLEADER at UPTODATE, and forgets any that
  // it got earlier. An uncommitted reconfiguration is therefore sent after NEWLEADER.
  const pending = ctx.configurations?.pending ?? null;
  const isLogged = pending !== null && ctx.configurations?.isUnlogged === false;
  const isOutstanding = isLogged && pending.configVersion > syncPoint;
  const entries = history.entriesAfter(from);
  const afterNewLeader = isOutstanding
    ? entries.filter(({ zxid }) => zxid >= pending.configVersion)
    : [];
  const propose = ({ zxid, txn }: HistoryEntry): void => {
    if (!handler.getsProposals) return;
    ctx.send(handler.link, { type: 'proposal', zxid, txn });
    handler.proposed(zxid, ctx.nowMs);
  };
  const committed = entries.filter(({ zxid }) => zxid <= syncPoint);
  sendCommitted(ctx, handler, committed);
  for (const entry of entries.slice(committed.length, entries.length - afterNewLeader.length))
    propose(entry);
  // Send at least the learner's own config version, because a ZooKeeper learner would otherwise
  // store the lower, outdated version number.
  const version = Math.max(ctx.config.verifier.version, handler.configVersion);
  const config =
    pending === null || isOutstanding ? withVersion(ctx.config.configText, version) : pending.text;
  ctx.send(handler.link, { type: 'newLeader', epoch, config });
  for (const entry of afterNewLeader) propose(entry);
  ctx.log('info', `synchronizing server ${handler.sid} with ${plan.type.toUpperCase()}`, {
    lastZxid: formatZxid(handler.lastZxid),
    syncPoint: formatZxid(syncPoint),
    from: formatZxid(from),
  });
}

function sendCommitted(
  ctx: ZabContext,
  { link, supportsCumulativeAcks }: LearnerHandler,
  entries: readonly HistoryEntry[],
): void {
  const isBatched = supportsCumulativeAcks && entries.length > UNBATCHED_ENTRIES_MAX;
  let batch: TxnRecord[] = [];
  let bytes = 0;
  for (const entry of entries) {
    batch.push(toTxnRecord(entry));
    bytes += entry.txn.length;
    if (isBatched && bytes < BATCH_BYTES && entry !== entries.at(-1)) continue;
    const { zxid, txn } = batch[0] ?? entry;
    ctx.send(
      link,
      isBatched ? { type: 'proposal', zxid, txn, batch } : { type: 'proposal', zxid, txn },
    );
    ctx.send(link, { type: 'commit', zxid: entry.zxid });
    batch = [];
    bytes = 0;
  }
}
