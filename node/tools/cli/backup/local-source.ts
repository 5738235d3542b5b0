/** Reads a backup from the server on this board, through the socket in its data directory. */
import net from 'node:net';
import { errorCode, errorMessage } from '../../../core/system-error.ts';
import {
  type BackupReply,
  type BackupRequest,
  decodeBackupReply,
} from '../../../server/net/local/backup-messages.ts';
import { LocalLink, localAddress } from '../../../server/net/local/local-link.ts';
import { ExitCode } from '../../../server/runtime/exit-codes.ts';
import { SERVER_SOCKET } from '../../../storage/log/layout.ts';
import { CommandError } from '../../management/command/command-error.ts';
import {
  type BackupSink,
  type BackupSource,
  IDLE_TIMEOUT_MS,
  UnavailableError,
} from './backup-source.ts';

export class LocalSource implements BackupSource {
  private readonly dataDir: string;
  private address: string | undefined;

  constructor(dataDir: string) {
    this.dataDir = dataDir;
  }

  download(sink: BackupSink): Promise<void> {
    let missingBytes = Number.POSITIVE_INFINITY;
    return this.exchange({ type: 'backup' }, (reply) => {
      if (reply.type === 'backupFailed')
        throw new UnavailableError(ExitCode.rejected, reply.reason);
      if (reply.type === 'backupSize') {
        missingBytes = reply.bytes;
        sink.expect(reply.bytes);
      } else if (reply.type === 'backupPiece') {
        missingBytes -= reply.data.length;
        sink.write(reply.data);
      }
      return missingBytes <= 0;
    });
  }

  record(isExternal: boolean): Promise<void> {
    return this.exchange({ type: 'backupStored', isExternal }, () => true);
  }

  /** Sends `request` on a new connection. `onReply` must return true for the last reply. */
  private exchange(
    request: BackupRequest,
    onReply: (reply: BackupReply) => boolean,
  ): Promise<void> {
    try {
      this.address ??= localAddress(this.dataDir, SERVER_SOCKET);
    } catch (error) {
      return Promise.reject(this.toCommandError(error));
    }
    const socket = net.connect(this.address);
    return new Promise<void>((resolve, reject) => {
      const link = new LocalLink(socket, (fields) => {
        const reply = decodeBackupReply(fields);
        try {
          if (reply !== null && onReply(reply)) resolve();
        } catch (error) {
          reject(error);
          link.close();
        }
      });
      socket.setTimeout(IDLE_TIMEOUT_MS, () => socket.destroy(new Error('it does not respond')));
      socket.on('error', (error) => reject(this.toCommandError(error)));
      socket.on('close', () => reject(this.toCommandError(new Error('it closed the connection'))));
      link.send(request);
    }).finally(() => socket.destroy());
  }

  private toCommandError(error: unknown): CommandError {
    const code = errorCode(error);
    if (code === 'EACCES') {
      const problem = `permission denied for the server's socket in ${this.dataDir}`;
      return new CommandError(problem, ExitCode.denied, "Use sudo, or the server's user");
    }
    if (code === 'ENOENT' || code === 'ECONNREFUSED') {
      const remedy = 'Start it, or name its zoo.cfg with --config';
      const problem = `no server is running on ${this.dataDir}`;
      return new UnavailableError(ExitCode.unreachable, problem, remedy);
    }
    const problem = `lost the server on ${this.dataDir}: ${errorMessage(error)}`;
    return new UnavailableError(ExitCode.unreachable, problem, 'See its log');
  }
}
