/**
 * Writes to a socket in pieces. A socket reports only the end of a write, so one large write on a
 * slow link would look the same as a client that reads nothing. To save system calls on a fast
 * link, one write has as many pieces as the link has just taken.
 */
import type { Timers } from '../../../core/clock.ts';
import { PendingQueue } from '../../../core/pending-queue.ts';
import type { Socket } from '../network.ts';
import { writeParts } from '../sockets.ts';

const PIECE_BYTES = 128 * 1024;
const WRITE_BYTES_MAX = 16 * PIECE_BYTES;
const RECENT_HALF_LIFE_MS = 250;

export class OutboundQueue {
  /** Grows whenever the kernel has accepted a piece. */
  progress = 0;
  private readonly socket: Socket;
  private readonly timers: Timers;
  private readonly onProgress: () => void;
  private pieces: PendingQueue<{ parts: readonly Uint8Array[]; bytes: number }> | null = null;
  private queuedBytes = 0;
  /** A decaying sum of the pieces written, as of `recentAtMs`. */
  private recentBytes = 0;
  private recentAtMs = Number.NEGATIVE_INFINITY;
  private mustEnd = false;

  constructor(socket: Socket, timers: Timers, onProgress: () => void) {
    this.socket = socket;
    this.timers = timers;
    this.onProgress = onProgress;
  }

  /** Bytes that the kernel has not accepted yet. */
  get bytes(): number {
    return this.queuedBytes + this.socket.writableLength;
  }

  /** The parts must not change afterwards. */
  write(parts: readonly Uint8Array[]): void {
    let totalBytes = this.bytes;
    for (const { length } of parts) totalBytes += length;
    if (this.pieces === null && totalBytes <= PIECE_BYTES)
      return writeParts(this.socket, parts, this.onWritten);
    let piece: Uint8Array[] = [];
    let bytes = 0;
    for (let part of parts) {
      while (bytes + part.length > PIECE_BYTES) {
        this.add([...piece, part.subarray(0, PIECE_BYTES - bytes)], PIECE_BYTES);
        part = part.subarray(PIECE_BYTES - bytes);
        piece = [];
        bytes = 0;
      }
      piece.push(part);
      bytes += part.length;
    }
    this.add(piece, bytes);
    this.writePieces();
  }

  /** Ends the socket after the last piece. */
  end(): void {
    if (this.pieces === null) this.socket.end();
    else this.mustEnd = true;
  }

  clear(): void {
    this.pieces = null;
    this.queuedBytes = 0;
  }

  private add(parts: readonly Uint8Array[], bytes: number): void {
    this.pieces ??= new PendingQueue();
    this.pieces.push({ parts, bytes });
    this.queuedBytes += bytes;
  }

  private writePieces(): void {
    const { socket } = this;
    while (this.pieces !== null && socket.writableLength < PIECE_BYTES) {
      const nowMs = this.timers.nowMs();
      this.recentBytes /= 2 ** ((nowMs - this.recentAtMs) / RECENT_HALF_LIFE_MS);
      this.recentAtMs = nowMs;
      const bytesMin = Math.min(this.recentBytes, WRITE_BYTES_MAX);
      const parts: Uint8Array[] = [];
      let bytes = 0;
      for (let piece = this.pieces.shift(); piece !== undefined; piece = this.pieces.shift()) {
        parts.push(...piece.parts);
        bytes += piece.bytes;
        if (bytes >= bytesMin) break;
      }
      this.queuedBytes -= bytes;
      this.recentBytes += bytes;
      if (this.pieces.length === 0) this.clear();
      writeParts(socket, parts, this.onWritten);
      if (this.pieces === null && this.mustEnd) socket.end();
    }
  }

  private readonly onWritten = (): void => {
    if (this.socket.destroyed) return;
    this.progress += 1;
    this.writePieces();
    this.onProgress();
  };
}
