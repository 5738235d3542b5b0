/**
 * The replicated tree: znodes, sessions and who owns which ephemeral. It takes committed
 * transactions and yields their results, the znodes themselves, and walks over them for lists and
 * snapshots. `apply` is the one way in which it changes, for recovery, synchronisation and
 * broadcast alike.
 *
 * Must never be given a transaction that is not committed, nor one twice or out of zxid order. A
 * transaction states results, so nothing is decided here: if it does not fit, this peer has
 * diverged from the ensemble, which is an invariant failure and never repaired.
 */
import { assertNever, invariant } from '../invariant.ts';
import { ErrorCode } from '../request/error-code.ts';
import { OpCode } from '../request/op-code.ts';
import { NO_SESSION, type SessionId, SessionMap } from '../session-id.ts';
import type { Zxid } from '../zxid.ts';
import type { AclList } from './acl/acl.ts';
import { RunningDigest } from './digest/running-digest.ts';
import { ChildRows, NameWalk, OwnedRows, type RowSource } from './name-walk.ts';
import { OwnedZnodes } from './owned-znodes.ts';
import { CONTAINER_OWNER, ttlOwner } from './owner.ts';
import { childPath, parentOf } from './path.ts';
import { Quotas } from './quota.ts';
import { CONFIG_PATH, freshRecord, SPECIAL_PATHS } from './special-znodes.ts';
import { type HashKey, PUBLIC_KEY } from './table/path-hash.ts';
import { newRecord, statOf, Znode, type ZnodeRecord } from './table/znode.ts';
import { Field, NO_ROW } from './table/znode-rows.ts';
import { ZnodeTable } from './table/znode-table.ts';
import { TreeWalk } from './tree-walk.ts';
import type { Data, MultiTxn, SingleTxn, Txn, TxnHeader } from './txn.ts';
import { done, failed, type TxnResult } from './txn-result.ts';
import { encodeUtf8 } from './utf8.ts';

/**
 * Hears each change right after it is in the tree, in the order of the transactions and of the
 * operations in them. It must not apply transactions itself.
 */
export interface TreeListener {
  created(path: string, node: Znode, header: TxnHeader, parent: Znode): void;
  /** `node` is what was deleted. */
  deleted(path: string, node: Znode, header: TxnHeader, parent: Znode): void;
  dataChanged(path: string, node: Znode, header: TxnHeader): void;
  aclChanged(path: string, node: Znode, header: TxnHeader): void;
  /** Before `dataChanged` or `aclChanged`, while `node` still has its old values. */
  replacing?(what: 'data' | 'acl', node: Znode, header: TxnHeader): void;
}

export class DataTree {
  listener: TreeListener | null = null;
  /** Live sessions with their timeouts, milliseconds. */
  readonly sessions = new SessionMap<number>();
  readonly quotas: Quotas = new Quotas(this);
  readonly digest = new RunningDigest();
  private readonly table: ZnodeTable;
  private readonly owned = new OwnedZnodes();
  private readonly walks: TreeWalk[] = [];
  private readonly nameWalks = new Set<NameWalk>();
  private dataSize = 0;
  private zxid: Zxid = 0;
  private isApplying = false;

  /**
   * A tree as ZooKeeper starts with it; with `isBare` an empty one, for `TreeImage` to fill. The
   * key has to be a secret where clients choose the paths.
   */
  constructor(key: HashKey = PUBLIC_KEY, isBare = false) {
    this.table = new ZnodeTable(key);
    if (isBare) return;
    for (const path of SPECIAL_PATHS) {
      this.insert(freshRecord(path), this.get(parentOf(path)) ?? null);
    }
  }

  /** The zxid of the last transaction applied. */
  get lastZxid(): Zxid {
    return this.zxid;
  }

  /** As ZooKeeper counts (`znode_count`): the root is counted twice, a fresh tree has 5. */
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

  /** The memory of the znodes; a peer's process takes a quarter more than that, and some 60 MB. */
  get memoryBytes(): number {
    return this.table.memoryBytes;
  }

