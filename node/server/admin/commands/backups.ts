/** The `snapshot` command: authorizes the caller, and streams a backup over HTTP. */
import type { AdminConfig } from '../../../common/config/keys/http-keys.ts';
import type { Log } from '../../../core/log-sink.ts';
import { ACCESS_PATH, BOARD_ADDRESSES_PATH } from '../../../core/tree/access-znodes.ts';
import { checkAcl } from '../../../core/tree/acl/access.ts';
import { Perms } from '../../../core/tree/acl/acl.ts';
import { grantedPermissions } from '../../../core/tree/acl/acl-grants.ts';
import { formatZxid } from '../../../core/zxid.ts';
import { downloadHeaders, type Exchange } from '../../http/exchange.ts';
import { HttpError } from '../../http/http-error.ts';
import type { PeerRuntime } from '../../runtime/peer-runtime.ts';
import { BACKUP_IN_PROGRESS, BackupStream } from './backup-stream.ts';

export class Backups {
  private readonly config: AdminConfig;
  private readonly runtime: PeerRuntime;
  private readonly log: Log;
  private isSending = false;
  private nextAllowedAtMs = 0;

  constructor(config: AdminConfig, runtime: PeerRuntime, log: Log) {
    this.config = config;
    this.runtime = runtime;
    this.log = log;
  }

  /** Streams a backup, or throws an HttpError if the request is rejected. */
  async send(exchange: Exchange): Promise<void> {
    this.checkAuthorized(exchange);
    this.checkAllReadable(exchange);
    this.checkAvailable(exchange);
    this.isSending = true;
    this.nextAllowedAtMs = performance.now() + this.config.snapshotIntervalMs;
    const stream = new BackupStream(this.runtime, this.log, () =>
      exchange.request.socket.destroy(),
    );
    try {
      await this.stream(exchange, stream);
    } finally {
      stream.close();
      this.isSending = false;
    }
  }

  /** Ignores `world` entries in the ACL of /, because a backup also contains protected znodes. */
  private checkAuthorized(exchange: Exchange): void {
    if (exchange.request.headers.authorization === undefined && exchange.source.subject === null) {
      throw new HttpError(401, 'Auth info is missing for the command');
    }
    const { isSuper, ids } = exchange.caller();
    const acl = this.runtime.replica.tree.get('/')?.acl ?? [];
    const userEntries = acl.filter(({ id }) => id.scheme !== 'world');
    if (isSuper || (grantedPermissions(ids, userEntries) & Perms.all) === Perms.all) return;
    const requirement = 'the super user, or a user with all permissions in the ACL of /';
    throw new HttpError(403, `Not authorized: a backup requires ${requirement}`);
  }

  /**
   * Requires READ on every znode. All permissions on / are not enough, because by default any
   * client can change the ACL of / and grant them to itself. An open ensemble trusts localhost.
   */
  private checkAllReadable(exchange: Exchange): void {
    const { ids, isSuper } = exchange.caller();
    const { config, replica, clients } = this.runtime;
    const { isClosed, document } = clients.access;
    if (isSuper) return;
    // Whoever has a user's hash can log in with SASL.
    if (document?.users.length !== 0) {
      const reason = "a backup contains the users' password hashes";
      throw new HttpError(403, `Not authorized: ${reason}; log in as the super user`);
    }
    if (config.skipAcl || (exchange.source.isLoopback && !isClosed)) return;
    for (const acl of replica.tree.aclLists([ACCESS_PATH, BOARD_ADDRESSES_PATH])) {
      if (checkAcl(acl, Perms.read, ids, config.logins.anySaslUser)) continue;
      const remedy = isClosed ? 'log in as the super user' : 'download the backup from localhost';
      throw new HttpError(403, `Not authorized: you cannot read every znode; ${remedy}`);
    }
  }

  private checkAvailable({ query }: Exchange): void {
    if (!this.config.isSnapshotEnabled) {
      throw new HttpError(503, 'Backups are disabled by admin.snapshot.enabled');
    }
    if ((query.get('streaming') ?? 'true').toLowerCase() !== 'true') {
      throw new HttpError(400, 'Backups are not stored on the server; use streaming=true');
    }
    if (this.isSending) this.throwRateLimited(BACKUP_IN_PROGRESS);
    const seconds = Math.ceil((this.nextAllowedAtMs - performance.now()) / 1000);
    if (seconds <= 0) return;
    const message = `admin.rateLimiterIntervalInMS allows the next backup in ${seconds} s`;
    this.throwRateLimited(message, { 'Retry-After': String(seconds) });
  }

  private throwRateLimited(message: string, headers: HttpError['headers'] = {}): never {
    this.runtime.metrics.counters.snapshot_rate_limited_count += 1;
    throw new HttpError(429, message, headers);
  }

  private async stream(exchange: Exchange, stream: BackupStream): Promise<void> {
    const bytes = await stream.measure(() => exchange.isClosed);
    if (bytes === null) throw new HttpError(400, 'The client disconnected');
    const { snapshot } = stream;
    const zxid = formatZxid(snapshot.zxid);
    exchange.writeHead(200, {
      ...downloadHeaders(`snapshot.${snapshot.zxid.toString(16)}`),
      'Content-Length': bytes,
      last_zxid: zxid,
      snapshot_size: bytes,
      tree_digest: snapshot.digest.text,
    });
    if (exchange.request.method !== 'HEAD') {
      for (const chunk of stream.chunks()) await exchange.write(chunk);
      const { user, address } = exchange.caller();
      this.log.info('sent a backup', { zxid, bytes, user, address });
    }
    exchange.response.end();
  }
}
