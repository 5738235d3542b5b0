/**
 * The replicated tree: znodes, sessions and ephemeral ownership. Recovery, synchronization and
 * broadcast all modify it through `apply`; before the tree is in use, `BulkLoader` adds znodes too.
 *
 * Callers must pass only committed transactions, each once and in zxid order. The leader has
 * already validated each one and computed its results. If one does not apply cleanly, this server
 * has diverged from the ensemble, which is an invariant violation and is never repaired.
 */

import { assertNever, failInvariant, invariant } from '../invariant.ts';
import { ErrorCode } from '../request/error-code.ts';
import { OpCode } from '../request/op-code.ts';
import { NO_SESSION, type SessionId, SessionMap } from '../session-id.ts';
import type { Zxid } from '../zxid.ts';
import type { AclList } from './acl/acl.ts';
import { BulkLoader } from './bulk-loader.ts';
import { RunningDigest } from './digest/running-digest.ts';
import { ChildRows, EphemeralRows, NameWalk, type RowSource } from './name-walk.ts';
import { OwnedZnodes } from './owned-znodes.ts';
import { CONTAINER_OWNER, ttlOwner } from './owner.ts';
import { childPath, parentOf } from './path.ts';
import { Quotas } from './quota.ts';
import { isNearSequenceEnd } from './sequence-counter.ts';
import { CONFIG_PATH, initialRecord, SPECIAL_PATHS } from './special-znodes.ts';
import { findLargestSubtree, type LargestSubtree } from './table/largest-subtree.ts';
import { DEFAULT_HASH_KEY, type HashKey } from './table/path-hash.ts';
import { newRecord, statOf, Znode, type ZnodeRecord } from './table/znode.ts';
import { Field, NO_ROW } from './table/znode-rows.ts';
import { ZnodeTable } from './table/znode-table.ts';
import { TreeWalk } from './tree-walk.ts';
import type { Data, MultiTxn, SingleTxn, Txn, TxnHeader } from './txn.ts';
import { errorResult, successResult, type TxnResult } from './txn-result.ts';
import { encodeUtf8, extraUtf8Bytes } from './utf8.ts';

/** Called right after each change, in transaction and operation order. Must not call `apply`. */
export interface TreeListener {
  created(path: string, node: Znode, header: TxnHeader, parent: Znode): void;
  deleted(path: string, node: Znode, header: TxnHeader, parent: Znode): void;
  dataChanged(path: string, node: Znode, header: TxnHeader): void;
  aclChanged(path: string, node: Znode, header: TxnHeader, oldAcl: AclList): void;
  /** Before `dataChanged` or `aclChanged`, while `node` still has its old values. */
  replacing?(what: 'data' | 'acl', node: Znode, header: TxnHeader): void;
}

export class DataTree {
  listener: TreeListener | null = null;
  /** Live sessions and their timeouts in milliseconds. */
  readonly sessions = new SessionMap<number>();
  readonly quotas: Quotas = new Quotas(this);
  readonly digest = new RunningDigest();
  private readonly table: ZnodeTable;
  private readonly owned = new OwnedZnodes();
  private readonly walks: TreeWalk[] = [];
  private readonly nameWalks = new Set<NameWalk>();
  private readonly rowsNearSequenceEnd = new Set<number>();
  /** Creates come in runs under one parent. The view stays valid until a znode is removed. */
  private lastParent: Znode | null = null;
  private dataSize = 0;
  /** What UTF-8 adds to the lengths of all paths. The bulk loader takes only ASCII. */
  private extraPathBytes = 0;
  private zxid: Zxid = 0;
  private isApplying = false;

  /**
   * Creates ZooKeeper's initial tree, or with `isEmpty` an empty one for `TreeImage` to fill. The
   * hash key must be secret if clients choose the paths.
   */
  constructor(key: HashKey = DEFAULT_HASH_KEY, isEmpty = false) {
    this.table = new ZnodeTable(key);
    if (isEmpty) return;
    for (const path of SPECIAL_PATHS) {
      this.insert(initialRecord(path), this.get(parentOf(path)) ?? null);
    }
  }

  get lastZxid(): Zxid {
    return this.zxid;
  }

  /** Matches ZooKeeper's `znode_count`: the root counts twice, so a fresh tree has 5. */
  get nodeCount(): number {
    return this.table.size + 1;
  }