  /** Distinct access control lists in use, without the open one. */
  get aclListCount(): number {
    return this.table.acls.size;
  }

  get(path: string): Znode | undefined {
    const row = this.table.find(path);
    return row === NO_ROW ? undefined : new Znode(this.table, row, path);
  }

  /** Containers and TTL znodes, in order of creation. */
  *transientNodes(): IterableIterator<Znode> {
    for (const row of this.owned.transients) yield this.at(row);
  }

  /**
   * All znodes, in arbitrary order (`startWalk` yields parents first). The tree may change
   * meanwhile; a znode that is created then may be left out.
   */
  *all(): IterableIterator<Znode> {
    const { rows } = this.table;
    for (let row = 0; row < rows.end; row += 1) if (rows.isUsed(row)) yield this.at(row);
  }

  /** The paths of the ephemerals of `session`, oldest first. */
  ephemeralsOf(session: SessionId): readonly string[] {
    return Array.from(this.owned.ephemeralsOf(session), (row) => this.table.pathOf(row));
  }

  /** How many ephemerals `session` has. */
  ephemeralsCountOf(session: SessionId): number {
    return this.owned.ephemeralsOf(session).size;
  }

  /** The names of the children of `node` as they are now. Close it unless it is read to its end. */
  listChildren(node: Znode): NameWalk {
    return this.startNames(new ChildRows(this.table, node.row), node.numChildren);
  }

  /** The paths of the ephemerals of `session` as they are now; to be closed likewise. */
  listEphemerals(session: SessionId): NameWalk {
    const owned = this.owned.ephemeralsOf(session);
    return this.startNames(new OwnedRows(this.table, owned), owned.size);
  }

  /** Applies one committed transaction. */
  apply(header: TxnHeader, txn: Txn): TxnResult {
    const facts = { zxid: header.zxid, lastZxid: this.zxid };
    invariant(header.zxid > this.zxid, 'transactions are applied once, in order', facts);
    invariant(!this.isApplying, 'a transaction is applied before the next', facts);
    this.isApplying = true;
    const result =
      txn.type === OpCode.multi ? this.applyMulti(header, txn) : this.applyOne(header, txn);
    this.zxid = header.zxid;
    this.isApplying = false;
    return result;
  }

  /**
   * Writes the quorum configuration that this peer started with into the config znode. No
   * transaction does so, and the digest leaves that znode out. `version` is the zxid of the
   * configuration.
   */
  setConfig(text: string, version: Zxid): void {
    const node = this.mustGet(CONFIG_PATH);
    this.beforeChange(node);
    this.replaceData(node, encodeUtf8(text));
    node.mzxid = version;
    node.version = -1;
  }

  /** For `Quotas`: each peer counts for itself, so this is no transaction. */
  replaceStats(node: Znode, data: Uint8Array): void {
    this.beforeChange(node);
    this.replaceData(node, data);
  }

  /** An exact walk over the tree as it is now. Close it unless it is read to its end. */
  startWalk(): TreeWalk {
    invariant(!this.isApplying, 'a walk starts between transactions');
    const sessions = Array.from(this.sessions.entries(), ([id, timeoutMs]) => ({ id, timeoutMs }));
    const walk = new TreeWalk(this.table, this.zxid, sessions, (closed) => {
      this.walks.splice(this.walks.indexOf(closed), 1);
    });
    this.walks.push(walk);
    return walk;
  }

  /** For `TreeImage`: adds a znode with all its values; null when the path is taken. */
  insert(record: ZnodeRecord, parent: Znode | null): Znode | null {
    const { path, data } = record;
    const row = this.table.add(parent?.row ?? 0, record);
    if (row === NO_ROW) return null;
    const node = new Znode(this.table, row, path);
    for (const walk of this.walks) walk.created(row);
    this.dataSize += path.length + node.dataLength;
    this.owned.add(row, record.ephemeralOwner);
    for (const walk of this.nameWalks) walk.created(row);
    this.digest.contentChanged(node, data);
    return node;
  }

