/**
 * Processes one client's requests in order. Writes are sent upstream immediately, a read waits
 * until the session's earlier writes are applied locally, and replies are sent in request order.
 *
 * It must never reply out of order, except to pings (keep-alive.ts) and renewals (renewals.ts). A
 * malformed request closes this connection and never stops the server.
 */

import { JuteError } from '../../common/jute/errors.ts';
import { JuteReader } from '../../common/jute/reader.ts';
import { parseReplayRequest, writeReplay, writeReplayNotice } from '../../common/jute/replay.ts';
import {
  writeHeaderReply,
  writePathReply,
  writeTxnReply,
  writeWatcherEvent,
} from '../../common/jute/replies.ts';
import { decodeRequest, decodeRequestHeader, isClientOpCode } from '../../common/jute/requests.ts';
import type { JuteWriter } from '../../common/jute/writer.ts';
import { Xid } from '../../common/jute/xids.ts';
import { int32At } from '../../core/int32.ts';
import { invariant } from '../../core/invariant.ts';
import { resumedCxid } from '../../core/request/cxid.ts';
import { ErrorCode } from '../../core/request/error-code.ts';
import { OpCode } from '../../core/request/op-code.ts';
import type {
  AuthRequest,
  Ids,
  ReadRequest,
  Request,
  SyncRequest,
} from '../../core/request/requests.ts';
import { SYNC_CONFIRMED_PATH, SYNC_PROBE_PATH } from '../../core/request/sync-probe.ts';
import { NO_SESSION, type SessionId } from '../../core/session-id.ts';
import { isAccessPath } from '../../core/tree/access-znodes.ts';
import { checkAcl, isSuperUser } from '../../core/tree/acl/access.ts';
import { type AclList, Perms } from '../../core/tree/acl/acl.ts';
import { isSessionMoved, type TxnResult } from '../../core/tree/txn-result.ts';
import type { WatchEventType } from '../../core/tree/watches/watches.ts';
import type { Zxid } from '../../core/zxid.ts';
import type { ClientConnection } from '../net/client/client-connection.ts';
import { ClientLogin } from './access/client-login.ts';
import { ExpiryGuard } from './expiry-guard.ts';
import type { WriteInFlight } from './in-flight.ts';
import { KeepAlive } from './keep-alive.ts';
import type { Usage } from './limits/request-gate.ts';
import type { Pending } from './pending-request.ts';
import { isRefusedReadOnly } from './reads/read-only-service.ts';
import { READS } from './reads/read-request.ts';
import { SessionReads } from './reads/session-reads.ts';
import type { HostedSession, SessionHost } from './session-host.ts';
import { SessionQueue } from './session-queue.ts';
import { NO_ZXID, SessionReplies } from './session-replies.ts';

export class ClientSession implements HostedSession {
  readonly connection: ClientConnection;
  readonly login: ClientLogin;
  readonly expiryGuard: ExpiryGuard;
  lastRequestAtMs = 0;
  /** The client has sent a renewal, so it does not fall silent while its requests wait. */
  renewsItself = false;
  /** The client asks about its interrupted writes: see common/jute/replay.ts. */
  wantsReplay = false;
  /** Whether the client has asked if it may send `INHERITED_ACL`, and was told that it may. */
  inheritance: 'unwanted' | 'wanted' | 'promised' = 'unwanted';
  /** The client is ours: it pairs replies by their xid, and its locks rely on leases. */
  isOptedIn = false;
  /** This server's id, if the client's xids may repeat those of an earlier connection. */
  resumedAtSid: number | null = null;
  private hasWritten = false;
  private isLogged = false;
  private readonly host: SessionHost;
  private sessionId: SessionId = NO_SESSION;
  private sessionTimeoutMs = 0;
  private readonly pending: SessionQueue;
  private readonly replies: SessionReplies;
  private readonly reads: SessionReads;
  private readonly keepAlive: KeepAlive;
  /** Set after closeSession or a request that closes the connection; later frames are ignored. */
  private isClosing = false;
  private isPausedForLimit = false;
  /** No request starts until the session is confirmed: see expiry-guard.ts. */
  isWithheld = false;