  get ephemeralsCount(): number {
    return this.owned.ephemeralsCount;
  }

  /** The sum of the lengths of paths and data, as ZooKeeper's `approximate_data_size`. */
  get approximateDataSize(): number {
    return this.dataSize;
  }

  /** The bytes of all data, and of all paths in UTF-8. */
  get encodedDataBytes(): number {
    return this.dataSize + this.extraPathBytes;
  }

  /**
   * Memory used by the znodes. The process needs about 25% more than this, plus about 60 MB. Very
   * long paths count too, because snapshots and transfers repeat what the table stores only once.
   */
  get memoryBytes(): number {
    return Math.max(this.table.memoryBytes, Math.floor(this.dataSize / 2));
  }

  /** Number of distinct ACLs in use, excluding the open ACL. */
  get aclListCount(): number {
    return this.table.acls.size;
  }

  get(path: string): Znode | undefined {
    const row = this.table.find(path);
    return row === NO_ROW ? undefined : new Znode(this.table, row, path);
  }

  /** Containers and TTL znodes, in order of creation. */
  *transientNodes(): IterableIterator<Znode> {
    for (const row of this.owned.transients) yield this.nodeAt(row);
  }

  /** The znodes that have used most of their sequence numbers, or all. */
  nearSequenceEnd(): Znode[] {
    return Array.from(this.rowsNearSequenceEnd, (row) => this.nodeAt(row));
  }

  /**
   * All znodes, in order of row (`startWalk` yields parents first). The tree may change during
   * the iteration; znodes created in the meantime may be skipped.
   */
  *all(firstRow = 0): IterableIterator<Znode> {
    const { rows } = this.table;
    for (let row = firstRow; row < rows.end; row += 1) if (rows.isUsed(row)) yield this.nodeAt(row);
  }

  /** Oldest first. */
  ephemeralsOf(session: SessionId): readonly string[] {
    return Array.from(this.owned.ephemeralsOf(session), (row) => this.table.pathOf(row));
  }

  /** Oldest first. The tree may change during the iteration. */
  *ephemeralNodesOf(session: SessionId): IterableIterator<Znode> {
    const rows = this.owned.ephemeralsOf(session);
    for (const row of rows) {
      // Stop if the session has closed: its rows are then freed, but they remain in `rows`.
      if (this.owned.ephemeralsOf(session) !== rows) return;
      yield this.nodeAt(row);
    }
  }

  ephemeralsCountOf(session: SessionId): number {
    return this.owned.ephemeralsOf(session).size;
  }

  /** A point-in-time walk over the child names of `node`. Close it if you stop early. */
  listChildren(node: Znode): NameWalk {
    return this.startNameWalk(new ChildRows(this.table, node.row), node.numChildren);
  }

  /** A point-in-time walk over the ephemeral paths of `session`. Close it if you stop early. */
  listEphemerals(session: SessionId): NameWalk {
    const owned = this.owned.ephemeralsOf(session);
    return this.startNameWalk(new EphemeralRows(this.table, owned), owned.size);
  }

  apply(header: TxnHeader, txn: Txn): TxnResult {
    const { zxid } = header;
    if (!(zxid > this.zxid))
      failInvariant('transactions are applied once, in order', { zxid, lastZxid: this.zxid });
    if (this.isApplying)
      failInvariant('a transaction is applied before the next', { zxid, lastZxid: this.zxid });
    this.isApplying = true;
    const result =
      txn.type === OpCode.multi ? this.applyMulti(header, txn) : this.applyOne(header, txn);
    this.zxid = zxid;
    this.isApplying = false;
    return result;
  }

  /**
   * Writes the current quorum configuration to the config znode. This is not a
   * transaction, and the digest excludes that znode. `version` is the zxid of the configuration.
   */
  setConfig(text: string, version: Zxid): void {
    const node = this.mustGet(CONFIG_PATH);
    this.beforeChange(node);
    this.replaceData(node, encodeUtf8(text));
    node.mzxid = version;
    node.version = -1;
  }

  /** For `Quotas`: sets a stats znode. Usage is tracked locally, so this is not a transaction. */
  replaceStats(node: Znode, data: Uint8Array): void {
    this.beforeChange(node);
    this.replaceData(node, data);
  }

