/**
 * Detects from the supervisor's messages which boards have just lost power. Each loss is reported
 * once, on the first message that proves it. A message that is late, or from an unknown incarnation
 * of the supervisor, is no proof, because the board may be running again. In that case, the loss is
 * reported only if the next status message confirms it.
 */
import type { PowerLossMessage, SupervisorStatus } from './messages.ts';
import { diffMs, SupervisorClock } from './supervisor-clock.ts';

/** A board that lost power cannot restart its server within this time. */
const DELAY_MS_MAX = 1000;
/** Minimum time between two power losses of one board. */
const LOSS_INTERVAL_MS_MIN = 50;
/** A later report is no copy, whatever its time suggests: the supervisor's clock wraps around. */
const COPY_WINDOW_MS = 60_000;

export class PowerLossDetector {
  private supervisorClock: SupervisorClock | null = null;
  /** Boards that had power in the last status. */
  private readonly powered = new Set<number>();
  /** Each board's last power loss: `now` is the supervisor's time, and `atMs` the local one. */
  private readonly lastLosses = new Map<number, { readonly now: number; readonly atMs: number }>();
  private readonly unconfirmed = new Set<number>();

  /** The clock of the supervisor's current incarnation; null before its first status. */
  get clock(): SupervisorClock | null {
    return this.supervisorClock;
  }

  /** Whether a status is needed to confirm a power loss. */
  get needsConfirmation(): boolean {
    return this.unconfirmed.size > 0;
  }

  /** Returns whether this message is the first proof that its board lost power. */
  handlePowerLoss({ boot, board, now }: PowerLossMessage, atMs: number): boolean {
    const isTimely =
      this.supervisorClock?.boot === boot && this.supervisorClock.delayOf(now, atMs) < DELAY_MS_MAX;
    if (!isTimely) {
      this.unconfirmed.add(board);
      return false;
    }
    const last = this.lastLosses.get(board);
    const isRecent = last !== undefined && atMs - last.atMs < COPY_WINDOW_MS;
    if (isRecent && diffMs(last.now, now) < LOSS_INTERVAL_MS_MIN) return false;
    this.recordLoss(board, now, atMs);
    return true;
  }

  /**
   * Returns the boards whose power loss this status is the first to prove. `isFresh` means that the
   * status answers a request that was just sent. Any other status may be stale, so it is ignored
   * until the supervisor's clock is known and the age of a status can be measured.
   */
  handleStatus({ boot, now, boards }: SupervisorStatus, atMs: number, isFresh = true): number[] {
    if (this.supervisorClock?.boot !== boot) {
      if (!isFresh) return [];
      this.reset();
      this.supervisorClock = new SupervisorClock(boot, now, atMs);
    } else if (isFresh && this.supervisorClock.delayOf(now, atMs) >= DELAY_MS_MAX) {
      // A fresh response cannot be this late, so the supervisor's clock has lost time. With the old
      // estimate, every power loss would look stale, and every command would be refused.
      this.supervisorClock = new SupervisorClock(boot, now, atMs);
    }
    this.supervisorClock.observe(now, atMs);
    const isTimely = this.supervisorClock.delayOf(now, atMs) < DELAY_MS_MAX;
    const lostBoards: number[] = [];
    for (const [index, { state }] of boards.entries()) {
      const board = index + 1;
      const isWithoutPower = state === 'lost' || state === 'off';
      const isNewLoss = state === 'lost' && this.powered.has(board);
      if (state === 'powered') this.powered.add(board);
      else if (!isNewLoss) this.powered.delete(board);
      if (!isTimely) continue;
      if (isNewLoss || (isWithoutPower && this.unconfirmed.has(board))) {
        this.recordLoss(board, now, atMs);
        lostBoards.push(board);
      }
    }
    if (isTimely) this.unconfirmed.clear();
    return lostBoards;
  }

  /** Discards all state except unconfirmed losses, when the supervisor times out or restarts. */
  reset(): void {
    this.supervisorClock = null;
    this.powered.clear();
    this.lastLosses.clear();
  }

  private recordLoss(board: number, now: number, atMs: number): void {
    this.lastLosses.set(board, { now, atMs });
    this.powered.delete(board);
    this.unconfirmed.delete(board);
  }
}
