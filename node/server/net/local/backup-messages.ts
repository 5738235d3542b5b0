/** Messages between a server and `picket backup` on the local link. */
import type { Fields } from './local-link.ts';

/** The data size of one `backupPiece`. The whole message must fit the link's size limit. */
export const BACKUP_PIECE_BYTES = 32 * 1024;

/** `backupStored` tells the server that a backup was verified; the reply is `backupRecorded`. */
export interface BackupRequest {
  readonly type: 'backup' | 'backupStored';
  /** With `backupStored`: false if the backup is on this board's own disk. */
  readonly isExternal?: boolean;
}

/**
 * The server answers `backup` immediately, with `backupAccepted` or `backupFailed`. If it accepts,
 * it then sends the file's size and its contents in chunks. Every failure can be retried.
 */
export type BackupReply =
  | { readonly type: 'backupAccepted' | 'backupRecorded' }
  | { readonly type: 'backupFailed'; readonly reason: string }
  | { readonly type: 'backupSize'; readonly bytes: number }
  | { readonly type: 'backupPiece'; readonly data: Uint8Array };

/** Null for any other message. */
export function decodeBackupReply(fields: Fields): BackupReply | null {
  const [type, reason, bytes, data] = ['type', 'reason', 'bytes', 'data'].map((it) =>
    fields.get(it),
  );
  if (type === 'backupAccepted' || type === 'backupRecorded') return { type };
  if (type === 'backupFailed' && typeof reason === 'string') return { type, reason };
  if (type === 'backupSize' && typeof bytes === 'number') return { type, bytes };
  return type === 'backupPiece' && data instanceof Uint8Array ? { type, data } : null;
}
