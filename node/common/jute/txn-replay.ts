/**
 * Applies encoded transactions to a tree that is not in use yet. Creates, which build a large tree,
 * go to the `BulkLoader`. Whatever it declines is decoded and applied as on a running server.
 */

import { int32At } from '../../core/int32.ts';
import { failInvariant } from '../../core/invariant.ts';
import { OpCode } from '../../core/request/op-code.ts';
import { NO_SESSION } from '../../core/session-id.ts';
import { type BulkLoader, EncodedZnode } from '../../core/tree/bulk-loader.ts';
import type { DataTree } from '../../core/tree/data-tree.ts';
import type { TxnHeader } from '../../core/tree/txn.ts';
import { JuteReader } from './reader.ts';
import { readAclList } from './records.ts';
import { asBuffer, decodeTxn, decodeTxnHeader, TXN_HEADER_BYTES } from './txns.ts';

const SLASH = 0x2f;
/** In a multi: int type, int length. */
const OPERATION_HEADER_BYTES = 8;
/** After the ACL of a create: boolean ephemeral, int parentCVersion. */
const CREATE_TAIL_BYTES = 5;

export class TxnReplay {
  private readonly tree: DataTree;
  private readonly loader: BulkLoader;
  private readonly node = new EncodedZnode();
  /** The encoding of `node.acl`. Consecutive creates usually have the same. */
  private aclBytes: Buffer | null = null;

  constructor(tree: DataTree) {
    this.tree = tree;
    this.loader = tree.startBulkLoad((path) =>
      failInvariant('a created znode does not exist yet', { path }),
    );
  }

  apply(encoded: Uint8Array): void {
    const bytes = asBuffer(encoded);
    const type = int32At(bytes, TXN_HEADER_BYTES - 4);
    const count = type === OpCode.multi ? countCreates(bytes) : Number(isCreate(type));
    let loaded = 0;
    if (count > 0) {
      const header = decodeTxnHeader(bytes);
      if (header.zxid > this.tree.lastZxid) loaded = this.load(bytes, header, type, count);
      if (loaded === count) return this.tree.advanceTo(header.zxid);
    }
    this.loader.flush();
    const { header, txn } = decodeTxn(bytes);
    const rest = txn.type === OpCode.multi ? { ...txn, txns: txn.txns.slice(loaded) } : txn;
    this.tree.apply(header, rest);
  }

  /** The tree with all transactions so far. */
  finish(): DataTree {
    this.loader.flush();
    return this.tree;
  }

  /** Returns how many of the first creates were loaded. */
  private load(bytes: Buffer, header: TxnHeader, type: number, count: number): number {
    const { node } = this;
    node.czxid = node.mzxid = node.pzxid = header.zxid;
    node.ctime = node.mtime = header.timeMs;
    if (type !== OpCode.multi)
      return Number(this.create(bytes, TXN_HEADER_BYTES, bytes.length, header));
    for (let i = 0, end = TXN_HEADER_BYTES + 4; i < count; i += 1) {
      const start = end + OPERATION_HEADER_BYTES;
      end = start + int32At(bytes, start - 4);
      if (!this.create(bytes, start, end, header)) return i;
    }
    return count;
  }

  private create(bytes: Buffer, start: number, end: number, { session }: TxnHeader): boolean {
    const { node, loader } = this;
    const pathStart = start + 4;
    const pathEnd = pathStart + int32At(bytes, start);
    node.dataStart = pathEnd + 4;
    if (pathEnd <= pathStart || node.dataStart > end || bytes[pathStart] !== SLASH) return false;
    node.dataLength = int32At(bytes, pathEnd);
    if (node.dataLength < -1) return false;
    const aclStart = node.dataStart + Math.max(0, node.dataLength);
    const reader = new JuteReader(bytes, aclStart, end);
    if (this.aclBytes === null || !reader.skip(this.aclBytes)) {
      node.acl = readAclList(reader) ?? [];
      this.aclBytes = reader.copySince(aclStart);
    }
    if (reader.remaining !== CREATE_TAIL_BYTES) return false;
    node.ephemeralOwner = reader.boolean() ? session : NO_SESSION;
    let slash = pathEnd - 1;
    while (bytes[slash] !== SLASH) slash -= 1;
    node.nameStart = slash + 1;
    node.nameEnd = pathEnd;
    return loader.selectParent(bytes, pathStart, slash) && loader.create(bytes, node, reader.int());
  }
}

function isCreate(type: number): boolean {
  return type === OpCode.create || type === OpCode.create2;
}

/** The number of operations of a multi, or 0 unless it consists of creates alone. */
function countCreates(bytes: Buffer): number {
  let count = 0;
  let at = TXN_HEADER_BYTES + 4;
  for (; at < bytes.length; count += 1) {
    const length = int32At(bytes, at + 4);
    if (!isCreate(int32At(bytes, at)) || length < 0) return 0;
    at += OPERATION_HEADER_BYTES + length;
  }
  return at === bytes.length && count === int32At(bytes, TXN_HEADER_BYTES) ? count : 0;
}
