/**
 * One connection to the client port: frames in order, replies in one write a turn, or a four-letter
 * word and its answer. Of sessions it knows only whether the client has one.
 *
 * Reading stops while the owner asks for it, and while the client does not read its replies; frames
 * that have been parsed by then are held. The connection of a client is closed when more bytes wait
 * for it than the limit.
 */
import type { Cancel, Timers } from '../../core/clock.ts';
import { JuteError, WriterFullError } from '../../jute/errors.ts';
import { FrameParser } from '../../jute/frame-parser.ts';
import { JuteWriter } from '../../jute/writer.ts';
import type { Socket } from '../network.ts';
import type { ConnectionEnding, ConnectionStats, PortStats } from './connection-stats.ts';
import type { OutboundLedger } from './outbound-ledger.ts';
import type { TurnLine } from './read-scheduler.ts';

export interface ClientConnectionHandlers {
  /** Called for one frame after the other, without its length; the bytes are a view. */
  onFrame(connection: ClientConnection, frame: Buffer): void;
  /**
   * The first four bytes were a known word. Answer with `answer`. `argument` is what followed the
   * word: only stmk has one.
   */
  onFourLetterWord(connection: ClientConnection, word: string, argument: Buffer): void;
  /** Called once for every connection that was opened, in a later turn, whichever side ended it. */
  onClose(connection: ClientConnection, reason: string): void;
  /** A frame has a length that is out of range, or the client does not read. */
  onMisbehaviour(connection: ClientConnection, reason: string): void;
  /** There is something to flush at the end of this turn. */
  onDirty(connection: ClientConnection): void;
}

export interface ClientConnectionOptions {
  readonly id: number;
  /** `/ip:port`, as ZooKeeper prints it. */
  readonly remote: string;
  readonly socket: Socket;
  /**
   * The connection was made within this process, for somebody else: see `ClientPort.connectFor`.
   */
  readonly isInner?: boolean;
  readonly stats: ConnectionStats;
  /** Counts the traffic of the whole port, beside that of the connection. */
  readonly portStats: PortStats;
  readonly words: ReadonlySet<string>;
  readonly frameBytesMax: number;
  readonly outboundBytesMax: number;
  readonly replyBytesMax: number;
  /** Counts what waits for all connections of the port. */
  readonly ledger: OutboundLedger<ClientConnection>;
  readonly line: TurnLine;
  /** The client must have a session, and `settle` have been called, within this time. */
  readonly handshakeTimeoutMs: number;
  readonly handlers: ClientConnectionHandlers;
  readonly timers: Timers;
}

const WORD_BYTES = 4;
const LENGTH_BYTES = 4;
/** How long a client may take to hang up after `end`. */
const LINGER_MS = 2000;
/** A writer that has grown past this is not kept. */
const WRITER_BYTES_KEPT = 16 * 1024;
/** Reading stops when this part of the outbound limit waits for the client. */
const HOLD_PART = 1 / 4;

export class ClientConnection {
  readonly id: number;
  readonly remote: string;
  readonly stats: ConnectionStats;
  private readonly options: ClientConnectionOptions;
  private readonly socket: Socket;
  private readonly parser: FrameParser;
  private writer = new JuteWriter(64);
  private mode: 'opening' | 'frames' | 'word' = 'opening';
  private opening: Buffer = Buffer.alloc(0);
  private isOpen = true;
  private isDirty = false;
  private isPaused = false;
  private isHeld = false;
  /** The largest frame since the client last had little to read. */
  private largestBytes = 0;
  /** The connection waits for a turn in which its next frame may begin. */
  private isInLine = false;
  /** The client has shut its side down, and frames that it sent before are still held. */
  private isFinishing = false;
  private closeReason = 'the client closed the connection';
  private endedBy: ConnectionEnding = 'client';
  private cancelDeadline: Cancel;

  constructor(options: ClientConnectionOptions) {
    const { socket, timers, handshakeTimeoutMs } = options;
    this.id = options.id;
    this.remote = options.remote;
    this.stats = options.stats;
    this.options = options;
    this.socket = socket;
    this.parser = new FrameParser(options.frameBytesMax);
    this.cancelDeadline = timers.after(handshakeTimeoutMs, () => {
      this.close(`no session within ${handshakeTimeoutMs} ms`, 'noSession');
    });
    socket.on('error', (error) => {
      if (this.isOpen) this.closeReason = error.message;
    });
    socket.on('close', () => {
      this.isOpen = false;
      this.cancelDeadline();
      options.ledger.note(this, 0);
      options.handlers.onClose(this, this.closeReason);
    });
    socket.on('data', (chunk) => this.read(chunk));
    // A client that has sent its word and shut its side down still gets the answer.
    socket.on('end', () => this.finish());
  }

