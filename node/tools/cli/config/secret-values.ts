/**
 * Stores the secret of `KEY=-` beside zoo.cfg. It never replaces a file that is in use, so that the
 * change takes effect, and is undone, with zoo.cfg alone.
 */
import fs from 'node:fs';
import process from 'node:process';
import { parseProperties } from '../../../common/config/properties.ts';
import { decodeSecret } from '../../../common/config/secret-text.ts';
import { decodeText, readFileBytes } from '../../../common/config/text-file.ts';
import { attempt } from '../../../common/formats/optional-files.ts';
import { OsDisk } from '../../../storage/log/os-disk.ts';
import { replaceFileSync } from '../../../storage/log/replace-file.ts';
import type { LocalBoard } from '../../management/board/local-board.ts';
import { readUndo } from '../../management/board/undo-file.ts';
import { secretFileOf } from '../../management/connection/client-logins.ts';

/** Returns the name of the file. */
export function storeSecret(board: LocalBoard, key: string, secret: string): string {
  const current = board.read().settings.text(key);
  if (
    current !== undefined &&
    attempt(() => decodeSecret(readFileBytes(current)))?.trim() === secret
  )
    return current;
  const [file = ''] = listSpareFiles(board, key);
  const gid = board.server.user?.gid ?? 0;
  const permissions = process.geteuid?.() === 0 ? { uid: 0, gid, mode: 0o640 } : 0o600;
  replaceFileSync(new OsDisk(), file, `${secret}\n`, { permissions });
  return file;
}

/** Deletes the secrets of a change that has failed, or that a change has replaced. */
export function removeUnusedSecrets(board: LocalBoard, key: string): void {
  for (const file of listSpareFiles(board, key)) board.remove(file);
}

/** Three names are enough: for zoo.cfg, for its version before an unfinished change, and a new one. */
function listSpareFiles(board: LocalBoard, key: string): string[] {
  const name = key.replace(/^picket\.|(File|Path)$/g, '').replaceAll('.', '-');
  const versions = [fs.readFileSync(board.file), readUndo(board) ?? Buffer.alloc(0)];
  const entries = versions.flatMap((it) => parseProperties(decodeText(it)).entries);
  return [1, 2, 3]
    .map((number) => secretFileOf(board.file, `${name.toLowerCase()}.${number}`))
    .filter((file) => !entries.some(({ value }) => value.includes(file)));
}
