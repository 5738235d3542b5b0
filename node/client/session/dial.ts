/**
 * Opens connections over TCP or TLS, with optional logins. A server that expects the other kind of
 * connection, or rejects a client certificate, often just closes the connection, exactly like a
 * server without a quorum. Probes tell these cases apart.
 *
 * A `Dial` carries the TLS settings and logins, so that its users need no login code.
 */
import { EventEmitter } from 'node:events';
import type net from 'node:net';
import { connectTcp } from '../../common/names/resolver.ts';
import { errorCode, errorMessage, fillMessage } from '../../core/system-error.ts';
import { TlsError } from './client-error.ts';
import { formatHostPort, type HostPort } from './connect-string.ts';
import { sendFourLetterWord } from './four-letter-word.ts';
import { type Logins, withLogins } from './login.ts';
import type { TlsAttempt, TlsOptions, TlsSource } from './tls-socket.ts';
import { CLOSE_CODES, type Dial, type Transport } from './transport.ts';

export interface DialOptions extends Logins {
  /** Default: no TLS. */
  readonly tls?: TlsSource | undefined;
  /** Sends the writes of one tick in one system call. */
  readonly isBatching?: boolean;
  /** The caller retries, so a plain port is probed only after several `SilentClose` events. */
  readonly callerRetries?: boolean;
}

const PROBE_TIMEOUT_MS = 1000;
/** The silent closes that are tolerated before the first probe, with `callerRetries`. */
const SILENT_CLOSES_BEFORE_PROBE = 2;
/**
 * The silent closes that are tolerated from a server that has responded before. It is probably in
 * an election, and probes would load it with extra TLS handshakes.
 */
const SILENT_CLOSES_AFTER_RESPONSE = 10;
/** A TLS record with an empty ClientHello, which a TLS server answers with an alert. */
const EMPTY_HELLO = '\x16\x03\x01\x00\x04\x01\x00\x00\x00';
const TLS_ALERT = '\x15\x03';
const EXPECTS_TLS = 'it expects TLS; turn on TLS in the client, or connect to its plain clientPort';
const IS_PLAIN =
  'it does not use TLS on this port; connect to its secureClientPort, or without TLS';

/** A connection that fails because of TLS emits a TlsError. */
export function createDial(options: DialOptions = {}): Dial {
  const prober = new TlsProber(options);
  return withLogins((address) => new SocketTransport(address, options, prober), options);
}

/** A silent close: the server closed a connection without sending anything. */
interface SilentClose {
  readonly address: HostPort;
  readonly tls: TlsOptions | undefined;
  /** Set if the TLS handshake was complete. */
  readonly completedHandshake: TlsAttempt | undefined;
  readonly signal: AbortSignal;
}

/** Probes a server after a silent close to find out whether TLS was the cause. */
class TlsProber {
  private readonly options: DialOptions;
  /** For each server, how many more silent closes pass without a probe. */
  private readonly allowances = new Map<string, number>();
  private hasAnyResponse = false;

  constructor(options: DialOptions) {
    this.options = options;
  }

  recordResponse(address: HostPort): void {
    this.hasAnyResponse = true;
    this.allowances.set(formatHostPort(address), SILENT_CLOSES_AFTER_RESPONSE);
  }

  async diagnose(close: SilentClose): Promise<TlsError | undefined> {
    const isPlain = close.tls === undefined;
    // Without TLS, any earlier response rules out a TLS problem. With TLS it does not, because a
    // certificate may have expired since.
    if (isPlain && this.hasAnyResponse) return undefined;
    const server = formatHostPort(close.address);
    const initial = isPlain && this.options.callerRetries ? SILENT_CLOSES_BEFORE_PROBE : 0;
    const allowance = this.allowances.get(server) ?? initial;
    if (allowance > 0) return void this.allowances.set(server, allowance - 1);
    this.allowances.delete(server);
    const problem = await this.findProblem(close);
    if (problem === undefined) return undefined;
    this.allowances.set(server, 0);
    return tlsError(close.address, problem);
  }

  /** Probes with `srvr`, because every server answers it, even without a quorum. */
  private async findProblem(close: SilentClose): Promise<string | undefined> {
    const { address, tls, completedHandshake } = close;
    const result = await probe('srvr', close);
    if (result === 'answer') return void this.recordResponse(address);
    if (tls === undefined) {
      const isTls = result === 'alert' || (await probe(EMPTY_HELLO, close)) === 'alert';
      return isTls ? EXPECTS_TLS : undefined;
    }
    if (completedHandshake !== undefined)
      return result === 'nothing' ? undefined : completedHandshake.explain();
    return (await probe('srvr', { ...close, tls: undefined })) === 'answer' ? IS_PLAIN : undefined;
  }
}

