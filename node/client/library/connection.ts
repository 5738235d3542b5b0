/**
 * The library's connection to an ensemble. It opens a new session, with the same logins, whenever
 * the current one expires. Objects that applications see keep the connection in a `#` field, so
 * logging them prints no password.
 */

import { isThisMachine } from '../../common/config/local-names.ts';
import { explainPendingLookup, keepResolved } from '../../common/names/resolver.ts';
import { SESSION_TIMING } from '../../core/session-timing.ts';
import { errorMessage } from '../../core/system-error.ts';
import type { AclList } from '../../core/tree/acl/acl.ts';
import { LoginError, RefusedError, TlsError } from '../session/client-error.ts';
import { parseConnectString } from '../session/connect-string.ts';
import { createDial } from '../session/dial.ts';
import { type Environment, SYSTEM_ENVIRONMENT } from '../session/environment.ts';
import { ServerList } from '../session/server-list.ts';
import { secureContextOf } from '../session/tls-socket.ts';
import type { Dial } from '../session/transport.ts';
import type { SessionEvent } from '../session/zookeeper-session.ts';
import type { Acl, CallOptions, ClientState, ConnectOptions, Login, TlsOptions } from './api.ts';
import {
  badArguments,
  CONNECT_RULES,
  check,
  checkOptions,
  OBJECT,
  STRING,
  TLS_RULES,
} from './arguments.ts';
import { awaitBriefly, type Deadline, NO_DEADLINE, until } from './deadline.ts';
import { isError, PicketError } from './errors.ts';
import { type Holder, sessionForWrite } from './holders.ts';
import { toBytes, toWireAcl } from './records.ts';
import { type Request, type RequestDetails, RequestQueue } from './request-queue.ts';
import { Session } from './session.ts';

const TIMEOUT_MS_DEFAULT = 15_000;
const SESSION_TIMEOUT_MS_DEFAULT = 10_000;
/** The default of `jute.maxbuffer`. */
const REQUEST_BYTES_MAX_DEFAULT = 0xfffff;
/** How long `close` tries to reconnect, so that ephemerals do not linger until session expiry. */
const CLOSE_RECONNECT_MS = 1_000;

interface Credentials {
  readonly scheme: string;
  readonly bytes: Uint8Array;
}

export class Connection {
  readonly servers: string;
  /** Empty if there is none. */
  readonly chroot: string;
  readonly options: ConnectOptions;
  readonly dial: Dial;
  readonly env: Environment;
  readonly serverList: ServerList;
  /** All logins, including those that were added after connecting. */
  readonly logins: Login[] = [];
  /** Called after each change of `state` or of the session. */
  readonly listeners = new Set<() => void>();
  /** The running callbacks of lock holders. */
  readonly callbacks = new Set<Promise<unknown>>();
  /** Oldest first. */
  readonly holders = new Set<Holder>();
  session: Session;
  /** Set if the connection closed because of an error. */
  failure: PicketError | undefined;
  private readonly credentials: Credentials[] = [];
  private readonly connectFailures = new Map<string, Error>();
  private readonly queue: RequestQueue;
  private readonly closed = new AbortController();
  private hasConnected = false;
  /** Settles once the current session's first server has answered the logins. */
  private loginsAnswered: Promise<unknown> = Promise.resolve();
  /** The first refusal of a closed ensemble since the last connection. */
  private refusal: RefusedError | undefined;
  /** The latest login is that of a reconnect, so no caller would get its error. */
  private isLoginRepeated = false;
  private closing: Promise<void> | undefined;

