/**
 * One quorum connection, on the leader or learner side. Messages sent in one event-loop iteration
 * are written together. A snapshot is streamed in chunks, and later messages queue behind it. The
 * queue is bounded: a peer that stops reading is disconnected.
 */

import { encodeMessage } from '../../../common/jute/quorum-packet.ts';
import { QuorumStream, type QuorumStreamOptions } from '../../../common/jute/quorum-stream.ts';
import { type SnapStreamSource, snapshotChunks } from '../../../common/jute/snapshot-stream.ts';
import { JuteWriter } from '../../../common/jute/writer.ts';
import { InvariantError, invariant } from '../../../core/invariant.ts';
import { OpCode } from '../../../core/request/op-code.ts';
import { type TxnRecord, toTxnRecord } from '../../../core/zab/journal-record.ts';
import type { RequestMessage, ZabMessage } from '../../../core/zab/messages.ts';
import type { Zxid } from '../../../core/zxid.ts';
import { formatJavaAddress } from '../java-address.ts';
import type { Socket } from '../network.ts';
import { writeParts } from '../sockets.ts';
import { LinkCounts, type LinkStats } from './link-stats.ts';

export interface QuorumLinkHandlers {
  onMessage(link: QuorumLink, message: ZabMessage): void;
  /** This side is closing the link; `onDown` follows. */
  onFail(link: QuorumLink, reason: string): void;
  /** Called once, unless `close` was called first. */
  onDown(link: QuorumLink, reason: string): void;
  /** Part of a snapshot was transferred or part of a large packet arrived: the peer is alive. */
  onActive(link: QuorumLink): void;
  onSnapshotSent?(link: QuorumLink, share: number): void;
  /** The link has data to flush at the end of this event-loop iteration. */
  onDirty(link: QuorumLink): void;
  /** The socket of a locally closed link finished closing after `closingMs`. */
  onClosed(closingMs: number): void;
  /** Runs the action in a later event-loop iteration. */
  afterIteration(action: () => void): void;
  nowMs(): number;
}

export interface OutgoingSnapshot extends SnapStreamSource {
  /** Its estimated size, for reports of the progress. */
  readonly bytes?: number;
  /** Memory for the old values of znodes that changed before they were sent. */
  readonly backlogBytes?: () => number;
}

export interface QuorumLinkLimits {
  /** Maximum outbound backlog. */
  readonly outboundBytesMax: number;
  /**
   * Packets above this size are sent, but not counted as backlog. They occur if the journal holds
   * transactions that were written while jute.maxbuffer was higher.
   */
  readonly packetBytesMax: number;
}

/** A writer that has grown past this size is not reused. */
const REUSED_WRITER_BYTES_MAX = 256 * 1024;

export class QuorumLink {
  readonly id: number;
  private readonly socket: Socket;
  private readonly limits: QuorumLinkLimits;
  private readonly handlers: QuorumLinkHandlers;
  private readonly stream: QuorumStream;
  private readonly counts = new LinkCounts();
  private readonly connectedAtMs: number;
  private writer = newWriter();
  private snapshot: Generator<Buffer, void> | null = null;
  /** From SNAP until UPTODATE. */
  private isCopying = false;
  private backlogBytes: OutgoingSnapshot['backlogBytes'];
  private snapshotBytes = { sent: 0, total: 0 };
  private isDirty = false;
  private isPaused = false;
  /** Until this is set, partial packets are not activity, so a trickle cannot hold a link open. */
  private hasFirstPacket = false;
  private oversizeBytes = 0;
  private isOpen = true;
  private downReason = 'the peer closed the connection';
  private closingSinceMs: number | null = null;

