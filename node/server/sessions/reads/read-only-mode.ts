/**
 * Read-only mode starts after a grace period in leader election and lasts until the election
 * completes. The tree may be stale, but holds only committed transactions.
 */
import type { Cancel, Clock } from '../../../core/clock.ts';
import type { Log } from '../../../core/log-sink.ts';

/** A normal election is faster; a server that stays in LOOKING for longer is partitioned. */
const GRACE_MS_MIN = 2000;

export interface ReadOnlyModeOptions {
  readonly tickTimeMs: number;
  readonly clock: Clock;
  readonly log: Log;
  readonly isTreeCommitted: () => boolean;
  readonly begin: () => void;
  readonly end: () => void;
}

export class ReadOnlyMode {
  private readonly options: ReadOnlyModeOptions;
  private state: 'off' | 'waiting' | 'on' | 'unavailable' = 'off';
  private cancel: Cancel | null = null;

  constructor(options: ReadOnlyModeOptions) {
    this.options = options;
  }

  /** Call after every `ZabPeer.step`. */
  onStep(isLooking: boolean): void {
    if (!isLooking) return this.leave();
    if (this.state !== 'off') return;
    const { clock, tickTimeMs } = this.options;
    this.state = 'waiting';
    this.cancel = clock.after(Math.max(GRACE_MS_MIN, tickTimeMs), () => this.enter());
  }

  leave(): void {
    const wasOn = this.state === 'on';
    this.state = 'off';
    this.cancel?.();
    this.cancel = null;
    if (!wasOn) return;
    this.options.log.info('leaving read-only mode');
    this.options.end();
  }

  private enter(): void {
    const { log, isTreeCommitted, begin } = this.options;
    this.cancel = null;
    if (!isTreeCommitted()) {
      // The last leader failed before confirming that the snapshot it sent was committed.
      this.state = 'unavailable';
      log.warn(
        'cannot enter read-only mode: the last snapshot from a leader may hold uncommitted data',
      );
      return;
    }
    this.state = 'on';
    log.info('entering read-only mode: there is no leader, so only read-only clients are served');
    begin();
  }
}
