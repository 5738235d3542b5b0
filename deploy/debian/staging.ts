/** The files of a package. They stay in memory, so the builder's file system has no effect. */
import path from 'node:path';
import { gzipSync } from 'node:zlib';
import { readCheckoutBytes } from './checkout.ts';

const READABLE = 0o644;
export const EXECUTABLE = 0o755;
/** A gzip header names the builder's operating system at this offset. */
const GZIP_SYSTEM_OFFSET = 9;
const GZIP_UNIX = 3;

export interface StagedFile {
  readonly content: Uint8Array;
  readonly mode: number;
}

/** All names are relative to the root of the package, and use slashes. */
export class Staging {
  readonly files = new Map<string, StagedFile>();
  /** Each symlink, and its relative target. */
  readonly links = new Map<string, string>();

  write(name: string, content: string | Uint8Array, mode = READABLE): void {
    const bytes = typeof content === 'string' ? Buffer.from(content) : content;
    this.files.set(name, { content: bytes, mode });
  }

  /** Writes the gzipped text to `name`.gz. */
  writeCompressed(name: string, text: string): void {
    this.write(`${name}.gz`, gzip(Buffer.from(text), 9));
  }

  /** Copies a file of the checkout. */
  copy(name: string, from: string, mode = READABLE): void {
    this.write(name, readCheckoutBytes(from), mode);
  }

  /** `target` is another name in the package. */
  link(name: string, target: string): void {
    this.links.set(name, path.posix.relative(path.posix.dirname(`/${name}`), `/${target}`));
  }
}

export function gzip(bytes: Uint8Array, level: number): Buffer {
  const compressed = gzipSync(bytes, { level, chunkSize: 1 << 20 });
  compressed[GZIP_SYSTEM_OFFSET] = GZIP_UNIX;
  return Buffer.from(compressed);
}
