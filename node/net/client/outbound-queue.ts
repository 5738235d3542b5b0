/**
 * Writes to a socket in pieces. A socket reports only the end of a write, so one large write on a
 * slow link would look the same as a client that reads nothing.
 */
import { PendingQueue } from '../../core/pending-queue.ts';
import type { Socket } from '../network.ts';
import { writeParts } from '../sockets.ts';

const PIECE_BYTES = 128 * 1024;

export class OutboundQueue {
  /** Grows whenever the kernel has accepted a piece. */
  progress = 0;
  private readonly socket: Socket;
  private readonly onProgress: () => void;
  private pieces: PendingQueue<{ parts: readonly Uint8Array[]; bytes: number }> | null = null;
  private queuedBytes = 0;
  private mustEnd = false;

  constructor(socket: Socket, onProgress: () => void) {
    this.socket = socket;
    this.onProgress = onProgress;
  }

  /** Bytes that the kernel has not accepted yet. */
  get bytes(): number {
    return this.queuedBytes + this.socket.writableLength;
  }

  /** The parts must not change afterwards. */
  write(parts: readonly Uint8Array[]): void {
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
    if (this.pieces === null && this.socket.writableLength < PIECE_BYTES) {
      writeParts(this.socket, parts, this.onWritten);
      return;
    }
    this.pieces ??= new PendingQueue();
    this.pieces.push({ parts, bytes });
    this.queuedBytes += bytes;
  }

  private readonly onWritten = (): void => {
    const { socket } = this;
    if (socket.destroyed) return;
    this.progress += 1;
    while (this.pieces !== null && socket.writableLength < PIECE_BYTES) {
      const piece = this.pieces.shift();
      if (piece === undefined) {
        this.clear();
        if (this.mustEnd) socket.end();
      } else {
        this.queuedBytes -= piece.bytes;
        writeParts(socket, piece.parts, this.onWritten);
      }
    }
    this.onProgress();
  };
}