  /** The distinct access control lists of the znodes. */
  aclLists(): Iterable<AclList> {
    return this.table.acls.lists();
  }

  /** Whether the ACL of some znode names this `user:hash`. */
  namesDigest(id: string): boolean {
    return this.table.acls.namesDigest(id);
  }

  /** The number of such znodes. Reads every ACL in use. */
  usesOfDigest(id: string): number {
    return this.table.acls.usesOfDigest(id);
  }

  /** For `FuzzyReplay`: one operation, whatever the tree's zxid is. */
  applyPart(header: TxnHeader, txn: SingleTxn): TxnResult {
    return this.applyOne(header, txn);
  }

  /** For `FuzzyReplay`: removes a znode and what is below it, as if they had never been. */
  dropSubtree(path: string): void {
    const node = this.get(path);
    if (node === undefined) return;
    for (const child of [...node.children()]) this.dropSubtree(child.path);
    this.remove(node);
    this.table.release(node.row);
  }

  /** For `FuzzyReplay`: a child that is gone already was deleted by `zxid`. */
  noteDeletion(path: string, zxid: Zxid): void {
    const parent = this.get(parentOf(path));
    if (parent !== undefined) this.childrenChanged(parent, zxid);
  }

  /** For `FuzzyReplay`: the tree now stands at `zxid`. */
  advanceTo(zxid: Zxid): void {
    this.zxid = zxid;
  }

  /** For `TreeImage`: the values are those at `zxid`. */
  startAt(zxid: Zxid): void {
    invariant(this.zxid === 0, 'an image is complete once', { zxid, lastZxid: this.zxid });
    this.zxid = zxid;
  }

