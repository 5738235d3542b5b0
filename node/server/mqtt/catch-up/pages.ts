/**
 * Builds the reply to one catch-up request, from the replay buffer or the tree. The leader keeps
 * nothing between pages, so a subscriber can repeat or abandon any request.
 */
import type { DataTree } from '../../../core/tree/data-tree.ts';
import { isInSubtree } from '../../../core/tree/path.ts';
import type { Znode } from '../../../core/tree/table/znode.ts';
import { formatZxid, type Zxid } from '../../../core/zxid.ts';
import type { ChangeRing } from '../change-ring.ts';
import { encodeEvent, encodeState } from '../envelope.ts';
import { endOf, isEventPosition } from '../event-chain.ts';
import type { PathFilter } from '../path-filter.ts';
import { isHidden, stateOf } from '../peer-bridge.ts';
import type { Leadership } from '../start-position.ts';
import {
  hasVisibilityChanged,
  listAclChanges,
  mayHaveBeenPrivate,
  mayHaveChangedVisibility,
} from './acl-scan.ts';
import { encodePosition, type StreamPosition } from './protocol.ts';
import { type CatchUpError, type CatchUpRequest, invalid, type Query } from './request.ts';
import { scanSubtree } from './subtree-scan.ts';

/** An upper bound for a page without its entries and the repeated request. */
const FRAME_BYTES = 224;
/** Bounds the time of a page for which few changes or znodes qualify. */
const VISITS_MAX = 4096;
const RELOAD = 'request the state again';
/** Not `tooOld`, which a subscriber doubts for as long as live events arrive. */
const OTHER_ZNODES: CatchUpError = {
  error: 'otherStream',
  message: `a change of an ACL may have hidden or revealed znodes; ${RELOAD}`,
};

/** What a leader is publishing. */
export interface PublishedHistory {
  readonly stream: string;
  readonly leadership: Leadership;
  readonly ring: ChangeRing;
  readonly filter: PathFilter;
  readonly appliesAcls: boolean;
  readonly dataBytesMax: number;
}

export interface ReplyLimits {
  /** Only a page with a single entry may be larger. */
  readonly pageBytes: number;
  /** The broker's limit. An entry loses its data if it exceeds this by itself. */
  readonly messageBytes: number;
}

export interface Reply {
  readonly payload: string;
  readonly entryCount: number;
}

interface PageEnd {
  readonly position: StreamPosition;
  readonly end: boolean;
  readonly next?: string;
}

export function buildReply(
  { query, ...echo }: CatchUpRequest,
  history: PublishedHistory,
  tree: DataTree,
  limits: ReplyLimits,
): Reply {
  const refuse = (error: CatchUpError): Reply => ({
    payload: JSON.stringify({ ...echo, ...error }),
    entryCount: 0,
  });
  if ('error' in query) return refuse(query);
  const { path } = query;
  const { filter } = history;
  if (!filter.isSelected(path) && !filter.included.some((root) => isInSubtree(root, path))) {
    return refuse(
      invalid('path is not published; see picket.mqtt.include and picket.mqtt.exclude'),
    );
  }
  history.ring.overflow.follow(path);
  const frameBytes = FRAME_BYTES + Buffer.byteLength(JSON.stringify(echo));
  const entries = new Entries(history.dataBytesMax, {
    pageBytes: Math.min(query.pageBytes, limits.pageBytes, limits.messageBytes) - frameBytes,
    messageBytes: limits.messageBytes - frameBytes,
  });
  const result =
    query.op === 'events'
      ? addEvents(entries, history, path, query.after)
      : addZnodes(entries, history, tree, query);
  if ('error' in result) return refuse(result);
  const header = JSON.stringify({
    ...echo,
    ...result,
    position: encodePosition(result.position),
    aclZxid: formatZxid(history.ring.lastAclZxid(history.leadership.zxid)),
  });
  const name = query.op === 'events' ? 'events' : 'znodes';
  const payload = `${header.slice(0, -1)},"${name}":[${entries.texts.join(',')}]}`;
  if (Buffer.byteLength(payload) <= limits.messageBytes)
    return { payload, entryCount: entries.texts.length };
  return refuse({
    error: 'tooLarge',
    message: "a path is too long; raise the broker's size limit",
  });
}

class Entries {
  readonly texts: string[] = [];
  private readonly dataBytesMax: number;
  private readonly limits: ReplyLimits;
  private bytes = 0;

  constructor(dataBytesMax: number, limits: ReplyLimits) {
    this.dataBytesMax = dataBytesMax;
    this.limits = limits;
  }

