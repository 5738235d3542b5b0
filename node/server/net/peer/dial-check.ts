/**
 * Tests the connections that the next election will need. While a leader serves, nobody dials a
 * follower, so a firewall rule or a missing key would otherwise go unnoticed until the leader
 * fails.
 *
 * The election port gets an identity probe, and the quorum port only the handshakes. Neither
 * disturbs an existing connection.
 */

import { encodeProbe } from '../../../common/jute/initial-message.ts';
import type { FailedDial } from '../../../core/boards/failover-risks.ts';
import type { Timers } from '../../../core/clock.ts';
import type { Log } from '../../../core/log-sink.ts';
import { errorCode } from '../../../core/system-error.ts';
import type { Network, Socket } from '../network.ts';
import { formatAddress, type NetAddress } from '../sockets.ts';
import { listProbeResponses } from './election-identity.ts';
import type { PeerPortName, PeerSecurity } from './security/peer-security.ts';
import { KeyRefusal, Refusal } from './security/refusals.ts';

export interface DialCheckOptions {
  /** Undefined if the port is not to be tested. */
  readonly addressOf: (sid: number, port: PeerPortName) => NetAddress | undefined;
  readonly tickTimeMs: number;
  readonly network: Network;
  readonly security: PeerSecurity | undefined;
  readonly timers: Timers;
  readonly log: Log;
}

export interface CheckedServer {
  readonly sid: number;
  /** Its incarnation. A restart discards the earlier results. */
  readonly boot: string | null;
  readonly isVoter: boolean;
  /** One success suffices for this incarnation. */
  readonly isTestedOnce?: boolean;
}

/** Receives null on success. */
type ProbeCallback = (error: Error | null) => void;

interface Check extends CheckedServer {
  dueAtMs: number;
  hasResult?: true;
  awaitsRetest?: boolean;
  /** Consecutive failures, and the last of them. */
  failures: number;
  error: Error | null;
}

/** The interval grows with the ensemble, so that each server's cost stays the same. */
const INTERVAL_TICKS_PER_SERVER = 8;
const RETRY_MS = 5000;
const TIMEOUT_MS = 3000;
/** One failure may be a lost packet, or a server that is stopping. */
const FAILURES_TO_REPORT = 2;

export class DialCheck {
  private readonly options: DialCheckOptions;
  private checks = new Map<number, Check>();
  private readonly sockets = new Set<Socket>();
  private onRetested: (() => void) | null = null;
  private isClosed = false;
  private timeoutMs = TIMEOUT_MS;

  constructor(options: DialCheckOptions) {
    this.options = options;
  }

  /** The voters that cannot be dialed. */
  get failedDials(): FailedDial[] {
    return [...this.checks.values()].flatMap(({ sid, isVoter, failures, error }) =>
      isVoter && failures >= FAILURES_TO_REPORT && error ? { sid, reason: error.message } : [],
    );
  }

  /** The servers that lack the cluster key with which this server dials. */
  get otherKeySids(): number[] {
    const refused = [...this.checks.values()].filter(({ error }) => error instanceof KeyRefusal);
    return refused.map(({ sid }) => sid);
  }

  /** The servers whose first test has ended, with any result. */
  get testedSids(): number[] {
    return [...this.checks.values()].filter(({ hasResult }) => hasResult).map(({ sid }) => sid);
  }

  /** Sets the servers to test, and starts the tests that are due. */
  poll(servers: readonly CheckedServer[], heartbeatTimeoutMs = 0): void {
    this.timeoutMs = Math.max(TIMEOUT_MS, heartbeatTimeoutMs);
    const previous = this.checks;
    const nowMs = this.options.timers.nowMs();
    this.checks = new Map();
    for (const server of servers) {
      const known = previous.get(server.sid);
      const isSame = known && known.boot === server.boot && known.isVoter === server.isVoter;
      const check = isSame ? known : { ...server, dueAtMs: nowMs, failures: 0, error: null };
      this.checks.set(server.sid, check);
      if (check.dueAtMs <= nowMs) void this.run(check);
    }
    this.endRetest();
  }

  /** Tests all servers now, and calls `done` once `failedDials` has the results. */
  retest(done: () => void): void {
    this.onRetested = done;
    for (const check of this.checks.values()) {
      check.awaitsRetest = true;
      if (check.dueAtMs !== Number.POSITIVE_INFINITY) void this.run(check);
    }
    this.endRetest();
  }

