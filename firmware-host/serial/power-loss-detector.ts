/**
 * Detects from the supervisor's messages which boards have just lost power. Each loss is reported
 * once, on the first message that proves it. A message that is late, or from an unknown incarnation
 * of the supervisor, is no proof, because the board may be running again. The next status then
 * decides.
 */
import type { PowerLossMessage, SupervisorStatus } from './messages.ts';
import { SupervisorClock, sinceThen } from './supervisor-clock.ts';

/** A board that lost power cannot restart its server within this time. */
const LATE_MS = 1000;
/** Minimum time between two power losses of one board. */
const BETWEEN_LOSSES_MS = 50;

export class PowerLossDetector {
  private run: SupervisorClock | null = null;
  /** Boards that had power in the last status. */
  private readonly powered = new Set<number>();
  /** The time of each board's last power loss, on the supervisor's clock. */
  private readonly fellAt = new Map<number, number>();
  private readonly unconfirmed = new Set<number>();

  /** The clock of the supervisor's current incarnation; null before its first status. */
  get clock(): SupervisorClock | null {
    return this.run;
  }

  /** Whether a status is needed to confirm a power loss. */
  get needsConfirmation(): boolean {
    return this.unconfirmed.size > 0;
  }

  /** Returns whether this message is the first proof that its board lost power. */
  fell({ boot, board, now }: PowerLossMessage, atMs: number): boolean {
    const isTimely = this.run?.boot === boot && this.run.latenessOf(now, atMs) < LATE_MS;
    if (!isTimely) {
      this.unconfirmed.add(board);
      return false;
    }
    const last = this.fellAt.get(board);
    if (last !== undefined && sinceThen(last, now) < BETWEEN_LOSSES_MS) return false;
    this.recordLoss(board, now);
    return true;
  }

  /**
   * Returns the boards whose power loss this status is the first to prove. `isFresh` means that it
   * answers a request that was just sent. Any other status may be stale, which only the clock of a
   * known incarnation can reveal.
   */
  status({ boot, now, boards }: SupervisorStatus, atMs: number, isFresh = true): number[] {
    if (this.run?.boot !== boot) {
      if (!isFresh) return [];
      this.forget();
      this.run = new SupervisorClock(boot, now, atMs);
    }
    this.run.observe(now, atMs);
    const isTimely = this.run.latenessOf(now, atMs) < LATE_MS;
    const fallen: number[] = [];
    for (const [index, { state }] of boards.entries()) {
      const board = index + 1;
      const isWithoutPower = state === 'fallen' || state === 'off';
      const isNews = state === 'fallen' && this.powered.has(board);
      if (state === 'powered') this.powered.add(board);
      else if (!isNews) this.powered.delete(board);
      if (!isTimely) continue;
      if (isNews || (isWithoutPower && this.unconfirmed.has(board))) {
        this.recordLoss(board, now);
        fallen.push(board);
      }
    }
    if (isTimely) this.unconfirmed.clear();
    return fallen;
  }

  /** Discards all state after the supervisor has timed out. */
  forget(): void {
    this.run = null;
    this.powered.clear();
    this.fellAt.clear();
  }

  private recordLoss(board: number, now: number): void {
    this.fellAt.set(board, now);
    this.powered.delete(board);
    this.unconfirmed.delete(board);
  }
}