  /** A given `dial` overrides `tls` and `sasl`; `tls` then only indicates that `dial` uses TLS. */
  static async open(
    servers: string,
    options: ConnectOptions,
    dial?: Dial,
    env = SYSTEM_ENVIRONMENT,
  ): Promise<Connection> {
    check('servers', servers, ['a string such as "pi1,pi2,pi3:2181"', STRING[1]]);
    checkOptions(options, CONNECT_RULES);
    if (options.acl !== undefined) toWireAcl(options.acl);
    [options.login ?? []].flat().forEach(toCredentials);
    try {
      parseConnectString(servers);
    } catch (error) {
      throw badArguments(errorMessage(error));
    }
    const connection = new Connection(servers, options, dial ?? dialOf(options), env);
    const deadline = connection.deadline(options);
    try {
      await connection.awaitLogins(deadline, () => connection.loginsAnswered);
    } catch (error) {
      await connection.close();
      if (!isError(error, 'Timeout')) throw error;
      const reasons = [...connection.connectFailures.values()];
      const refusal = connection.refusal ?? reasons.find((it) => it instanceof LoginError);
      // This board's own server would admit the client, so what remains is an outage.
      const awaitsOwn = connection.serverList.ordered().some(({ host }) => isThisMachine(host));
      if (refusal && !(refusal instanceof RefusedError && awaitsOwn)) throw toLoginFailure(refusal);
      const isTls = reasons.some((it) => it instanceof TlsError);
      throw isTls ? new PicketError('TlsFailed', { detail: error.detail }) : error;
    }
    return connection;
  }

  private constructor(servers: string, options: ConnectOptions, dial: Dial, env: Environment) {
    this.servers = servers;
    const { hosts, chroot } = parseConnectString(servers);
    this.chroot = chroot;
    this.serverList = new ServerList(hosts, Boolean(options.tls), env.random);
    this.options = options;
    this.dial = dial;
    this.env = env;
    // A closed ensemble may admit the client only with them, so they precede the connection.
    this.logins.push(...[options.login ?? []].flat());
    this.credentials.push(...this.logins.map(toCredentials));
    this.queue = new RequestQueue(
      () => this.session,
      () => this.describeOutage(),
      this.chroot,
      this.logins,
    );
    this.session = this.openSession();
    // The resolver belongs to the process, and runs on the system's clock.
    if (env !== SYSTEM_ENVIRONMENT) return;
    void keepResolved(() => this.serverList.ordered().map(({ host }) => host), this.closed.signal);
  }

  get state(): ClientState {
    if (this.closing !== undefined) return 'closed';
    if (!this.session.isConnected) return 'disconnected';
    return this.session.client.state === 'CONNECTED' ? 'connected' : 'read-only';
  }

  deadline(options: CallOptions | undefined): Deadline {
    const timeoutMs = options?.timeoutMs ?? this.options.timeoutMs ?? TIMEOUT_MS_DEFAULT;
    return { env: this.env, atMs: this.env.nowMs() + timeoutMs, signal: options?.signal };
  }

  /** For the application's writes. They must not outlive the session of a lock that they rely on. */
  writeDeadline(options: CallOptions | undefined): Deadline {
    return { ...this.deadline(options), session: sessionForWrite(this.holders, this.env.nowMs()) };
  }

  /** The given ACL, or the client's default, if there is one. */
  aclOrDefault(acl: Acl | undefined = this.options.acl): AclList | undefined {
    return acl === undefined ? undefined : toWireAcl(acl);
  }

  /** Sends a request that is safe to repeat: a read, or an idempotent write. */
  read<T>(
    path: string | undefined,
    deadline: Deadline,
    send: Request<T>['send'],
    session?: Session,
    details?: RequestDetails,
  ): Promise<T> {
    return this.queue.run({ path, isRepeatable: true, session, send, ...details }, deadline);
  }

  /** Sends a request at most once. */
  write<T>(
    path: string | undefined,
    deadline: Deadline,
    send: Request<T>['send'],
    session?: Session,
    details?: RequestDetails,
  ): Promise<T> {
    return this.queue.run({ path, isRepeatable: false, session, send, ...details }, deadline);
  }

  /** Runs a call whose requests, all with this deadline, precede a later `login` or `close`. */
  series<T>(deadline: Deadline, work: (leave: () => void) => Promise<T>): Promise<T> {
    return this.queue.runSeries(deadline, work);
  }

