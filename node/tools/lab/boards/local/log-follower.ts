/** Reads a growing log file, each line once. */
import fs from 'node:fs';

export class LogFollower {
  private readonly file: string;
  private offset = 0;

  constructor(file: string) {
    this.file = file;
  }

  /** The lines that have been completed since the last call. */
  readNewLines(): string[] {
    const size = fs.statSync(this.file, { throwIfNoEntry: false })?.size ?? 0;
    if (size <= this.offset) return [];
    const bytes = Buffer.alloc(size - this.offset);
    const descriptor = fs.openSync(this.file, 'r');
    fs.readSync(descriptor, bytes, { position: this.offset });
    fs.closeSync(descriptor);
    const end = bytes.lastIndexOf('\n') + 1;
    this.offset += end;
    return bytes.toString('utf8', 0, end).split('\n').slice(0, -1);
  }
}
