/**
 * A small text file in dataDir that is replaced atomically, such as `ensemble`. Lines that
 * start with # are comments. If several writes are queued, only the last one is performed.
 */
import path from 'node:path';
import { crc32 } from 'node:zlib';
import type { Disk } from '../log/disk.ts';
import { TEMPORARY_SUFFIX } from '../log/journal/segment-pool.ts';
import { removeIfExists, replaceFile, replaceFileSync } from '../log/replace-file.ts';

const CHECKSUM_PREFIX = '# checksum ';

/** Returns the lines without comments, or null if the file does not exist. */
export function readStateLines(disk: Disk, dataDir: string, name: string): string[] | null {
  if (!disk.listSync(dataDir).includes(name)) return null;
  return parseStateLines(disk.readFileSync(path.join(dataDir, name)));
}

/** Returns no lines if they do not match their checksum. Files up to version 0.4.0 have none. */
export function parseStateLines(bytes: Uint8Array): string[] {
  const all = new TextDecoder()
    .decode(bytes)
    .split('\n')
    .map((line) => line.trim());
  const lines = all.filter((line) => !/^(#|$)/.test(line));
  const stored = all.find((line) => line.startsWith(CHECKSUM_PREFIX));
  return stored === undefined || stored === checksumLineOf(lines) ? lines : [];
}

/** The checksum is a comment. It comes first, to survive a cut. */
export function formatStateFile(comment: string, lines: readonly string[]): string {
  return [comment, checksumLineOf(lines), ...lines, ''].join('\n');
}

function checksumLineOf(lines: readonly string[]): string {
  return `${CHECKSUM_PREFIX}${crc32(lines.join('\n'))}`;
}

/** The value of a `key=value` line, or an empty string. */
export function fieldOf(lines: readonly string[], key: string): string {
  return lines.find((line) => line.startsWith(`${key}=`))?.slice(key.length + 1) ?? '';
}

/** Replaces a file atomically and durably. It blocks, so a serving server uses `StateFile`. */
export function writeStateFileSync(disk: Disk, dataDir: string, name: string, text: string): void {
  replaceFileSync(disk, path.join(dataDir, name), text);
}

export class StateFile {
  readonly file: string;
  /** The text of the latest write; null before the first. */
  lastText: string | null = null;
  private readonly disk: Disk;
  private readonly onStored: (token: number) => void;
  private readonly onFailed: (error: Error) => void;
  private isWriting = false;
  private writes = 0;
  private next: { readonly text: string; readonly done: () => void } | null = null;
  private isClosed = false;

  /** Creates the directory and removes any temporary file left by a crash. */
  constructor(
    disk: Disk,
    file: string,
    onStored: (token: number) => void,
    onFailed: (error: Error) => void,
  ) {
    this.disk = disk;
    this.file = file;
    this.onStored = onStored;
    this.onFailed = onFailed;
    disk.makeDirectorySync(path.dirname(file));
    removeIfExists(disk, `${file}${TEMPORARY_SUFFIX}`);
  }

  /** `token` identifies this write. It is passed to `onStored` once the text is on disk. */
  store(text: string, token: number): void {
    this.lastText = text;
    this.next = { text, done: () => this.onStored(token) };
    if (!this.isWriting) this.write();
  }

  /** Writes the current text again, unless a write in progress replaces the file anyway. */
  restore(text: string, done: () => void): void {
    if (this.isWriting) return done();
    this.next = { text, done };
    this.write();
  }

  /** Changes whenever the file is replaced. Null during a write. */
  get generation(): number | null {
    return this.isWriting ? null : this.writes;
  }

  close(): void {
    this.isClosed = true;
  }

  private write(): void {
    const { next } = this;
    this.next = null;
    if (next === null || this.isClosed) return;
    this.isWriting = true;
    this.writes += 1;
    replaceFile(
      this.disk,
      this.file,
      [new TextEncoder().encode(next.text)],
      () => this.isClosed,
      (error) => {
        this.isWriting = false;
        if (error !== null) return this.onFailed(error);
        next.done();
        // `done` may have started the next write.
        if (!this.isWriting) this.write();
      },
    );
  }
}
