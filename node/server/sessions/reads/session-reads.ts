/**
 * Serves one session's reads: immediately, or time-sliced if a read would block the event loop. A
 * time-sliced reply shows an earlier state of the tree, so watch events for later changes are held
 * until it is sent.
 */
import { OpCode } from '../../../core/request/op-code.ts';
import type { Zxid } from '../../../core/zxid.ts';
import { replyBytes } from '../limits/read-weight.ts';
import { shownPath } from '../limits/shown-path.ts';
import type { PendingRead } from '../pending-request.ts';
import type { HostedSession, SessionHost } from '../session-host.ts';
import type { SessionQueue } from '../session-queue.ts';
import type { ReplyContent, SessionReplies } from '../session-replies.ts';
import { type Reader, serveRead } from './read-request.ts';
import { estimateReadCost } from './sliced-read.ts';
import { SlicedReadJob } from './sliced-read-job.ts';

/** A connection may have this backlog even on a congested port, so that small reads do not wait. */
const SMALL_BYTES = 4096;
/** The assumed reply size for each work unit of a time-sliced read: a long child name. */
const BYTES_PER_UNIT = 64;

export interface SessionReadsOptions {
  readonly session: HostedSession;
  readonly host: SessionHost;
  readonly pending: SessionQueue;
  readonly replies: SessionReplies;
  /** Called when a time-sliced read completes and the requests behind it can proceed. */
  readonly onSlicedDone: () => void;
}

export class SessionReads {
  private readonly options: SessionReadsOptions;
  /** The time-sliced read at the head of the queue, if any. */
  private job: SlicedReadJob | null = null;
  /** Watch events held until the reply of `job` is sent. */
  private deferredEvents: (() => void)[] = [];
  private lastReader: Reader | null = null;
  private hasHitWatchLimit = false;

  constructor(options: SessionReadsOptions) {
    this.options = options;
  }

  get isBusy(): boolean {
    return this.job !== null;
  }

  /**
   * Whether the read at the head of the queue must wait until there is memory for its reply. It
   * cannot if a later write of the session has been sent, which it must not see.
   */
  mustWait({ request }: PendingRead): boolean {
    const { session, host, pending } = this.options;
    const { connection } = session;
    if (!connection.isCongested || pending.hasWrites) return false;
    if (request.type === OpCode.getEphemerals) return true;
    return connection.outboundBytes + replyBytes(host.replica.tree, request, 0) > SMALL_BYTES;
  }

  /** Serves a read from the current tree. `hasWaited` means that it was queued behind a write. */
  serve(item: PendingRead, hasWaited: boolean): void {
    const { xid, request } = item;
    const { reader } = this;
    const zxid = reader.replica.tree.lastZxid;
    this.reply(item, hasWaited, zxid, (writer) => serveRead(reader, xid, request, writer));
  }

  /**
   * Starts time-slicing the read at the head of the queue if it is large, and returns true if so. A
   * read followed by a write of the same session is never sliced: it must not see that write, which
   * may be applied at any time.
   */
  sliceIfLarge(item: PendingRead, hasWaited: boolean): boolean {
    const { session, host, pending } = this.options;
    const { xid, request } = item;
    const { slices, childListCache: names, replica } = host;
    if (pending.hasWrites) return false;
    const size = estimateReadCost(replica.tree, session.id, request, slices.unitsPerIteration);
    if (size <= slices.unitsPerIteration) return false;
    const job = new SlicedReadJob({
      reader: this.newReader(() => undefined),
      xid,
      request,
      size,
      names,
      bytesMax: host.replyBytesMax,
      isDisconnected: () => session.isDisconnected,
      onDone: (zxid, buildReply) => {
        this.job = null;
        session.connection.reserve(0);
        pending.shift();
        this.reply(item, hasWaited, zxid, buildReply(this.reader));
        for (const send of this.deferredEvents.splice(0)) send();
        this.options.onSlicedDone();
      },
    });
    this.job = job;
    const bytes = replyBytes(replica.tree, request, 0);
    if (bytes > SMALL_BYTES || request.type === OpCode.getEphemerals)
      session.connection.reserve(
        Math.min(Math.max(bytes, size * BYTES_PER_UNIT), host.replyBytesMax),
      );
    slices.add(job);
    host.admission.enqueued(session);
    return true;
  }

  /** Completes the time-sliced read now. Call before a write or sync is sent to the leader. */
  finish(): void {
    const { session, host } = this.options;
    while (this.job !== null && !session.isDisconnected) host.slices.finish(this.job);
  }

  /** Whether a watch event of this transaction must be deferred with `afterReply`. */
  mustDeferEvent(zxid: Zxid): boolean {
    return this.job?.isBefore(zxid) === true;
  }

  /** The client registers its watch when it gets the reply, so the event must follow the reply. */
  afterReply(sendEvent: () => void): void {
    this.deferredEvents.push(sendEvent);
  }

  private reply(
    { xid, request, startMs }: PendingRead,
    hasWaited: boolean,
    zxid: Zxid,
    content: ReplyContent,
  ): void {
    const { session, host, pending, replies } = this.options;
    const dequeuedAtMs = hasWaited ? host.nowMs() : startMs;
    const bytes = replies.send(request.type, xid, zxid, startMs, content);
    pending.recordRead(dequeuedAtMs - startMs, replies.lastAtMs - dequeuedAtMs);
    if (bytes === null || bytes > host.frameBytesMax) {
      host.readLimits.logLargeReply(session.connection, request, bytes);
    }
    if (bytes === null) {
      const subtree = 'path' in request ? shownPath(host.replica.tree, request.path) : '/';
      host.limitRefusals.record('replySize', subtree === '/' ? {} : { subtree });
    }
    if (!this.hasHitWatchLimit) return;
    this.hasHitWatchLimit = false;
    host.recordWatchRefusal();
    host.readLimits.onWatchLimit(session.connection, request);
  }

  /** Shared by the session's reads, until a login changes its ids. */
  private get reader(): Reader {
    if (this.lastReader?.ids !== this.options.session.ids) {
      this.lastReader = this.newReader(() => {
        this.hasHitWatchLimit = true;
      });
    }
    return this.lastReader;
  }

  private newReader(onWatchLimit: () => void): Reader {
    const { session, host } = this.options;
    const { replica, skipAcl } = host;
    const { anySaslUser } = host.logins;
    const { id, ids } = session;
    const boardFault = () => host.boardFault(session.address);
    const callbacks = { watcher: session, onWatchLimit, boardFault };
    return { replica, skipAcl, anySaslUser, ids, session: id, ...callbacks };
  }
}