  constructor(connection: ClientConnection, host: SessionHost, address: string) {
    this.connection = connection;
    this.host = host;
    this.login = new ClientLogin(connection, host, address);
    this.pending = new SessionQueue(host.replica);
    this.replies = new SessionReplies(connection, host);
    const { pending, replies } = this;
    const onSlicedDone = (): void => this.drain(true);
    this.reads = new SessionReads({ session: this, host, pending, replies, onSlicedDone });
    this.expiryGuard = new ExpiryGuard(this, host, replies);
    this.keepAlive = new KeepAlive({ session: this, host, pending, replies });
  }

  get id(): SessionId {
    return this.sessionId;
  }

  get ids(): Ids {
    return this.login.ids;
  }

  get address(): string {
    return this.login.address;
  }

  get clientKey(): string {
    const { user, address } = this.login.identity;
    return user === undefined ? `address ${address}` : `user ${user}`;
  }

  get timeoutMs(): number {
    return this.sessionTimeoutMs;
  }

  /** The pending requests, weighted for the per-session limit. Infinite in a time-sliced read. */
  get pendingWeight(): number {
    return this.reads.isBusy ? Number.POSITIVE_INFINITY : this.pending.weight;
  }

  get usage(): Readonly<Usage> {
    return this.pending.usage;
  }

  get isDisconnected(): boolean {
    return !this.connection.isUsable;
  }

  pendingWrites(): IterableIterator<WriteInFlight> {
    return this.pending.writes();
  }

  onDisconnected(): void {
    this.pending.onDisconnected();
    this.keepAlive.stop();
    this.expiryGuard.stop();
  }

  /** All requests without a reply, oldest first. */
  pendingRequests(): IterableIterator<Pending> {
    return this.pending.items();
  }

  /** The time of the last request or of the last reply, whichever is earlier. */
  get lastContactMs(): number {
    return Math.min(this.lastRequestAtMs, this.replies.lastAtMs);
  }

  awaits(cxid: number): boolean {
    return this.pending.awaits(cxid);
  }

  /** Binds a valid session to this connection and starts reading requests. */
  establish(id: SessionId, timeoutMs: number, lastZxidSeen: Zxid): void {
    this.sessionId = id;
    this.sessionTimeoutMs = timeoutMs;
    this.lastRequestAtMs = this.host.nowMs();
    this.replies.lastAtMs = this.lastRequestAtMs;
    if (!this.isOptedIn) this.replies.lastZxid = lastZxidSeen;
    this.expiryGuard.start();
    if (this.login.isAdmitted) this.login.complete();
    this.connection.resume();
  }

  get mayRenew(): boolean {
    return !this.isClosing && !this.login.isRejected && this.login.isAdmitted;
  }

  confirmRenewal(startMs: number): void {
    const { lastZxid } = this.host.replica.tree;
    // An idle lock holder gets no other replies, and needs a recent zxid to ask for a replay.
    const isInOrder = this.pending.length === 0 && !this.reads.isBusy;
    const zxid = this.wantsReplay && isInOrder ? lastZxid : NO_ZXID;
    this.replies.send(OpCode.sync, Xid.renewal, lastZxid, startMs, (writer) =>
      writePathReply(writer, Xid.renewal, zxid, SYNC_CONFIRMED_PATH),
    );
  }

  announceReplay(canReplay: boolean): void {
    if (this.wantsReplay) this.connection.write((writer) => writeReplayNotice(writer, canReplay));
  }

  /**
   * Call before sending requests to a new leader. One that does not resolve `INHERITED_ACL` would
   * refuse such a create and execute the next request, so the client must reconnect to learn that.
   */
  updateInheritance(inheritsAcls: boolean): void {
    if (this.inheritance === 'promised' && !inheritsAcls)
      this.connection.close('the new leader does not inherit ACLs');
    if (this.inheritance !== 'wanted' || !inheritsAcls) return;
    this.inheritance = 'promised';
    const canReplay = this.wantsReplay && this.host.canReplay;
    this.connection.write((writer) => writeReplayNotice(writer, canReplay, true));
  }

