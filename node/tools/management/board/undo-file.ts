/** Keeps the last working zoo.cfg until a change has succeeded, also across a killed command. */
import { createHash } from 'node:crypto';
import fs from 'node:fs';
import { readConfig, readConfigText } from '../../../common/config/load-config.ts';
import { attempt } from '../../../common/formats/optional-files.ts';
import { hasServed, servedFileOf, undoFileOf } from '../../../server/main/served-config.ts';
import { OsDisk } from '../../../storage/log/os-disk.ts';
import { replaceFileSync } from '../../../storage/log/replace-file.ts';
import { writeEdit } from './config-editor.ts';
import type { LocalBoard } from './local-board.ts';

/** The file from before an unfinished change. Undefined if it has been edited since. */
export function readUndo({ file }: LocalBoard): Buffer | undefined {
  const saved = attempt(() => fs.readFileSync(undoFileOf(file)));
  const header = headerOf(fs.readFileSync(file));
  return saved?.indexOf(header) === 0 ? saved.subarray(header.length) : undefined;
}

export function writeWithUndo(board: LocalBoard, bytes: Buffer): void {
  const { file } = board;
  const current = fs.readFileSync(file);
  if (bytes.equals(current)) return;
  forgetUndoIfServed(board);
  const saved = Buffer.concat([headerOf(bytes), readUndo(board) ?? current]);
  replaceFileSync(new OsDisk(), undoFileOf(file), saved, { permissions: 0o600 });
  writeEdit({ file, bytes });
}

/** Also true after `undo`, until the server is known to run again. */
export function isUnfinished({ file, config }: LocalBoard): boolean {
  return fs.existsSync(undoFileOf(file)) && !config.hasLeft;
}

/** A warning for the other commands, if a change is still running or was interrupted. */
export function describeUnfinished(file: string): string | undefined {
  if (!fs.existsSync(undoFileOf(file))) return undefined;
  if (hasServed(readConfig(readConfigText(file), { file }).config)) return undefined;
  return (
    'a change by picket config set or unset has not finished, and may be faulty; repeat that ' +
    `command to finish or undo it (the old file is ${undoFileOf(file)})`
  );
}

export function undo(board: LocalBoard): void {
  const previous = readUndo(board);
  if (previous !== undefined) writeEdit({ file: board.file, bytes: previous });
}

export function forgetUndo(board: LocalBoard): void {
  board.remove(undoFileOf(board.file));
  board.remove(servedFileOf(board.config));
}

/** An interrupted change is finished once the server has served with it. */
export function forgetUndoIfServed(board: LocalBoard): void {
  if (hasServed(board.config)) forgetUndo(board);
}

function headerOf(bytes: Buffer): Buffer {
  const hash = createHash('sha256').update(bytes).digest('hex');
  return Buffer.from(`# Before picket config wrote the file with SHA-256 ${hash}\n`);
}
