/**
 * A board halts for divergence exactly when its memory was corrupted, and rejoins only with a
 * snapshot from the leader. In the end all trees have equal digests, both incremental and
 * recomputed.
 */
import { treeDigest } from '../../../node/core/tree/digest/digest.ts';
import type { Input } from '../../../node/core/zab/inputs.ts';
import type { Output } from '../../../node/core/zab/outputs.ts';
import { ExitCode } from '../../../node/server/runtime/exit-codes.ts';
import { Violation } from '../../../node/tools/lab/checkers/violation.ts';
import type { SimBoard } from '../world/sim-board.ts';
import type { Checker, CheckerContext } from './checker.ts';

const RULE = 'divergence';

export class Divergence implements Checker {
  private readonly scene: CheckerContext;
  /** Boards that have diverged and have not yet received a snapshot. */
  private readonly divergedSids = new Set<number>();

  constructor(scene: CheckerContext) {
    this.scene = scene;
  }

  onHalt({ sid, lastHalt: halted }: SimBoard): void {
    if (halted?.exitCode === ExitCode.diverged) this.divergedSids.add(sid);
  }

  onTreeReplaced({ sid }: SimBoard): void {
    this.divergedSids.delete(sid);
  }

  onZabStep({ sid }: SimBoard, _input: Input, outputs: readonly Output[]): void {
    if (!this.divergedSids.has(sid)) return;
    const isServing = outputs.some((output) => output.type === 'role' && output.role !== 'looking');
    if (isServing) throw new Violation(RULE, `board ${sid} has diverged and serves its own tree`);
  }

  finish(): void {
    const digests = new Map<number, bigint>();
    for (const { sid, halts, isCorrupted, peer } of this.scene.ensemble.boards) {
      const haltCount = halts.filter(({ exitCode }) => exitCode === ExitCode.diverged).length;
      if (haltCount !== (isCorrupted ? 1 : 0)) {
        const verb = isCorrupted ? 'is' : 'is not';
        const text = `board ${sid} ${verb} corrupted and halted ${haltCount} times for divergence`;
        throw new Violation(RULE, text);
      }
      if (peer === null) continue;
      const digest = treeDigest(peer.replica.tree);
      if (digest !== BigInt(`0x${peer.replica.tree.digest.text}`)) {
        throw new Violation(RULE, `board ${sid} has a digest that does not match its tree`);
      }
      digests.set(sid, digest);
    }
    if (new Set(digests.values()).size < 2) return;
    const digestsText = [...digests]
      .map(([sid, digest]) => `${sid}: ${digest.toString(16)}`)
      .join(', ');
    throw new Violation(RULE, `trees differ: ${digestsText}`);
  }
}
