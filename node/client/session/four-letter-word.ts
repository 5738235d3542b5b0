/** Sends a four-letter word to a server over a new connection. */

import { type Environment, SYSTEM_ENVIRONMENT } from './environment.ts';
import { dialTcp, type Endpoint } from './transport.ts';

const RESPONSE_BYTES_MAX = 64 * 1024;

export interface FourLetterWordOptions extends Endpoint {
  readonly timeoutMs: number;
  readonly env?: Environment;
  /** Reading stops after this many bytes. Default: 64 KiB. */
  readonly bytesMax?: number;
  /** Aborting has the same effect as a timeout. */
  readonly signal?: AbortSignal;
  /** Called when the word is sent. */
  readonly onConnect?: () => void;
  /** Receives the error that ended the connection, if there is one. */
  readonly onError?: (error: Error) => void;
}

/** Resolves to the response, which may be partial or empty after a timeout or socket error. */
export function sendFourLetterWord(
  word: string,
  { dial = dialTcp, timeoutMs, signal, onError, host, port, ...options }: FourLetterWordOptions,
): Promise<string> {
  return new Promise((resolve) => {
    if (signal?.aborted) return resolve('');
    let response = '';
    const socket = dial({ host, port });
    socket.once('connect', () => {
      options.onConnect?.();
      socket.write(Buffer.from(word, 'latin1'));
    });
    const abort = (): unknown => socket.destroy();
    const cancelTimeout = (options.env ?? SYSTEM_ENVIRONMENT).after(timeoutMs, abort);
    signal?.addEventListener('abort', abort);
    socket.on('data', (chunk) => {
      response += chunk.toString('latin1');
      if (response.length > (options.bytesMax ?? RESPONSE_BYTES_MAX)) socket.destroy();
    });
    // A `close` event follows each error and settles the promise.
    socket.on('error', (error) => onError?.(error));
    socket.on('close', () => {
      cancelTimeout();
      signal?.removeEventListener('abort', abort);
      resolve(response);
    });
  });
}
