/** A loopback port with a `TlsAcceptor`, and credentials from a few settings. */
import assert from 'node:assert/strict';
import { once } from 'node:events';
import net from 'node:net';
import type { TestContext } from 'node:test';
import { readTls } from '../../../node/common/config/keys/tls-keys.ts';
import { systemTimers } from '../../../node/common/system/system-clock.ts';
import {
  type AcceptorOptions,
  type AcceptResult,
  TlsAcceptor,
} from '../../../node/common/tls/acceptor.ts';
import { loadCredentials, type TlsCredentials } from '../../../node/common/tls/credentials.ts';

/** Keys without the prefix `ssl.`. */
export type TlsKeys = Readonly<Record<string, string | undefined>>;

export function tryCredentials(keys: TlsKeys): Promise<TlsCredentials | string> {
  const config = readTls({ text: (key) => keys[key.slice('ssl.'.length)] }, 'ssl.');
  return loadCredentials(config, { needsKeyStore: false, needsTrustStore: false });
}

export async function credentialsOf(keys: TlsKeys): Promise<TlsCredentials> {
  const credentials = await tryCredentials(keys);
  if (typeof credentials === 'string') assert.fail(credentials);
  return credentials;
}

export interface EchoPort {
  readonly host: string;
  readonly port: number;
  readonly acceptor: TlsAcceptor;
  /** Call it before connecting. */
  nextResult(): Promise<AcceptResult>;
}

/** Echoes the bytes of every admitted connection until the test ends. */
export async function openEchoPort(
  t: TestContext,
  options: Partial<AcceptorOptions> & Pick<AcceptorOptions, 'credentials'>,
): Promise<EchoPort> {
  const acceptor = new TlsAcceptor({
    clientAuth: 'need',
    allowsPlain: false,
    timeoutMs: 60_000,
    isRateLimited: true,
    timers: systemTimers,
    ...options,
  });
  const sockets: net.Socket[] = [];
  const server = net.createServer({ allowHalfOpen: true }, (socket) => {
    sockets.push(socket);
    acceptor.accept(socket, (result) => {
      if (result.kind !== 'refused') result.socket.pipe(result.socket);
      server.emit('result', result);
    });
  });
  t.after(() => {
    acceptor.close();
    for (const socket of sockets) socket.destroy();
    server.close();
  });
  const host = '127.0.0.1';
  await once(server.listen(0, host), 'listening');
  const { port } = server.address() as net.AddressInfo;
  return { host, port, acceptor, nextResult: async () => (await once(server, 'result'))[0] };
}

/** Sends `text` and half-closes. Resolves to the response, or to the error that ended it. */
export function exchange(socket: net.Socket, text = 'ping'): Promise<string> {
  return new Promise((resolve) => {
    let response = '';
    socket.on('data', (chunk) => {
      response += chunk;
    });
    socket.on('error', (error) => resolve(`${response}error: ${error.message}`));
    socket.on('close', () => resolve(response));
    socket.end(text);
  });
}
