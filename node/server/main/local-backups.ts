/**
 * Serves `picket backup` on the socket in the data directory. It needs no login, because a user who
 * can open that socket can also read the data files.
 */
import { setImmediate as yieldToEventLoop } from 'node:timers/promises';
import type { Log } from '../../core/log-sink.ts';
import { formatZxid } from '../../core/zxid.ts';
import { BACKUP_IN_PROGRESS, BackupStream } from '../admin/commands/backup-stream.ts';
import { BACKUP_PIECE_BYTES, type BackupReply } from '../net/local/backup-messages.ts';
import type { Fields, LocalLink } from '../net/local/local-link.ts';
import type { PeerRuntime } from '../runtime/peer-runtime.ts';
import type { LastBackup } from './last-backup.ts';

/** A receiver that reads nothing for this long is disconnected, or it would block other backups. */
const STALLED_MS = 120_000;

export class LocalBackups {
  private readonly runtime: PeerRuntime;
  private readonly lastBackup: LastBackup;
  private readonly log: Log;
  private isSending = false;

  constructor(runtime: PeerRuntime, lastBackup: LastBackup, log: Log) {
    this.runtime = runtime;
    this.lastBackup = lastBackup;
    this.log = log;
  }

  /** Ignores messages that are not about backups. */
  async handle(message: Fields, link: LocalLink): Promise<void> {
    const reply = (it: BackupReply): void => link.send(it);
    if (message.get('type') === 'backupStored') {
      await this.lastBackup.record(Date.now(), message.get('isExternal') !== false);
      return reply({ type: 'backupRecorded' });
    }
    if (message.get('type') !== 'backup') return;
    const reason = this.findRefusalReason();
    if (reason !== null) return reply({ type: 'backupFailed', reason });
    reply({ type: 'backupAccepted' });
    await this.send(link);
  }

  private findRefusalReason(): string | null {
    // Require a quorum, because in read-only mode the tree may be arbitrarily old.
    if (!this.runtime.peer.isServing) return 'This server is not in a quorum; see picket status';
    if (this.runtime.peer.isLagging) return 'This server is catching up; see picket status';
    return this.isSending ? BACKUP_IN_PROGRESS : null;
  }

  private async send(link: LocalLink): Promise<void> {
    this.isSending = true;
    const stream = new BackupStream(this.runtime, this.log, () => link.close());
    const stalled = setTimeout(() => link.close(), STALLED_MS);
    const send = async (reply: BackupReply): Promise<void> => {
      await link.sendAndFlush(reply);
      stalled.refresh();
    };
    try {
      const bytes = await stream.measure(() => link.isClosed);
      if (bytes === null) return;
      await send({ type: 'backupSize', bytes });
      for (const chunk of stream.chunks()) {
        // Writes to a fast receiver complete at once, and would otherwise block the event loop.
        await yieldToEventLoop();
        if (link.isClosed) return;
        for (let at = 0; at < chunk.length; at += BACKUP_PIECE_BYTES)
          await send({ type: 'backupPiece', data: chunk.subarray(at, at + BACKUP_PIECE_BYTES) });
      }
      this.log.info('sent a backup', { zxid: formatZxid(stream.snapshot.zxid), bytes });
    } finally {
      clearTimeout(stalled);
      stream.close();
      this.isSending = false;
    }
  }
}
