/**
 * Maps HTTP credentials to client port identities. The client port accepts any `user:password` as a
 * new identity. Here a login is valid only for the super user, a user named in an ACL or a SASL
 * user, so a mistyped password is rejected. All ports of a server share one rate limit for failed
 * logins. Admission and `enforce.auth.*` are applied here, because HTTP services also read the tree
 * directly, bypassing the checks of the client port.
 */
import { createHash } from 'node:crypto';
import type { PeerConfig } from '../../common/config/peer-config.ts';
import { settingRemedy } from '../../common/config/remedies.ts';
import type { UserLogin } from '../../common/formats/digest-md5.ts';
import type { Cancel, Timers } from '../../core/clock.ts';
import type { Log } from '../../core/log-sink.ts';
import type { Ids } from '../../core/request/requests.ts';
import { addressBits } from '../../core/tree/acl/ip-match.ts';
import { formatJavaAddress, parseRemoteAddress } from '../net/java-address.ts';
import type { AccessControl } from '../sessions/access/access-control.ts';
import type { AuditLog } from '../sessions/audit-log.ts';
import {
  computeAuthDigest,
  idsOfVerified,
  isPrivilegedId,
  meetsRequiredSchemes,
  SUPER_ID,
} from '../sessions/authentication.ts';
import type { Credentials, Identity } from '../sessions/in-process-clients.ts';
import { HttpError } from './http-error.ts';
import { HTTP_LIMITS } from './limits.ts';
import { callerAddress, type Source } from './source.ts';

/** Can be passed to `InProcessClients.clientFor`. */
export interface Caller extends Identity {
  /** The ids of the caller's in-process client, for `checkAcl`. */
  readonly ids: Ids;
  /** Null if not logged in. */
  readonly user: string | null;
  readonly isSuper: boolean;
}

export interface LoginsOptions {
  readonly config: PeerConfig;
  readonly access?: AccessControl;
  /** Whether an ACL in the tree names this `user:hash`. */
  readonly isInAnyAcl: (digest: string) => boolean;
  /** A refused login is recorded with its user name only if this returns true for the name. */
  readonly isKnownUser?: (user: string) => boolean;
  readonly timers: Pick<Timers, 'nowMs'>;
  readonly audit?: Pick<AuditLog, 'onLoginFailed'> | null;
  readonly log?: Pick<Log, 'countRefusal'>;
}

/** Verified credentials, and the ids that an in-process client gets for them. */
interface VerifiedLogin {
  readonly credentials: Credentials;
  readonly userLogin?: UserLogin;
  readonly ids: Ids;
}

interface FailedLogins {
  /** Only distinct logins count, so that retries of one wrong password lock nobody out. */
  readonly hashes: Set<string>;
  readonly untilMs: number;
}

/** One message for all failures, so that a refusal cannot confirm the super user's password. */
const LOGIN_FAILED =
  'Wrong user or password. The user must appear in an ACL or be a SASL user, and the super user ' +
  'can log in only from localhost or over HTTPS. To get a login, run sudo picket user add NAME ' +
  'on any board.';

export class Logins {
  private readonly options: LoginsOptions;
  /** By address, oldest first. */
  private readonly failures = new Map<string, FailedLogins>();

  constructor(options: LoginsOptions) {
    this.options = options;
  }