  /** A point-in-time walk over the tree. Close it unless you read it to the end. */
  startWalk(): TreeWalk {
    invariant(!this.isApplying, 'a walk starts between transactions');
    const sessions = Array.from(this.sessions.entries(), ([id, timeoutMs]) => ({ id, timeoutMs }));
    const walk = new TreeWalk(this.table, this.zxid, sessions, (closed) => {
      this.walks.splice(this.walks.indexOf(closed), 1);
    });
    this.walks.push(walk);
    return walk;
  }

  /** For `TreeImage`: adds a znode with all its values. Returns null if the path exists. */
  insert(record: ZnodeRecord, parent: Znode | null): Znode | null {
    const { path, data } = record;
    const row = this.table.add(parent?.row ?? 0, record);
    if (row === NO_ROW) return null;
    const node = new Znode(this.table, row, path);
    for (const walk of this.walks) walk.created(row);
    this.dataSize += path.length + node.dataLength;
    this.extraPathBytes += extraUtf8Bytes(path);
    this.owned.add(row, record.ephemeralOwner);
    this.counted(row, record.cversion);
    for (const walk of this.nameWalks) walk.created(row);
    this.digest.contentChanged(node, data);
    return node;
  }

  startBulkLoad(onDuplicate: (path: string) => never): BulkLoader {
    const { table, digest, quotas } = this;
    const added = (row: number, size: number, owner: SessionId): void => {
      this.dataSize += size;
      this.owned.add(row, owner);
    };
    const counted = (row: number, cversion: number): void => this.counted(row, cversion);
    return new BulkLoader({ table, digest, quotas, added, counted, onDuplicate });
  }

  aclLists(ignoredPaths: readonly string[] = []): Iterable<AclList> {
    return this.table.acls.lists(ignoredPaths.flatMap((path) => [this.get(path)?.acl ?? []]));
  }

  containsAcl(acl: AclList): boolean {
    return this.table.acls.contains(acl);
  }

  /** The tree may change between the steps. */
  findLargestSubtree(): Generator<number, LargestSubtree> {
    return findLargestSubtree(this.table, this.memoryBytes);
  }

  /** Whether any znode's ACL contains this `user:hash`. */
  containsDigest(id: string): boolean {
    return this.table.acls.containsDigest(id);
  }

  /** Whether any znode's ACL contains a `digest` id of this user. */
  containsDigestUser(user: string): boolean {
    return this.table.acls.containsDigestUser(user);
  }

  /** Counts the znodes whose ACL contains this `user:hash`. Scans every ACL in use. */
  countDigestUses(id: string): number {
    return this.table.acls.countDigestUses(id);
  }

  /** For `FuzzyReplay`: applies one operation regardless of the tree's zxid. */
  applyOperation(header: TxnHeader, txn: SingleTxn): TxnResult {
    return this.applyOne(header, txn);
  }

  /** For `FuzzyReplay`: removes a znode and its descendants as if they had never existed. */
  dropSubtree(path: string): void {
    const node = this.get(path);
    if (node === undefined) return;
    // Not recursive: a tree can be deeper than the stack.
    const rows = [node.row];
    for (const row of rows) for (const child of this.nodeAt(row).children()) rows.push(child.row);
    for (const row of rows.reverse()) {
      this.remove(this.nodeAt(row));
      this.table.release(row);
    }
  }

  /** For `FuzzyReplay`: updates the parent's pzxid when `zxid` deletes a missing znode. */
  recordDeletion(path: string, zxid: Zxid): void {
    const parent = this.get(parentOf(path));
    if (parent !== undefined) this.childrenChanged(parent, zxid);
  }

  /** For replays that bypass `apply`: sets the last applied zxid. */
  advanceTo(zxid: Zxid): void {
    this.zxid = zxid;
  }

  /** For `TreeImage`: sets the zxid of the loaded image. */
  startAt(zxid: Zxid): void {
    invariant(this.zxid === 0, 'an image is completed only once', { zxid, lastZxid: this.zxid });
    this.zxid = zxid;
  }

  private applyMulti(header: TxnHeader, multi: MultiTxn): TxnResult {
    const failure = failedMultiResult(multi);
    if (failure !== null) return failure;
    const results = multi.txns.map((txn) => this.applyOne(header, txn));
    return { type: multi.type, err: 0, path: null, stat: null, results };
  }

