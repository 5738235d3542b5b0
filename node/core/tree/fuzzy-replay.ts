/**
 * Brings a fuzzy snapshot to an exact zxid. A ZooKeeper leader keeps applying transactions while it
 * serializes its tree, so the snapshot may contain effects of transactions that it sends
 * afterwards. This class replays, in order, every transaction since the snapshot started. A znode
 * that is too new is reset to the state in the transaction, and the later transactions bring it up
 * to date again.
 *
 * Only for incoming snapshots. A serving tree applies each transaction once (DataTree.apply).
 */
import { OpCode } from '../request/op-code.ts';
import type { DataTree } from './data-tree.ts';
import { parentOf } from './path.ts';
import type { SingleTxn, Txn, TxnHeader } from './txn.ts';

export class FuzzyReplay {
  private readonly tree: DataTree;

  constructor(tree: DataTree) {
    this.tree = tree;
  }

  /** Transactions must arrive in order. Those up to the tree's zxid are skipped. */
  apply(header: TxnHeader, txn: Txn): void {
    if (header.zxid <= this.tree.lastZxid) return;
    if (txn.type === OpCode.multi) {
      const hasFailed = txn.txns.some((op) => op.type === OpCode.error);
      if (!hasFailed) for (const op of txn.txns) this.applyOne(header, op);
    } else this.applyOne(header, txn);
    this.tree.advanceTo(header.zxid);
  }

  private applyOne(header: TxnHeader, txn: SingleTxn): void {
    switch (txn.type) {
      case OpCode.create:
      case OpCode.create2:
      case OpCode.createContainer:
      case OpCode.createTtl: {
        // Skip the create if the parent is missing: later transactions delete both znodes anyway.
        if (this.tree.get(parentOf(txn.path)) === undefined) return;
        this.tree.dropSubtree(txn.path);
        break;
      }
      case OpCode.delete:
      case OpCode.deleteContainer: {
        const node = this.tree.get(txn.path);
        if (node === undefined) {
          this.tree.recordDeletion(txn.path, header.zxid);
          return;
        }
        this.dropChildren(txn.path);
        break;
      }
      case OpCode.closeSession:
        // The snapshot may hold a newer znode with children at an ephemeral's path. Drop the
        // children, so that the znode can be deleted.
        for (const path of txn.paths ?? []) this.dropChildren(path);
        break;
      case OpCode.setData:
      case OpCode.reconfig:
      case OpCode.setAcl:
        if (this.tree.get(txn.path) === undefined) return;
        break;
      default:
        break;
    }
    this.tree.applyOperation(header, txn);
  }

  private dropChildren(path: string): void {
    for (const child of [...(this.tree.get(path)?.children() ?? [])]) {
      this.tree.dropSubtree(child.path);
    }
  }
}