  /** False once `end` or `close` was called or the client is gone: `send` does nothing then. */
  get isUsable(): boolean {
    return this.isOpen;
  }

  get isInner(): boolean {
    return this.options.isInner === true;
  }

  /** Only valid once the connection is closed. */
  get ending(): ConnectionEnding {
    return this.endedBy;
  }

  /** False while frames are held back. */
  get isReading(): boolean {
    return this.mode !== 'word' && !this.isPaused && !this.isHeld;
  }

  /** Bytes that have been sent and that the kernel has not taken yet. */
  get outboundBytes(): number {
    return this.socket.writableLength + this.writer.length;
  }

  /** The connection has its session: the deadline for the handshake is off. */
  settle(): void {
    this.cancelDeadline();
  }

  /** Sends one frame, its length included. */
  send(frame: Uint8Array): void {
    this.write((writer) => writer.raw(frame));
  }

  /**
   * Sends what `append` puts into the writer: one frame, its length included. Returns the bytes of
   * the frame without its length; 0 when the connection is not usable, and null when the frame
   * would be larger than any reply may be: then nothing was sent.
   */
  write(append: (writer: JuteWriter) => void): number | null {
    const { handlers, ledger } = this.options;
    while (ledger.isFull) ledger.worst()?.shed();
    if (!this.isOpen) return 0;
    const bytes = this.append(append);
    if (bytes === null) return null;
    if (!this.noteSent(bytes)) return 0;
    if (this.isDirty) return bytes;
    this.isDirty = true;
    handlers.onDirty(this);
    return bytes;
  }

  /**
   * Sends one frame, its length included, that is too long to be copied. Its parts are never
   * changed again, and may be those of other frames, too. Returns what `write` does.
   */
  sendParts(parts: readonly Uint8Array[]): number {
    const { ledger } = this.options;
    while (ledger.isFull) ledger.worst()?.shed();
    if (!this.isOpen) return 0;
    // What was sent before it goes first.
    this.flush();
    for (const part of parts) this.socket.write(part, this.onWritten);
    const bytes = parts.reduce((sum, { length }) => sum + length, 0) - LENGTH_BYTES;
    return this.noteSent(bytes) ? bytes : 0;
  }

  /** Closes the connection because all clients together need too much memory, and this one most. */
  shed(): void {
    const bytes = this.outboundBytes;
    const reason = `it does not read: ${bytes} bytes wait, too many for all clients together`;
    this.misbehave(reason, 'slowReader');
    this.close(reason, 'slowReader');
  }

  /** Sends the answer to a four-letter word and ends the connection. */
  answer(text: string): void {
    if (!this.isOpen) return;
    this.writer.raw(Buffer.from(text, 'utf8'));
    this.options.portStats.sent += 1;
    this.end();
  }

  /** Hands what was sent to the socket. */
  flush(): void {
    this.isDirty = false;
    if (this.writer.length === 0 || this.socket.destroyed) return;
    const bytes = this.writer.take();
    if (this.writer.capacity > WRITER_BYTES_KEPT) this.writer = new JuteWriter(64);
    this.socket.write(bytes, this.onWritten);
  }

  /** No frame is delivered until `resume`. */
  pause(): void {
    this.isPaused = true;
    this.socket.pause();
  }

  /** Delivers frames again from the next turn on, the held ones first. */
  resume(): void {
    if (!this.isPaused) return;
    this.isPaused = false;
    this.options.timers.afterTurn(() => this.continueReading());
  }

  /** Sends what waits, then ends; frames that still arrive are dropped. */
  end(): void {
    if (!this.isOpen) return;
    this.flush();
    this.isOpen = false;
    this.closeReason = 'ended by this server';
    this.endedBy = 'server';
    this.cancelDeadline();
    this.cancelDeadline = this.options.timers.after(LINGER_MS, () => this.socket.destroy());
    this.socket.end();
    // Unread bytes would make the kernel reset the connection before the last reply has arrived.
    this.socket.resume();
  }

  /** Ends at once; what waits to be sent is lost. */
  close(reason: string, ending: ConnectionEnding = 'server'): void {
    if (this.isOpen) {
      this.closeReason = reason;
      this.endedBy = ending;
    }
    this.isOpen = false;
    this.options.ledger.note(this, 0);
    this.socket.destroy();
  }

