/**
 * Wraps a `Dial` so that each connection logs in. The server's connect response is held back until
 * the login has succeeded, so the caller cannot send a request or restore a watch before that.
 */
import { EventEmitter } from 'node:events';
import { decodeConnectResponse } from '../../common/jute/connect.ts';
import { FrameParser } from '../../common/jute/frame-parser.ts';
import { JuteReader } from '../../common/jute/reader.ts';
import { readRefusal } from '../../common/jute/refusal.ts';
import { decodeReplyHeader } from '../../common/jute/reply-decoder.ts';
import { encodeRequestFrame } from '../../common/jute/requests.ts';
import { JuteWriter } from '../../common/jute/writer.ts';
import { Xid } from '../../common/jute/xids.ts';
import { ErrorCode } from '../../core/request/error-code.ts';
import { OpCode } from '../../core/request/op-code.ts';
import { errorName, LoginError, LoginRequiredError } from './client-error.ts';
import { formatHostPort } from './connect-string.ts';
import type { Dial, Transport } from './transport.ts';

export interface UserPassword {
  readonly user: string;
  readonly password: string;
}

export interface Logins {
  /** A SASL DIGEST-MD5 login. */
  readonly sasl?: UserPassword | undefined;
  /** A login of the `digest` scheme. */
  readonly digest?: UserPassword | undefined;
  readonly first?: FirstLogin | undefined;
  /** If set, each connection checks that the server admits it, and tries these if not. */
  readonly fallback?: LoginFallback | undefined;
}

/**
 * A command's attempt to become the super user, which chooses the logins that follow it.
 * `saslChallenge` is the reply of a server that has mistaken the attempt for a SASL login.
 */
export type FirstLogin = (
  transport: Transport,
  exchange: (token: Uint8Array) => Promise<Buffer | null>,
  sasl: UserPassword | undefined,
) => Promise<Pick<Logins, 'sasl' | 'digest'> & { readonly saslChallenge?: Buffer | undefined }>;

export interface LoginFallback {
  /** They replace `sasl`, one for each connection, because a connection gets a single attempt. */
  readonly saslLogins: readonly UserPassword[];
  /** Ends the error message if a server admits none of them. */
  readonly remedy: string;
}

const FRAME_BYTES_MAX = 8192;
/** No other request is in flight during a login, so any ordinary xid will do. */
const SASL_XID = 1;
const REJECTION_CODES: readonly number[] = [
  ErrorCode.authFailed,
  ErrorCode.sessionClosedRequireSaslAuth,
];

/** A rejected login closes the connection with a LoginError. */
export function withLogins(dial: Dial, logins: Logins): Dial {
  if (logins.fallback !== undefined) return withFallback(dial, logins, logins.fallback);
  if ((logins.sasl ?? logins.digest ?? logins.first) === undefined) return dial;
  return (address) => new LoginTransport(dial(address), formatHostPort(address), logins);
}

/** Keeps the login that works for each server, because their users and versions may differ. */
function withFallback(dial: Dial, logins: Logins, { saslLogins, remedy }: LoginFallback): Dial {
  const choices = [logins.sasl, ...saslLogins];
  const states = new Map<string, { index: number; rejections: number }>();
  return (address) => {
    const server = formatHostPort(address);
    const state = states.get(server) ?? { index: 0, rejections: 0 };
    states.set(server, state);
    const { index } = state;
    return new LoginTransport(
      dial(address),
      server,
      { ...logins, sasl: choices[index] },
      (error) => {
        if (error === undefined) state.rejections = 0;
        else if (state.index === index) {
          state.index = (index + 1) % choices.length;
          state.rejections += 1;
        }
        // Any other error than a LoginError makes the client connect again.
        if (state.rejections < choices.length) return error && new Error(error.message);
        state.rejections = 0;
        return new LoginError(`${server} requires a login, and ${remedy}`);
      },
    );
  };
}

/** Receives the rejection, if any, and returns the error that closes the connection instead. */
type OnOutcome = (rejection?: LoginError) => Error | undefined;

class LoginTransport extends EventEmitter implements Transport {
  readonly #socket: Transport;
  readonly #server: string;
  readonly #logins: Logins;
  readonly #onOutcome: OnOutcome | undefined;
  readonly #parser = new FrameParser(FRAME_BYTES_MAX);
  #state: 'new' | 'loggingIn' | 'open' | 'closed' = 'new';
  #onFrame: ((frame: Buffer) => void) | undefined;

