/**
 * Writes log lines to an output that may be full, closed or unread, without throwing or waiting.
 * Lines for a slow reader wait in a small backlog. If it is full or the output fails, lines are
 * dropped and counted, and the count is logged when the output works again.
 */
import fs from 'node:fs';
import process from 'node:process';
import type { Timers } from '../../core/clock.ts';
import { errorCode } from '../../core/system-error.ts';
import { isDiskStalled } from '../../storage/log/disk-stalls.ts';
import { sleep } from '../../storage/log/lock/heartbeat.ts';

const BACKLOG_BYTES_MAX = 64 * 1024;
const SLOW_READER_RETRY_MS = 50;
const FAILED_RETRY_MS = 1000;
/** How long an exit waits for a slow reader, because the last lines explain the exit. */
const EXIT_WAIT_MS = 100;
const EXIT_RETRY_MS = 5;
const STDERR = 2;

export interface LogOutputOptions {
  /** Returns the number of bytes written. Throws EAGAIN instead of waiting. */
  readonly write: (bytes: Uint8Array) => number;
  /** The line that reports dropped lines. `code` is the last error, such as ENOSPC. */
  readonly notice: (dropped: number, code: string) => string;
  readonly timers: Pick<Timers, 'after'>;
}

export class LogOutput {
  /** Lines dropped since the start. */
  dropped = 0;
  private readonly options: LogOutputOptions;
  private readonly backlog: Buffer[] = [];
  private backlogBytes = 0;
  private unreportedDrops = 0;
  private lastError = '';
  private isRetryScheduled = false;

  constructor(options: LogOutputOptions) {
    this.options = options;
  }

  write(line: string): void {
    const isSent = this.flush() && this.send(Buffer.from(line));
    if (!isSent) this.bufferOrDrop(line);
    this.scheduleRetry();
  }

  flushAtExit(): void {
    for (let waitedMs = 0; waitedMs < EXIT_WAIT_MS; waitedMs += EXIT_RETRY_MS) {
      if (this.flush() || !this.isReaderSlow) return;
      sleep(EXIT_RETRY_MS);
    }
  }

  private get isReaderSlow(): boolean {
    return this.lastError === 'EAGAIN';
  }

  /** Writes the backlog, then the notice. Returns true if nothing is left to write. */
  private flush(): boolean {
    for (let [head] = this.backlog; head !== undefined; [head] = this.backlog) {
      const written = this.tryWrite(head);
      if (written === 0) return false;
      this.backlogBytes -= written;
      if (written === head.length) this.backlog.shift();
      else this.backlog[0] = head.subarray(written);
    }
    if (this.unreportedDrops === 0) return true;
    if (!this.send(Buffer.from(this.options.notice(this.unreportedDrops, this.lastError))))
      return false;
    this.unreportedDrops = 0;
    return this.flush();
  }

  /** Returns false if nothing was written. The rest of a partly written line is written later. */
  private send(bytes: Buffer): boolean {
    const written = this.tryWrite(bytes);
    if (written > 0 && written < bytes.length) this.addToBacklog(bytes.subarray(written));
    return written > 0;
  }

  private tryWrite(bytes: Buffer): number {
    let written = 0;
    try {
      // A short write has no error code; the next attempt reports the cause.
      while (written < bytes.length) {
        const count = this.options.write(bytes.subarray(written));
        if (count === 0) break;
        written += count;
      }
    } catch (error) {
      this.lastError = errorCode(error);
    }
    return written;
  }

  private bufferOrDrop(line: string): void {
    // After a drop, drop all lines until the notice is written, so that it appears at the gap.
    const hasSpace = this.backlogBytes < BACKLOG_BYTES_MAX && this.unreportedDrops === 0;
    if (this.isReaderSlow && hasSpace) return this.addToBacklog(Buffer.from(line));
    this.dropped += 1;
    this.unreportedDrops += 1;
  }

  private addToBacklog(bytes: Buffer): void {
    this.backlog.push(bytes);
    this.backlogBytes += bytes.length;
  }

  private scheduleRetry(): void {
    if (this.isRetryScheduled || this.backlogBytes + this.unreportedDrops === 0) return;
    this.isRetryScheduled = true;
    const isBriefDelay = this.isReaderSlow && this.unreportedDrops === 0;
    this.options.timers.after(isBriefDelay ? SLOW_READER_RETRY_MS : FAILED_RETRY_MS, () => {
      this.isRetryScheduled = false;
      this.flush();
      this.scheduleRetry();
    });
  }
}

/**
 * A file has no O_NONBLOCK, and appending to it can wait for a stalled disk. During a stall,
 * another thread writes. Otherwise a line is written at once, so that a crash cannot lose it.
 */
export class LogFile {
  /** No callback runs any more, and the last lines must not wait for one. */
  isExiting = false;
  private readonly fd: number;
  private isWriting = false;

  constructor(fd: number) {
    this.fd = fd;
  }

  readonly write = (bytes: Uint8Array): number => {
    const mayBlock = this.isWriting || isDiskStalled();
    if (!mayBlock || this.isExiting) return fs.writeSync(this.fd, bytes);
    if (this.isWriting) throw Object.assign(new Error('the log is busy'), { code: 'EAGAIN' });
    this.isWriting = true;
    // An error loses this line. If it persists, the next direct write reports it.
    fs.writeFile(this.fd, bytes, () => {
      this.isWriting = false;
    });
    return bytes.length;
  };
}

/** An output to stderr that keeps no process alive and is flushed at exit. */
export function openStderr(notice: LogOutputOptions['notice']): LogOutput {
  // Node.js prints its own warnings through this stream.
  process.stderr.on('error', () => undefined);
  const after: Timers['after'] = (delayMs, run) => {
    const timer = setTimeout(run, delayMs).unref();
    return () => clearTimeout(timer);
  };
  const stderrFile = new LogFile(STDERR);
  const write = fs.fstatSync(STDERR).isFile() ? stderrFile.write : writeStderr;
  const output = new LogOutput({ write, notice, timers: { after } });
  process.once('exit', () => {
    stderrFile.isExiting = true;
    output.flushAtExit();
  });
  return output;
}

/** Pipes, sockets and terminals have this handle; files do not. */
interface StreamHandle {
  readonly isTTY?: boolean;
  readonly _handle?: { setBlocking?(isBlocking: boolean): number } | null;
}

/**
 * Node.js has no public way to set O_NONBLOCK. The flag is set for every write because other
 * processes share it: a child that inherits stderr clears it when it starts or exits.
 */
function writeStderr(bytes: Uint8Array): number {
  const { _handle: handle, isTTY }: StreamHandle = process.stderr;
  handle?.setBlocking?.(false);
  try {
    return fs.writeSync(STDERR, bytes);
  } finally {
    // The shell and other programs on a terminal expect blocking writes.
    if (isTTY === true) handle?.setBlocking?.(true);
  }
}
