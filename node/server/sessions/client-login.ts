/**
 * One connection's login: its certificate, auth packets and SASL tokens, and whether its ids meet
 * `enforce.auth.*`. Ids belong to the connection, so a client that resumes a session starts without
 * any. Replies are sent immediately, ahead of queued requests, and never need a leader.
 */

import { writeHeaderReply, writeSaslReply } from '../../common/jute/replies.ts';
import { ErrorCode } from '../../core/request/error-code.ts';
import type { AuthRequest, Ids } from '../../core/request/requests.ts';
import type { ClientConnection } from '../net/client/client-connection.ts';
import {
  addAuthenticatedIds,
  addIds,
  idsOfVerified,
  meetsRequiredSchemes,
} from './authentication.ts';
import type { SaslExchange } from './sasl-users.ts';
import type { SessionHost } from './session-host.ts';

export class ClientLogin {
  /** Replaced instead of mutated, so that requests in flight keep their original ids. */
  ids: Ids;
  /** Whether the connection may send requests other than auth packets and SASL tokens. */
  isAdmitted = false;
  /** This class has closed the connection, so its queued requests must not run. */
  isRejected = false;
  private readonly connection: ClientConnection;
  private readonly host: SessionHost;
  private saslExchange: SaslExchange | null = null;
  private hasFailedSasl = false;

  constructor(connection: ClientConnection, host: SessionHost, address: string) {
    this.connection = connection;
    this.host = host;
    this.ids = [{ scheme: 'ip', id: address }];
    const subject = connection.certificateSubject;
    const certificateIds = subject === null ? [] : idsOfVerified('x509', subject, host.logins);
    this.update(addIds(this.ids, certificateIds));
  }

  /** Ends a connection that sent a request without the required login. */
  refuse(xid: number): void {
    const schemes = this.host.logins.requiredSchemes.join(' or ');
    this.host.warnAboutLogin(this.connection.remote, `this server requires a ${schemes} login`);
    this.reply(xid, ErrorCode.sessionClosedRequireSaslAuth);
    this.reject();
  }

  onAuthPacket(xid: number, request: AuthRequest): void {
    const { connection, host } = this;
    if (request.scheme === 'ensemble' && host.logins.providers.includes('ensemble')) {
      return this.checkEnsembleName(xid, decode(request));
    }
    if (this.update(this.authenticate(request))) return this.reply(xid, ErrorCode.ok);
    host.recordAuthFailure(connection.remote, request.scheme);
    this.reply(xid, ErrorCode.authFailed);
    this.reject();
  }

  onSaslToken(xid: number, token: Uint8Array): void {
    const { saslUsers, logins } = this.host;
    // If SASL is off, reply with no token, as ZooKeeper does. The client continues anonymously.
    if (saslUsers === null) return this.replySasl(xid, ErrorCode.ok, null);
    this.saslExchange ??= saslUsers.startExchange();
    const step = this.saslExchange(token);
    if ('failure' in step) return this.failSasl(xid, step.failure, step.user);
    const ids = step.user === undefined ? [] : idsOfVerified('sasl', step.user, logins);
    if (this.update(addIds(this.ids, ids))) this.replySasl(xid, ErrorCode.ok, step.token);
    else this.failSasl(xid, 'the connection has too many ids', step.user);
  }

  private authenticate(request: AuthRequest): Ids | null {
    const { connection, host, ids } = this;
    const { scheme } = request;
    if (scheme !== 'sasl' && scheme !== 'x509') return addAuthenticatedIds(ids, request, host);
    // An HTTP service has verified this name, and only this process can open such a connection.
    if (connection.isInProcess) {
      return addIds(ids, idsOfVerified(scheme, decode(request), host.logins));
    }
    // The certificate's id was added when the connection opened.
    return scheme === 'x509' && connection.certificateSubject !== null ? ids : null;
  }

  /** Sets the connection's ids. If `ids` is null, changes nothing and returns false. */
  private update(ids: Ids | null): boolean {
    if (ids === null) return false;
    this.ids = ids;
    // An in-process connection needs no login. It belongs either to an HTTP service, which has
    // already checked its caller, or to the server itself.
    const { logins } = this.host;
    this.isAdmitted =
      this.connection.isInProcess ||
      meetsRequiredSchemes(ids, logins) ||
      (logins.admitsSuperUser && hasSuperDigest(ids, this.host.superDigest));
    return true;
  }

  private failSasl(xid: number, reason: string, user: string | undefined): void {
    const { connection, host } = this;
    // Log only the first failure: a client that stays connected could flood the log by retrying.
    if (!this.hasFailedSasl) host.recordAuthFailure(connection.remote, 'sasl', reason, user);
    this.hasFailedSasl = true;
    const isRequired = host.logins.requiredSchemes.includes('sasl');
    if (!isRequired && host.logins.keepsFailedSaslClients) {
      return this.replySasl(xid, ErrorCode.ok, null);
    }
    const err = isRequired ? ErrorCode.sessionClosedRequireSaslAuth : ErrorCode.authFailed;
    this.replySasl(xid, err, null);
    this.reject();
  }

  private checkEnsembleName(xid: number, name: string): void {
    const { connection, host } = this;
    const { counters } = host.replica.metrics;
    const names = host.logins.ensembleNames;
    if (name === '' || names === undefined) counters.ensemble_auth_skip += 1;
    else if (names.includes(name)) counters.ensemble_auth_success += 1;
    else {
      counters.ensemble_auth_fail += 1;
      host.warnAboutLogin(connection.remote, 'its ensemble name is not in ensembleAuthName');
      // Close without a reply, so that the client tries the next server. AuthFailed is fatal.
      return this.reject();
    }
    this.reply(xid, ErrorCode.ok);
  }

  private reject(): void {
    this.isRejected = true;
    this.connection.end();
  }

  private reply(xid: number, err: ErrorCode): void {
    this.connection.write((writer) => writeHeaderReply(writer, xid, 0, err));
  }

  private replySasl(xid: number, err: ErrorCode, token: Uint8Array | null): void {
    this.connection.write((writer) => writeSaslReply(writer, xid, err, token));
  }
}

function hasSuperDigest(ids: Ids, superDigest: string | undefined): boolean {
  return ids.some(({ scheme, id }) => scheme === 'digest' && id === superDigest);
}

function decode({ auth }: AuthRequest): string {
  return auth === null ? '' : Buffer.from(auth).toString();
}
