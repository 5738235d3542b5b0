/**
 * Keeps one port listening. A board may boot before its network is up, so if the address is missing
 * or the host name does not resolve, binding is retried in the background. A name is re-resolved
 * periodically, and the port rebinds if its local address changes. Open connections are unaffected.
 */
import net from 'node:net';
import { systemTimers } from '../../common/system/system-clock.ts';
import type { Cancel, Timers } from '../../core/clock.ts';
import type { Log } from '../../core/log-sink.ts';
import { errorCode, errorMessage } from '../../core/system-error.ts';
import { findListenAddress, isName } from './listen-address.ts';
import { LookupSchedule, noteLinkChange } from './lookup-schedule.ts';
import { mdnsScope } from './mdns-scope.ts';
import { type NameResolver, systemResolver } from './names.ts';
import type { ListenEndpoint, Server } from './network.ts';
import { closeServer } from './sockets.ts';

/** Listening options that the owner of a port can set. */
export interface ListenPolicy {
  /** The hosts of the servers that must now reach this port at `host`: see `findListenAddress`. */
  readonly peerHosts?: (host: string) => readonly string[];
  /** Only servers connect, so a new connection may mean that one has a new address. */
  readonly isPeerPort?: boolean;
  /** Whether servers may join through dynamic reconfiguration. */
  readonly isJoinable?: boolean;
  /**
   * Maximum bind attempts, one second apart, for a missing address or a port in use; 0 for no
   * limit. By default, a missing address is retried forever and a port in use fails immediately.
   */
  readonly attemptsMax?: number | undefined;
  /** Called when the port opens or `pendingReason` changes. */
  readonly onChange?: () => void;
  /** Called if binding fails after `start` has resolved. The error is already logged. */
  readonly onFailed?: (error: Error) => void;
}

export interface ListenerOptions extends ListenEndpoint, ListenPolicy {
  /**
   * The port's name and its configuration key, for messages such as "the client port is in use".
   */
  readonly purpose: string;
  readonly setting: string;
  readonly log: Log;
  readonly timers?: Timers | undefined;
  readonly names?: NameResolver | undefined;
}

/** A port that is not a TCP server, such as a UDP port. It can be reopened right after `close`. */
export interface Bindable {
  /** Resolves to the port number. */
  open(at: ListenEndpoint): Promise<number>;
  close(): Promise<void>;
}

const RETRY_MS = 1000;
/** How long `start` waits for a name server. */
const START_LOOKUP_TIMEOUT_MS = 2000;

/** The last warning per logger and host, so that ports that share a host warn only once. */
const lastWarnings = new WeakMap<Log, Map<string, string>>();

export class Listener {
  private readonly target: Bindable;
  private options: ListenerOptions;
  private readonly timers: Timers;
  private readonly lookups: LookupSchedule;
  private address: string | null = null;
  private boundPort = 0;
  private lastFailureReason: string | null = null;
  private attempts = 0;
  private cancelTimer: Cancel = () => undefined;
  private isClosed = false;
  private phase: 'new' | 'binding' | 'idle' = 'new';
  /** The port must be opened again, as soon as no bind is in progress. */
  private mustReopen = false;
  private hasMoved = false;
  private isMdnsScoped = false;

  /** `server` may be any `net.Server` or `http.Server`. An empty host means all addresses. */
  constructor(server: Server | Bindable, options: ListenerOptions) {
    this.target = 'listen' in server ? toBindable(server, options) : server;
    this.options = options;
    this.timers = options.timers ?? systemTimers;
    this.lookups = new LookupSchedule(this.timers);
    if (server instanceof net.Server && options.peerHosts !== undefined)
      this.filterConnections(server);
  }

  get isOpen(): boolean {
    return this.address !== null;
  }

  /** The bound port, or the configured one while binding is pending. */
  get port(): number {
    return this.boundPort || this.options.port;
  }

