/**
 * The `replica` module holds this server's tree and its persistent state (`store.ts`). This file is
 * the state machine that Zab replicates: the tree and its watches. `apply` returns a transaction's
 * result for the session, fires watches and notifies the `ChangeListener`.
 *
 * A transaction that may still be truncated must never be applied. The tree changes only through
 * `apply`, or through `replace` with a leader's snapshot.
 */

import { decodeTxn } from '../../common/jute/txns.ts';
import { MetricsRegistry } from '../../common/metrics/metrics.ts';
import { LIMITS } from '../../core/limits.ts';
import { isAccessPath } from '../../core/tree/access-znodes.ts';
import type { AclList } from '../../core/tree/acl/acl.ts';
import type { DataTree, TreeListener } from '../../core/tree/data-tree.ts';
import { DigestLog } from '../../core/tree/digest/digest-log.ts';
import type { Znode } from '../../core/tree/table/znode.ts';
import type { Txn, TxnHeader } from '../../core/tree/txn.ts';
import type { TxnResult } from '../../core/tree/txn-result.ts';
import type { WatchLimits } from '../../core/tree/watches/watch-budget.ts';
import { WatchEventType, WatchTable } from '../../core/tree/watches/watches.ts';
import type { HistoryEntry } from '../../core/zab/history.ts';
import { setCurrentPayload } from '../log/journal/payload-crc.ts';

export type ChangeKind = 'created' | 'changed' | 'deleted' | 'acl';

/** Called for every committed data or ACL change, on every server, in zxid order. */
export type ChangeListener = (
  kind: ChangeKind,
  node: Znode,
  header: TxnHeader,
  oldAcl?: AclList,
) => void;

/** Called for every committed change while the znode still has its old values. */
export interface ChangeRecorder {
  record(kind: 'created' | 'data' | 'acl' | 'deleted', node: Znode, header: TxnHeader): void;
  /** A snapshot replaced the tree, so the changes that led to the new tree are unknown. */
  clear(): void;
}

export interface AppliedTxn {
  readonly header: TxnHeader;
  readonly txn: Txn;
  readonly result: TxnResult;
}

export class Replica implements TreeListener {
  readonly metrics: MetricsRegistry;
  readonly digests = new DigestLog();
  readonly recorders: ChangeRecorder[] = [];
  /** Called after a transaction or a snapshot that may have changed who is admitted. */
  onAccessChange: (() => void) | null = null;
  private hasAccessChanged = false;
  private dataTree: DataTree;
  private watchTable: WatchTable;
  private readonly onChange: ChangeListener | null;
  private readonly watchLimits: WatchLimits;

  constructor(
    tree: DataTree,
    onChange: ChangeListener | null,
    metrics = new MetricsRegistry(),
    watchLimits: WatchLimits = LIMITS,
  ) {
    this.metrics = metrics;
    this.watchLimits = watchLimits;
    this.watchTable = this.newWatchTable();
    this.dataTree = tree;
    this.dataTree.listener = this;
    this.onChange = onChange;
    this.digests.record(tree.lastZxid, tree.digest);
  }

  get tree(): DataTree {
    return this.dataTree;
  }

  get watches(): WatchTable {
    return this.watchTable;
  }

  apply(entry: HistoryEntry): AppliedTxn {
    const { header, txn } = decodeTxn(entry.txn);
    setCurrentPayload(entry.txn);
    const result = this.dataTree.apply(header, txn);
    setCurrentPayload(null);
    this.digests.record(header.zxid, this.dataTree.digest);
    if (this.hasAccessChanged) this.onAccessChange?.();
    this.hasAccessChanged = false;
    return { header, txn, result };
  }

  /** Replaces the tree with a leader's snapshot. No client is being served, so no watch is lost. */
  replace(tree: DataTree): void {
    this.dataTree.listener = null;
    this.dataTree = tree;
    this.dataTree.listener = this;
    this.watchTable = this.newWatchTable();
    for (const recorder of this.recorders) recorder.clear();
    this.digests.clear();
    this.digests.record(tree.lastZxid, tree.digest);
    this.onAccessChange?.();
  }

  created(path: string, node: Znode, header: TxnHeader, parent: Znode): void {
    this.metrics.recordWrite(path, node.dataLength);
    this.hasAccessChanged ||= isAccessPath(path);
    this.watchTable.created(path, node, header, parent);
    for (const recorder of this.recorders) recorder.record('created', node, header);
    this.onChange?.('created', node, header);
  }

  deleted(path: string, node: Znode, header: TxnHeader, parent: Znode): void {
    this.metrics.recordWrite(path, 0);
    this.hasAccessChanged ||= isAccessPath(path);
    this.watchTable.deleted(path, node, header, parent);
    for (const recorder of this.recorders) recorder.record('deleted', node, header);
    this.onChange?.('deleted', node, header);
  }

  dataChanged(path: string, node: Znode, header: TxnHeader): void {
    this.metrics.recordWrite(path, node.dataLength);
    this.hasAccessChanged ||= isAccessPath(path);
    this.watchTable.dataChanged(path, node, header);
    this.onChange?.('changed', node, header);
  }

  replacing(kind: 'data' | 'acl', node: Znode, header: TxnHeader): void {
    for (const recorder of this.recorders) recorder.record(kind, node, header);
  }

  aclChanged(_path: string, node: Znode, header: TxnHeader, oldAcl: AclList): void {
    this.watchTable.aclChanged();
    this.onChange?.('acl', node, header, oldAcl);
  }

  private newWatchTable(): WatchTable {
    const { summaries } = this.metrics;
    const summaryByType = {
      [WatchEventType.created]: summaries.node_created_watch_count,
      [WatchEventType.deleted]: summaries.node_deleted_watch_count,
      [WatchEventType.dataChanged]: summaries.node_changed_watch_count,
      [WatchEventType.childrenChanged]: summaries.node_children_watch_count,
    };
    const onFired = (type: WatchEventType, watchers: number) =>
      summaryByType[type].record(watchers);
    return new WatchTable(onFired, this.watchLimits);
  }
}