  async login(login: Login, deadline: Deadline): Promise<void> {
    const credentials = toCredentials(login);
    let answered: Promise<unknown> = Promise.resolve();
    const send: Request<void>['send'] = async (client) => {
      this.isLoginRepeated = false;
      this.logins.push(login);
      this.credentials.push(credentials);
      // Errors can be ignored: if the session ends, the next session repeats the login, and a
      // rejected login closes the connection.
      answered = client.addAuth(credentials.scheme, credentials.bytes).catch(() => undefined);
    };
    // Queued, so that earlier calls do not get its permissions or put it into their ACLs.
    this.read(undefined, NO_DEADLINE, send, undefined, { isLogin: true }).catch(() => undefined);
    await this.awaitLogins(deadline, () => answered);
  }

  /** Reports an error of background work. */
  report(error: unknown): void {
    if (this.closing !== undefined || !(error instanceof Error)) return;
    const { onError = (warning: Error) => process.emitWarning(warning) } = this.options;
    queueMicrotask(() => onError(error));
  }

  close(): Promise<void> {
    if (this.closing === undefined) {
      const sent = this.queue.close(this.failure?.code ?? 'Closed', this.failure);
      // Deferred, so that lock holders are told before the session's znodes are deleted.
      this.closing = sent.then(() => this.closeSession());
      this.closed.abort();
      this.session.end('closed');
      this.notify();
    }
    return this.closing;
  }

  /** The no-op requests wait for a session, and throw if the connection has closed. */
  private async awaitLogins(deadline: Deadline, answered: () => Promise<unknown>): Promise<void> {
    await this.read(undefined, deadline, async () => undefined);
    await until(deadline, answered());
    await this.read(undefined, deadline, async () => undefined);
  }

  /** Waits only briefly for lock callbacks: one may ignore its abort signal or await `close`. */
  private async closeSession(): Promise<void> {
    const { client } = this.session;
    if (this.callbacks.size > 0) {
      const graceMs = client.sessionTimeoutMs * SESSION_TIMING.library.holderGrace;
      await awaitBriefly(this.env, Promise.allSettled(this.callbacks), graceMs);
    }
    await client.close(CLOSE_RECONNECT_MS);
  }

  private openSession(previous?: Session): Session {
    const { options } = this;
    const abandoned = previous?.client.abandoned;
    if (previous && abandoned) abandoned.keptUntilMs = previous.lease.graceEndMs;
    const session = new Session({
      connectString: this.servers,
      abandoned,
      dial: this.dial,
      env: this.env,
      serverList: options.learnServers === false ? undefined : this.serverList,
      // A shorter distance is not worth the risk to a lock's lease or to the outcome of a write.
      mayReturn: () =>
        [...this.holders].every(({ isLost }) => isLost) &&
        !(this.session.client.isBusy && this.queue.hasUnansweredWrite),
      sessionTimeoutMs: options.sessionTimeoutMs ?? SESSION_TIMEOUT_MS_DEFAULT,
      canBeReadOnly: options.allowReadOnly ?? false,
      awaitsAdmission: true,
      requestBytesMax: options.requestBytesMax ?? REQUEST_BYTES_MAX_DEFAULT,
      earlyFailover: {
        mayDropRequests: () => options.failoverDuringWrites || !this.queue.hasUnansweredWrite,
        connectTimeoutMs: options.timeoutMs ?? TIMEOUT_MS_DEFAULT,
      },
      onReplayed: () => this.queue.update(),
      onState: (event) => this.onSessionEvent(event),
      onConnectFailure: (server, reason) => this.onConnectFailure(server, reason),
      onCallbackError: (error) => this.report(error),
    });
    // The outcome of these calls arrives as a session event.
    this.loginsAnswered = Promise.allSettled(
      this.credentials.map(({ scheme, bytes }) => session.client.addAuth(scheme, bytes)),
    );
    session.client.connect().catch(() => undefined);
    return session;
  }