  /** False if the entry must wait for the next page. */
  add(encode: (dataBytesMax: number) => string): boolean {
    const { texts, limits } = this;
    if (texts.length > 0 && this.bytes >= limits.pageBytes) return false;
    let text = encode(this.dataBytesMax);
    if (Buffer.byteLength(text) > limits.messageBytes) text = encode(0);
    this.bytes += Buffer.byteLength(text) + 1;
    if (texts.length > 0 && this.bytes > limits.pageBytes) return false;
    texts.push(text);
    return true;
  }
}

function addEvents(
  entries: Entries,
  history: PublishedHistory,
  path: string,
  after: StreamPosition,
): PageEnd | CatchUpError {
  const { ring, stream, appliesAcls } = history;
  const error = checkPosition(after, path, history);
  if (error !== undefined) return error;
  let position = after;
  let visits = 0;
  for (const change of ring.changesAfter(after)) {
    if (change.kind === 'acl') continue;
    visits += 1;
    const encode = (bytesMax: number): string => {
      const isPrivate = appliesAcls && ring.wasPrivateSince(change);
      return encodeEvent({ ...change, isPrivate }, { stream, previous: position }, bytesMax);
    };
    const isFull = visits > VISITS_MAX || (isInSubtree(change.path, path) && !entries.add(encode));
    if (isFull) return { position, end: false };
    position = { stream, zxid: change.zxid, index: change.index, eventZxid: change.zxid };
  }
  return { position: { ...position, ...endOf(lastZxidOf(history)) }, end: true };
}

function checkPosition(
  after: StreamPosition,
  path: string,
  history: PublishedHistory,
): CatchUpError | undefined {
  const { ring, stream } = history;
  if (after.stream !== stream) {
    return { error: 'otherStream', message: `the position is from another stream; ${RELOAD}` };
  }
  if (after.zxid > lastZxidOf(history)) {
    return {
      error: 'ahead',
      message: `the position is ahead of this leader; if that lasts, ${RELOAD}`,
    };
  }
  if (!ring.hasEventsAfter(after) && !ring.hasChangesAfter(after, path)) {
    return { error: 'tooOld', message: `the position is older than the replay buffer; ${RELOAD}` };
  }
  const last = ring.lastEventUpTo(after.zxid);
  if (last ? last.zxid < after.eventZxid : !ring.overflow.mayHaveHadEventAt(after.eventZxid)) {
    return { error: 'otherStream', message: `the position is not in this history; ${RELOAD}` };
  }
  return undefined;
}

function addZnodes(
  entries: Entries,
  history: PublishedHistory,
  tree: DataTree,
  { path, next, aclAfter }: Extract<Query, { op: 'state' }>,
): PageEnd | CatchUpError {
  const { stream, leadership, ring, filter, appliesAcls } = history;
  // Rows differ between servers, and after a restart.
  const scope = `${stream}-${leadership.epoch}`;
  const [, nextScope, firstRow] = /^(.*)-(\d{1,10})$/.exec(next ?? `${scope}-0`) ?? [];
  if (nextScope !== scope) {
    return {
      error: 'expired',
      message: 'next is not from this leader; request the first page again',
    };
  }
  let mustReload =
    aclAfter !== undefined && appliesAcls && hasVisibilityChanged(ring, path, aclAfter);
  if (mustReload) return OTHER_ZNODES;
  let visits = 0;
  const accept = (node: Znode): boolean => {
    visits += 1;
    const isWanted = aclAfter === undefined || mayHaveBeenPrivate(node);
    if (!isWanted || !filter.isSelected(node.path)) return visits <= VISITS_MAX;
    if (mustReload === undefined && mayHaveChangedVisibility(node)) mustReload = true;
    if (appliesAcls && isHidden(node)) return visits <= VISITS_MAX;
    const state = stateOf(node);
    return entries.add((bytesMax) =>
      encodeState(appliesAcls ? state : { ...state, isPrivate: false }, bytesMax),
    );
  };
  const listed = aclAfter === undefined ? undefined : listAclChanges(history, tree, path, aclAfter);
  const row = listed
    ? listed.find((node) => node.row >= Number(firstRow) && !accept(node))?.row
    : scanSubtree(tree, path, Number(firstRow), accept);
  if (mustReload) return OTHER_ZNODES;
  const zxid = lastZxidOf(history);
  const last = ring.lastEventUpTo(zxid);
  const position = {
    stream,
    ...endOf(zxid),
    eventZxid: last && isEventPosition(last) ? last.zxid : 0,
  };
  return row === undefined
    ? { position, end: true }
    : { position, end: false, next: `${scope}-${row}` };
}

function lastZxidOf({ ring, leadership }: PublishedHistory): Zxid {
  return Math.max(ring.lastZxid ?? 0, leadership.zxid);
}