  constructor(socket: Transport, server: string, logins: Logins, onOutcome?: OnOutcome) {
    super();
    this.#onOutcome = onOutcome;
    this.#socket = socket;
    this.#server = server;
    this.#logins = logins;
    socket.once('connect', () => this.emit('connect'));
    socket.on('data', (chunk) => this.#onData(chunk));
    // A server closes the connection right after it rejects a login, so evaluate its reply first.
    socket.on('error', (error) => setImmediate(() => this.#close(error)));
    socket.on('close', () => setImmediate(() => this.#close()));
  }

  write(bytes: Uint8Array): void {
    if (this.#state === 'new') {
      // Log in only after a connect request, which starts with a zero byte (of its length prefix).
      // A four-letter word needs no login.
      this.#state = bytes[0] === 0 ? 'loggingIn' : 'open';
      if (this.#state === 'loggingIn') this.#logIn().catch((error) => this.#close(error));
    }
    this.#socket.write(bytes);
  }

  destroy(): void {
    this.#socket.destroy();
  }

  async #logIn(): Promise<void> {
    const response = await this.#nextFrame();
    const isExpired = decodeConnectResponse(response).timeoutMs <= 0;
    if (!isExpired) await this.#sendLogins();
    if (this.#state === 'closed') return;
    this.#state = 'open';
    this.emit('data', new JuteWriter().buffer(response).take());
  }

  async #sendLogins(): Promise<void> {
    const { first, ...given } = this.#logins;
    const exchange = (token: Uint8Array) => this.#exchangeToken(token, Xid.superLogin);
    const chosen = await first?.(this.#socket, exchange, given.sasl);
    const { sasl, digest } = chosen ?? given;
    if (sasl !== undefined) await this.#logInWithSasl(sasl, chosen?.saslChallenge);
    if (digest !== undefined) await this.#logInWithDigest(digest);
    if (this.#onOutcome !== undefined) await this.#checkAdmission();
  }

  /** Only a request shows whether the logins admit the client. Any other error is fine. */
  async #checkAdmission(): Promise<void> {
    const writer = new JuteWriter();
    encodeRequestFrame(writer, SASL_XID, { type: OpCode.exists, path: '/zookeeper', watch: false });
    this.#socket.write(writer.take());
    const reply = new JuteReader(await this.#nextFrame());
    const { err } = decodeReplyHeader(reply);
    const isRefused = err === ErrorCode.noAuth && readRefusal(reply) !== undefined;
    if (isRefused || REJECTION_CODES.includes(err)) throw new LoginRequiredError(this.#server);
    this.#onOutcome?.();
  }

  async #logInWithSasl({ user, password }: UserPassword, received?: Buffer): Promise<void> {
    const { CLIENT_SERVICE, DigestMd5Client, SaslError } = await import(
      '../../common/formats/digest-md5.ts'
    );
    const client = new DigestMd5Client(CLIENT_SERVICE, { username: user, password });
    const login = `the SASL login of ${JSON.stringify(user)}`;
    const challenge = received ?? (await this.#exchangeToken(new Uint8Array()));
    if (challenge === null) {
      const remedy =
        'add a user on any board with sudo picket user add NAME. ' +
        'ZooKeeper needs a JAAS file, and 3.9 also fips-mode=false';
      throw new LoginError(`${this.#server} does not offer SASL DIGEST-MD5; ${remedy}`);
    }
    try {
      const proof = await this.#exchangeToken(client.respond(challenge));
      if (proof !== null) return client.verify(proof);
    } catch (error) {
      if (!(error instanceof SaslError)) throw error;
      throw new LoginError(`${login} at ${this.#server} failed: ${error.message}`);
    }
    throw new LoginError(`${this.#server} rejected ${login}; check the user name and password`);
  }

  /** Null if the server rejects the token. */
  async #exchangeToken(token: Uint8Array, xid = SASL_XID): Promise<Buffer | null> {
    const body = new JuteWriter().int(xid).int(OpCode.sasl).buffer(token).take();
    const reply = await this.#request(xid, new JuteWriter().buffer(body).take());
    const answer = reply?.bufferOrNull() ?? null;
    return answer?.length === 0 ? null : answer;
  }

  async #logInWithDigest({ user, password }: UserPassword): Promise<void> {
    const writer = new JuteWriter();
    const auth = Buffer.from(`${user}:${password}`);
    encodeRequestFrame(writer, Xid.auth, { type: OpCode.auth, scheme: 'digest', auth });
    if ((await this.#request(Xid.auth, writer.take())) !== null) return;
    throw new LoginError(`${this.#server} rejected the digest login of ${JSON.stringify(user)}`);
  }

  /** Resolves to the body of the reply, or to null for a rejection. */
  async #request(xid: number, frame: Buffer): Promise<JuteReader | null> {
    this.#socket.write(frame);
    const reply = new JuteReader(await this.#nextFrame());
    const header = decodeReplyHeader(reply);
    if (header.xid !== xid) throw new Error(`received reply ${header.xid}, expected ${xid}`);
    if (header.err === 0) return reply;
    if (REJECTION_CODES.includes(header.err)) return null;
    throw new Error(`${this.#server} answered the login with ${errorName(header.err)}`);
  }

  #nextFrame(): Promise<Buffer> {
    return new Promise((resolve) => {
      this.#onFrame = resolve;
    });
  }

  #onData(chunk: Buffer): void {
    if (this.#state === 'closed') return;
    if (this.#state !== 'loggingIn') return void this.emit('data', chunk);
    try {
      this.#parser.push(chunk);
      const frame = this.#parser.next();
      if (frame === null) return;
      // A connection has no watches yet, so a server sends exactly one frame for each request.
      if (this.#onFrame === undefined || this.#parser.buffered > 0) {
        throw new Error(`${this.#server} sent unexpected data during the login`);
      }
      this.#onFrame(frame);
      this.#onFrame = undefined;
    } catch (error) {
      this.#close(error);
    }
  }

  #close(error?: unknown): void {
    if (this.#state === 'closed') return;
    this.#state = 'closed';
    this.#socket.destroy();
    const reported = (error instanceof LoginError && this.#onOutcome?.(error)) || error;
    if (reported !== undefined) this.emit('error', reported);
    this.emit('close');
  }
}