  /** Tests both ports once. With `boot`, that incarnation must be the one that responds. */
  probe(sid: number, boot: string | null, done: ProbeCallback): void {
    this.dial(sid, 'election', boot, (error) => {
      if (error === null) this.dial(sid, 'quorum', null, done);
      else done(error);
    });
  }

  /** Succeeds only if the process responds; its kernel or a proxy may accept the connection. */
  probeElectionPort(sid: number, done: ProbeCallback): void {
    this.dial(sid, 'election', null, done);
  }

  close(): void {
    this.isClosed = true;
    for (const socket of this.sockets) socket.destroy();
  }

  private async run(check: Check): Promise<void> {
    const { tickTimeMs, timers, log } = this.options;
    const { sid, isVoter } = check;
    check.dueAtMs = Number.POSITIVE_INFINITY;
    const { onRetested } = this;
    const error = await new Promise<Error | null>((resolve) => this.probe(sid, null, resolve));
    if (this.isClosed || this.checks.get(sid) !== check) return;
    if (isVoter && error === null && check.failures >= FAILURES_TO_REPORT)
      log.info(`server ${sid} accepts connections again`);
    check.hasResult = true;
    check.error = error;
    check.failures = error === null ? 0 : check.failures + 1;
    if (isVoter && error !== null && check.failures === FAILURES_TO_REPORT)
      log.warn(`server ${sid} is online, but an election could not reach it: ${error.message}`);
    if (error === null && check.isTestedOnce) return;
    const intervalMs = INTERVAL_TICKS_PER_SERVER * tickTimeMs * this.checks.size;
    const retryMs = check.failures < FAILURES_TO_REPORT ? 0 : RETRY_MS;
    check.dueAtMs = timers.nowMs() + (error === null ? Math.max(intervalMs, RETRY_MS) : retryMs);
    // A test that began before `retest` does not count for it.
    if (check.awaitsRetest && onRetested !== this.onRetested) return this.run(check);
    if (error === null || check.failures >= FAILURES_TO_REPORT) check.awaitsRetest = false;
    this.endRetest();
  }

  private endRetest(): void {
    const done = this.onRetested;
    if (done === null || [...this.checks.values()].some((it) => it.awaitsRetest)) return;
    this.onRetested = null;
    done();
  }

  private dial(sid: number, port: PeerPortName, boot: string | null, done: ProbeCallback): void {
    const { addressOf, network, security, timers } = this.options;
    const address = addressOf(sid, port);
    if (address === undefined || this.isClosed) return done(null);
    const socket = (security?.protect(network, port) ?? network).connect({ ...address, sid });
    this.sockets.add(socket);
    let isDone = false;
    const finish = (error: Error | null): void => {
      if (isDone) return;
      isDone = true;
      done(error);
    };
    const fail = (cause: string): void => {
      const subject = `the ${port} port ${formatAddress(address.host, address.port)}`;
      const remedy = `check the firewall, and server.${sid} in zoo.cfg`;
      finish(new Error(`${subject} is unreachable (${cause}); ${remedy}`));
    };
    const abort = (cause: string): void => {
      fail(cause);
      socket.destroy();
    };
    const succeed = (): void => {
      socket.end();
      finish(null);
    };
    const cancelDeadline = timers.after(this.timeoutMs, () => abort('no response'));
    socket.once('connect', () => (port === 'quorum' ? succeed() : socket.write(encodeProbe())));
    const expected = boot === null ? [''] : listProbeResponses(boot);
    let response = '';
    socket.on('data', (chunk) => {
      // A refusal notice has already destroyed the socket.
      if (socket.destroyed || isDone) return;
      response += chunk.toString('latin1');
      if (expected.some((it) => response.startsWith(it))) succeed();
      else if (!expected.some((it) => it.startsWith(response))) abort('another process responds');
    });
    socket.on('error', (error) => {
      if (error instanceof Refusal) finish(error);
      else fail(errorCode(error) || error.message);
    });
    socket.once('close', () => {
      cancelDeadline();
      this.sockets.delete(socket);
      fail('connection closed');
    });
  }
}
