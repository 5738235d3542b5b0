/**
 * Whether this peer stands in elections. It only votes for others while its tree is suspect, while
 * its journal hangs, while its board is degraded, while it is a new voter, and for a while after it
 * has handed leadership over. Where a quorum refuses to lead, the last three do not count.
 */
import type { ZabContext } from '../context.ts';
import { Refusals } from './refusals.ts';
import type { Notification } from './vote.ts';

export class Candidacy {
  private readonly ctx: ZabContext;
  private readonly lost: ReadonlySet<number>;
  private refusesUntilMs = 0;
  private isBoardDegraded = false;
  /** Nobody else can lead: the state of the board does not count until there is a leader. */
  private isNeeded = false;
  private refusals: Refusals;
  /** The present election was begun without a vote for this peer itself. */
  isRefusing = false;

  constructor(ctx: ZabContext, lost: ReadonlySet<number>) {
    this.ctx = ctx;
    this.lost = lost;
    this.refusals = new Refusals(ctx.config);
  }

  /** An election begins. */
  begin(): void {
    this.isRefusing = !this.mayLead;
    this.refusals = new Refusals(this.ctx.config);
  }

  /** This peer has handed leadership over and does not stand again before `untilMs`. */
  refuse(untilMs: number): void {
    this.refusesUntilMs = untilMs;
  }

  set boardDegraded(isDegraded: boolean) {
    this.isBoardDegraded = isDegraded;
  }

  /** Those that would lead cannot, so this peer stands again, whatever made it refuse. */
  needed(): void {
    this.refusesUntilMs = 0;
    this.isNeeded = true;
  }

  /** There is a leader. */
  settled(): void {
    this.isNeeded = false;
  }

  /** This peer does not stand in the present election, but could by now. */
  get isWanted(): boolean {
    return this.isRefusing && this.mayLead;
  }

  /**
   * When `isWanted` becomes true by time alone; a hanging journal wakes this peer by its answer.
   */
  get dueMs(): number {
    const isWaiting = this.isRefusing && this.refusesUntilMs > this.ctx.nowMs;
    return isWaiting ? this.refusesUntilMs : Number.POSITIVE_INFINITY;
  }

  /** Whether a quorum refuses to lead, now that `from` has sent this notification. */
  isRefusedByQuorum(from: number, notification: Notification): boolean {
    return this.refusals.areQuorumWith(from, notification);
  }

  private get mayLead(): boolean {
    const { nowMs, stalledAtMs, mustResync, members } = this.ctx;
    if (mustResync || nowMs < this.refusesUntilMs || nowMs >= stalledAtMs) return false;
    // Servers with the old file ignore votes for a new voter. If the others voted for it, neither
    // side might have a quorum.
    if (members.isNewVoter && !(this.isNeeded && members.isElectable(this.lost))) return false;
    if (!this.isBoardDegraded || this.isNeeded) return true;
    // A peer that is a quorum by itself may hear from nobody that it is needed.
    const { sid, verifier } = this.ctx.config;
    return verifier.containsQuorum(new Set([sid]));
  }
}