  /**
   * Throws 401 or 429. A 401 omits `WWW-Authenticate`, because a browser would then cache the
   * password and attach it to forged requests too.
   */
  authenticate(source: Source, authorization: string | undefined): Caller {
    const address = callerAddress(source);
    const { subject } = source;
    const login = parseLogin(authorization, subject);
    const verifiedLogins = login === null ? [] : this.verify(source, login);
    const { config, access } = this.options;
    const { logins } = config;
    if (subject !== null) {
      const credentials = { scheme: 'x509', auth: subject };
      verifiedLogins.unshift({ credentials, ids: idsOfVerified('x509', subject, logins) });
    }
    const ids = [
      { scheme: 'ip', id: address },
      ...verifiedLogins.flatMap((verified) => verified.ids),
    ];
    const isSuper = ids.some(({ scheme }) => scheme === 'super');
    // As in ZooKeeper, the super user can take a backup whichever schemes are required.
    if (!isSuper && !meetsRequiredSchemes(ids, logins)) {
      if (access?.isClosed) this.recordRefusal(source);
      throw new HttpError(
        401,
        `This server requires a ${logins.requiredSchemes.join(' or ')} login.`,
      );
    }
    const isAdmitted = (): boolean => isSuper || this.admits(source, ids);
    if (!isAdmitted()) throw this.refuse(source);
    const auth = verifiedLogins.map((verified) => verified.credentials);
    const user = login === null ? subject : userOf(login);
    const userLogin = verifiedLogins.find((verified) => verified.userLogin)?.userLogin;
    const isRevoked = (): boolean =>
      !isAdmitted() || (userLogin !== undefined && access?.users.isValid(userLogin) === false);
    return { address, auth, ids, user, isSuper, isRevoked };
  }

  /** Whether a closed ensemble lets this caller in, apart from the required logins. */
  admits(source: Source, ids: Ids = []): boolean {
    const { access, config } = this.options;
    if (access?.admitsMonitor(callerAddress(source), ids) !== false) return true;
    // A proxy's own address says nothing about its visitors, who may come from anywhere.
    const isProxy = (it: string): boolean => addressBits(it) === addressBits(source.remote);
    return source.isProxied && config.http.admittedProxies.some(isProxy);
  }

  /** Calls `listener` when the users or the allowed addresses change. */
  onChange(listener: () => void): Cancel | undefined {
    return this.options.access?.onChange(listener);
  }

  /** The list of refusals suggests `picket allow`, which would not admit a proxy's visitors. */
  private recordRefusal({ remote, isProxied }: Source, user?: string): void {
    // In the client port's notation, so that an IPv6 address is listed once.
    const address = parseRemoteAddress(formatJavaAddress(remote, 0));
    if (!isProxied) this.options.access?.refusals.record(address, user);
  }

  private refuse(source: Source): HttpError {
    const { remote, isProxied } = source;
    const { config, log } = this.options;
    const [address = ''] = remote.split('%', 1);
    const reason = isProxied ? 'it is proxied, and has no login' : 'its address is not allowed';
    log?.countRefusal?.({ cause: 'httpLogin', address, reason });
    this.recordRefusal(source);
    const proxies = [...config.http.admittedProxies, address].join(',');
    const problem = isProxied
      ? `this request came through a proxy at ${address}, or uses HTTP/1.0`
      : `your address, ${address}, is not allowed`;
    const remedy = isProxied
      ? 'to admit everyone who can use that proxy, ' +
        settingRemedy(config, `picket.http.admittedProxies=${proxies}`)
      : `run on any board: sudo picket allow ${address}`;
    return new HttpError(401, `This ensemble is closed, and ${problem}. Log in, or ${remedy}`);
  }

  /** One `user:password` can be both a digest login and a SASL login. Throws if it is neither. */
  private verify(source: Source, login: string): VerifiedLogin[] {
    const { config, access, audit } = this.options;
    if (config.digestAlgorithm === null && !access?.offersSasl) {
      throw new HttpError(401, 'Login is disabled: DigestAuthenticationProvider.enabled is off.');
    }
    // A local proxy has the loopback address too. Count direct local logins separately, so that
    // failures through the proxy do not lock them out.
    const origin = source.isLoopback ? 'loopback' : source.remote;
    this.checkRateLimit(origin, source, login);
    const verifiedLogins = [...this.verifyDigest(login), ...this.verifySasl(login)];
    const isPrivileged = verifiedLogins.some(({ ids }) => ids.some(isPrivilegedId));
    const isSecureChannel = source.isLoopback || (source.tls !== null && !source.isProxied);
    if (verifiedLogins.length > 0 && (isSecureChannel || !isPrivileged)) return verifiedLogins;
    this.recordFailure(origin, login);
    this.countRefusal(source, login, 'wrong user or password');
    const user = userOf(login);
    audit?.onLoginFailed(source.remote, 'digest', user);
    const knownUser = access?.users.hasUser(user) ? user : undefined;
    if (!this.admits(source)) this.recordRefusal(source, knownUser);
    throw new HttpError(401, LOGIN_FAILED);
  }