  constructor(
    id: number,
    socket: Socket,
    stream: QuorumStreamOptions,
    limits: QuorumLinkLimits,
    handlers: QuorumLinkHandlers,
  ) {
    this.id = id;
    this.socket = socket;
    this.limits = limits;
    this.handlers = handlers;
    this.connectedAtMs = handlers.nowMs();
    this.stream = new QuorumStream(stream);
    socket.on('error', (error) => {
      this.downReason = error.message;
    });
    socket.on('close', () => {
      if (this.closingSinceMs !== null) handlers.onClosed(handlers.nowMs() - this.closingSinceMs);
      this.handleDisconnect(this.downReason);
    });
    socket.on('data', (chunk) => this.read(chunk));
  }

  /** False as soon as the link starts closing, which is before `onDown`. */
  private get isUsable(): boolean {
    return this.isOpen && !this.socket.destroyed;
  }

  /** Bytes queued but not yet accepted by the kernel. */
  get outboundBytes(): number {
    return this.socket.writableLength + this.writer.length;
  }

  get remoteAddress(): string | undefined {
    return this.socket.remoteAddress;
  }

  get stats(): LinkStats {
    return {
      remote: formatJavaAddress(this.socket.remoteAddress ?? '', this.socket.remotePort ?? 0),
      ageMs: this.handlers.nowMs() - this.connectedAtMs,
      queuedBytes: this.outboundBytes,
      counts: this.counts,
    };
  }

  send(message: ZabMessage): void {
    if (!this.isUsable) return;
    invariant(message.type !== 'snap', 'a snapshot must be sent with sendSnapshot');
    this.counts.recordSent(message);
    if (message.type === 'upToDate') this.isCopying = false;
    const startLength = this.writer.length;
    encodeMessage(this.writer, message);
    const { outboundBytesMax, packetBytesMax } = this.limits;
    const bytes = this.writer.length - startLength;
    if (bytes > packetBytesMax) this.oversizeBytes += bytes;
    const heldBytes = Math.max(this.outboundBytes - this.oversizeBytes, this.backlogBytes?.() ?? 0);
    if (heldBytes > outboundBytesMax) {
      const size = `${Math.floor(outboundBytesMax / 2 ** 20)} MiB`;
      const duringCopy = `writes during the copy exceeded the leader's buffer of ${size}`;
      const unread = `slow peer: more than ${outboundBytesMax} bytes are unread`;
      this.fail(this.isCopying ? `${duringCopy}; write less until it ends` : unread);
      return;
    }
    if (this.isDirty) return;
    // On an idle link, nothing follows a heartbeat, and deferring it would cost an iteration.
    if (message.type === 'ping') return this.flush();
    this.isDirty = true;
    this.handlers.onDirty(this);
  }

  sendSnapshot(zxid: Zxid, source: OutgoingSnapshot): void {
    if (!this.isUsable) {
      source.close();
      return;
    }
    invariant(this.snapshot === null, 'a link carries one snapshot at a time', { link: this.id });
    encodeMessage(this.writer, { type: 'snap', zxid, image: null });
    this.flush();
    this.isCopying = true;
    this.snapshotBytes = { sent: 0, total: source.bytes ?? Number.POSITIVE_INFINITY };
    this.backlogBytes = source.backlogBytes;
    this.snapshot = snapshotChunks(source);
    this.writeSnapshotChunk();
  }

  flush(): void {
    this.isDirty = false;
    if (!this.isUsable || this.snapshot !== null || this.writer.length === 0) return;
    const parts = this.writer.takeParts();
    if (this.writer.capacity > REUSED_WRITER_BYTES_MAX) this.writer = newWriter();
    writeParts(this.socket, parts);
  }

  setPaused(isPaused: boolean): void {
    if (isPaused === this.isPaused) return;
    this.isPaused = isPaused;
    if (isPaused) this.socket.pause();
    else this.socket.resume();
  }

  /** After this, nothing is sent or delivered and no handler is called. */
  close(): void {
    if (!this.isOpen) return;
    this.isOpen = false;
    this.writer = new JuteWriter(0);
    this.snapshot?.return();
    this.snapshot = null;
    this.destroy();
  }

