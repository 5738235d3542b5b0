/**
 * Patches `node:fs` inside a server to emulate the sensors and the SD card of its board. The server
 * code runs unmodified, so this works with any version.
 */
import fs from 'node:fs';
import type { Condition, Setup } from './messages.ts';

type Call = (...args: unknown[]) => unknown;

const POLL_MS = 100;
const SENSOR_FILES = /^\/(sys\/(class|firmware)|proc\/(device-tree|pressure))\//;

/** Redirects reads of the local machine's sensor files to the files under `root`. */
export function redirectSensors(root: string): void {
  const redirected = (real: Call, [file, ...rest]: unknown[]): unknown => {
    return real(typeof file === 'string' && SENSOR_FILES.test(file) ? root + file : file, ...rest);
  };
  wrap(fs, 'openSync', redirected);
  wrap(fs.promises, 'readdir', redirected);
}

/** Delays or fails writes and flushes under `dataDir`, according to the current `condition`. */
export function impairCard({ dataDir, slowMark }: Setup, condition: () => Condition): void {
  const files = watchOpenFiles(dataDir);
  for (const name of ['write', 'writev', 'fsync', 'fdatasync']) {
    const impairmentOf = (fd: unknown): Error | number => {
      const file = files.get(fd);
      if (file === undefined) return 0;
      const { isReadOnly, flushDelayMs } = condition();
      const isSlowed = flushDelayMs > 0 && (file.flushesEachWrite || name.endsWith('sync'));
      if (!isReadOnly) return isSlowed && fs.existsSync(slowMark) ? flushDelayMs : 0;
      return Object.assign(new Error(`EROFS: read-only file system, ${name}`), { code: 'EROFS' });
    };
    // Delay before writing: data that is still pending at a power cut must not reach the disk.
    wrap(fs, name, (real, args) => {
      const impairment = impairmentOf(args[0]);
      const done = args.at(-1);
      if (impairment === 0 || typeof done !== 'function') real(...args);
      else if (impairment instanceof Error) setImmediate(() => done(impairment));
      else setTimeout(real, impairment, ...args);
    });
    wrap(fs, `${name}Sync`, (real, args) => {
      const impairment = impairmentOf(args[0]);
      if (impairment instanceof Error) throw impairment;
      if (impairment > 0) block(impairment, slowMark);
      return real(...args);
    });
  }
}

/** A blocked server cannot receive IPC messages, so it polls a marker file for the repair. */
function block(ms: number, slowMark: string): void {
  for (let leftMs = ms; leftMs > 0 && fs.existsSync(slowMark); leftMs -= POLL_MS)
    Atomics.wait(new Int32Array(new SharedArrayBuffer(4)), 0, 0, Math.min(leftMs, POLL_MS));
}

interface OpenFile {
  readonly flushesEachWrite: boolean;
}

/** Tracks the open files under `dataDir` by descriptor. */
function watchOpenFiles(dataDir: string): ReadonlyMap<unknown, OpenFile> {
  const files = new Map<unknown, OpenFile>();
  const opened = (fd: unknown, [file, flags]: unknown[]): unknown => {
    const flushesEachWrite = typeof flags === 'number' && (flags & fs.constants.O_DSYNC) !== 0;
    if (String(file).startsWith(dataDir)) files.set(fd, { flushesEachWrite });
    else files.delete(fd);
    return fd;
  };
  wrap(fs, 'openSync', (real, args) => opened(real(...args), args));
  wrap(fs, 'open', (real, args) => {
    const done = args.at(-1);
    if (typeof done !== 'function') return real(...args);
    const noted = (error: unknown, fd: unknown): unknown => done(error, opened(fd, args));
    return real(...args.slice(0, -1), noted);
  });
  return files;
}

function wrap(owner: object, name: string, around: (real: Call, args: unknown[]) => unknown): void {
  const real: Call = Reflect.get(owner, name);
  Reflect.set(owner, name, new Proxy(real, { apply: (_real, _this, args) => around(real, args) }));
}