  private verifyDigest(login: string): VerifiedLogin[] {
    const { digestAlgorithm, superDigest } = this.options.config;
    if (digestAlgorithm === null) return [];
    const digest = computeAuthDigest(login, digestAlgorithm);
    const isSuper = digest === superDigest;
    if (!isSuper && !this.options.isInAnyAcl(digest)) return [];
    const ids = [...(isSuper ? [SUPER_ID] : []), { scheme: 'digest', id: digest }];
    return [{ credentials: { scheme: 'digest', auth: login }, ids }];
  }

  private verifySasl(login: string): VerifiedLogin[] {
    const userLogin = this.options.access?.users.findLogin(login);
    if (!userLogin) return [];
    const ids = idsOfVerified('sasl', userLogin.user, this.options.config.logins);
    return [{ credentials: { scheme: 'sasl', auth: userLogin.user }, ids, userLogin }];
  }

  private checkRateLimit(origin: string, source: Source, login: string): void {
    const nowMs = this.options.timers.nowMs();
    for (const [address, { untilMs }] of this.failures) {
      if (untilMs > nowMs && this.failures.size < HTTP_LIMITS.failedLoginAddressesMax) break;
      this.failures.delete(address);
    }
    const failures = this.failures.get(origin);
    if (failures === undefined || failures.hashes.size < HTTP_LIMITS.failedLoginsMax) return;
    this.countRefusal(source, login, 'too many failed logins');
    const originText = source.isProxied ? 'through this proxy' : 'from your address';
    const seconds = String(Math.ceil((failures.untilMs - nowMs) / 1000));
    const message = `Too many failed logins ${originText}; try again in ${seconds} s.`;
    throw new HttpError(429, message, { 'Retry-After': seconds });
  }

  private countRefusal({ remote: address }: Source, login: string, reason: string): void {
    const user = this.options.isKnownUser?.(userOf(login)) ? userOf(login) : undefined;
    this.options.log?.countRefusal?.({ cause: 'httpLogin', address, user, reason });
  }

  private recordFailure(origin: string, login: string): void {
    const untilMs = this.options.timers.nowMs() + HTTP_LIMITS.failedLoginWindowMs;
    const failures = this.failures.get(origin) ?? { hashes: new Set(), untilMs };
    failures.hashes.add(createHash('sha256').update(login).digest('base64'));
    this.failures.set(origin, failures);
  }
}

function userOf(login: string): string {
  return login.slice(0, login.indexOf(':'));
}

/** Returns `user:password`, or null if the caller authenticates by address or certificate. */
function parseLogin(authorization: string | undefined, subject: string | null): string | null {
  if (authorization === undefined) return null;
  const [schemeText = ''] = authorization.split(' ', 1);
  const scheme = schemeText.toLowerCase();
  if (scheme === 'ip' || (scheme === 'x509' && subject !== null)) return null;
  if (scheme === 'x509') throw new HttpError(401, 'The request has no trusted client certificate.');
  // Node decodes headers as Latin-1.
  const encoding = scheme === 'basic' ? 'base64' : 'latin1';
  const login = Buffer.from(authorization.slice(schemeText.length + 1), encoding).toString('utf8');
  if ((scheme === 'basic' || scheme === 'digest') && login.includes(':')) return login;
  throw new HttpError(401, 'Authorization must be "digest user:password" or Basic (curl -u).');
}
