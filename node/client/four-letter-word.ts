/** Sends a four-letter word to a server over a new connection. */
import { type Dial, dialTcp } from './transport.ts';

const RESPONSE_BYTES_MAX = 64 * 1024;

export interface FourLetterWordOptions {
  readonly host: string;
  readonly port: number;
  readonly timeoutMs: number;
  /** Aborting has the same effect as a timeout. */
  readonly signal?: AbortSignal;
  /** Default: TCP. */
  readonly dial?: Dial;
}

/** Resolves to the response, which may be partial or empty after a timeout or socket error. */
export function sendFourLetterWord(
  word: string,
  { dial = dialTcp, timeoutMs, signal, ...address }: FourLetterWordOptions,
): Promise<string> {
  return new Promise((resolve) => {
    let response = '';
    const socket = dial(address);
    socket.once('connect', () => socket.write(Buffer.from(word, 'latin1')));
    const abort = (): unknown => socket.destroy();
    const timer = setTimeout(abort, timeoutMs);
    signal?.addEventListener('abort', abort);
    socket.on('data', (chunk) => {
      response += chunk.toString('latin1');
      if (response.length > RESPONSE_BYTES_MAX) socket.destroy();
    });
    // Ignore errors: a `close` event follows each one and settles the promise.
    socket.on('error', () => undefined);
    socket.on('close', () => {
      clearTimeout(timer);
      signal?.removeEventListener('abort', abort);
      resolve(response);
    });
  });
}

/** The `Mode:` of a `srvr` or `stat` response; undefined if the server is not serving. */
export function parseMode(response: string): string | undefined {
  return /^Mode: (\S+)$/m.exec(response)?.[1];
}
