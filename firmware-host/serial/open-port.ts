/**
 * One connection to a serial device, from open to close. It is never opened again: the driver keeps
 * what is written to a closed port and sends it after the next opening, and so would cut the power
 * of a board for a command that was given up long ago.
 */
import { execFile } from 'node:child_process';
import process from 'node:process';
import type { SerialPort } from 'serialport';

/** Bytes that the kernel has not taken yet. More means that the device takes none. */
const WAITING_BYTES_MAX = 256;
const READ_BYTES = 4096;
const STTY_MS_MAX = 5000;

export interface PortEvents {
  onData(bytes: Uint8Array): void;
  /** Once, when the device has gone or the port was closed; never before `openPort` resolves. */
  onClose(reason: string): void;
  /** The port works, but closing it will hang up the line. */
  onHangUpKept?(reason: string): void;
}

export class OpenPort {
  private readonly port: SerialPort;

  /** For `openPort`. */
  constructor(port: SerialPort) {
    this.port = port;
  }

  /** False where the bytes are not sent now. Then they never will be. */
  send(bytes: Uint8Array): boolean {
    const { port } = this;
    if (!port.isOpen || port.writableLength > WAITING_BYTES_MAX) return false;
    // An error closes the port, which says so.
    port.write(Buffer.from(bytes), () => undefined);
    return true;
  }

  /** Resolves when all bytes have left this machine. */
  sent(): Promise<void> {
    return new Promise((resolve, reject) => {
      if (this.port.isOpen) this.port.drain((error) => (error ? reject(error) : resolve()));
      else reject(new Error('the port is closed'));
    });
  }

  /** Given up, it drops what has not been sent yet. */
  async close(isGivenUp = false): Promise<void> {
    if (this.port.isOpen && isGivenUp) {
      await new Promise<void>((resolve) => this.port.flush(() => resolve()));
    }
    await new Promise<void>((resolve) => {
      if (this.port.isOpen) this.port.close(() => resolve());
      else resolve();
    });
  }
}

/**
 * Rejects with the system's reason. Opening empties what the kernel holds in either direction, so
 * nothing is heard that was said before.
 */
export async function openPort(
  path: string,
  baudRate: number,
  events: PortEvents,
): Promise<OpenPort> {
  const { SerialPort } = await import('serialport');
  // Without hupcl: an Arduino starts anew when the line hangs up, and its relays fall back.
  const options = { path, baudRate, hupcl: false, highWaterMark: READ_BYTES, autoOpen: false };
  const port = new SerialPort(options);
  // A listener that stays: an error after the end would otherwise end the process.
  port.on('error', () => undefined);
  await new Promise<void>((resolve, reject) => {
    port.open((error) => (error ? reject(error) : resolve()));
  });
  const problem = await clearHangUp(path);
  if (problem !== undefined) events.onHangUpKept?.(problem);
  port.once('close', (error: Error | null) => events.onClose(error?.message ?? 'closed'));
  port.on('data', (bytes: Buffer) => events.onData(bytes));
  return new OpenPort(port);
}

/**
 * On Linux, serialport sets HUPCL but never clears it, and the kernel starts every port with it.
 * Resolves to the reason if it could not be cleared.
 */
async function clearHangUp(path: string): Promise<string | undefined> {
  if (process.platform !== 'linux') return undefined;
  const options = { timeout: STTY_MS_MAX, killSignal: 'SIGKILL' } as const;
  return await new Promise((resolve) => {
    execFile('stty', ['-F', path, '-hupcl'], options, (error) => resolve(error?.message.trim()));
  });
}
