/** Queries one server for board status with `brds`, falling back to `srvr`. */
import type { BoardsAnswer } from '../../admin/words/boards.ts';
import type { HostPort } from '../../client/connect-string.ts';
import { askWord } from '../../client/four-letter-word.ts';
import { decodeBoards, harmless } from './boards-answer.ts';
import { isPlainAnswer } from './plain-answer.ts';

export type Answer =
  | { readonly kind: 'boards'; readonly boards: BoardsAnswer }
  /** ZooKeeper or an older Picket, which lacks `brds`. `lines` is the response to `srvr`. */
  | { readonly kind: 'plain'; readonly lines: readonly string[] }
  | { readonly kind: 'silent' };

/** Total timeout for both four-letter words. */
const PATIENCE_MS = 2000;

/** `signal` aborts the request once another server has given a sufficient response. */
export async function askServer(to: HostPort, signal?: AbortSignal): Promise<Answer> {
  const untilMs = performance.now() + PATIENCE_MS;
  const ask = async (word: string): Promise<string> => {
    const timeoutMs = untilMs - performance.now();
    if (timeoutMs <= 0 || signal?.aborted === true) return '';
    const asked = { ...to, timeoutMs, ...(signal === undefined ? {} : { signal }) };
    return Buffer.from(await askWord(word, asked), 'latin1').toString('utf8');
  };
  const boards = decodeBoards(await ask('brds'));
  if (boards !== null) return { kind: 'boards', boards };
  const lines = (await ask('srvr')).trimEnd().split('\n').map(harmless);
  return isPlainAnswer(lines) ? { kind: 'plain', lines } : { kind: 'silent' };
}