  /** Passes a frame to admission control, unless it would overtake a read that waits for memory. */
  receive(frame: Buffer): void {
    if (!this.login.isAdmitted) return this.handleFrame(frame);
    if (this.mayRenew) this.host.touch(this);
    const opCode = frame.length < 8 ? 0 : int32At(frame, 4);
    const isPing = opCode === OpCode.ping;
    // Only reads are withheld: a write gets no reply without a quorum anyway.
    if (READS.has(opCode) && !this.isOptedIn && this.host.upstream !== null)
      this.isWithheld ||= this.expiryGuard.isInDoubt;
    if (isPing && this.mayPingSkipAdmission) this.handleFrame(frame);
    else if (this.connection.awaitsTurn && !isPing && !READS.has(opCode))
      this.connection.holdBack(frame);
    else this.host.admission.submit(this, frame);
    this.keepAlive.watch();
  }

  onConfirmed(): void {
    if (!this.isWithheld) return;
    this.isWithheld = false;
    this.host.admission.onCapacityFreed();
  }

  /** A ping need not wait behind requests that await their turn, except in an election. */
  private get mayPingSkipAdmission(): boolean {
    const { host } = this;
    const sinceMs = host.admission.queuedSinceMs(this);
    if (sinceMs === undefined || !this.mayRenew || host.upstream === null) return false;
    return this.keepAlive.mayOvertake(host.nowMs(), sinceMs);
  }

  /** Handles one request frame. With `isThrottled`, the request waited too long and is rejected. */
  handleFrame(frame: Buffer, isThrottled = false, nowMs = this.host.nowMs()): void {
    if (this.isClosing || this.login.isRejected) return;
    this.lastRequestAtMs = nowMs;
    const reader = new JuteReader(frame);
    try {
      const { xid, type } = decodeRequestHeader(reader);
      if (type === OpCode.auth || type === OpCode.sasl) this.logIn(xid, type, reader);
      else if (!this.login.isAdmitted) this.login.refuse(xid, type, !this.id.isNone);
      else if (isThrottled) this.refuse(xid, ErrorCode.throttledOp);
      else this.accept(xid, type, reader);
    } catch (error) {
      if (!(error instanceof JuteError)) throw error;
      this.host.log.warn(`closed the connection from ${this.connection.remote}: bad request`, {
        reason: error.message,
      });
      this.connection.close(error.message);
    }
  }

  private accept(xid: number, opCode: number, reader: JuteReader): void {
    if (this.host.isReadOnly && isRefusedReadOnly(opCode)) {
      this.enqueue({ kind: 'refusal', xid, err: ErrorCode.notReadOnly, isLast: false });
      return;
    }
    if (!isClientOpCode(opCode)) {
      this.isClosing = true;
      this.enqueue({ kind: 'refusal', xid, err: ErrorCode.unimplemented, isLast: true });
      return;
    }
    const startMs = this.lastRequestAtMs;
    switch (opCode) {
      case OpCode.ping:
        return this.enqueue({ kind: 'ping', xid, startMs });
      case OpCode.sync:
        return this.sync(xid, reader.rest(), startMs);
      default:
        if (READS.has(opCode)) return this.read(xid, opCode, reader, startMs);
        return this.write(xid, opCode, reader.rest(), startMs);
    }
  }

  private write(xid: number, opCode: number, body: Buffer, startMs: number): void {
    const { host } = this;
    if (opCode === OpCode.closeSession && host.localSessions?.has(this.sessionId) === true) {
      this.isClosing = true;
      this.enqueue({ kind: 'close', xid, startMs });
      return;
    }
    const result = host.admitWrite(this, opCode, body);
    const cxid = this.resumedAtSid === null ? xid : resumedCxid(this.resumedAtSid, xid);
    host.audit?.onWrite(this, cxid, opCode, body, result);
    if (result !== null) {
      this.enqueue({ kind: 'unsent', xid, opCode, result, startMs });
      return;
    }
    if (!this.isLogged && opCode !== OpCode.closeSession) {
      this.isLogged = true;
      host.logFirstWrite(this.sessionId, this.login.identity);
    }
    this.reads.finish();
    if (this.isDisconnected) host.admission.orphanStarted(this.sessionId, cxid, body.length);
    else {
      host.admission.writeStarted(body.length);
      this.enqueue({ kind: 'write', xid, cxid, opCode, body, ids: this.ids, startMs });
    }
    host.upstream?.request(this.sessionId, cxid, opCode, body, this.ids);
  }