/**
 * Sends `word` on a new connection. `alert` means a TLS error, `close` that the server accepted the
 * connection and closed it without an answer, and `nothing` that the probe was inconclusive.
 */
async function probe(
  word: string,
  { address, tls, signal }: SilentClose,
): Promise<'answer' | 'alert' | 'close' | 'nothing'> {
  if (signal.aborted) return 'nothing';
  const transport = new SocketTransport(address, { tls });
  let isAlert = false;
  const response = await sendFourLetterWord(word, {
    ...address,
    timeoutMs: PROBE_TIMEOUT_MS,
    signal,
    dial: () => transport,
    onError: (error) => {
      isAlert = error instanceof TlsError;
    },
  });
  if (response !== '') return 'answer';
  return isAlert ? 'alert' : transport.wasClosedByServer ? 'close' : 'nothing';
}

class SocketTransport extends EventEmitter implements Transport {
  readonly #options: DialOptions;
  readonly #prober: TlsProber | undefined;
  readonly #address: HostPort;
  readonly #destroyed = new AbortController();
  #socket: net.Socket | undefined;
  #tls: TlsOptions | undefined;
  #attempt: TlsAttempt | undefined;
  #wasConnected = false;
  #hasData = false;
  #error: Error | undefined;

  constructor({ host, port }: HostPort, options: DialOptions, prober?: TlsProber) {
    super();
    this.#options = options;
    this.#prober = prober;
    this.#address = { host, port };
    void this.#run();
  }

  get localAddress(): string | undefined {
    return this.#socket?.localAddress;
  }

  get remoteAddress(): string | undefined {
    return this.#socket?.remoteAddress;
  }

  get remotePort(): number | undefined {
    return this.#socket?.remotePort;
  }

  get wasClosedByServer(): boolean {
    return this.#wasConnected && !this.#destroyed.signal.aborted;
  }

  write(bytes: Uint8Array): void {
    const socket = this.#socket;
    if (this.#options.isBatching && socket?.writableCorked === 0) {
      socket.cork();
      process.nextTick(() => socket.uncork());
    }
    socket?.write(bytes);
  }

  destroy(): void {
    this.#destroyed.abort();
    this.#socket?.destroy();
  }

  async #run(): Promise<void> {
    const error = await this.#connectUntilClosed().then(
      () => this.#explainClose(),
      (cause) => new TlsError(`the TLS settings are unusable: ${errorMessage(cause)}`, { cause }),
    );
    if (error !== undefined && !this.#destroyed.signal.aborted) this.emit('error', error);
    this.emit('close');
  }

  async #connectUntilClosed(): Promise<void> {
    const { tls: source } = this.#options;
    const tls = typeof source === 'function' ? await source() : source;
    this.#attempt = tls && (await import('./tls-socket.ts')).connectTls(this.#address, tls);
    const socket = this.#attempt?.socket ?? connectTcp(this.#address);
    this.#tls = tls;
    this.#socket = socket.setNoDelay(true);
    socket.once(tls === undefined ? 'connect' : 'secureConnect', () => {
      this.#wasConnected = true;
      this.emit('connect');
    });
    socket.on('data', (chunk: Buffer) => this.#onData(chunk));
    socket.on('error', fillMessage).on('error', (error) => {
      this.#error ??= error;
    });
    if (this.#destroyed.signal.aborted) socket.destroy();
    await new Promise((resolve) => socket.once('close', resolve));
  }

  #onData(chunk: Buffer): void {
    if (!this.#hasData && chunk.toString('latin1', 0, 2) === TLS_ALERT) {
      this.#socket?.destroy(tlsError(this.#address, EXPECTS_TLS));
      return;
    }
    if (!this.#hasData) this.#prober?.recordResponse(this.#address);
    this.#hasData = true;
    this.emit('data', chunk);
  }

  async #explainClose(): Promise<Error | undefined> {
    const [address, attempt, error] = [this.#address, this.#attempt, this.#error];
    const { signal } = this.#destroyed;
    if (this.#hasData || signal.aborted || error instanceof TlsError) return error;
    const code = errorCode(error);
    if (error !== undefined && !CLOSE_CODES.includes(code)) {
      const isNetworkError = 'errors' in error || ('syscall' in error && code !== 'EPROTO');
      if (attempt === undefined || isNetworkError) return error;
      return tlsError(address, attempt.explain(error), error);
    }
    const completedHandshake = this.#wasConnected ? attempt : undefined;
    const close = { address, tls: this.#tls, completedHandshake, signal };
    return (await this.#prober?.diagnose(close)) ?? error;
  }
}

function tlsError(address: HostPort, problem: string, cause?: Error): TlsError {
  return new TlsError(`${formatHostPort(address)}: ${problem}`, { cause });
}
