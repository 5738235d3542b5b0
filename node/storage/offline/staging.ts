/**
 * Staging for `picket import` and `picket export`. These commands verify their output by reading it
 * back, never overwrite a file, and never leave partial data that a server would start from.
 *
 * All files are written to a staging directory and renamed into place when complete. The target
 * directories are locked meanwhile, so any staged files found there are from an earlier command.
 */

import fs from 'node:fs';
import path from 'node:path';
import { formatVolatileStorage } from '../../core/boards/board-format.ts';
import { printable } from '../../core/printable.ts';
import { makeDirectory } from '../log/data-dir.ts';
import { StorageError } from '../log/errors.ts';
import { detectVolatileStorage } from '../log/file-system.ts';
import { STAGING_NAME } from '../log/layout.ts';
import { lockDirectories } from '../log/lock/lock-file.ts';
import { OsDisk } from '../log/os-disk.ts';
import { writePrivateFile } from '../log/private-files.ts';

const SIGNALS = ['SIGINT', 'SIGTERM', 'SIGHUP'] as const;
/**
 * This marker file is written before the first rename and names the last path to be published.
 * While that path is missing, the paths published so far are leftovers of an interrupted command.
 */
const MARKER_NAME = 'publishing';

export function stagingDirectoryOf(directory: string): string {
  return path.join(directory, STAGING_NAME);
}

/**
 * Calls `write` to stage `paths`, then publishes them in order. The output counts as complete only
 * once the last path exists. All paths are durable when this resolves. Throws if a path already
 * exists, or if another process has locked a target directory.
 */
export async function stageAndPublish(
  paths: readonly string[],
  write: () => Promise<void>,
): Promise<void> {
  refuseExisting(paths.filter((it) => !isLeftover(it)));
  const directories = [...new Set(paths.map((it) => path.dirname(it)))];
  for (const directory of directories) makeDirectory(new OsDisk(), directory, directories[0]);
  const lock = lockDirectories(directories);
  const removeStaged = (): void => {
    for (const target of paths.filter(isLeftover))
      fs.rmSync(target, { recursive: true, force: true });
    for (const directory of directories) {
      // Retry in case a write in progress has just created a file.
      fs.rmSync(stagingDirectoryOf(directory), { recursive: true, force: true, maxRetries: 3 });
    }
  };
  const onSignal = (signal: NodeJS.Signals): void => {
    removeStaged();
    lock.release();
    // The handlers are removed, so the signal now has its default effect.
    process.kill(process.pid, signal);
  };
  for (const signal of SIGNALS) process.once(signal, onSignal);
  try {
    // A killed command leaves its staged files behind.
    removeStaged();
    for (const directory of directories) makeDirectory(new OsDisk(), stagingDirectoryOf(directory));
    await write();
    await handlePendingSignals();
    refuseExisting(paths);
    for (const directory of directories) writeMarker(directory, paths.at(-1) ?? '');
    for (const target of paths) publish(target);
  } finally {
    for (const signal of SIGNALS) process.off(signal, onSignal);
    removeStaged();
    lock.release();
  }
  for (const directory of directories) {
    const storage = detectVolatileStorage(directory);
    if (storage === null) continue;
    process.stderr.write(`warning: ${printable(formatVolatileStorage(directory, storage))}\n`);
  }
}

export class TargetExistsError extends StorageError {
  constructor(file: string) {
    super(
      'TargetExistsError',
      `${file} exists`,
      'Nothing is overwritten: specify an empty directory',
    );
  }
}

function refuseExisting(paths: readonly string[]): void {
  const existing = paths.find((it) => fs.existsSync(it));
  if (existing !== undefined) throw new TargetExistsError(existing);
}

/**
 * Whether an interrupted command left this file. A starting server removes the marker, so files
 * that a server has used never count as leftovers.
 */
function isLeftover(file: string): boolean {
  const markerFile = path.join(stagingDirectoryOf(path.dirname(file)), MARKER_NAME);
  if (!fs.existsSync(markerFile)) return false;
  const lastPath = fs.readFileSync(markerFile, 'utf8');
  // An incomplete marker means that the power failed before anything was published.
  return path.isAbsolute(lastPath) && !fs.existsSync(lastPath);
}

function writeMarker(directory: string, lastPath: string): void {
  writePrivateFile(path.join(stagingDirectoryOf(directory), MARKER_NAME), lastPath);
}

/** Waits two event-loop iterations, to handle any signal that arrived during synchronous work. */
async function handlePendingSignals(): Promise<void> {
  for (let tick = 0; tick < 2; tick += 1) await new Promise((resolve) => setImmediate(resolve));
}

function publish(target: string): void {
  const disk = new OsDisk();
  const directory = path.dirname(target);
  const stagingDirectory = stagingDirectoryOf(directory);
  disk.syncDirectorySync(stagingDirectory);
  fs.renameSync(path.join(stagingDirectory, path.basename(target)), target);
  disk.syncDirectorySync(directory);
}
