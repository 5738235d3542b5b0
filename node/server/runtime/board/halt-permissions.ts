/**
 * The leader's record of which boards may halt for a non-urgent fault. A permission is tied to the
 * quorum connection (`link`) on which it was requested, and therefore to one epoch.
 */
import type { BoardReport } from '../../../core/boards/board-report.ts';
import { canHaltSafely } from '../../../core/boards/spare.ts';
import type { QuorumVerifier } from '../../../core/zab/quorum-verifier.ts';

export class HaltPermissions {
  private readonly verifier: QuorumVerifier;
  private readonly linkBySid = new Map<number, number>();

  constructor(verifier: QuorumVerifier) {
    this.verifier = verifier;
  }

  /** The boards that may halt. They already count as offline. */
  get sids(): readonly number[] {
    return [...this.linkBySid.keys()];
  }

  has(sid: number): boolean {
    return this.linkBySid.has(sid);
  }

  clear(): void {
    this.linkBySid.clear();
  }

  /** `onlineVoters` holds the synchronized voters, except those already permitted to halt. */
  handleRequest(
    sid: number,
    link: number,
    { asksToGo: requestsHalt, voting }: Pick<BoardReport, 'asksToGo' | 'voting'>,
    onlineVoters: ReadonlySet<number>,
  ): void {
    if (this.linkBySid.get(sid) === link && requestsHalt) return;
    this.linkBySid.delete(sid);
    if (requestsHalt && canHaltSafely(this.verifier, onlineVoters, sid, voting?.isEligible))
      this.linkBySid.set(sid, link);
  }
}