  /** Replies with an error, after the replies to earlier requests. */
  private refuse(xid: number, err: ErrorCode): void {
    this.enqueue({ kind: 'refusal', xid, err, isLast: false });
  }

  private read(xid: number, opCode: number, reader: JuteReader, startMs: number): void {
    const request = this.decode(xid, opCode, reader);
    if (request === null) return;
    this.enqueue({ kind: 'read', xid, request: request as ReadRequest, startMs });
  }

  private sync(xid: number, body: Buffer, startMs: number): void {
    const request = this.decode(xid, OpCode.sync, new JuteReader(body));
    if (request === null) return;
    const { path } = request as SyncRequest;
    this.reads.finish();
    this.enqueue({ kind: 'sync', xid, path, body, ids: this.ids, startMs });
    this.host.awaitSync(this, body.length);
    this.host.upstream?.sync(this.sessionId, xid, body, this.ids);
  }

  /** Null for a malformed record, which gets an in-order error reply, as a malformed write does. */
  private decode(xid: number, opCode: number, reader: JuteReader): Request | null {
    try {
      return decodeRequest(opCode, reader);
    } catch (error) {
      if (!(error instanceof JuteError)) throw error;
      this.refuse(xid, ErrorCode.marshallingError);
      return null;
    }
  }

  /** The transaction of one of this session's writes has been applied. */
  complete(cxid: number, zxid: Zxid, result: TxnResult): void {
    const { head } = this.pending;
    // Ignore a write that the session sent through another server before it moved here.
    if (head === undefined || head.kind !== 'write' || head.cxid !== cxid) return;
    this.pending.recordCommit();
    this.pending.shift();
    this.host.admission.writeDone(head.body.length);
    if (isSessionMoved(result)) {
      this.connection.close('its session has moved to another server');
      return;
    }
    // Only a connection's first write may ask, because the search is slow.
    const replay = this.hasWritten ? null : this.findReplay(head.body, result);
    this.hasWritten = true;
    this.replies.send(
      head.opCode,
      head.xid,
      zxid,
      head.startMs,
      (writer) =>
        replay === null
          ? writeTxnReply(writer, head.xid, zxid, result)
          : writeReplay(writer, head.xid, zxid, replay),
      true,
    );
    this.pending.recordWrite(this.replies.lastAtMs - head.startMs);
    if (head.opCode === OpCode.closeSession) this.connection.end();
    else this.drain(true);
  }

  /** The stored replies, if this applied write asks for them and they are complete. */
  private findReplay(body: Buffer, { results }: TxnResult): Buffer[] | null {
    // With any other result, the leader has not accepted this connection as the session's.
    const isFence = results?.[0]?.err === ErrorCode.noNode;
    if (!isFence || !this.wantsReplay || !this.host.canReplay) return null;
    const sinceZxid = parseReplayRequest(body);
    return sinceZxid === undefined ? null : this.host.results.find(this.sessionId, sinceZxid);
  }

  /**
   * Completes the syncs queued before the write `cxid`, after the leader that received them is
   * gone. Called just before that write is applied: the tree then has everything that was committed
   * when the syncs were sent, and reads queued behind them do not see the write. The syncs do not
   * count as confirmed, because the leader's response never arrived.
   */
  completeSyncsBefore(cxid: number): void {
    while (this.pending.head?.kind === 'sync' && this.pending.hasWrite(cxid)) {
      this.syncDone(false);
    }
  }

  /** Completes the session's oldest sync; its earlier writes have already completed. */
  syncDone(isConfirmed: boolean): void {
    const { head } = this.pending;
    invariant(head?.kind === 'sync', 'a sync completes in request order', { head: head?.kind });
    this.pending.shift();
    const zxid = this.host.replica.tree.lastZxid;
    const path = isConfirmed && head.path === SYNC_PROBE_PATH ? SYNC_CONFIRMED_PATH : head.path;
    this.replies.send(OpCode.sync, head.xid, zxid, head.startMs, (writer) =>
      writePathReply(writer, head.xid, zxid, path),
    );
    this.drain(true);
  }

