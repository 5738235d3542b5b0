/**
 * A serial device that can be unplugged and plugged in again, implemented as a socat
 * pseudo-terminal. The other end is this object or another serial port. Tests are skipped without
 * socat.
 */
import { type ChildProcessByStdio, spawn, spawnSync } from 'node:child_process';
import fs from 'node:fs';
import path from 'node:path';
import type { Readable, Writable } from 'node:stream';
import { openPort, type PortEvents } from '../../../firmware-host/serial/open-port.ts';
import type { Port } from '../../../firmware-host/serial/serial-line.ts';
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
  /** Sent by either end and not read yet. Valid only if the port was opened with `open`. */
  bytesInTransit = 0;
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
    socat.stdout.on('data', (bytes: Buffer) => {
      this.bytesInTransit -= bytes.length;
      this.onData(bytes);
    });
    this.socat = socat;
    await until('the serial port to exist', 10_000, () => fs.existsSync(this.path));
  }

  /** Opens the device, and counts its bytes. */
  async open(baudRate: number, events: PortEvents): Promise<Port> {
    const port = await openPort(this.path, baudRate, {
      ...events,
      onData: (bytes) => {
        this.bytesInTransit -= bytes.length;
        events.onData(bytes);
      },
    });
    this.bytesInTransit = 0;
    const { socat } = this;
    const send = (bytes: Uint8Array): boolean => {
      const isSent = port.send(bytes);
      if (isSent && this.socat === socat) this.bytesInTransit += bytes.length;
      return isSent;
    };
    return { send, close: () => port.close() };
  }

  send(bytes: Uint8Array): void {
    this.bytesInTransit += bytes.length;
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
    this.bytesInTransit = 0;
    fs.rmSync(this.path, { force: true });
  }

  async dispose(): Promise<void> {
    await this.unplug();
  }
}
