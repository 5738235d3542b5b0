/**
 * A serial device that can be unplugged and plugged in again, implemented as a socat
 * pseudo-terminal. The other end is this object or another serial port. Tests are skipped without
 * socat.
 */
import { type ChildProcessByStdio, spawn, spawnSync } from 'node:child_process';
import fs from 'node:fs';
import path from 'node:path';
import type { Readable, Writable } from 'node:stream';
import { killOnExit, until } from '../system/processes.ts';
import { tempDir } from '../system/temp-dir.ts';

/** A value for a test's `skip` option. */
export const NO_SOCAT: string | false =
  spawnSync('socat', ['-V']).error !== undefined && 'apt-get install socat';

export class SerialCable {
  /** The device path; it exists while the cable is plugged in. */
  readonly path: string;
  /** Set by the device at this end. */
  onData: (bytes: Buffer) => void = () => undefined;
  private readonly directory = tempDir();
  private readonly otherEnd: string;
  private socat: ChildProcessByStdio<Writable, Readable, null> | undefined;

  constructor(otherPort?: string) {
    this.otherEnd = otherPort === undefined ? '-' : `${otherPort},raw,echo=0`;
    this.path = path.join(this.directory, 'tty');
  }

  async plug(): Promise<void> {
    const pty = `pty,raw,echo=0,link=${this.path}`;
    const socat = spawn('socat', [this.otherEnd, pty], { stdio: ['pipe', 'pipe', 'inherit'] });
    killOnExit(socat);
    socat.stdin.on('error', () => undefined);
    socat.stdout.on('data', (bytes: Buffer) => this.onData(bytes));
    this.socat = socat;
    await until('the serial port to exist', 10_000, () => fs.existsSync(this.path));
  }

  send(bytes: Uint8Array): void {
    this.socat?.stdin.write(bytes);
  }

  /** Unplugs immediately, dropping any bytes in transit. */
  async unplug(): Promise<void> {
    const { socat } = this;
    if (socat === undefined) return;
    this.socat = undefined;
    const closed = new Promise((resolve) => socat.once('close', resolve));
    socat.kill('SIGKILL');
    await closed;
    fs.rmSync(this.path, { force: true });
  }

  async dispose(): Promise<void> {
    await this.unplug();
  }
}
