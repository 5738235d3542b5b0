/**
 * ZooKeeper's digest of a tree, version 2 (DigestCalculator.java, AdHash.java): the sum modulo 2^64
 * of a CRC-32 for each znode, over its path, its data and 60 bytes of its stat. Peers with equal
 * trees have equal digests. Access control lists and sessions are not covered.
 */

import type { DataTree } from '../data-tree.ts';
import type { ZnodeRecord } from '../table/znode.ts';
import type { Data } from '../txn.ts';
import { encodeUtf8 } from '../utf8.ts';
import { crc32, crc32Byte, crc32Int } from './crc32.ts';

export const DIGEST_VERSION = 2;

/** The digest computed from every znode, unsigned; `tree.digest` has it without that work. */
export function treeDigest(tree: DataTree): bigint {
  let total = 0n;
  for (const node of tree.all()) total += BigInt(znodeDigest(node));
  return BigInt.asUintN(64, total);
}

/** The digest of one znode, 0 to 2^32 - 1; 0 below /zookeeper, where each peer writes by itself. */
export function znodeDigest(node: ZnodeRecord): number {
  return isDigested(node) ? statDigest(contentDigest(node.path, node.data), node) >>> 0 : 0;
}

export function isDigested({ path }: ZnodeRecord): boolean {
  return !path.startsWith('/zookeeper/');
}

/** The part of the digest that covers path and data: a change of the stat leaves it as it is. */
export function contentDigest(path: string, data: Data): number {
  // ZooKeeper's name of the root is the empty path.
  const crc = path === '/' ? -1 : crc32Text(-1, path);
  return data === null ? crc : crc32(crc, data);
}

/** The whole digest of the znode, as a signed number, from the part that its content makes. */
export function statDigest(content: number, node: ZnodeRecord): number {
  let crc = crc32Long(content, node.czxid);
  crc = crc32Long(crc, node.mzxid);
  crc = crc32Long(crc, node.pzxid);
  crc = crc32Long(crc, node.ctime);
  crc = crc32Long(crc, node.mtime);
  crc = crc32Int(crc, node.version);
  crc = crc32Int(crc, node.cversion);
  crc = crc32Int(crc, node.aversion);
  const { hi, lo } = node.ephemeralOwner;
  return ~crc32Int(crc32Int(crc, hi), lo);
}

function crc32Long(start: number, value: number): number {
  return crc32Int(crc32Int(start, Math.floor(value / 2 ** 32)), value >>> 0);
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
