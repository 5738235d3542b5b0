/**
 * Patches `node:fs` inside a server to emulate the sensors and the SD card of its board. The server
 * code runs unmodified, so this works with any version.
 */
import fs from 'node:fs';
import { CardTimer } from '../speed/card-speed.ts';
import type { BoardCondition, PreloadSetup } from './messages.ts';

type Call = (...args: unknown[]) => unknown;
type Interceptor = (original: Call, args: unknown[]) => unknown;

const SENSOR_FILES = /^\/(sys\/(class|firmware)|proc\/(device-tree|pressure))\//;

/** Redirects reads of the local machine's sensor files to the files under `root`. */
export function redirectSensors(root: string): void {
  const redirect = (original: Call, [file, ...rest]: unknown[]): unknown => {
    const isSensor = typeof file === 'string' && SENSOR_FILES.test(file);
    return original(isSensor ? root + file : file, ...rest);
  };
  wrap(fs, 'openSync', redirect);
  wrap(fs.promises, 'readdir', redirect);
}

/** Delays or fails writes and flushes under `dataDir`. A buffered write costs time at its flush. */
export function impairCard(
  setup: Pick<PreloadSetup, 'dataDir' | 'speedFile'>,
  condition: () => BoardCondition,
): void {
  const files = trackOpenFiles(setup.dataDir);
  const timer = new CardTimer(setup.speedFile);
  for (const name of ['write', 'writev', 'fsync', 'fdatasync']) {
    /** The call's error, or the number of bytes that it flushes. Null if it is not impaired. */
    const impairmentOf = ([fd, data, , length]: unknown[]): Error | number | null => {
      const file = files.get(fd);
      if (file === undefined) return null;
      if (condition().isReadOnly)
        return Object.assign(new Error(`EROFS: read-only file system, ${name}`), { code: 'EROFS' });
      const bytes = file.unflushedBytes + (typeof length === 'number' ? length : sizeOf(data));
      const isFlush = file.flushesEachWrite || name.endsWith('sync');
      file.unflushedBytes = isFlush ? 0 : bytes;
      return isFlush ? bytes : null;
    };
    // Delay before writing: data that is still pending at a power cut must not reach the disk.
    wrap(fs, name, (original, args) => {
      const impairment = impairmentOf(args);
      const done = args.at(-1);
      if (impairment === null || typeof done !== 'function') original(...args);
      else if (impairment instanceof Error) setImmediate(() => done(impairment));
      else timer.afterFlush(impairment, () => original(...args));
    });
    wrap(fs, `${name}Sync`, (original, args) => {
      const impairment = impairmentOf(args);
      if (impairment instanceof Error) throw impairment;
      if (impairment !== null) timer.block(impairment, true);
      return original(...args);
    });
  }
}

function sizeOf(data: unknown): number {
  if (Array.isArray(data)) return data.reduce((sum, part) => sum + sizeOf(part), 0);
  return typeof data === 'string' || data instanceof Uint8Array ? Buffer.byteLength(data) : 0;
}

interface OpenFile {
  readonly flushesEachWrite: boolean;
  unflushedBytes: number;
}

function trackOpenFiles(dataDir: string): ReadonlyMap<unknown, OpenFile> {
  const files = new Map<unknown, OpenFile>();
  const trackOpen = (fd: unknown, [file, flags]: unknown[]): unknown => {
    const flushesEachWrite = typeof flags === 'number' && (flags & fs.constants.O_DSYNC) !== 0;
    if (String(file).startsWith(dataDir)) files.set(fd, { flushesEachWrite, unflushedBytes: 0 });
    else files.delete(fd);
    return fd;
  };
  wrap(fs, 'openSync', (original, args) => trackOpen(original(...args), args));
  wrap(fs, 'open', (original, args) => {
    const done = args.at(-1);
    if (typeof done !== 'function') return original(...args);
    const onOpen = (error: unknown, fd: unknown): unknown => done(error, trackOpen(fd, args));
    return original(...args.slice(0, -1), onOpen);
  });
  return files;
}

function wrap(owner: object, name: string, around: Interceptor): void {
  const original: Call = Reflect.get(owner, name);
  const proxy = new Proxy(original, { apply: (_target, _this, args) => around(original, args) });
  Reflect.set(owner, name, proxy);
}
