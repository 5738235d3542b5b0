/**
 * Encodes a request from a list of typed fields. It is independent of node/common/jute, so that a
 * bug in the product's codec cannot cancel itself out, and it can encode malformed requests.
 */

/** Permissions, scheme and id; null encodes a null ustring. */
export type AclEntry = readonly [perms: number, scheme: string | null, id: string | null];

export type Field =
  | readonly ['int', number]
  | readonly ['long', bigint]
  /** Any byte, legal or not. */
  | readonly ['bool', number]
  | readonly ['text', string | null]
  /** Hexadecimal. */
  | readonly ['bytes', string | null]
  | readonly ['acl', readonly AclEntry[] | null]
  | readonly ['texts', readonly string[] | null]
  /** The zxid this many transactions before the last one seen from this server. */
  | readonly ['zxidBack', number]
  /** A buffer of this many zeros. */
  | readonly ['zeros', number]
  /** Hexadecimal, without a length prefix. */
  | readonly ['raw', string];

export interface Request {
  readonly op: number;
  readonly fields: readonly Field[];
  /** Overrides the xid. */
  readonly xid?: number;
  /** Truncates the record to this many bytes, modulo its length. */
  readonly cutAt?: number;
}

/** Includes the length prefix. */
export function encodeFrame(xid: number, request: Request, lastZxid: bigint): Buffer {
  const record = Buffer.concat(request.fields.map((it) => encode(it, lastZxid)));
  const { cutAt } = request;
  const isWhole = cutAt === undefined || record.length === 0;
  const sent = isWhole ? record : record.subarray(0, cutAt % record.length);
  return withLength(Buffer.concat([int(xid), int(request.op), sent]));
}

/** The first frame of a connection. */
export function encodeConnect(
  sessionHex: string,
  passwordHex: string | null,
  lastZxidSeen: bigint,
  timeoutMs: number,
  readOnlyHex = '00',
): Buffer {
  const head = [int(0), long(lastZxidSeen), int(timeoutMs), Buffer.from(sessionHex, 'hex')];
  return withLength(Buffer.concat([...head, bytes(passwordHex), Buffer.from(readOnlyHex, 'hex')]));
}

function encode(field: Field, lastZxid: bigint): Buffer {
  switch (field[0]) {
    case 'int':
      return int(field[1]);
    case 'long':
      return long(field[1]);
    case 'bool':
      return Buffer.from([field[1]]);
    case 'text':
      return text(field[1]);
    case 'bytes':
      return bytes(field[1]);
    case 'acl':
      return vector(field[1], ([perms, scheme, id]) =>
        Buffer.concat([int(perms), text(scheme), text(id)]),
      );
    case 'texts':
      return vector(field[1], text);
    case 'zxidBack':
      return long(lastZxid - BigInt(field[1]));
    case 'zeros':
      return withLength(Buffer.alloc(field[1]));
    case 'raw':
      return Buffer.from(field[1], 'hex');
  }
}

function int(value: number): Buffer {
  const buffer = Buffer.alloc(4);
  buffer.writeInt32BE(value);
  return buffer;
}

function long(value: bigint): Buffer {
  const buffer = Buffer.alloc(8);
  buffer.writeBigInt64BE(value);
  return buffer;
}

function bytes(hex: string | null): Buffer {
  if (hex === null) return int(-1);
  const content = Buffer.from(hex, 'hex');
  return Buffer.concat([int(content.length), content]);
}

function text(value: string | null): Buffer {
  return value === null ? int(-1) : withLength(Buffer.from(value, 'utf8'));
}

function vector<T>(items: readonly T[] | null, item: (value: T) => Buffer): Buffer {
  return items === null ? int(-1) : Buffer.concat([int(items.length), ...items.map(item)]);
}

function withLength(content: Buffer): Buffer {
  return Buffer.concat([int(content.length), content]);
}
