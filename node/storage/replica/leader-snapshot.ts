/**
 * Stages a snapshot from the leader: applies the transactions committed during the transfer, writes
 * the tree to disk, and only then adopts it. The copy ends with the link that it came from.
 */

import { configText } from '../../common/config/config-text.ts';
import type { PeerConfig } from '../../common/config/peer-config.ts';
import { decodeTxn } from '../../common/jute/txns.ts';
import type { Cancel } from '../../core/clock.ts';
import { invariant } from '../../core/invariant.ts';
import type { DataTree } from '../../core/tree/data-tree.ts';
import { FuzzyReplay } from '../../core/tree/fuzzy-replay.ts';
import type { Input } from '../../core/zab/inputs.ts';
import type { Output } from '../../core/zab/outputs.ts';
import { GarbageLimit } from './garbage-limit.ts';
import type { Store } from './store.ts';

/** The objects that hold a transaction until it is in the journal. */
const TXN_OVERHEAD_BYTES = 256;
/** Receiving the tree, storing it, and logging the writes that waited for it. */
const COPY_STEPS = new Set<Input['type']>(['linkActive', 'snapshotProgress', 'durable']);

export class LeaderSnapshot {
  /** Memory of the transactions that the core holds until the staged tree is on disk. */
  heldBytes = 0;
  private link: number | null = null;
  private readonly garbage: GarbageLimit;
  private readonly config: PeerConfig;
  private readonly store: () => Store;
  private staged: {
    readonly token: number;
    readonly tree: DataTree;
    readonly cancel: Cancel;
  } | null = null;

  constructor(config: PeerConfig, store: () => Store) {
    this.config = config;
    this.store = store;
    this.garbage = new GarbageLimit(config.memoryBytes);
  }

  /** Call for each input of a core that is not serving. */
  onInput(input: Input): void {
    if (input.type === 'linkDown') this.onLinkClosed(input.link);
    if (COPY_STEPS.has(input.type)) this.garbage.enforce();
    if (input.type !== 'message') return;
    const { link, message } = input;
    if (message.type === 'snap') this.link = link;
    if (this.staged === null || (message.type !== 'proposal' && message.type !== 'inform')) return;
    const batch = message.type === 'proposal' ? message.batch : undefined;
    for (const { txn } of batch ?? [message]) this.heldBytes += txn.length + TXN_OVERHEAD_BYTES;
  }

  onLinkClosed(link: number): void {
    if (link === this.link) this.release();
  }

  install(
    output: Extract<Output, { readonly type: 'installSnapshot' }>,
    onProgress: (share: number) => void,
    done: (error: Error | null) => void,
  ): void {
    this.release();
    const { token, replay } = output;
    const tree = output.image as DataTree;
    const fuzzyReplay = new FuzzyReplay(tree);
    for (const entry of replay) {
      const { header, txn } = decodeTxn(entry.txn);
      fuzzyReplay.apply(header, txn);
    }
    if (replay.length > 0) tree.quotas.rebuild();
    // Set the config znode from zoo.cfg. With dynamic reconfiguration, that could overwrite what a
    // transaction wrote, so server/runtime/member-list.ts updates the znode instead.
    if (this.config.mode === 'replicated' && !this.config.reconfigEnabled) {
      tree.setConfig(configText(this.config), this.config.configVersion);
    }
    this.staged = { token, tree, cancel: this.store().writeCopy(tree, onProgress, done) };
  }

  adopt(token: number): DataTree {
    const { staged } = this;
    invariant(staged?.token === token, 'the adopted tree is the staged one', { token });
    this.release();
    return staged.tree;
  }

  private release(): void {
    this.staged?.cancel();
    this.staged = null;
    this.heldBytes = 0;
  }
}
