/**
 * Adds znodes to a tree straight from the bytes of a snapshot or journal, without a string or an
 * object for each. The lookup, checksum and update of a parent are shared by a run of siblings.
 *
 * It takes only the usual case: valid ASCII paths, outside /zookeeper, in a tree without quotas.
 * When a method returns false, the tree is unchanged, and the caller uses the general path, which
 * reports any error. No listener or walk is notified, so the tree must not be in use yet.
 */

import { NO_SESSION, type SessionId } from '../session-id.ts';
import { type AclList, OPEN_ACL_UNSAFE } from './acl/acl.ts';
import { CrcCopier } from './digest/crc-copier.ts';
import { crc32Byte, crc32Range } from './digest/crc32.ts';
import { statDigest } from './digest/digest.ts';
import type { RunningDigest } from './digest/running-digest.ts';
import type { Quotas } from './quota.ts';
import { PathUnits } from './table/path-units.ts';
import { Znode } from './table/znode.ts';
import { Field, NO_ROW } from './table/znode-rows.ts';
import type { ZnodeMetadata, ZnodeTable } from './table/znode-table.ts';

const SLASH = 0x2f;
const DOT = 0x2e;
const INDEX_BATCH_ROWS = 128;

/** A znode whose name and data are ranges of `bytes`. A reader refills one for every znode. */
export class EncodedZnode implements ZnodeMetadata {
  nameStart = 0;
  nameEnd = 0;
  dataStart = 0;
  /** -1 for null. */
  dataLength = -1;
  acl: AclList = OPEN_ACL_UNSAFE;
  czxid = 0;
  mzxid = 0;
  pzxid = 0;
  ctime = 0;
  mtime = 0;
  version = 0;
  cversion = 0;
  aversion = 0;
  ephemeralOwner: SessionId = NO_SESSION;
}

interface TreeParts {
  readonly table: ZnodeTable;
  readonly digest: RunningDigest;
  readonly quotas: Quotas;
  /** `size` is the length of the path and the data. */
  added(row: number, size: number, owner: SessionId): void;
  /** The stored cversion of a znode has been set. */
  counted(row: number, cversion: number): void;
  /** Called up to a batch after the znode was added. */
  onDuplicate(path: string): never;
}

export class BulkLoader {
  private readonly tree: TreeParts;
  private readonly copier = new CrcCopier();
  private readonly name = new PathUnits();
  /** Empty for the root. */
  private readonly parentPath = new PathUnits();
  private parent: Znode | null = null;
  /** The CRC state after the parent's path and a slash. */
  private parentCrc = 0;
  private isParentChanged = false;
  private systemRow = NO_ROW;
  /** Rows are indexed in batches, because each would otherwise wait for its own cache miss. */
  private readonly newRows = new Int32Array(INDEX_BATCH_ROWS);
  private readonly newHashes = new Int32Array(INDEX_BATCH_ROWS);
  private newCount = 0;

  constructor(tree: TreeParts) {
    this.tree = tree;
  }

  /** Selects the parent of the next znodes. The root has the empty path. */
  selectParent(bytes: Uint8Array, start: number, end: number): boolean {
    if (this.parent !== null && this.parentPath.equals(bytes, start, end)) return true;
    this.leaveParent();
    const { table, quotas } = this.tree;
    if (!quotas.isEmpty || !this.parentPath.setAscii(bytes, start, end)) return false;
    let row = table.findUnits(this.parentPath);
    if (row === NO_ROW) {
      this.indexNewRows();
      row = table.findUnits(this.parentPath);
    }
    if (row === NO_ROW || this.isSystem(row)) return false;
    const parent = new Znode(table, row, null);
    if (parent.isEphemeral) return false;
    this.parent = parent;
    this.parentCrc = crc32Byte(crc32Range(-1, bytes, start, end), SLASH);
    return true;
  }

  /** Adds a znode of a snapshot, whose parent already has its final values. */
  add(bytes: Uint8Array, node: EncodedZnode): boolean {
    const { parent, name, tree } = this;
    const { nameStart, nameEnd, dataStart, dataLength } = node;
    if (parent === null || !name.setAscii(bytes, nameStart, nameEnd) || !isValidName(name)) {
      return false;
    }
    const { table } = tree;
    if (this.newCount === INDEX_BATCH_ROWS) this.indexNewRows();
    const hash = table.hashOf(parent.row, name);
    const row = table.addUnindexed(parent.row, name, hash, node, dataLength);
    this.newRows[this.newCount] = row;
    this.newHashes[this.newCount++] = hash;
    const content = table.loadData(row, bytes, dataStart, this.parentCrc, this.copier);
    const digest = statDigest(content, node);
    table.rows.set(row, Field.contentDigest, content);
    table.rows.set(row, Field.digest, digest);
    tree.digest.replace(0, digest);
    const size = this.parentPath.length + 1 + name.length + Math.max(0, dataLength);
    tree.added(row, size, node.ephemeralOwner);
    tree.counted(row, node.cversion);
    return true;
  }

  /** Adds the znode of a create transaction, and updates its parent. */
  create(bytes: Uint8Array, node: EncodedZnode, parentCversion: number): boolean {
    const { parent } = this;
    if (parent === null || parentCversion < 0 || parentCversion <= parent.cversion) return false;
    if (!this.add(bytes, node)) return false;
    parent.cversion = parentCversion;
    this.tree.counted(parent.row, parentCversion);
    parent.pzxid = Math.max(parent.pzxid, node.czxid);
    this.isParentChanged = true;
    return true;
  }

  /** Completes the deferred work. Call it before any other use of the tree. */
  flush(): void {
    this.leaveParent();
    if (this.newCount > 0) this.indexNewRows();
  }

  private indexNewRows(): void {
    const { table } = this.tree;
    const duplicate = table.indexRows(this.newRows, this.newHashes, this.newCount);
    this.newCount = 0;
    if (duplicate !== NO_ROW) this.tree.onDuplicate(table.pathOf(duplicate));
  }

  private leaveParent(): void {
    if (this.parent !== null && this.isParentChanged) this.tree.digest.updateStat(this.parent);
    this.parent = null;
    this.isParentChanged = false;
  }

  private isSystem(row: number): boolean {
    const { table } = this.tree;
    if (this.systemRow === NO_ROW) this.systemRow = table.find('/zookeeper');
    for (let at = row; at !== 0; at = table.rows.get(at, Field.parent)) {
      if (at === this.systemRow) return true;
    }
    return false;
  }
}

function isValidName({ units, length }: PathUnits): boolean {
  if (length === 0 || (length <= 2 && units[0] === DOT)) return false;
  for (let i = 0; i < length; i += 1) if (units[i] === SLASH) return false;
  return true;
}
