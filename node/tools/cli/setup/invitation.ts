/**
 * The connection between `picket invite` and `picket join`: JSON messages over TLS 1.3. Its
 * pre-shared key is the invitation's secret, so both sides are authenticated without a clock.
 */
import { hkdfSync, randomBytes } from 'node:crypto';
import { once } from 'node:events';
import type { Socket } from 'node:net';
import tls from 'node:tls';
import { formatHostPort, type HostPort } from '../../../client/session/connect-string.ts';
import { picket } from '../../../common/formats/command-text.ts';
import { encodeLengthPrefixed, FrameSplitter } from '../../../common/formats/frames.ts';
import { type JsonObject, parseFields } from '../../../common/formats/json.ts';
import { pskContextOptions } from '../../../common/tls/context-options.ts';
import { errorCode, errorMessage } from '../../../core/system-error.ts';
import { dial } from '../../../server/net/names.ts';
import { ExitCode } from '../../../server/runtime/exit-codes.ts';
import { CommandError } from '../../management/command/command-error.ts';
import {
  CONNECTIONS_MAX,
  FAILED_ADDRESSES_MAX,
  FAILURES_MAX,
  HANDSHAKE_TIMEOUT_MS,
  MESSAGE_BYTES_MAX,
} from './limits.ts';
import type { Refusal } from './messages.ts';

/** 128 bits, because whoever records a handshake can guess offline. */
export const SECRET_DIGITS = 32;
const IDENTITY = 'picket invitation';
/** Detects a board that was unplugged in the middle of its join. */
const KEEPALIVE_MS = 5000;

export class Channel {
  readonly remoteAddress: string;
  private readonly socket: Socket;
  private readonly messages: AsyncGenerator<JsonObject>;

  constructor(socket: Socket) {
    this.socket = socket.setKeepAlive(true, KEEPALIVE_MS).on('error', () => socket.destroy());
    this.remoteAddress = addressOf(socket);
    this.messages = readMessages(socket);
  }

  send(message: object): void {
    this.socket.write(encodeLengthPrefixed(Buffer.from(JSON.stringify(message))));
  }

  refuse(error: unknown): void {
    const exitCode = error instanceof CommandError ? error.exitCode : ExitCode.rejected;
    this.send({ refusal: errorMessage(error), exitCode } satisfies Refusal);
  }

  /** Null once the connection has ended. A timeout or an oversized message ends it. */
  async receive(timeoutMs: number): Promise<JsonObject | null> {
    const timer = setTimeout(() => this.socket.destroy(), timeoutMs);
    const next = await this.messages.next().catch(() => null);
    clearTimeout(timer);
    return next?.value ?? null;
  }

  close(): void {
    this.socket.destroySoon();
  }
}

export interface ListenerHandlers {
  readonly onChannel: (channel: Channel) => void;
  readonly onRefused: (text: string) => void;
  readonly onTooManyFailures: () => void;
}

/** Listens, by default with a new secret. `close` also ends all connections. */
export async function listen(
  { host, port }: HostPort,
  { onChannel, onRefused, onTooManyFailures }: ListenerHandlers,
  secret = randomBytes(SECRET_DIGITS / 2).toString('hex'),
): Promise<{ readonly secret: string; close(): void }> {
  const failures = new Map<string, number>();
  const sockets = new Set<Socket>();
  /** A closed socket no longer knows its address. */
  const callers = new WeakMap<Socket, string>();
  const isBlocked = (socket: Socket): boolean =>
    (failures.get(addressOf(socket)) ?? 0) >= FAILURES_MAX;
  const server = tls.createServer({
    ...pskContextOptions(),
    handshakeTimeout: HANDSHAKE_TIMEOUT_MS,
    pskCallback: (socket) => {
      if (isBlocked(socket)) return null;
      callers.set(socket, addressOf(socket));
      return derivePsk(secret);
    },
  });
  server.maxConnections = CONNECTIONS_MAX;
  server.on('connection', (socket: Socket) => {
    sockets.add(socket.once('close', () => sockets.delete(socket)));
  });
  server.on('secureConnection', (socket) => onChannel(new Channel(socket)));
  server.on('tlsClientError', (_, socket) => {
    socket.destroy();
    const address = callers.get(socket);
    if (address === undefined) return;
    failures.set(address, (failures.get(address) ?? 0) + 1);
    onRefused(
      `${address} has a wrong secret (attempt ${failures.get(address)} of ${FAILURES_MAX})`,
    );
    if (failures.size >= FAILED_ADDRESSES_MAX) onTooManyFailures();
  });
  await once(server.listen(port, host), 'listening').catch((error: unknown) => {
    const remedy = `end any other invitation on this board, or run ${picket('invite')} with --port`;
    throw new CommandError(`cannot listen on port ${port} (${errorCode(error)}); ${remedy}`);
  });
  const close = (): void => {
    server.close();
    for (const socket of sockets) socket.destroy();
  };
  return { secret, close };
}

export async function connect(address: HostPort, secret: string): Promise<Channel> {
  const where = formatHostPort(address);
  const raw = dial(address);
  const signal = AbortSignal.timeout(HANDSHAKE_TIMEOUT_MS);
  const remedy = `run ${picket('invite')} on a member, and use the command that it prints`;
  await once(raw, 'connect', { signal }).catch((error: unknown) => {
    raw.destroy();
    const text =
      errorCode(error) === 'ECONNREFUSED'
        ? `there is no invitation at ${where}: it has ended, or the port is blocked; ${remedy}`
        : `cannot reach ${where}; check the address, and allow that TCP port in the firewall`;
    throw new CommandError(text, ExitCode.unreachable);
  });
  const socket = tls.connect({
    socket: raw,
    secureContext: tls.createSecureContext(pskContextOptions()),
    pskCallback: () => ({ identity: IDENTITY, psk: derivePsk(secret) }),
    // Explicit, so that NODE_TLS_REJECT_UNAUTHORIZED cannot turn it off.
    rejectUnauthorized: true,
    checkServerIdentity: () => new Error('it presented a certificate instead of the secret'),
  });
  const channel = new Channel(socket);
  await once(socket, 'secureConnect', { signal }).catch((error: unknown) => {
    socket.destroy();
    if (!errorCode(error).startsWith('ERR_SSL_')) {
      const problem = `${where} is not an invitation, or has too many connections`;
      throw new CommandError(`${problem}; ${remedy}`, ExitCode.unreachable);
    }
    const problem = `${where} does not accept this secret: it is wrong or has expired`;
    throw new CommandError(`${problem}; ${remedy}`, ExitCode.denied);
  });
  return channel;
}

async function* readMessages(socket: Socket): AsyncGenerator<JsonObject> {
  const splitter = new FrameSplitter(MESSAGE_BYTES_MAX);
  for await (const chunk of socket) {
    const frames = splitter.split(chunk);
    if (frames === null) return;
    for (const frame of frames) yield parseFields(frame.toString());
  }
}

function derivePsk(secret: string): Buffer {
  return Buffer.from(hkdfSync('sha256', secret, '', IDENTITY, 32));
}

function addressOf(socket: Socket): string {
  return (socket.remoteAddress ?? '').replace(/^::ffff:/, '');
}
