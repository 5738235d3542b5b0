/**
 * Runs the handshakes on the election and quorum ports: TLS first, then SASL. The ports see a
 * connection only afterwards, so votes, probes, observers and leadership transfer are all covered.
 * This code loads only if some protection is configured.
 */
import net from 'node:net';
import type { Timers } from '../../../../core/clock.ts';
import { InvariantError, invariant } from '../../../../core/invariant.ts';
import type { Log } from '../../../../core/log-sink.ts';
import { errorMessage } from '../../../../core/system-error.ts';
import { countPeerRefusal, LogLimiter } from '../../log-limiter.ts';
import type { Network, Socket } from '../../network.ts';
import { formatRemote } from '../../sockets.ts';
import { GuardedSocket } from './guarded-socket.ts';
import type { PeerPortName, PeerSecurity } from './peer-security.ts';
import { PendingHandshakes } from './pending-handshakes.ts';
import type { QuorumSasl } from './quorum-sasl.ts';
import { type DialRefusals, KeyRefusal, Refusal } from './refusals.ts';
import type { DialTarget, TlsMethod } from './tls-method.ts';

export interface PeerPolicy {
  /** How this server connects; null for no TLS. There is no fallback. */
  readonly dialWith: TlsMethod | null;
  /**
   * Selects the TLS method for an incoming connection; null for no TLS. `clientHello` is null if
   * the peer does not use TLS. Throws Refusal.
   */
  acceptWith(clientHello: Buffer | null): TlsMethod | null;
  /**
   * The method to warm up at startup, so that its slow first handshake does not delay a failover.
   */
  readonly warmUpWith: TlsMethod | null;
  readonly sasl: QuorumSasl | null;
}

export interface PeerGuardOptions {
  readonly sid: number;
  readonly policy: PeerPolicy;
  readonly refusals: DialRefusals;
  /** The time limit for all handshakes of a connection. */
  readonly timeoutMs: number;
  readonly timers: Timers;
  readonly log: Log;
  readonly hosts?: Map<number, string> | undefined;
  readonly onClose?: (() => void) | undefined;
}

const HANDSHAKE_RECORD = 0x16;
const RECORD_HEADER_BYTES = 5;
const RECORD_BYTES_MAX = 16_384;
/** An ensemble asks an absent member every 5 s, and a former member far less often. */
const OTHER_KEY_SPAN_MS = 3000;
const OTHER_KEY_TTL_MS = 12_000;

export class PeerGuard implements PeerSecurity {
  readonly refusals: DialRefusals;
  private readonly options: PeerGuardOptions;
  private readonly logLimiter: LogLimiter;
  private readonly pending: PendingHandshakes<GuardedSocket>;
  private readonly openCounts = { plain: 0, encrypted: 0 };
  private otherKeyCalls = { firstMs: 0, lastMs: Number.NEGATIVE_INFINITY };
  private isClosed = false;

  constructor(options: PeerGuardOptions) {
    this.options = options;
    this.refusals = options.refusals;
    this.logLimiter = new LogLimiter(options.timers);
    this.pending = new PendingHandshakes(options.timeoutMs, options.timers, (socket, reason) => {
      if (socket.isHandshaking) this.warn('refused', socket, reason);
      socket.fail();
    });
  }

  get hosts(): Map<number, string> | undefined {
    return this.options.hosts;
  }

  get isEncrypted(): boolean | undefined {
    const { plain, encrypted } = this.openCounts;
    return plain + encrypted === 0 ? undefined : plain === 0;
  }

  get hasOtherKeyCallers(): boolean {
    const { firstMs, lastMs } = this.otherKeyCalls;
    const isRecent = this.options.timers.nowMs() - lastMs < OTHER_KEY_TTL_MS;
    return isRecent && lastMs - firstMs >= OTHER_KEY_SPAN_MS;
  }

  protect(network: Network, port: PeerPortName): Network {
    return {
      ...network,
      createServer: (options, onConnection) => {
        const server = network.createServer(options, (raw) => {
          void this.accept(guard(raw), port, onConnection);
        });
        if (port === 'election' && server instanceof net.Server)
          server.once('listening', () => void this.warmUp(network, server));
        return server;
      },
      connect: ({ sid, ...address }) => {
        invariant(sid !== undefined, 'a protected dial names its server');
        const socket = guard(network.connect({ ...address, isBulk: false }));
        void this.dial(socket, { sid, host: address.host, port });
        return socket;
      },
    };
  }

  close(): void {
    this.isClosed = true;
    this.options.onClose?.();
    for (const socket of this.pending.clear()) socket.fail();
  }

