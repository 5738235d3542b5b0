/** Messages between a server and `picket backup` on the local link. */
import type { Fields } from './local-link.ts';

/** Leaves room for the rest of the message within the link's limit. */
export const BACKUP_PIECE_BYTES = 32 * 1024;

/** `backupStored` reports a verified backup, and is answered with `backupRecorded`. */
export interface BackupRequest {
  readonly type: 'backup' | 'backupStored';
}

/**
 * `backup` is answered at once, with `backupAccepted` or `backupFailed`. The size and the pieces of
 * the file follow. A later attempt may succeed after any failure.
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
