/**
 * Transactions as they appear in a PROPOSAL and in the journal: a TxnHeader, then the record for
 * its type. The leader encodes a transaction once; other peers store the bytes and decode them only
 * to apply them. The decoder accepts three ZooKeeper variants: a TxnDigest may follow, closeSession
 * may have no body, and a create from ZooKeeper 3.3 has no parentCVersion.
 */

import { Buffer } from 'node:buffer';
import { uint32At } from '../../core/int32.ts';
import { assertNever } from '../../core/invariant.ts';
import { OpCode } from '../../core/request/op-code.ts';
import type { SingleTxn, Txn, TxnHeader } from '../../core/tree/txn.ts';
import { JuteError } from './errors.ts';
import { JuteReader } from './reader.ts';
import { readAclList, readStrings, writeAclList, writeStrings } from './records.ts';
import type { JuteWriter } from './writer.ts';

export const TXN_HEADER_BYTES = 32;
const TYPE_OFFSET = 28;
const TIME_OFFSET = 20;
/** TxnDigest: int version, long treeDigest. */
const DIGEST_BYTES = 12;
const DIGEST_VERSION = 2;
/** Txn: int type, buffer data. */
const TXN_BYTES_MIN = 8;
const EMPTY_BYTES: Uint8Array = new Uint8Array(0);

export interface DecodedTxn {
  readonly header: TxnHeader;
  readonly txn: Txn;
  /** The undecoded TxnDigest; empty if there is none. */
  readonly rest: Uint8Array;
}

/** Returns the encoded transaction for the caller to keep. Resets the writer. */
export function encodeTxn(writer: JuteWriter, header: TxnHeader, txn: Txn): Buffer {
  writer.reset();
  writer.session(header.session).int(header.cxid).long(header.zxid).long(header.timeMs);
  writer.int(txn.type);
  if (txn.type === OpCode.multi) {
    writer.int(txn.txns.length);
    for (const single of txn.txns) {
      writer.int(single.type);
      const start = writer.reserveInt();
      writeSingle(writer, single);
      writer.patchInt(start, writer.length - start - 4);
    }
  } else {
    writeSingle(writer, txn);
  }
  return writer.take();
}

/**
 * Decodes header and record. `data` fields are views that keep all of `bytes` in memory. Throws
 * JuteError for an unknown type, a truncated record, or trailing bytes other than a digest.
 */
export function decodeTxn(bytes: Uint8Array): DecodedTxn {
  const reader = new JuteReader(asBuffer(bytes));
  const header = readHeader(reader);
  const type = reader.int();
  const txn = type === OpCode.multi ? readMulti(reader) : readSingle(type, reader, true);
  const { remaining } = reader;
  if (remaining === 0) return { header, txn, rest: EMPTY_BYTES };
  if (remaining !== DIGEST_BYTES) {
    throw new JuteError(`transaction of type ${type} has ${remaining} trailing bytes`);
  }
  return { header, txn, rest: reader.rest() };
}

/** Decodes only the header. Throws JuteError if it is truncated. */
export function decodeTxnHeader(bytes: Uint8Array): TxnHeader {
  txnHeaderType(bytes);
  return readHeader(new JuteReader(asBuffer(bytes)));
}

/** Reads only the op code. Throws JuteError if the header is truncated. */
export function txnHeaderType(bytes: Uint8Array): number {
  if (bytes.length < TXN_HEADER_BYTES) {
    throw new JuteError(`transaction of ${bytes.length} bytes has an incomplete header`);
  }
  return asBuffer(bytes).readInt32BE(TYPE_OFFSET);
}

/** Reads only the timestamp, in milliseconds since 1970. Null if the header is truncated. */
export function txnTimeMs(bytes: Uint8Array): number | null {
  if (bytes.length < TXN_HEADER_BYTES) return null;
  return uint32At(bytes, TIME_OFFSET) * 2 ** 32 + uint32At(bytes, TIME_OFFSET + 4);
}

export function asBuffer(bytes: Uint8Array): Buffer {
  if (Buffer.isBuffer(bytes)) return bytes;
  return Buffer.from(bytes.buffer, bytes.byteOffset, bytes.byteLength);
}

function readHeader(reader: JuteReader): TxnHeader {
  const session = reader.session();
  const cxid = reader.int();
  const zxid = reader.long();
  const timeMs = reader.long();
  return { session, cxid, zxid, timeMs };
}