  private async dial(socket: GuardedSocket, target: DialTarget): Promise<void> {
    const { dialWith, sasl } = this.options.policy;
    // On the election port, the initial message precedes SASL. The port writes that message on
    // `connect`, so the event must be emitted before the login.
    const emitsConnectBeforeSasl = sasl?.logsIn === true && target.port === 'election';
    this.refusals.watch(socket, target.sid);
    try {
      await socket.connected();
      await dialWith?.dial(socket, target);
      if (emitsConnectBeforeSasl) socket.emit('connect');
      if (sasl?.logsIn === true) await this.logIn(sasl, socket);
    } catch (error) {
      if (error instanceof InvariantError || !(error instanceof Error)) throw error;
      // Close first, because the TLS method's close handler may record a more specific cause.
      socket.fail(error);
      if (error instanceof Refusal) this.refusals.record(target.sid, error);
      return;
    }
    this.countOpenConnection(socket, dialWith !== null);
    if (!emitsConnectBeforeSasl) socket.emit('connect');
    socket.open();
  }

  private async logIn(sasl: QuorumSasl, socket: GuardedSocket): Promise<void> {
    const { timers, timeoutMs } = this.options;
    const cancel = timers.after(timeoutMs, () => {
      socket.destroy(new Error(`no SASL response within ${timeoutMs} ms`));
    });
    await sasl.dial(socket, socket.takeFirstWrite()).finally(cancel);
  }

  private async accept(
    socket: GuardedSocket,
    port: PeerPortName,
    onConnection: (socket: Socket) => void,
  ): Promise<void> {
    if (this.isClosed) return socket.fail();
    this.pending.add(socket);
    socket.once('close', () => this.pending.delete(socket));
    let method: TlsMethod | null;
    try {
      method = this.options.policy.acceptWith(await peekClientHello(socket));
      await method?.accept(socket, port);
      const failure = (await this.options.policy.sasl?.accept(socket, port)) ?? null;
      if (failure !== null) this.warn('accepted', socket, `${failure}, but it is not required`);
    } catch (error) {
      if (error instanceof InvariantError) throw error;
      // An error other than a Refusal means that the connection was lost.
      if (!(error instanceof Refusal)) return socket.fail();
      if (error instanceof KeyRefusal) this.recordOtherKeyCall();
      this.warn('refused', socket, error.message);
      return error.notice === undefined ? socket.fail() : socket.refuse(error.notice);
    }
    if (!this.pending.delete(socket)) return;
    this.countOpenConnection(socket, method !== null);
    onConnection(socket);
    socket.open();
  }

  /**
   * Connects to this server's own port once. The first handshake of a process is several times
   * slower than later ones. Without a warm-up, a new leader that has never accepted a connection
   * would pay that cost during the failover.
   */
  private async warmUp(network: Network, server: net.Server): Promise<void> {
    const { policy, sid, timers, timeoutMs, log } = this.options;
    const at = server.address();
    if (policy.warmUpWith === null || at === null || typeof at === 'string') return;
    const socket = guard(network.connect({ host: at.address, port: at.port }));
    socket.once(
      'close',
      timers.after(timeoutMs, () => socket.destroy()),
    );
    try {
      await socket.connected();
      await policy.warmUpWith.dial(socket, { sid, host: at.address, port: 'election' });
      socket.open();
      socket.end();
    } catch (error) {
      log.debug('the TLS warm-up failed', { error: errorMessage(error) });
      socket.fail();
    }
  }

  private recordOtherKeyCall(): void {
    const { firstMs, lastMs } = this.otherKeyCalls;
    const nowMs = this.options.timers.nowMs();
    const isContinued = nowMs - lastMs < OTHER_KEY_TTL_MS;
    this.otherKeyCalls = { firstMs: isContinued ? firstMs : nowMs, lastMs: nowMs };
  }

  private countOpenConnection(socket: GuardedSocket, isEncrypted: boolean): void {
    const kind = isEncrypted ? 'encrypted' : 'plain';
    this.openCounts[kind] += 1;
    socket.once('close', () => {
      this.openCounts[kind] -= 1;
    });
  }

  private warn(verdict: 'accepted' | 'refused', socket: Socket, reason: string): void {
    const text = `${verdict} a server connection from ${formatRemote(socket)}: ${reason}`;
    const key = `${socket.remoteAddress} ${reason.replace(/\d+/g, '#')}`;
    const { log } = this.options;
    const sink = verdict === 'refused' ? countPeerRefusal(log, socket.remoteAddress, reason) : log;
    this.logLimiter.warn(sink, key, text);
  }
}

function guard(raw: Socket): GuardedSocket {
  invariant(raw instanceof net.Socket, 'TLS and SASL need the system network');
  return new GuardedSocket(raw);
}

/** Waits for the peer's first TLS record. Returns null if the peer does not use TLS. */
async function peekClientHello(socket: GuardedSocket): Promise<Buffer | null> {
  if ((await socket.peek(1))[0] !== HANDSHAKE_RECORD) return null;
  const length = (await socket.peek(RECORD_HEADER_BYTES)).readUInt16BE(3);
  if (length > RECORD_BYTES_MAX) throw new Refusal('it sent a malformed TLS record');
  return await socket.peek(RECORD_HEADER_BYTES + length);
}