  /** A human-readable reason why binding is pending, or null. */
  get pendingReason(): string | null {
    return this.lastFailureReason;
  }

  /**
   * Resolves when the port is open or background retries have started. Rejects if the port is in
   * use or not permitted, with a human-readable message and the system error as `cause`.
   */
  start(): Promise<void> {
    return new Promise((resolve, reject) => {
      const { host } = this.options;
      let onError: (error: Error) => void = reject;
      if (isName(host)) {
        this.cancelTimer = this.timers.after(START_LOOKUP_TIMEOUT_MS, () => {
          this.setPending(`the name server has not responded for ${host}`);
          onError = (error) => this.fail(error);
          resolve();
        });
      }
      this.tryBind().then(resolve, (error: Error) => onError(error));
    });
  }

  /** Closes the port and stops retrying. Resolves once the caller has closed all connections. */
  close(): Promise<void> {
    this.isClosed = true;
    this.cancelTimer();
    return this.target.close();
  }

  /**
   * Moves the port to another address. Open connections are not affected. A failure is retried
   * forever, because the address comes from the ensemble and a restart would not change it.
   */
  moveTo(host: string, port: number): void {
    if (host === this.options.host && port === this.options.port) return;
    this.options = { ...this.options, host, port, attemptsMax: 0 };
    this.hasMoved = true;
    this.reopen();
  }

  reopen(): void {
    if (this.phase === 'new' || this.isClosed) return;
    this.mustReopen = true;
    if (this.phase !== 'idle') return;
    // A scheduled retry would start a second bind.
    this.cancelTimer();
    this.tryBind().catch((error: Error) => this.fail(error));
  }

  private get peerHosts(): readonly string[] {
    return this.options.peerHosts?.(this.options.host) ?? [];
  }

  /** Hides connections outside the mDNS scope from the owner of the port. */
  private filterConnections(server: net.Server): void {
    const handlers = server.listeners('connection');
    server.removeAllListeners('connection').on('connection', (socket) => {
      if (this.options.isPeerPort) noteLinkChange();
      if (this.isMdnsScoped && !mdnsScope.admits(socket, this.peerHosts)) socket.destroy();
      else for (const handler of handlers) handler.call(server, socket);
    });
  }

  private async tryBind(): Promise<void> {
    this.phase = 'binding';
    if (this.mustReopen) {
      this.mustReopen = false;
      if (this.isOpen) void this.target.close();
      this.address = null;
      this.boundPort = 0;
    }
    const { host, names = systemResolver, isJoinable } = this.options;
    const { peerHosts } = this;
    const listenAddress = await findListenAddress(host, peerHosts, names, this.address, isJoinable);
    this.cancelTimer();
    if (this.isClosed) return;
    if (listenAddress.isAvailable) {
      const { mdnsAddress } = listenAddress;
      this.isMdnsScoped = mdnsAddress !== undefined;
      if (mdnsAddress !== undefined) mdnsScope.extend(mdnsAddress, peerHosts, names);
    }
    if (listenAddress.isAvailable && listenAddress.address !== this.address) {
      await this.open(listenAddress.address, listenAddress.warning);
    } else if (!listenAddress.isAvailable && !this.isOpen) {
      this.recordFailedAttempt(listenAddress.reason);
    }
    this.phase = 'idle';
    if (this.mustReopen && !this.isClosed) return await this.tryBind();
    if (this.isClosed || (this.isOpen && !isName(host))) return;
    const again = (): void => void this.tryBind().catch((error: Error) => this.fail(error));
    this.cancelTimer = this.isOpen
      ? this.lookups.next(listenAddress.isAvailable, again)
      : this.timers.after(RETRY_MS, again);
  }

