/** Sends a four-letter word to a server, on a connection of its own. */
import { type Dial, dialTcp } from './transport.ts';

const ANSWER_BYTES_MAX = 64 * 1024;

export interface Asked {
  readonly host: string;
  readonly port: number;
  readonly timeoutMs: number;
  /** Gives up when it is aborted, as when time runs out. */
  readonly signal?: AbortSignal;
  /** TCP unless given. */
  readonly dial?: Dial;
}

/** Resolves to the answer. It may be cut off, or empty when no server listens or time ran out. */
export function askWord(
  word: string,
  { dial = dialTcp, timeoutMs, signal, ...to }: Asked,
): Promise<string> {
  return new Promise((resolve) => {
    let answer = '';
    const socket = dial(to);
    socket.once('connect', () => socket.write(Buffer.from(word, 'latin1')));
    const giveUp = (): unknown => socket.destroy();
    const timer = setTimeout(giveUp, timeoutMs);
    signal?.addEventListener('abort', giveUp);
    socket.on('data', (chunk) => {
      answer += chunk.toString('latin1');
      if (answer.length > ANSWER_BYTES_MAX) socket.destroy();
    });
    // `close` follows.
    socket.on('error', () => undefined);
    socket.on('close', () => {
      clearTimeout(timer);
      signal?.removeEventListener('abort', giveUp);
      resolve(answer);
    });
  });
}

/** The `Mode:` of a `srvr` or `stat` response; undefined if the server is not serving. */
export function parseMode(response: string): string | undefined {
  return /^Mode: (\S+)$/m.exec(response)?.[1];
}
