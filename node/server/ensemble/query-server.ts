/** Queries one server for board status with `brds`, falling back to `srvr`. */

import { TlsError } from '../../client/session/client-error.ts';
import { sendFourLetterWord } from '../../client/session/four-letter-word.ts';
import { parseSoftware, parseSrvr, type SrvrResponse } from '../../client/session/srvr-response.ts';
import type { Endpoint } from '../../client/session/transport.ts';
import type { LookupError } from '../../common/names/lookup-error.ts';
import { findLookupError } from '../../common/names/resolver.ts';
import { replaceControlCharacters } from '../../core/printable.ts';
import { errorCode } from '../../core/system-error.ts';
import type { BrdsResponse } from '../admin/words/boards.ts';
import { decodeBoards } from '../admin/words/boards-response.ts';

export type StatusResponse =
  | { readonly kind: 'boards'; readonly boards: BrdsResponse }
  /** ZooKeeper has no `brds`. Nor can the response of an unsupported Picket version be read. */
  | { readonly kind: 'srvr'; readonly lines: readonly string[] }
  | NoResponse;

export interface NoResponse {
  readonly kind: 'noResponse';
  readonly tlsProblem?: string;
  /** It accepted a connection, but sent nothing. */
  readonly isOpen?: boolean;
  /** The servers with these names were not contacted at all. */
  readonly lookupErrors?: readonly LookupError[];
}

/** Total timeout for both four-letter words. */
export const QUERY_TIMEOUT_MS = 2000;
/** A `brds` response grows by up to a few kB with each member. */
const RESPONSE_BYTES_MAX = 1024 * 1024;

/** `signal` aborts the request once another server has given a sufficient response. */
export async function queryServer(server: Endpoint, signal?: AbortSignal): Promise<StatusResponse> {
  const lookupError = await findLookupError(server.host, signal);
  if (lookupError !== undefined) return { kind: 'noResponse', lookupErrors: [lookupError] };
  const deadlineMs = performance.now() + QUERY_TIMEOUT_MS;
  let tlsProblem: string | undefined;
  let isRefused = false;
  let isOpen = false;
  const onConnect = (): void => {
    isOpen = true;
  };
  const onError = (error: Error): void => {
    if (error instanceof TlsError) tlsProblem = error.message;
    if (errorCode(error) === 'ECONNREFUSED') isRefused = true;
  };
  const query = async (word: string): Promise<string> => {
    const timeoutMs = deadlineMs - performance.now();
    if (timeoutMs <= 0 || signal?.aborted === true) return '';
    const limits = { timeoutMs, bytesMax: RESPONSE_BYTES_MAX, ...(signal && { signal }) };
    const request = { ...server, ...limits, onError, onConnect };
    return Buffer.from(await sendFourLetterWord(word, request), 'latin1').toString('utf8');
  };
  const boards = decodeBoards(await query('brds'));
  if (boards !== null) return { kind: 'boards', boards };
  if (tlsProblem !== undefined) return { kind: 'noResponse', tlsProblem };
  // Skip `srvr`: a server that has just started could answer it and be mistaken for ZooKeeper.
  if (isRefused) return { kind: 'noResponse' };
  const lines = (await query('srvr')).trimEnd().split('\n').map(replaceControlCharacters);
  const response = { kind: 'srvr', lines } as const;
  if (srvrOf(response).kind !== 'unknown') return response;
  return isOpen && lines.join('') === '' ? { kind: 'noResponse', isOpen } : { kind: 'noResponse' };
}

/** The result is of kind `unknown` unless the query fell back to `srvr`. */
export function srvrOf(response: StatusResponse | undefined): SrvrResponse {
  return parseSrvr(response?.kind === 'srvr' ? response.lines.join('\n') : '');
}

/** Such as `Picket 1.2.3`; undefined if the server did not name its version. */
export function softwareOf(response: StatusResponse | undefined): string | undefined {
  const software =
    response?.kind === 'boards'
      ? parseSoftware(response.boards.version)
      : srvrOf(response).software;
  return software && `${software.product} ${software.version}`;
}

export function lookupErrorsOf(response: StatusResponse | undefined): readonly LookupError[] {
  return (response?.kind === 'noResponse' && response.lookupErrors) || [];
}
