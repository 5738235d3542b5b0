/**
 * Reads sysfs and procfs. Devices are found by type or name, because their numbers vary.
 *
 * The lab simulates sensors by redirecting `fs.openSync` and `fs.promises.readdir`, so open and
 * list with these calls.
 */
import fs from 'node:fs';
import path from 'node:path';

/** Larger than any file that a signal source (see sources/) reads. */
const BYTES_MAX = 2048;

export interface Device {
  readonly directory: string;
  /** The device's type or name, such as `cpu-thermal`. */
  readonly kind: string;
}

type ReadListener = (file: string, text: string | null) => void;

let onRead: ReadListener | undefined;

/** Passes every read during `action` to `listener`, so `picket doctor` can report the raw data. */
export async function traceReads<T>(listener: ReadListener, action: () => Promise<T>): Promise<T> {
  onRead = listener;
  try {
    return await action();
  } finally {
    onRead = undefined;
  }
}

/**
 * Resolves to the trimmed text of a file, or to null if it is unreadable: drivers fail
 * occasionally, and devices disappear.
 *
 * Opening and closing touch only kernel memory. Reading invokes the driver, which may wait for a
 * bus, so only that step runs in the thread pool.
 */
export function readText(file: string): Promise<string | null> {
  return new Promise((resolve) => {
    let fd: number;
    try {
      fd = fs.openSync(file, 'r');
    } catch {
      onRead?.(file, null);
      resolve(null);
      return;
    }
    const bytes = Buffer.allocUnsafe(BYTES_MAX);
    fs.read(fd, bytes, 0, BYTES_MAX, 0, (error, length) => {
      fs.closeSync(fd);
      const text = error === null ? bytes.toString('utf8', 0, length).trim() : null;
      onRead?.(file, text);
      resolve(text);
    });
  });
}

/**
 * Like `readText`, but without the round trip to the thread pool, which costs several times as much
 * as the read. It cannot time out, so use it only for a value that the kernel keeps in memory.
 */
export function readMemoryFile(file: string): string | null {
  let text: string | null = null;
  try {
    const fd = fs.openSync(file, 'r');
    try {
      text = fs.readFileSync(fd, 'utf8').trim();
    } finally {
      fs.closeSync(fd);
    }
  } catch {
    // The device has disappeared.
  }
  onRead?.(file, text);
  return text;
}

/** Resolves to null unless the file holds an integer. */
export async function readNumber(file: string): Promise<number | null> {
  return toInteger(await readText(file));
}

export function readMemoryNumber(file: string): number | null {
  return toInteger(readMemoryFile(file));
}

function toInteger(text: string | null): number | null {
  return text !== null && /^-?\d+$/.test(text) ? Number(text) : null;
}

/** Lists a directory in natural order (`hwmon2` before `hwmon10`); empty if it does not exist. */
export async function listDirectory(directory: string): Promise<string[]> {
  const names = await fs.promises.readdir(directory).catch(() => []);
  return names.sort((a, b) => (sortKey(a) < sortKey(b) ? -1 : 1));
}

/** Pads numbers so that they sort correctly. `localeCompare` would load 3 MB of locale data. */
function sortKey(name: string): string {
  return name.replace(/\d+/g, (digits) => digits.padStart(8, '0'));
}

/** Lists the devices that report their kind in `kindFile`, in numeric order. */
export async function listDevices(directory: string, kindFile: string): Promise<Device[]> {
  const devices: Device[] = [];
  for (const name of await listDirectory(directory)) {
    const kind = await readText(path.join(directory, name, kindFile));
    if (kind !== null && kind !== '') devices.push({ directory: path.join(directory, name), kind });
  }
  return devices;
}
