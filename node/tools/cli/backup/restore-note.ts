/**
 * Remembers the ensemble id of an unfinished `picket restore --manage-services`, because the other
 * boards wait for that id. Servers ignore the file.
 */
import { createHash, randomBytes } from 'node:crypto';
import fs from 'node:fs';
import path from 'node:path';
import { ENSEMBLE_ID_DIGITS, isEnsembleIdText } from '../../../core/zab/identity.ts';
import { OsDisk } from '../../../storage/log/os-disk.ts';
import {
  fieldOf,
  formatStateFile,
  readStateLines,
  writeStateFileSync,
} from '../../../storage/replica/state-file.ts';

const NAME = 'picket.restore';
const CHECK_DIGITS = 4;

export interface RestoreNote {
  readonly id: string;
  /** An interrupted run may have set aside the data that had these ids. */
  readonly previousIds: readonly string[];
}

/** Null unless the file is about the backup with this fingerprint. */
export function readNote(dataDir: string, backup: string): RestoreNote | null {
  const lines = readStateLines(new OsDisk(), dataDir, NAME) ?? [];
  const id = fieldOf(lines, 'id');
  if (fieldOf(lines, 'backup') !== backup || !isEnsembleIdText(id)) return null;
  return { id, previousIds: fieldOf(lines, 'previousIds').split(',').filter(isEnsembleIdText) };
}

export function writeNote(
  dataDir: string,
  backup: string,
  ids: readonly string[],
  id = withCheckDigits(randomBytes(ENSEMBLE_ID_DIGITS / 2).toString('hex')),
): RestoreNote {
  const previousIds = [...new Set(ids)];
  const lines = [`id=${id}`, `backup=${backup}`, `previousIds=${previousIds.join()}`];
  writeStateFileSync(
    new OsDisk(),
    dataDir,
    NAME,
    formatStateFile('# An unfinished restore', lines),
  );
  return { id, previousIds };
}

export function removeNote(dataDir: string): void {
  fs.rmSync(path.join(dataDir, NAME), { force: true });
}

/** The other boards stop their servers before any server can confirm the id. */
export function hasCheckDigits(id: string): boolean {
  return id === withCheckDigits(id);
}

function withCheckDigits(id: string): string {
  const head = id.slice(0, -CHECK_DIGITS);
  return head + createHash('sha256').update(head).digest('hex').slice(0, CHECK_DIGITS);
}
