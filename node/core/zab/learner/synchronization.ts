/**
 * The learner side of synchronization. `Synchronization` collects what the leader sends, and `join`
 * writes it in one append: the history, then currentEpoch.
 */
import type { CatchUp } from '../../elections/election-record.ts';
import { counterOf, epochOf, type Zxid } from '../../zxid.ts';
import { takeFirstStartRecords } from '../amnesia.ts';
import type { ZabContext } from '../context.ts';
import { type History, isNext } from '../history.ts';
import type { JournalRecord, TxnRecord } from '../journal-record.ts';
import type { Configuration } from '../membership/configuration.ts';
import type { DiffMessage, SnapMessage, TruncMessage } from '../messages.ts';

/** The first message of a synchronization. */
export type SyncStartMessage = DiffMessage | TruncMessage | SnapMessage;

/** What the leader has sent between ACKEPOCH and NEWLEADER. */
export class Synchronization {
  readonly mode: 'diff' | 'trunc' | 'snap';
  /** Everything up to here is committed once UPTODATE arrives. */
  readonly zxid: Zxid;
  readonly image: unknown;
  /** The zxid that the entries follow. */
  readonly base: Zxid;
  /** The configuration in NEWLEADER, if it is newer than this peer's. */
  offered: Configuration | null = null;
  private entries: TxnRecord[] = [];
  private lastZxid: Zxid;
  private committedZxid: Zxid;

  constructor(message: SyncStartMessage, base: Zxid, committed: Zxid) {
    this.mode = message.type;
    this.zxid = message.zxid;
    this.image = message.type === 'snap' ? message.image : null;
    this.base = base;
    this.lastZxid = base;
    this.committedZxid = committed;
  }

  get last(): Zxid {
    return this.lastZxid;
  }

  /** The zxid of the last COMMIT, or of what was committed before the entries. */
  get committed(): Zxid {
    return this.committedZxid;
  }

  /** A leader also sends TRUNC to a learner that has nothing to discard. */
  summarize({ last }: History): CatchUp {
    const mode = this.mode === 'trunc' && this.base === last ? 'diff' : this.mode;
    return { mode, txns: this.entries.length };
  }

  /** An estimate for a DIFF, which misses the rest of any earlier epoch. */
  get receivedShare(): number {
    const { zxid, lastZxid, entries } = this;
    const missing = Math.max(0, Math.min(zxid - lastZxid, counterOf(zxid)));
    return entries.length / Math.max(1, entries.length + missing);
  }

  /** False when the entry does not follow the last one. */
  tryAppend(entry: TxnRecord): boolean {
    // Skip a transaction that the fuzzy snapshot already contains; the leader may send it again.
    if (this.mode === 'snap' && entry.zxid <= this.zxid) return true;
    if (!isNext(this.lastZxid, entry.zxid)) return false;
    this.lastZxid = entry.zxid;
    this.entries.push(entry);
    return true;
  }

  commit(zxid: Zxid): void {
    this.committedZxid = Math.max(this.committedZxid, zxid);
  }

  /**
   * Whether `history` plus the entries contains the zxid that a DIFF named. The leader may wrongly
   * assume that the learner has more than it does. Always true for (e, 0), the start of an epoch.
   */
  isComplete(history: History): boolean {
    const { mode, zxid, base, entries } = this;
    if (mode !== 'diff' || counterOf(zxid) === 0) return true;
    if (zxid > base) return entries.some((entry) => entry.zxid === zxid);
    return zxid < history.windowBase || history.contains(zxid);
  }

  committedEntries(): TxnRecord[] {
    return this.entries.filter((entry) => entry.zxid <= this.committedZxid);
  }

  pendingEntries(): TxnRecord[] {
    return this.entries.filter((entry) => entry.zxid > this.committedZxid);
  }
}

/** Starts a synchronization from its first message. Returns null for an impossible TRUNC. */
export function startSynchronization(
  history: History,
  message: SyncStartMessage,
): Synchronization | null {
  if (message.type === 'snap') return new Synchronization(message, message.zxid, message.zxid);
  if (message.type === 'diff') return new Synchronization(message, history.last, history.committed);
  const truncateZxid = truncationPoint(history, message.zxid);
  if (truncateZxid === null || truncateZxid < history.committed) return null;
  return new Synchronization(message, truncateZxid, truncateZxid);
}

/**
 * The last transaction to keep on a TRUNC to `zxid`, or null if it cannot be determined. (e, 0)
 * marks the start of epoch e: the point between its initial history and its first transaction.
 */
function truncationPoint(history: History, zxid: Zxid): Zxid | null {
  if (history.contains(zxid)) return zxid;
  if (counterOf(zxid) !== 0) return null;
  const floor = history.floor(zxid);
  const isStart = history.contains(zxid + 1) || history.baseOfEpoch(epochOf(zxid)) === floor;
  return isStart ? floor : null;
}

/**
 * Adopts the received history and joins `epoch` in one append. Once that is durable, the caller
 * acknowledges NEWLEADER. The caller appends the uncommitted entries separately, after this call.
 */
export function join(
  ctx: ZabContext,
  sync: Synchronization,
  epoch: number,
  onDurable: () => void,
): void {
  const { history } = ctx;
  joinMembership(ctx, sync);
  const records: JournalRecord[] = [];
  if (sync.mode === 'snap') {
    records.push({ type: 'snapshot', zxid: sync.committed, isReset: true });
  } else {
    if (sync.mode === 'trunc' && sync.base !== history.last) {
      history.truncateTo(sync.base);
      records.push({ type: 'truncate', zxid: sync.base });
    }
    for (const entry of sync.committedEntries()) {
      history.append(entry);
      records.push(entry);
    }
  }
  records.push(...takeFirstStartRecords(ctx));
  if (epoch > history.currentEpoch) {
    const base = history.last;
    history.joinEpoch(epoch, base);
    records.push({ type: 'epoch', epoch, base });
  } else {
    // This peer already joined the epoch. The record only forces a durable append.
    records.push({ type: 'promise', epoch });
  }
  ctx.append(records, onDurable);
}

/**
 * Derives the pending configuration from the new history. The configuration in NEWLEADER represents
 * a reconfiguration that is inside the snapshot, or that a ZooKeeper leader never logged. It counts
 * as pending, not committed, because the leader may not be established yet.
 */
function joinMembership(
  { configurations, config, history }: ZabContext,
  sync: Synchronization,
): void {
  if (configurations === null) return;
  configurations.truncateTo(sync.mode === 'snap' ? 0 : sync.base);
  for (const entry of sync.committedEntries()) configurations.logged(entry);
  const { offered } = sync;
  // A ZooKeeper leader's NEWLEADER may also carry an uncommitted reconfiguration. Observers ignore
  // it, because they have not received its transaction.
  if (offered === null || (config.isObserver && offered.configVersion > sync.last)) return;
  const isSent = sync.pendingEntries().some(({ zxid }) => zxid === offered.configVersion);
  if (isSent || offered.configVersion <= history.committed) configurations.propose(offered);
  else configurations.proposeUnlogged(offered);
}
