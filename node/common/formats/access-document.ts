/** The JSON in the znodes of `core/tree/access-znodes.ts`. Both are stored data. */
import * as v from 'valibot';
import { addressBits, rangeBits } from '../../core/tree/acl/ip-match.ts';
import { attempt } from './optional-files.ts';
import { decode, integer, object, optional, type Schema } from './schema.ts';

export interface AccessDocument {
  /** Closes the ensemble, also on servers whose `picket.access` does not. */
  readonly closed: boolean;
  /** Addresses and networks, as in an `ip` ACL. */
  readonly allowed: readonly string[];
  /** An entry replaces a user of that name in every board's JAAS file. */
  readonly users: readonly StoredUser[];
}

export interface StoredUser {
  readonly name: string;
  /** The `hashPassword` of each valid password, newest first. Empty for a removed JAAS user. */
  readonly passwords: readonly (readonly string[])[];
}

export interface BoardAddresses {
  readonly servers: readonly AddressEntry[];
}

export interface AddressEntry {
  readonly sid: number;
  /** Its host in the stored configuration, if any. Another host means another board. */
  readonly host?: string;
  readonly addresses: readonly string[];
}

/** What a tree without the document means. */
export const EMPTY_ACCESS: AccessDocument = { closed: false, allowed: [], users: [] };

const FORMAT = 1;
const HASH = v.pipe(v.string(), v.regex(/^[\da-f]{32}$/));
const ACCESS: Schema<AccessDocument> = object({
  closed: v.boolean(),
  allowed: v.array(parsableBy(rangeBits)),
  users: v.array(object({ name: v.string(), passwords: v.array(v.array(HASH)) })),
});
const BOARD_ADDRESSES: Schema<BoardAddresses> = object({
  servers: v.array(
    object({
      sid: integer(),
      host: optional(v.string()),
      addresses: v.array(parsableBy(addressBits)),
    }),
  ),
});

/** Null if any part is invalid: a dropped entry could admit someone. */
export function decodeAccess(data: Uint8Array | null): AccessDocument | null {
  return decodeDocument(ACCESS, data);
}

export function decodeBoardAddresses(data: Uint8Array | null): BoardAddresses | null {
  return decodeDocument(BOARD_ADDRESSES, data);
}

export function encodeDocument(document: AccessDocument | BoardAddresses): Buffer {
  return Buffer.from(JSON.stringify({ format: FORMAT, ...document }));
}

function decodeDocument<Output>(schema: Schema<Output>, data: Uint8Array | null): Output | null {
  const value: unknown = attempt(() => JSON.parse(Buffer.from(data ?? []).toString()));
  return v.is(v.object({ format: v.literal(FORMAT) }), value) ? decode(schema, value) : null;
}

function parsableBy(parse: (text: string) => string | null): Schema<string> {
  return v.pipe(
    v.string(),
    v.check((text) => parse(text) !== null),
  );
}