  private applyMulti(header: TxnHeader, multi: MultiTxn): TxnResult {
    const failure = applyFailedMulti(multi);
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
        return done(txn.type, txn.path, txn.type === OpCode.create ? null : statOf(node));
      }
      case OpCode.createContainer:
        return done(txn.type, txn.path, statOf(this.createNode(header, txn, CONTAINER_OWNER)));
      case OpCode.createTtl: {
        const node = this.createNode(header, txn, ttlOwner(txn.ttlMs));
        return done(txn.type, txn.path, statOf(node));
      }
      case OpCode.delete:
      case OpCode.deleteContainer:
        this.deleteNode(header, this.mustGet(txn.path));
        return done(txn.type, null, null);
      case OpCode.setData:
      case OpCode.reconfig:
        return done(txn.type, null, statOf(this.setData(header, txn)));
      case OpCode.setAcl:
        return done(txn.type, null, statOf(this.setAcl(header, txn)));
      case OpCode.check:
        return done(txn.type, null, null);
      case OpCode.createSession:
        this.sessions.set(header.session, txn.timeoutMs);
        return done(txn.type, null, null);
      case OpCode.closeSession:
        this.closeSession(header, txn.paths);
        return done(txn.type, null, null);
      case OpCode.error:
        return failed(txn.err);
      default:
        return assertNever(txn, 'transaction');
    }
  }

  private createNode(
    header: TxnHeader,
    txn: { path: string; data: Data; acl: AclList; parentCversion: number },
    owner: SessionId,
  ): Znode {
    const parent = this.mustGet(parentOf(txn.path));
    // A log of ZooKeeper 3.3 does not hold the parent's cversion.
    const cversion = txn.parentCversion === -1 ? (parent.cversion + 1) | 0 : txn.parentCversion;
    // ZooKeeper's rule, also where the 32-bit counter has wrapped: digests must stay equal.
    if (cversion > parent.cversion) this.childrenChanged(parent, header.zxid, cversion);
    const { path } = txn;
    const node = this.insert(newRecord(header, txn, owner), parent);
    invariant(node !== null, 'a created znode is new', { path, zxid: header.zxid });
    this.quotas.created(node);
    this.listener?.created(node.path, node, header, parent);
    return node;
  }

  private deleteNode(
    header: TxnHeader,
    node: Znode,
    parent: Znode = this.mustGet(parentOf(node.path)),
    isOwned = true,
  ): void {
    const { path } = node;
    invariant(node.numChildren === 0, 'a deleted znode has no children', { path });
    invariant(path !== '/', 'the root is not deleted', { zxid: header.zxid });
    this.childrenChanged(parent, header.zxid);
    this.beforeChange(node);
    this.remove(node, isOwned);
    this.quotas.deleted(node);
    this.listener?.deleted(path, node, header, parent);
    this.table.release(node.row);
  }

  private childrenChanged(parent: Znode, pzxid: Zxid, cversion = parent.cversion): void {
    // The same transaction has deleted another child, and has changed the parent already.
    if (pzxid <= parent.pzxid && cversion === parent.cversion) return;
    this.beforeChange(parent);
    // A pzxid that is later comes from a fuzzy snapshot, and must stay: the later transaction is
    // replayed, too, but a create that the cversion counts already does not set the pzxid again.
    parent.pzxid = Math.max(parent.pzxid, pzxid);
    parent.cversion = cversion;
    this.digest.statChanged(parent);
  }

  /** Takes a znode out of the tree; its values can be read until its row is released. */
  private remove(node: Znode, isOwned = true): void {
    for (const walk of this.nameWalks) walk.removing(node.row);
    this.table.remove(node.row);
    this.dataSize -= node.path.length + node.dataLength;
    this.digest.removed(node);
    if (isOwned) this.owned.remove(node.row, node.ephemeralOwner);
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
    this.table.setAcl(node.row, txn.acl);
    node.aversion = txn.aversion;
    this.digest.statChanged(node);
    this.listener?.aclChanged(node.path, node, header);
    return node;
  }

  /**
   * Deletes what the transaction lists, then whatever else the session owns (all of it where the
   * transaction has no list). A listed path that is gone changes the parent's pzxid and nothing
   * else, as in ZooKeeper, whose leaders before 3.6 could list such a path.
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
    // There may be a hundred thousand, most of them with the same parent: looking up and disowning
    // each by itself would take too long.
    const owned = this.owned.takeEphemerals(header.session);
    let parent: Znode | null = null;
    for (const row of owned) {
      const parentRow = this.table.rows.get(row, Field.parent);
      if (parent?.row !== parentRow) parent = this.at(parentRow);
      const node = new Znode(this.table, row, childPath(parent.path, this.table.nameOf(row)));
      this.deleteNode(header, node, parent, false);
    }
    this.sessions.delete(header.session);
  }

  private replaceData(node: Znode, data: Data): void {
    this.dataSize += (data?.length ?? 0) - node.dataLength;
    node.data = data;
  }

  private startNames(source: RowSource, count: number): NameWalk {
    const walk = new NameWalk(source, count, this.table.rows.end, (closed) => {
      this.nameWalks.delete(closed);
    });
    this.nameWalks.add(walk);
    return walk;
  }

  private mustGet(path: string): Znode {
    const node = this.get(path);
    invariant(node !== undefined, 'a transaction finds its znode', { path, zxid: this.zxid });
    return node;
  }

  private at(row: number): Znode {
    return new Znode(this.table, row, null);
  }

  private beforeChange(node: Znode): void {
    for (const walk of this.walks) walk.beforeChange(node.row);
  }
}

/**
 * The result of a multi in which an operation failed, null for one that holds no error. Such a
 * multi changes nothing. An Apache leader leaves the operations before the failed one in the
 * transaction as they were (their error is then 0); a Picket leader puts an ErrorTxn in place of
 * each.
 */
function applyFailedMulti(multi: MultiTxn): TxnResult | null {
  if (!multi.txns.some((txn) => txn.type === OpCode.error)) return null;
  let hasFailed = false;
  let err: number = ErrorCode.ok;
  const results = multi.txns.map((txn) => {
    const isError = txn.type === OpCode.error;
    hasFailed ||= isError;
    const own = isError ? txn.err : hasFailed ? ErrorCode.runtimeInconsistency : ErrorCode.ok;
    if (err === ErrorCode.ok) err = own;
    return failed(own);
  });
  return { type: multi.type, err, path: null, stat: null, results };
}