  private async open(address: string, warning: string | undefined): Promise<void> {
    const { port, backlog = 0, purpose, attemptsMax, log, onChange } = this.options;
    const shouldLog = this.isOpen || this.lastFailureReason !== null;
    if (this.isOpen) void this.target.close();
    this.address = null;
    try {
      const at = { host: address, port: this.port, ...(backlog > 0 ? { backlog } : {}) };
      this.boundPort = await this.target.open(at);
    } catch (error) {
      const code = errorCode(error);
      if (code === 'EADDRNOTAVAIL')
        return this.recordFailedAttempt(`the address ${address} is no longer available`);
      if (code === 'EADDRINUSE' && attemptsMax !== undefined) {
        return this.recordFailedAttempt(`port ${port} is in use`);
      }
      if (this.hasMoved) return this.recordFailedAttempt(describeBindError(error, this.options));
      throw new Error(describeBindError(error, this.options), { cause: error });
    }
    if (this.isClosed) return await this.target.close();
    this.address = address;
    this.lastFailureReason = null;
    this.attempts = 0;
    if (warning !== undefined) this.warnOnce(warning, warning);
    if (shouldLog)
      log.info(`the ${purpose} port ${this.port} now listens on ${formatHost(address)}`);
    onChange?.();
  }

  private recordFailedAttempt(reason: string): void {
    const { attemptsMax, setting } = this.options;
    this.attempts += 1;
    if (this.attempts === attemptsMax) {
      const port = describePort(this.options);
      const summary = `cannot open ${port}, giving up after attempt ${attemptsMax}`;
      throw new Error(`${summary}: ${reason}; check ${setting}`);
    }
    this.setPending(reason);
  }

  private setPending(reason: string): void {
    const { port, purpose, setting, onChange } = this.options;
    if (reason === this.lastFailureReason) return;
    if (this.lastFailureReason === null) {
      const remedy = `retrying every second; if this persists, check ${setting}`;
      this.warnOnce(reason, `the ${purpose} port ${port} is waiting: ${reason}; ${remedy}`);
    }
    this.lastFailureReason = reason;
    onChange?.();
  }

  private warnOnce(subject: string, text: string): void {
    const { host, log } = this.options;
    const byHost = lastWarnings.get(log) ?? new Map<string, string>();
    if (byHost.get(host) !== subject) log.warn(text);
    lastWarnings.set(log, byHost.set(host, subject));
  }

  private fail(error: Error): void {
    if (this.isClosed) return;
    this.options.log.error(error.message);
    this.options.onFailed?.(error);
  }
}

function toBindable(server: Server, { purpose, log }: ListenerOptions): Bindable {
  let rejectOpen: ((error: Error) => void) | null = null;
  server.on('error', (error) => {
    if (rejectOpen !== null) rejectOpen(error);
    else log.error(`error on the ${purpose} port`, { error: error.message });
  });
  return {
    open: (at) =>
      new Promise((resolve, reject) => {
        const onListening = (): void => {
          rejectOpen = null;
          const address = server.address();
          resolve(address !== null && typeof address === 'object' ? address.port : at.port);
        };
        rejectOpen = (error) => {
          // Node.js would keep the callback of a failed attempt, so remove it.
          server.off('listening', onListening);
          reject(error);
        };
        server.listen(at, onListening);
      }),
    close: () => closeServer(server),
  };
}

function describeBindError(error: unknown, options: ListenerOptions): string {
  const setting = `${options.setting} in zoo.cfg`;
  const portName = describePort(options);
  switch (errorCode(error)) {
    case 'EADDRINUSE':
      return `${portName} is in use: stop the process that listens on it, or change ${setting}`;
    case 'EACCES':
      return `${portName} is not permitted: use a port above 1023, or change ${setting}`;
    default:
      return `${portName} cannot be opened (${errorMessage(error)}); check ${setting}`;
  }
}

function describePort({ purpose, port, host }: ListenerOptions): string {
  return `the ${purpose} port ${port} on ${formatHost(host)}`;
}

function formatHost(host: string): string {
  return host === '' ? 'all addresses' : host;
}