  /** Destroys the connection; `onDown` follows asynchronously, as for any other disconnect. */
  fail(reason: string): void {
    if (!this.isUsable) return;
    this.downReason = reason;
    this.handlers.onFail(this, reason);
    this.destroy();
  }

  private destroy(): void {
    if (!this.socket.destroyed) this.closingSinceMs = this.handlers.nowMs();
    this.socket.destroy();
  }

  /** Writes one chunk per event-loop iteration, subject to backpressure. */
  private readonly writeSnapshotChunk = (): void => {
    const { snapshot } = this;
    if (!this.isUsable || snapshot === null) return;
    this.handlers.onActive(this);
    const step = snapshot.next();
    const { sent, total } = this.snapshotBytes;
    this.snapshotBytes.sent += step.value?.length ?? 0;
    this.handlers.onSnapshotSent?.(this, step.done === true ? 1 : Math.min(1, sent / total));
    if (step.done === true) {
      this.snapshot = null;
      this.flush();
    } else if (this.socket.write(step.value)) {
      this.handlers.afterIteration(this.writeSnapshotChunk);
    } else {
      this.socket.once('drain', this.writeSnapshotChunk);
    }
  };

  private read(chunk: Buffer): void {
    if (!this.isUsable) return;
    this.stream.push(chunk);
    let batch: TxnRecord[] = [];
    let requests: RequestMessage[] = [];
    for (let isFirst = true; this.isUsable; isFirst = false) {
      const message = this.parse();
      if (message !== null) this.hasFirstPacket = true;
      const isPartial = message === null && isFirst && this.isUsable;
      if (isPartial && (this.hasFirstPacket || this.stream.isInSnapshot))
        this.handlers.onActive(this);
      if (message?.type === 'proposal') {
        batch.push(toTxnRecord(message));
        this.stream.takeProposals(message.zxid, batch);
        continue;
      }
      if (message?.type === 'request' && message.opCode !== OpCode.reconfig) {
        this.counts.recordReceived(message);
        requests.push(message);
        continue;
      }
      if (requests.length > 0) {
        this.deliverRequests(requests);
        requests = [];
      }
      if (batch.length > 0) {
        this.deliver(batch);
        batch = [];
      }
      if (message === null || !this.isUsable) return;
      if (message.type === 'learnerInfo') {
        const mismatch = this.socket.checkClaimedSid?.(message.sid) ?? null;
        if (mismatch !== null) return this.fail(mismatch);
      }
      this.counts.recordReceived(message);
      this.handlers.onMessage(this, message);
    }
  }

  /** Delivers consecutive proposals as one batch, because they are most of a follower's traffic. */
  private deliver(batch: readonly TxnRecord[]): void {
    const [first] = batch;
    if (first === undefined || !this.isOpen) return;
    const { zxid, txn } = first;
    if (batch.length === 1) this.handlers.onMessage(this, { type: 'proposal', zxid, txn });
    else this.handlers.onMessage(this, { type: 'proposal', zxid, txn, batch });
  }

  private deliverRequests(batch: readonly RequestMessage[]): void {
    const [first] = batch;
    if (first === undefined || !this.isOpen) return;
    this.handlers.onMessage(this, batch.length === 1 ? first : { ...first, batch });
  }

  /** A malformed stream or snapshot closes this link; only a Picket bug stops the process. */
  private parse(): ZabMessage | null {
    try {
      return this.stream.next();
    } catch (error) {
      if (error instanceof InvariantError || !(error instanceof Error)) throw error;
      this.fail(`malformed stream: ${error.message}`);
      return null;
    }
  }

  private handleDisconnect(reason: string): void {
    if (!this.isOpen) return;
    this.close();
    this.handlers.onDown(this, reason);
  }
}

function newWriter(): JuteWriter {
  return new JuteWriter(256, true);
}
