/**
 * Stages a snapshot from the leader: applies the transactions committed during the transfer, writes
 * the tree to disk, and only then adopts it.
 */

import { configText } from '../config/config-text.ts';
import type { PeerConfig } from '../config/peer-config.ts';
import { invariant } from '../core/invariant.ts';
import type { DataTree } from '../core/tree/data-tree.ts';
import { FuzzyReplay } from '../core/tree/fuzzy-replay.ts';
import type { Output } from '../core/zab/outputs.ts';
import { decodeTxn } from '../jute/txns.ts';
import type { Store } from './store.ts';

export class LeaderSnapshot {
  private readonly config: PeerConfig;
  private readonly store: () => Store;
  private staged: { readonly token: number; readonly tree: DataTree } | null = null;

  constructor(config: PeerConfig, store: () => Store) {
    this.config = config;
    this.store = store;
  }

  install(
    output: Extract<Output, { readonly type: 'installSnapshot' }>,
    done: (error: Error | null) => void,
  ): void {
    const { token, replay } = output;
    const tree = output.image as DataTree;
    const fuzzyReplay = new FuzzyReplay(tree);
    for (const entry of replay) {
      const { header, txn } = decodeTxn(entry.txn);
      fuzzyReplay.apply(header, txn);
    }
    if (replay.length > 0) tree.quotas.rebuild();
    // Set the config znode from zoo.cfg. With dynamic reconfiguration, that could overwrite what a
    // transaction wrote, so runtime/member-list.ts updates the znode instead.
    if (this.config.mode === 'replicated' && !this.config.reconfigEnabled) {
      tree.setConfig(configText(this.config), this.config.configVersion);
    }
    this.staged = { token, tree };
    this.store().writeTree(tree, done);
  }

  adopt(token: number): DataTree {
    const { staged } = this;
    invariant(staged?.token === token, 'the adopted tree is the staged one', { token });
    this.staged = null;
    return staged.tree;
  }
}
