/** Messages between a server and `picket backup` on the local link. */
import * as v from 'valibot';
import { decode, object } from '../../../common/formats/schema.ts';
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
export type BackupReply = v.InferOutput<typeof REPLY>;

const REPLY = v.variant('type', [
  object({ type: v.picklist(['backupAccepted', 'backupRecorded']) }),
  object({ type: v.literal('backupFailed'), reason: v.string() }),
  object({ type: v.literal('backupSize'), bytes: v.number() }),
  object({
    type: v.literal('backupPiece'),
    data: v.instance<typeof Uint8Array<ArrayBufferLike>>(Uint8Array),
  }),
]);

/** Null for any other message. */
export function decodeBackupReply(fields: Fields): BackupReply | null {
  return decode(REPLY, Object.fromEntries(fields));
}
