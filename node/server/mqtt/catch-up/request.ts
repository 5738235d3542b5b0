/** Parses and validates a catch-up request. */

import {
  isInteger,
  isObject,
  type JsonObject,
  tryParseJson,
} from '../../../common/formats/json.ts';
import { validatePath } from '../../../core/tree/path.ts';
import type { Zxid } from '../../../core/zxid.ts';
import { parseZxid } from '../event-chain.ts';
import {
  type CatchUpErrorName,
  decodePosition,
  PAGE_BYTES_MAX,
  PAGE_BYTES_MIN,
  REQUEST_BYTES_MAX,
  type StreamPosition,
} from './protocol.ts';

const ID_LENGTH_MAX = 64;

export interface CatchUpError {
  readonly error: CatchUpErrorName;
  readonly message: string;
}

export type Query = { readonly path: string; readonly pageBytes: number } & (
  | { readonly op: 'events'; readonly after: StreamPosition }
  | { readonly op: 'state'; readonly next: string | undefined; readonly aclAfter: Zxid | undefined }
);

export interface CatchUpRequest {
  readonly id?: string | number | undefined;
  /** The fields as received, if they are valid. The reply repeats them. */
  readonly request?: JsonObject;
  readonly query: Query | CatchUpError;
}

export function decodeCatchUpRequest(payload: Uint8Array): CatchUpRequest {
  if (payload.length > REQUEST_BYTES_MAX) {
    return { query: invalid(`a request must have at most ${REQUEST_BYTES_MAX} bytes`) };
  }
  const fields = tryParseJson(new TextDecoder().decode(payload));
  if (!isObject(fields))
    return { query: invalid('a request must be a JSON object, like {"op":"state"}') };
  const { id } = fields;
  if (id === undefined || isInteger(id) || (typeof id === 'string' && id.length <= ID_LENGTH_MAX)) {
    const query = decodeQuery(fields);
    return 'error' in query ? { id, query } : { id, request: fields, query };
  }
  return {
    query: invalid(`id must be an integer from 0, or text of at most ${ID_LENGTH_MAX} characters`),
  };
}

function decodeQuery(fields: JsonObject): Query | CatchUpError {
  const {
    op,
    path = '/',
    pageBytes = PAGE_BYTES_MAX,
    next,
    after: position,
    aclAfter: aclText,
  } = fields;
  if (op !== 'state' && op !== 'events') return invalid('op must be "state" or "events"');
  const known = [
    'id',
    'op',
    'path',
    'pageBytes',
    ...(op === 'state' ? ['next', 'aclAfter'] : ['after']),
  ];
  if (Object.keys(fields).some((name) => !known.includes(name))) {
    return invalid(`a request for ${op} has only the fields ${known.join(', ')}`);
  }
  if (typeof path !== 'string') return invalid('path must be a znode path, like "/home"');
  const problem = validatePath(path, false);
  if (problem !== null) return invalid(problem);
  if (!isInteger(pageBytes, PAGE_BYTES_MIN, PAGE_BYTES_MAX)) {
    return invalid(`pageBytes must be an integer from ${PAGE_BYTES_MIN} to ${PAGE_BYTES_MAX}`);
  }
  if (op === 'state') {
    const aclAfter = parseZxid(aclText);
    if (aclText !== undefined && aclAfter === undefined)
      return invalid('aclAfter must be a zxid, like "0x100000004"');
    if (next === undefined || typeof next === 'string')
      return { op, path, pageBytes, next, aclAfter };
    return invalid('next must be copied from the previous page, or left out for the first page');
  }
  const after = decodePosition(position);
  if (after !== undefined) return { op, path, pageBytes, after };
  return invalid("after must be a page's position, or an event's stream, zxid and index");
}

export function invalid(message: string): CatchUpError {
  return { error: 'invalid', message };
}