  private applyOne(header: TxnHeader, txn: SingleTxn): TxnResult {
    switch (txn.type) {
      case OpCode.create:
      case OpCode.create2: {
        const owner = txn.ephemeral ? header.session : NO_SESSION;
        const node = this.createNode(header, txn, owner);
        return successResult(txn.type, txn.path, txn.type === OpCode.create ? null : statOf(node));
      }
      case OpCode.createContainer:
        return successResult(
          txn.type,
          txn.path,
          statOf(this.createNode(header, txn, CONTAINER_OWNER)),
        );
      case OpCode.createTtl: {
        const node = this.createNode(header, txn, ttlOwner(txn.ttlMs));
        return successResult(txn.type, txn.path, statOf(node));
      }
      case OpCode.delete:
      case OpCode.deleteContainer:
        this.deleteNode(header, this.mustGet(txn.path));
        return successResult(txn.type, null, null);
      case OpCode.setData:
        return successResult(txn.type, null, statOf(this.setData(header, txn)));
      case OpCode.reconfig:
        return {
          ...successResult(txn.type, null, statOf(this.setData(header, txn))),
          data: txn.data && Uint8Array.from(txn.data),
        };
      case OpCode.setAcl:
        return successResult(txn.type, null, statOf(this.setAcl(header, txn)));
      case OpCode.check:
        return successResult(txn.type, null, null);
      case OpCode.createSession:
        this.sessions.set(header.session, txn.timeoutMs);
        return successResult(txn.type, null, null);
      case OpCode.closeSession:
        this.closeSession(header, txn.paths);
        return successResult(txn.type, null, null);
      case OpCode.error:
        return errorResult(txn.err);
      default:
        return assertNever(txn, 'transaction');
    }
  }

  private createNode(
    header: TxnHeader,
    txn: { path: string; data: Data; acl: AclList; parentCversion: number },
    owner: SessionId,
  ): Znode {
    const parentPath = parentOf(txn.path);
    if (this.lastParent?.path !== parentPath) this.lastParent = this.mustGet(parentPath);
    const parent = this.lastParent;
    // ZooKeeper 3.3 logs do not record the parent's cversion.
    const cversion = txn.parentCversion === -1 ? (parent.cversion + 1) | 0 : txn.parentCversion;
    // Like ZooKeeper, skip the update if the 32-bit cversion has wrapped, so that digests match.
    if (cversion > parent.cversion) this.childrenChanged(parent, header.zxid, cversion);
    const { path } = txn;
    const node = this.insert(newRecord(header, txn, owner), parent);
    invariant(node !== null, 'a created znode does not exist yet', { path, zxid: header.zxid });
    this.quotas.created(node);
    this.listener?.created(node.path, node, header, parent);
    return node;
  }

  private deleteNode(
    header: TxnHeader,
    node: Znode,
    parent: Znode = this.mustGet(parentOf(node.path)),
    updateOwnerIndex = true,
  ): void {
    const { path } = node;
    invariant(node.numChildren === 0, 'a deleted znode has no children', { path });
    invariant(path !== '/', 'the root is not deleted', { zxid: header.zxid });
    this.childrenChanged(parent, header.zxid);
    this.beforeChange(node);
    this.remove(node, updateOwnerIndex);
    this.quotas.deleted(node);
    this.listener?.deleted(path, node, header, parent);
    this.table.release(node.row);
  }

  private childrenChanged(parent: Znode, pzxid: Zxid, cversion = parent.cversion): void {
    // Nothing to do if this transaction already updated the parent, by deleting another child.
    if (pzxid <= parent.pzxid && cversion === parent.cversion) return;
    this.beforeChange(parent);
    // Never lower pzxid: a fuzzy snapshot may already include a later create. Replaying that create
    // would not raise pzxid again, because the parent's cversion already counts it.
    parent.pzxid = Math.max(parent.pzxid, pzxid);
    parent.cversion = cversion;
    this.counted(parent.row, cversion);
    this.digest.statChanged(parent);
  }

  private counted(row: number, cversion: number): void {
    if (isNearSequenceEnd(cversion)) this.rowsNearSequenceEnd.add(row);
  }

