/** The staging directory for dpkg-deb. Modes are explicit, so the builder's umask has no effect. */
import fs from 'node:fs';
import path from 'node:path';
import { gzipSync } from 'node:zlib';

const READABLE = 0o644;
export const EXECUTABLE = 0o755;

export class Staging {
  readonly root: string;
  /** The regular files staged so far, relative to `root`. */
  readonly files: string[] = [];

  constructor(root: string) {
    this.root = root;
  }

  pathOf(name: string): string {
    return path.join(this.root, name);
  }

  write(name: string, content: string | Uint8Array, mode = READABLE): void {
    this.makeDirectory(path.dirname(name));
    fs.writeFileSync(this.pathOf(name), content);
    fs.chmodSync(this.pathOf(name), mode);
    this.files.push(name);
  }

  /** Writes the gzipped text to `name`.gz. */
  writeCompressed(name: string, text: string): void {
    this.write(`${name}.gz`, gzipSync(text, { level: 9 }));
  }

  copy(name: string, from: string, mode = READABLE): void {
    this.write(name, fs.readFileSync(from), mode);
  }

  /** Creates `name` as a relative symlink to `target`, another path in the package. */
  link(name: string, target: string): void {
    this.makeDirectory(path.dirname(name));
    fs.symlinkSync(path.relative(path.dirname(name), target), this.pathOf(name));
  }

  private makeDirectory(name: string): void {
    if (name !== '.') this.makeDirectory(path.dirname(name));
    fs.mkdirSync(this.pathOf(name), { recursive: true });
    fs.chmodSync(this.pathOf(name), EXECUTABLE);
  }
}