function writeSingle(writer: JuteWriter, txn: SingleTxn): void {
  switch (txn.type) {
    case OpCode.create:
    case OpCode.create2:
    case OpCode.createContainer:
    case OpCode.createTtl:
      writer.string(txn.path).buffer(txn.data);
      writeAclList(writer, txn.acl);
      if (txn.type === OpCode.create || txn.type === OpCode.create2) writer.boolean(txn.ephemeral);
      writer.int(txn.parentCversion);
      if (txn.type === OpCode.createTtl) writer.long(txn.ttlMs);
      return;
    case OpCode.delete:
    case OpCode.deleteContainer:
      writer.string(txn.path);
      return;
    case OpCode.setData:
    case OpCode.reconfig:
      writer.string(txn.path).buffer(txn.data).int(txn.version);
      return;
    case OpCode.setAcl:
      writer.string(txn.path);
      writeAclList(writer, txn.acl);
      writer.int(txn.aversion);
      return;
    case OpCode.check:
      writer.string(txn.path).int(txn.version);
      return;
    case OpCode.createSession:
      writer.int(txn.timeoutMs);
      return;
    case OpCode.closeSession:
      if (txn.paths !== null) writeStrings(writer, txn.paths);
      return;
    case OpCode.error:
      writer.int(txn.err);
      return;
    default:
      assertNever(txn, 'transaction');
  }
}

/** `isTopLevel`: not part of a multi, so a create may have the older layout. */
function readSingle(type: number, reader: JuteReader, isTopLevel: boolean): SingleTxn {
  switch (type) {
    case OpCode.create:
    case OpCode.create2:
    case OpCode.createContainer:
    case OpCode.createTtl: {
      const path = reader.string();
      const data = reader.bufferOrNull();
      const acl = readAclList(reader) ?? [];
      if (type === OpCode.createContainer) {
        return { type, path, data, acl, parentCversion: reader.int() };
      }
      if (type === OpCode.createTtl) {
        return { type, path, data, acl, parentCversion: reader.int(), ttlMs: reader.long() };
      }
      const ephemeral = reader.boolean();
      const isV0 = isTopLevel && type === OpCode.create && reader.remaining === 0;
      return { type, path, data, acl, ephemeral, parentCversion: isV0 ? -1 : reader.int() };
    }
    case OpCode.delete:
    case OpCode.deleteContainer:
      return { type, path: reader.string() };
    case OpCode.setData:
    case OpCode.reconfig:
      return { type, path: reader.string(), data: reader.bufferOrNull(), version: reader.int() };
    case OpCode.setAcl: {
      const path = reader.string();
      const acl = readAclList(reader) ?? [];
      return { type, path, acl, aversion: reader.int() };
    }
    case OpCode.check:
      return { type, path: reader.string(), version: reader.int() };
    case OpCode.createSession:
      return { type, timeoutMs: reader.int() };
    case OpCode.closeSession:
      return { type, paths: hasNoPaths(reader) ? null : readStrings(reader) };
    case OpCode.error:
      return { type, err: reader.int() };
    default:
      throw new JuteError(`transaction type ${type} is not known`);
  }
}

/**
 * Whether closeSession has no path list: the record ends here, or only a digest follows. A digest
 * starts with its version, 2. As a vector count, that would mean two paths in the next eight bytes,
 * which cannot fit.
 */
function hasNoPaths(reader: JuteReader): boolean {
  if (reader.remaining === 0) return true;
  return reader.remaining === DIGEST_BYTES && reader.peekInt() === DIGEST_VERSION;
}

/**
 * A failed multi has an ErrorTxn for the failed operation and each later one. A ZooKeeper leader
 * keeps the records of the earlier operations, but none of them takes effect.
 */
function readMulti(reader: JuteReader): Txn {
  const count = reader.vectorLength(TXN_BYTES_MIN);
  const txns: SingleTxn[] = [];
  for (let i = 0; i < count; i += 1) {
    const type = reader.int();
    const data = reader.bufferOrNull();
    if (data === null) throw new JuteError(`transaction ${i} of a multi has no body`);
    const body = new JuteReader(data);
    txns.push(isRolledBack(type, data) ? ROLLED_BACK : readSingle(type, body, false));
    if (txns.at(-1) !== ROLLED_BACK) body.finish(`transaction ${i} of a multi`);
  }
  return { type: OpCode.multi, txns };
}

/**
 * Whether this is an operation that preceded the failure in a multi. On applying the multi,
 * ZooKeeper changes the operation's type to error but keeps its record. Learners may receive the
 * transaction in that form.
 */
function isRolledBack(type: number, data: Buffer): boolean {
  // Every record that is allowed in a multi starts with its path.
  return type === OpCode.error && data.length > ERROR_BYTES && data[ERROR_BYTES] === SLASH;
}

const ERROR_BYTES = 4;
const SLASH = 0x2f;
const ROLLED_BACK: SingleTxn = { type: OpCode.error, err: 0 };