  /** Unlinks a znode from the tree. Its values stay readable until its row is released. */
  private remove(node: Znode, updateOwnerIndex = true): void {
    for (const walk of this.nameWalks) walk.removing(node.row);
    this.lastParent = null;
    if (this.rowsNearSequenceEnd.size > 0) this.rowsNearSequenceEnd.delete(node.row);
    this.table.remove(node.row);
    this.dataSize -= node.path.length + node.dataLength;
    if (this.extraPathBytes > 0) this.extraPathBytes -= extraUtf8Bytes(node.path);
    this.digest.removed(node);
    if (updateOwnerIndex) this.owned.remove(node.row, node.ephemeralOwner);
  }

  private setData(header: TxnHeader, txn: { path: string; data: Data; version: number }): Znode {
    const node = this.mustGet(txn.path);
    this.listener?.replacing?.('data', node, header);
    this.beforeChange(node);
    const bytesBefore = node.dataLength;
    this.replaceData(node, txn.data);
    this.quotas.changed(node.path, node.dataLength - bytesBefore);
    node.version = txn.version;
    node.mzxid = header.zxid;
    node.mtime = header.timeMs;
    this.digest.contentChanged(node, txn.data);
    this.listener?.dataChanged(node.path, node, header);
    return node;
  }

  private setAcl(header: TxnHeader, txn: { path: string; acl: AclList; aversion: number }): Znode {
    const node = this.mustGet(txn.path);
    this.listener?.replacing?.('acl', node, header);
    this.beforeChange(node);
    const oldAcl = node.acl;
    this.table.setAcl(node.row, txn.acl);
    node.aversion = txn.aversion;
    this.digest.statChanged(node);
    this.listener?.aclChanged(node.path, node, header, oldAcl);
    return node;
  }

  /**
   * Deletes the listed paths, then any other ephemerals of the session (all of them if there is no
   * list). A listed path that no longer exists only updates the parent's pzxid, as in ZooKeeper,
   * whose leaders before 3.6 could list such a path.
   */
  private closeSession(header: TxnHeader, paths: readonly string[] | null): void {
    for (const path of paths ?? []) {
      const node = this.get(path);
      if (node !== undefined) {
        this.deleteNode(header, node);
        continue;
      }
      const parent = this.get(parentOf(path));
      if (parent !== undefined) this.childrenChanged(parent, header.zxid);
    }
    // Take all ephemerals at once and reuse the parent. There can be a hundred thousand, mostly
    // under one parent, and looking up and unregistering each one would be too slow.
    const owned = this.owned.takeEphemerals(header.session);
    let parent: Znode | null = null;
    for (const row of owned) {
      const parentRow = this.table.rows.get(row, Field.parent);
      if (parent?.row !== parentRow) parent = this.nodeAt(parentRow);
      const node = new Znode(this.table, row, childPath(parent.path, this.table.nameOf(row)));
      this.deleteNode(header, node, parent, false);
    }
    this.sessions.delete(header.session);
  }

  private replaceData(node: Znode, data: Data): void {
    this.dataSize += (data?.length ?? 0) - node.dataLength;
    node.data = data;
  }

  private startNameWalk(source: RowSource, count: number): NameWalk {
    const walk = new NameWalk(source, count, this.table.rows.end, (closed) => {
      this.nameWalks.delete(closed);
    });
    this.nameWalks.add(walk);
    return walk;
  }

  private mustGet(path: string): Znode {
    const node = this.get(path);
    if (node !== undefined) return node;
    return failInvariant('the target znode of a transaction exists', { path, zxid: this.zxid });
  }

  private nodeAt(row: number): Znode {
    return new Znode(this.table, row, null);
  }

  private beforeChange(node: Znode): void {
    for (const walk of this.walks) walk.beforeChange(node.row);
  }
}

/**
 * Returns the result of a failed multi, or null if it contains no error. A failed multi changes
 * nothing. A ZooKeeper leader leaves the operations that precede the failed one in the transaction,
 * and their result is error code 0. A Picket leader replaces each of them with an ErrorTxn.
 */
function failedMultiResult(multi: MultiTxn): TxnResult | null {
  if (!multi.txns.some((txn) => txn.type === OpCode.error)) return null;
  let hasFailed = false;
  let err: number = ErrorCode.ok;
  const results = multi.txns.map((txn) => {
    const isError = txn.type === OpCode.error;
    hasFailed ||= isError;
    const opError = isError ? txn.err : hasFailed ? ErrorCode.runtimeInconsistency : ErrorCode.ok;
    if (err === ErrorCode.ok) err = opError;
    return errorResult(opError);
  });
  return { type: multi.type, err, path: null, stat: null, results };
}