  /** False when more waits for the client than may: then the connection is closed. */
  private noteSent(bytes: number): boolean {
    const { outboundBytesMax, portStats, ledger } = this.options;
    this.largestBytes = Math.max(this.largestBytes, bytes);
    const waiting = this.outboundBytes;
    // The largest frame does not count: a single reply may be that large, and events may come while
    // the client reads it.
    if (waiting - this.largestBytes > outboundBytesMax) {
      this.misbehave(`it does not read: more than ${outboundBytesMax} bytes wait`, 'slowReader');
      return false;
    }
    this.stats.sent += 1;
    portStats.sent += 1;
    ledger.note(this, waiting);
    if (waiting > outboundBytesMax * HOLD_PART) this.hold();
    return true;
  }

  private append(append: (writer: JuteWriter) => void): number | null {
    const { writer } = this;
    const before = writer.length;
    writer.limit = before + this.options.replyBytesMax;
    try {
      append(writer);
    } catch (error) {
      if (!(error instanceof WriterFullError)) throw error;
      writer.truncate(before);
      return null;
    }
    return writer.length - before - LENGTH_BYTES;
  }

  private read(chunk: Buffer): void {
    if (!this.isOpen || this.mode === 'word') return;
    if (this.mode === 'frames') this.parser.push(chunk);
    else if (!this.open(chunk)) return;
    this.deliver();
  }

  /** The first four bytes are a word or a length. True when frames may follow. */
  private open(chunk: Buffer): boolean {
    this.opening = this.opening.length === 0 ? chunk : Buffer.concat([this.opening, chunk]);
    if (this.opening.length < WORD_BYTES) return false;
    const { words, handlers, portStats } = this.options;
    const word = this.opening.toString('latin1', 0, WORD_BYTES);
    if (words.has(word)) {
      this.mode = 'word';
      this.stats.received += 1;
      portStats.received += 1;
      portStats.bytesReceived += WORD_BYTES;
      handlers.onFourLetterWord(this, word, this.opening.subarray(WORD_BYTES));
      return false;
    }
    this.mode = 'frames';
    this.parser.push(this.opening);
    this.opening = Buffer.alloc(0);
    return true;
  }

  private deliver(): void {
    while (this.isOpen && !this.isPaused && !this.isHeld && !this.isInLine) {
      if (this.options.line.isLong) return this.joinLine();
      const frame = this.parse();
      if (frame === null) return;
      const { handlers, portStats } = this.options;
      this.stats.received += 1;
      portStats.received += 1;
      portStats.bytesReceived += frame.length + LENGTH_BYTES;
      handlers.onFrame(this, frame);
    }
  }

  private joinLine(): void {
    this.isInLine = true;
    this.socket.pause();
    this.options.line.join(() => {
      this.isInLine = false;
      this.continueReading();
    });
  }

  private parse(): Buffer | null {
    try {
      return this.parser.next();
    } catch (error) {
      if (!(error instanceof JuteError)) throw error;
      this.misbehave(error.message, 'badFrame');
      return null;
    }
  }

  private readonly onWritten = (): void => {
    const { outboundBytesMax, ledger } = this.options;
    if (this.socket.destroyed) return;
    ledger.note(this, this.outboundBytes);
    if (!this.isHeld || this.outboundBytes > outboundBytesMax * HOLD_PART) return;
    this.largestBytes = 0;
    this.isHeld = false;
    this.continueReading();
  };

  private hold(): void {
    if (this.isHeld) return;
    this.isHeld = true;
    this.socket.pause();
  }

  private continueReading(): void {
    if (!this.isOpen || this.isPaused || this.isHeld) return;
    this.deliver();
    if (this.isPaused || this.isHeld || this.isInLine) return;
    if (this.isFinishing) this.finish();
    else this.socket.resume();
  }

  /**
   * The client has shut its side down. The last request of many clients ends their session, and
   * they wait for no answer: so held frames are delivered before the connection ends.
   */
  private finish(): void {
    if (!this.isOpen || this.mode === 'word') return;
    const isBehind = this.isPaused || this.isHeld || this.isInLine;
    this.isFinishing = isBehind && this.parser.buffered > 0;
    if (!this.isFinishing) this.close(this.closeReason, 'client');
  }

  private misbehave(reason: string, ending: ConnectionEnding): void {
    if (!this.isOpen) return;
    this.options.handlers.onMisbehaviour(this, reason);
    this.close(reason, ending);
  }
}
