/**
 * Decides where a leader starts publishing on a new connection: after which transaction, in which
 * stream (see event-chain.ts), and whether the retained state must be republished first.
 */
import type { Zxid } from '../../core/zxid.ts';
import type { ChangeRing } from './change-ring.ts';
import type { TreeSource } from './committed-change.ts';
import { type Cursor, isTakeOver } from './envelope.ts';
import {
  type ChainLink,
  type ChainPosition,
  endOf,
  isAfter,
  isEventPosition,
  newStreamId,
} from './event-chain.ts';
import type { PathFilter } from './path-filter.ts';

export interface Leadership {
  readonly epoch: number;
  /** The last transaction in the tree when this server became leader. */
  readonly zxid: Zxid;
}

/** Cursors remembered across connections, because the broker may lose or roll back its copy. */
export interface CursorMemory {
  /** The last cursor that this server sent during its current leadership. */
  sent: Cursor | undefined;
  /** The last received cursor that has a `chain` field. */
  received: Cursor | undefined;
  /** The stream id of the last cursor that arrived live, rather than as a retained message. */
  liveStream: string | undefined;
}

export interface StartOptions {
  readonly leadership: Leadership;
  /** The broker has acknowledged all changes up to here during this leadership. */
  readonly publishedTo: Zxid;
  readonly memory: CursorMemory;
  readonly ring: ChangeRing;
  readonly source: TreeSource;
  readonly filter: PathFilter;
  readonly appliesAcls: boolean;
  readonly publishesValues: boolean;
}

export interface StartPosition {
  readonly zxid: Zxid;
  /** What is known to be published. Below `zxid` if the ring has evicted the changes after it. */
  readonly publishedZxid: Zxid;
  /** The chain link for the first event after `zxid`. */
  readonly chain: ChainLink;
  /** Undefined if the leader can resume without a resync. */
  readonly resyncReason: string | undefined;
}

export function findStart(cursor: Cursor | undefined, options: StartOptions): StartPosition {
  const { ring, leadership, publishedTo, memory, source, filter } = options;
  const resyncReason = findResyncReason(cursor, options);
  const { received } = memory;
  const latest = cursor ?? (received?.ensemble === source.bridgeId() ? received : undefined);
  const trusted =
    latest !== undefined && belongsToThisHistory(latest, options) ? latest : undefined;
  const canResume = resyncReason === undefined && trusted !== undefined;
  const publishedZxid = Math.max(publishedTo, trusted?.zxid ?? leadership.zxid);
  const zxid = canResume
    ? trusted.zxid
    : Math.max(publishedZxid, ring.coveredAfter ?? leadership.zxid);
  // Ignore cursors with a different path filter: their chains cover a different set of events.
  const known = [
    memory.sent,
    trusted && hasCurrentStream(trusted, options) ? trusted : undefined,
  ].filter((it) => it?.filter === filter.fingerprint);
  const stream = known.find((it) => it?.chain)?.chain?.stream ?? newStreamId();
  if (canResume && trusted.chain?.stream === stream) {
    return { zxid, publishedZxid, chain: trusted.chain, resyncReason };
  }
  const base = known.find((it) => it?.chain?.stream === stream && it.zxid <= zxid);
  return { zxid, publishedZxid, chain: linkAfter(zxid, ring, stream, base), resyncReason };
}

/**
 * The chain link for the first event after `zxid`, which the ring must cover. After a restart, the
 * ring knows the zxid of the last event but not its index. The `earlier` cursor may then give the
 * exact position.
 */
export function linkAfter(
  zxid: Zxid,
  ring: ChangeRing,
  stream: string,
  earlier: Pick<Cursor, 'zxid' | 'chain'> | undefined,
): ChainLink {
  const last = ring.lastEventUpTo(zxid) ?? endOf(zxid);
  const isStillLast = earlier?.chain !== undefined && last.zxid <= earlier.zxid;
  return isStillLast && isAfter(last, earlier.chain.previous)
    ? earlier.chain
    : { stream, previous: last };
}

function findResyncReason(cursor: Cursor | undefined, options: StartOptions): string | undefined {
  const { ring, leadership, memory, appliesAcls, filter, publishesValues } = options;
  if (cursor === undefined) return 'no cursor at the broker';
  if (isTakeOver(cursor)) return 'the topic was taken over';
  if (!belongsToThisHistory(cursor, options)) return 'the cursor does not match the local history';
  if (cursor.zxid < (ring.coveredAfter ?? leadership.zxid)) {
    return 'the changes after the cursor are no longer kept';
  }
  // If `appliesAcls` changed, the broker may wrongly hold or lack the data of private znodes.
  if ((cursor.appliesAcls ?? false) !== appliesAcls) {
    return 'the last leader applied ACLs differently';
  }
  if (cursor.filter !== filter.fingerprint)
    return 'the previous leader used a different path filter';
  // A deposed leader may have overwritten the cursor that announced this leader's resync.
  if (cursor.isResyncing || memory.sent?.isResyncing) return 'the previous resync did not finish';
  if (publishesValues !== (cursor.hasValues ?? false)) return 'picket.mqtt.values was changed';
  return undefined;
}

/** False for a cursor that was written before the ensemble was restored from a backup. */
function belongsToThisHistory(cursor: Cursor, options: StartOptions): boolean {
  const { ring, leadership, publishedTo, memory, filter, source } = options;
  if (isTakeOver(cursor)) return false;
  // Even at the backup's zxid the trees differ, because a restore deletes the ephemeral znodes.
  if (cursor.epoch < (source.restoredEpoch?.() ?? 0)) return false;
  if (cursor.zxid > Math.max(leadership.zxid, publishedTo, memory.sent?.zxid ?? 0)) return false;
  // The zxid alone is not enough, because a restored ensemble soon passes it again. Also check that
  // this history has the last event that the cursor names.
  const last = ring.lastEventUpTo(cursor.zxid);
  if (last === undefined || !cursor.chain || cursor.filter !== filter.fingerprint) return true;
  return canBothBeLast(last, cursor.chain.previous);
}

/**
 * Whether the cursor's stream can be continued. A cursor older than the ring may have been rolled
 * back together with the ensemble, as after a power cut and a restore. Subscribers would then be
 * ahead of the cursor, and mistake new events for duplicates.
 */
function hasCurrentStream({ zxid, chain }: Cursor, { ring, memory }: StartOptions): boolean {
  return ring.lastEventUpTo(zxid) !== undefined || chain?.stream === memory.liveStream;
}

/**
 * Whether `a` and `b` can describe the same last event. The position of an event is exact, whereas
 * the end of a transaction is only an upper bound.
 */
function canBothBeLast(a: ChainPosition, b: ChainPosition): boolean {
  return !(isEventPosition(a) && isAfter(a, b)) && !(isEventPosition(b) && isAfter(b, a));
}
