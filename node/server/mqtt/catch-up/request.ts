/** Parses and validates a catch-up request. */

import * as v from 'valibot';
import { isObject, type JsonObject, tryParseJson } from '../../../common/formats/json.ts';
import { decode, integer, type Schema } from '../../../common/formats/schema.ts';
import { validatePath } from '../../../core/tree/path.ts';
import { parseZxid } from '../event-chain.ts';
import {
  type CatchUpErrorName,
  decodePosition,
  PAGE_BYTES_MAX,
  PAGE_BYTES_MIN,
  REQUEST_BYTES_MAX,
} from './protocol.ts';

const ID_LENGTH_MAX = 64;

const ID = v.optional(v.union([integer(), v.pipe(v.string(), v.maxLength(ID_LENGTH_MAX))]));
const COMMON_FIELDS = {
  id: ID,
  path: v.optional(v.string(), '/'),
  pageBytes: v.optional(integer(PAGE_BYTES_MIN, PAGE_BYTES_MAX), PAGE_BYTES_MAX),
};
const QUERY = v.variant('op', [
  v.strictObject({ op: v.literal('events'), ...COMMON_FIELDS, after: parsedBy(decodePosition) }),
  v.strictObject({
    op: v.literal('state'),
    ...COMMON_FIELDS,
    next: v.optional(v.string()),
    aclAfter: v.optional(parsedBy(parseZxid)),
  }),
]);

/** What each field must be. */
const RULES = new Map([
  ['id', `an integer from 0, or text of at most ${ID_LENGTH_MAX} characters`],
  ['op', '"state" or "events"'],
  ['path', 'a znode path, like "/home"'],
  ['pageBytes', `an integer from ${PAGE_BYTES_MIN} to ${PAGE_BYTES_MAX}`],
  ['next', 'copied from the previous page, or left out for the first page'],
  ['aclAfter', 'a zxid, like "0x100000004"'],
  ['after', "a page's position, or an event's stream, zxid and index"],
]);

export interface CatchUpError {
  readonly error: CatchUpErrorName;
  readonly message: string;
}

export type Query = v.InferOutput<typeof QUERY>;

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
  const header = decode(v.object({ id: ID }), fields);
  if (header === null) return { query: invalidField('id') };
  const { id } = header;
  const query = decodeQuery(fields);
  return 'error' in query ? { id, query } : { id, request: fields, query };
}

function decodeQuery(fields: JsonObject): Query | CatchUpError {
  const result = v.safeParse(QUERY, fields);
  if (result.success) {
    const problem = validatePath(result.output.path, false);
    return problem === null ? result.output : invalid(problem);
  }
  const { op } = fields;
  const form = QUERY.options.find(({ entries }) => entries.op.literal === op);
  // A misspelled field explains why another is missing.
  if (form === undefined || result.issues.every(({ expected }) => expected !== 'never'))
    return invalidField(String(result.issues[0].path?.[0].key));
  return invalid(`a request for ${op} has only the fields ${Object.keys(form.entries).join(', ')}`);
}

function parsedBy<Output>(parse: (value: unknown) => Output | undefined): Schema<Output> {
  return v.pipe(
    v.unknown(),
    v.transform<unknown, unknown>(parse),
    v.custom<Output>((it) => it !== undefined),
  );
}

function invalidField(name: string): CatchUpError {
  return invalid(`${name} must be ${RULES.get(name)}`);
}

export function invalid(message: string): CatchUpError {
  return { error: 'invalid', message };
}