  private onSessionEvent(event: SessionEvent): void {
    if (this.closing !== undefined) return;
    if (event === 'AuthFailed') {
      this.failure = toLoginFailure(this.session.client.failure);
      const isReported = this.refusal !== undefined && this.failure.code === 'NoAuth';
      if (this.isLoginRepeated && !isReported) this.report(this.failure);
      return void this.close();
    }
    if (event === 'Disconnected') this.isLoginRepeated = true;
    if (event === 'Expired') {
      const expired = this.session;
      this.session = this.openSession(expired);
      expired.end('expired');
    }
    if (this.session.isConnected) {
      this.hasConnected = true;
      this.connectFailures.clear();
      this.refusal = undefined;
      this.session.lease.repliedAtMs = this.env.nowMs();
    }
    this.queue.update();
    this.notify();
  }

  /**
   * TLS failures are fatal only before the first connection. After that, the client keeps retrying,
   * because a renewed certificate may fix them.
   */
  private onConnectFailure(server: string, reason: Error): void {
    const isRepeated = this.connectFailures.get(server)?.message === reason.message;
    this.connectFailures.set(server, reason);
    if (reason instanceof RefusedError && this.refusal === undefined) {
      this.refusal = reason;
      if (this.hasConnected) this.report(toLoginFailure(reason));
    }
    if (!(reason instanceof TlsError) || this.closing !== undefined) return;
    const error = new PicketError('TlsFailed', { detail: reason.message });
    if (this.hasConnected) {
      if (!isRepeated) this.report(error);
    } else if (this.session.client.failure !== undefined) {
      this.failure = error;
      void this.close();
    }
  }

  private notify(): void {
    for (const listener of [...this.listeners]) listener();
  }

  private describeOutage(): string {
    const lookups = this.serverList
      .ordered()
      .flatMap(({ host }) => explainPendingLookup(host) ?? []);
    const errors = this.connectFailures.size > 0 ? [...this.connectFailures.values()] : lookups;
    const reasons = this.refusal?.message ?? errors.map(errorMessage).join('; ');
    return `no connection to ${this.servers}${reasons === '' ? '' : ` (${reasons})`}`;
  }
}

function toLoginFailure(cause: Error | undefined): PicketError {
  const code = cause instanceof RefusedError ? 'NoAuth' : 'AuthFailed';
  return new PicketError(code, { detail: cause?.message, cause });
}

function dialOf({ tls, sasl }: ConnectOptions): Dial {
  if (sasl !== undefined) {
    check('sasl.user', sasl.user, ['a name', (user) => typeof user === 'string' && user !== '']);
    check('sasl.password', sasl.password, STRING);
  }
  const options = { sasl, isBatching: true, callerRetries: true };
  if (!tls) return createDial(options);
  if (typeof tls !== 'function') {
    return createDial({ ...options, tls: checkTls(tls === true ? {} : tls) });
  }
  return createDial({ ...options, tls: async () => checkTls(await tls()) });
}

function checkTls(tls: TlsOptions): TlsOptions {
  check('tls', tls, OBJECT);
  checkOptions(tls, TLS_RULES);
  if ((tls.cert === undefined) !== (tls.key === undefined)) {
    throw badArguments('tls.cert and tls.key must be given together');
  }
  try {
    secureContextOf(tls);
  } catch (error) {
    throw badArguments(
      `tls: the key, its passphrase or a certificate is unusable (${errorMessage(error)})`,
    );
  }
  return tls;
}

function toCredentials(login: Login): Credentials {
  check('login', login, OBJECT);
  if ('scheme' in login) {
    check('login.scheme', login.scheme, STRING);
    return { scheme: login.scheme, bytes: toBytes(login.credentials) };
  }
  check('login.user', login.user, [
    'a name without ":"',
    (user) => typeof user === 'string' && /^[^:]+$/.test(user),
  ]);
  check('login.password', login.password, STRING);
  return { scheme: 'digest', bytes: toBytes(`${login.user}:${login.password}`) };
}
