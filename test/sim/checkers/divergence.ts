/**
 * A board halts for divergence exactly when its memory was corrupted, and rejoins only with a
 * snapshot from the leader. In the end all trees have equal digests, both incremental and
 * recomputed.
 */
import { treeDigest } from '../../../node/core/tree/digest/digest.ts';
import type { Input } from '../../../node/core/zab/inputs.ts';
import type { Output } from '../../../node/core/zab/outputs.ts';
import { Violation } from '../../../node/lab/checkers/violation.ts';
import { ExitCode } from '../../../node/runtime/exit-codes.ts';
import type { SimBoard } from '../world/sim-board.ts';
import type { Checker, Scene } from './checker.ts';

const RULE = 'divergence';

export class Divergence implements Checker {
  private readonly scene: Scene;
  /** Boards that have diverged and have not yet received a snapshot. */
  private readonly expelled = new Set<number>();

  constructor(scene: Scene) {
    this.scene = scene;
  }

  halted({ sid, halted }: SimBoard): void {
    if (halted?.exitCode === ExitCode.diverged) this.expelled.add(sid);
  }

  replaced({ sid }: SimBoard): void {
    this.expelled.delete(sid);
  }

  zabStepped({ sid }: SimBoard, _input: Input, outputs: readonly Output[]): void {
    if (!this.expelled.has(sid)) return;
    const serves = outputs.some((output) => output.type === 'role' && output.role !== 'looking');
    if (serves) throw new Violation(RULE, `board ${sid} has diverged and serves its own tree`);
  }

  finished(): void {
    const digests = new Map<number, bigint>();
    for (const { sid, halts, isCorrupted, peer } of this.scene.ensemble.boards) {
      const times = halts.filter(({ exitCode }) => exitCode === ExitCode.diverged).length;
      if (times !== (isCorrupted ? 1 : 0)) {
        const is = isCorrupted ? 'is' : 'is not';
        const text = `board ${sid} ${is} corrupted and halted ${times} times for divergence`;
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
    const each = [...digests].map(([sid, digest]) => `${sid}: ${digest.toString(16)}`).join(', ');
    throw new Violation(RULE, `trees differ: ${each}`);
  }
}
