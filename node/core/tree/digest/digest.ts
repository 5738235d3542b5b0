/**
 * ZooKeeper's tree digest, version 2 (DigestCalculator.java, AdHash.java): the sum modulo 2^64 of
 * one CRC-32 per znode, computed over its path, its data and 60 bytes of its stat. Equal trees have
 * equal digests. ACLs and sessions are not covered.
 */

import type { ZnodeMetadata, ZnodeRecord } from '../table/znode-table.ts';
import type { Data } from '../txn.ts';
import { encodeUtf8 } from '../utf8.ts';
import { crc32, crc32Byte, crc32Ints } from './crc32.ts';

export const DIGEST_VERSION = 2;

/** Recomputes the unsigned digest from every znode. `tree.digest` maintains it incrementally. */
export function treeDigest(tree: { all(): Iterable<ZnodeRecord> }): bigint {
  let total = 0n;
  for (const node of tree.all()) total += BigInt(znodeDigest(node));
  return BigInt.asUintN(64, total);
}

/** A znode's unsigned digest. Znodes below /zookeeper are local to a server and count as 0. */
export function znodeDigest(node: ZnodeRecord): number {
  return isDigested(node) ? statDigest(contentDigest(node.path, node.data), node) >>> 0 : 0;
}

export function isDigested({ path }: ZnodeRecord): boolean {
  // The first test spares most paths the slower second one.
  return path[1] !== 'z' || !path.startsWith('/zookeeper/');
}

/** The CRC state after path and data. It does not depend on the stat. */
export function contentDigest(path: string, data: Data): number {
  // ZooKeeper stores the root under the empty path.
  const crc = path === '/' ? -1 : crc32Text(-1, path);
  return data === null ? crc : crc32(crc, data);
}

/** Extends a content digest with the stat. Returns the znode's digest as a signed number. */
export function statDigest(content: number, node: ZnodeMetadata): number {
  putLong(0, node.czxid);
  putLong(2, node.mzxid);
  putLong(4, node.pzxid);
  putLong(6, node.ctime);
  putLong(8, node.mtime);
  STAT[10] = node.version;
  STAT[11] = node.cversion;
  STAT[12] = node.aversion;
  const { hi, lo } = node.ephemeralOwner;
  STAT[13] = hi;
  STAT[14] = lo;
  return ~crc32Ints(content, STAT);
}

const STAT = new Int32Array(15);

function putLong(index: number, value: number): void {
  STAT[index] = Math.floor(value / 2 ** 32);
  STAT[index + 1] = value;
}

function crc32Text(start: number, text: string): number {
  let crc = start;
  for (let i = 0; i < text.length; i += 1) {
    const unit = text.charCodeAt(i);
    if (unit >= 0x80) return crc32(start, encodeUtf8(text));
    crc = crc32Byte(crc, unit);
  }
  return crc;
}
