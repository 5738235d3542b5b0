/**
 * The leader's record of which boards may halt for a non-urgent fault. A permission is tied to the
 * quorum connection (`link`) on which it was requested, and therefore to one epoch.
 */
import { canHaltSafely } from '../../core/boards/spare.ts';
import type { QuorumVerifier } from '../../core/zab/quorum-verifier.ts';

export class HaltPermissions {
  private readonly verifier: QuorumVerifier;
  private readonly links = new Map<number, number>();

  constructor(verifier: QuorumVerifier) {
    this.verifier = verifier;
  }

  /** The boards that may halt. They already count as offline. */
  get sids(): readonly number[] {
    return [...this.links.keys()];
  }

  has(sid: number): boolean {
    return this.links.has(sid);
  }

  clear(): void {
    this.links.clear();
  }

  /** `onlineVoters` holds the synchronized voters, except those already permitted to halt. */
  handleRequest(
    sid: number,
    link: number,
    requestsHalt: boolean,
    onlineVoters: ReadonlySet<number>,
  ): void {
    if (this.links.get(sid) === link && requestsHalt) return;
    this.links.delete(sid);
    if (requestsHalt && canHaltSafely(this.verifier, onlineVoters, sid)) this.links.set(sid, link);
  }
}