  deliver(type: WatchEventType, path: string, zxid: Zxid, acl: AclList | null): void {
    const { skipAcl, logins } = this.host;
    const isHidden = isAccessPath(path)
      ? !isSuperUser(this.ids)
      : acl !== null && !skipAcl && !checkAcl(acl, Perms.read, this.ids, logins.anySaslUser);
    if (isHidden) return;
    if (!this.reads.mustDeferEvent(zxid)) return this.sendEvent(type, path, zxid);
    this.reads.afterReply(() => this.sendEvent(type, path, zxid));
  }

  private sendEvent(type: WatchEventType, path: string, zxid: Zxid): void {
    const bytes = this.connection.write((writer) => writeWatcherEvent(writer, zxid, type, path));
    this.host.replica.metrics.counters.watch_bytes += bytes ?? 0;
    this.keepAlive.watch();
  }

  /** Pauses or resumes reading, for backpressure. */
  throttle(isOverloaded: boolean): void {
    if (isOverloaded === this.isPausedForLimit) return;
    this.isPausedForLimit = isOverloaded;
    if (isOverloaded) this.connection.pause();
    else this.connection.resume();
  }

  private enqueue(item: Pending): void {
    this.pending.push(item);
    this.connection.stats.outstanding = this.pending.length;
    const endsWait = this.connection.awaitsTurn && this.pending.hasWrites;
    if (this.pending.length === 1 || endsWait) this.drain(false);
    if (this.pending.length === 0) return;
    this.host.admission.enqueued(this);
    this.keepAlive.watch();
  }

  /**
   * Replies to requests from the head of the queue, up to an unfinished write, sync or large read.
   * With `hasTurn`, the first read does not wait for memory.
   */
  private drain(isAfterWrite: boolean, hasTurn = false): void {
    let reads = 0;
    while (!this.reads.isBusy) {
      const { head } = this.pending;
      if (head === undefined || head.kind === 'write' || head.kind === 'sync') break;
      if (head.kind === 'read' && !(hasTurn && reads === 0) && this.reads.mustWait(head)) {
        this.connection.awaitTurn(() => this.drain(true, true));
        break;
      }
      if (head.kind === 'read' && this.reads.sliceIfLarge(head, isAfterWrite)) break;
      this.pending.shift();
      this.reply(head, isAfterWrite);
      reads += 1;
    }
    this.pending.recordDrain(reads, isAfterWrite);
    this.connection.stats.outstanding = this.pending.length;
    if (this.isPausedForLimit) this.host.admission.dequeued(this);
  }

  private reply(
    item: Exclude<Pending, { readonly kind: 'write' | 'sync' }>,
    hasWaited: boolean,
  ): void {
    const { replica } = this.host;
    const zxid = replica.tree.lastZxid;
    switch (item.kind) {
      case 'ping':
        if (item.isAnswered === true) return;
        if (this.expiryGuard.isInDoubt) return this.replies.holdPing();
        this.replies.send(OpCode.ping, item.xid, zxid, item.startMs, (writer) =>
          writeHeaderReply(writer, Xid.ping, zxid, ErrorCode.ok),
        );
        return;
      case 'unsent': {
        const { xid, opCode, result, startMs } = item;
        const append = (writer: JuteWriter): void => writeTxnReply(writer, xid, zxid, result);
        this.replies.send(opCode, xid, zxid, startMs, append, true);
        return;
      }
      case 'close':
        this.host.localSessions?.close(this.sessionId);
        this.replies.send(OpCode.closeSession, item.xid, zxid, item.startMs, (writer) =>
          writeHeaderReply(writer, item.xid, zxid, ErrorCode.ok),
        );
        this.connection.end();
        return;
      case 'refusal':
        this.replies.releasePings();
        // As in ZooKeeper, the reply to an unknown request carries no zxid.
        this.connection.write((writer) =>
          writeHeaderReply(writer, item.xid, item.isLast ? NO_ZXID : zxid, item.err),
        );
        if (item.isLast) this.connection.end();
        return;
      case 'read':
        this.reads.serve(item, hasWaited);
    }
  }

  private logIn(xid: number, opCode: number, reader: JuteReader): void {
    this.replies.releasePings();
    if (opCode === OpCode.auth) {
      return this.login.onAuthPacket(xid, decodeRequest(opCode, reader) as AuthRequest);
    }
    const token = reader.bufferOrNull();
    if (token === null) throw new JuteError('SASL token is null');
    this.login.onSaslToken(xid, token);
  }
}
