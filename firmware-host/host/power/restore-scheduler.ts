/**
 * Tracks when to restore power to each board that this host agent has switched off. The times are
 * written to disk before the power is cut, so that a host agent that was killed can still switch
 * the boards on after it restarts.
 */

import fs from 'node:fs';
import path from 'node:path';
import * as v from 'valibot';
import { FLAG, integer, list, object } from '../../../node/common/formats/schema.ts';
import type { Cancel, Clock } from '../../../node/core/clock.ts';
import type { Log } from '../../../node/core/log-sink.ts';
import { limitRepeats } from '../../../node/core/repeat-limit.ts';
import { errorMessage } from '../../../node/core/system-error.ts';
import { SID_MAX } from '../../../node/core/tree/sessions/session-id-generator.ts';
import { POWER_FILE_NAME } from '../../../node/storage/log/layout.ts';
import { OsDisk } from '../../../node/storage/log/os-disk.ts';
import { replaceFileSync } from '../../../node/storage/log/replace-file.ts';

export interface RestoreSchedulerOptions {
  /** The server's dataDir. */
  readonly directory: string;
  readonly clock: Clock;
  readonly log: Log;
  /** Switches a board on. Retried until it succeeds. */
  readonly restore: (sid: number) => Promise<void>;
}

const OFF_PERIOD = object({
  sid: integer(0, SID_MAX),
  /** Wall-clock time, because it must outlive this process. */
  sinceMs: v.number(),
  forMs: v.number(),
  /** The relay restores power by itself; the entry is only informational. */
  hasTimer: FLAG,
});
type OffPeriod = v.InferOutput<typeof OFF_PERIOD>;

interface PendingRestore {
  readonly period: OffPeriod;
  /** When the power is restored, on the monotonic clock. */
  readonly restoreAtMs: number;
  cancel: Cancel;
}

const RETRY_MS = 5000;

export class RestoreScheduler {
  private readonly options: RestoreSchedulerOptions;
  private readonly pending = new Map<number, PendingRestore>();

  constructor(options: RestoreSchedulerOptions) {
    this.options = { ...options, log: limitRepeats(options.log, options.clock) };
  }

  /** Resumes the timers that were stored before this host agent started. */
  start(): void {
    for (const period of this.read()) {
      // Clamp to 0: on a board without a battery-backed clock, a reboot may set the time back.
      const elapsedMs = Math.max(0, this.options.clock.wallMs() - period.sinceMs);
      this.schedule(period, Math.max(0, period.forMs - elapsedMs));
    }
  }

  stop(): void {
    for (const { cancel } of this.pending.values()) cancel();
    this.pending.clear();
  }

  /** Call before cutting the power. Throws if the time cannot be stored. */
  record(sid: number, forMs: number, hasTimer: boolean): void {
    const period = { sid, sinceMs: this.options.clock.wallMs(), forMs, hasTimer };
    this.write([...this.periods().filter((each) => each.sid !== sid), period]);
    this.schedule(period, forMs);
  }

  /** Call when the board has power again, or never lost it. */
  remove(sid: number): void {
    this.pending.get(sid)?.cancel();
    if (!this.pending.delete(sid)) return;
    try {
      this.write(this.periods());
    } catch (error) {
      // Only warn: a stale entry merely switches on a board that is already on.
      this.options.log.warn(`cannot write ${POWER_FILE_NAME}: ${errorMessage(error)}`);
    }
  }

  /** Returns null if this host agent did not switch the board off. */
  remainingTime(sid: number): { readonly offForMs: number; readonly returnsInMs: number } | null {
    const pending = this.pending.get(sid);
    if (pending === undefined) return null;
    const returnsInMs = Math.max(0, pending.restoreAtMs - this.options.clock.nowMs());
    const offForMs = Math.max(0, pending.period.forMs - returnsInMs);
    return { offForMs: Math.round(offForMs), returnsInMs: Math.round(returnsInMs) };
  }

  private periods(): OffPeriod[] {
    return Array.from(this.pending.values(), ({ period }) => period);
  }

  private schedule(period: OffPeriod, delayMs: number): void {
    const { clock } = this.options;
    this.pending.get(period.sid)?.cancel();
    const cancel = clock.after(delayMs, () => void this.restorePower(period.sid));
    this.pending.set(period.sid, { period, restoreAtMs: clock.nowMs() + delayMs, cancel });
  }

  private async restorePower(sid: number): Promise<void> {
    const pending = this.pending.get(sid);
    if (pending === undefined) return;
    const { clock, log, restore } = this.options;
    try {
      if (!pending.period.hasTimer) await restore(sid);
      if (this.pending.get(sid) !== pending) return;
      this.remove(sid);
      log.info(`restored power to board ${sid}: its off time has elapsed`);
    } catch (error) {
      if (this.pending.get(sid) !== pending) return;
      log.error(`cannot restore power to board ${sid}: ${errorMessage(error)}`);
      pending.cancel = clock.after(RETRY_MS, () => void this.restorePower(sid));
    }
  }

  private read(): readonly OffPeriod[] {
    const file = path.join(this.options.directory, POWER_FILE_NAME);
    if (!fs.existsSync(file)) return [];
    try {
      return v.parse(list(OFF_PERIOD), JSON.parse(fs.readFileSync(file, 'utf8')));
    } catch (error) {
      const remedy = 'check with `picket power status` that every board has power';
      this.options.log.error(`cannot read ${file} (${errorMessage(error)}); ${remedy}`);
      return [];
    }
  }

  /** Replaces the file atomically, even if this board loses power. */
  private write(periods: readonly OffPeriod[]): void {
    const file = path.join(this.options.directory, POWER_FILE_NAME);
    replaceFileSync(new OsDisk(), file, JSON.stringify(periods));
  }
}
