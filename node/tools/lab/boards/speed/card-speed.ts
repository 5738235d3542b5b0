/**
 * The timing of a slow or busy SD card. The lab publishes the speed in a file, because a process
 * that waits for its card cannot receive IPC messages. Without the file, the card is fast.
 */
import fs from 'node:fs';
import { readOrEmpty } from '../../../../common/formats/optional-files.ts';
import type { Fault } from '../faults.ts';
import { lowestRate, Pacer } from './pacer.ts';

const POLL_MS = 20;
const NEVER_SIGNALED = new Int32Array(new SharedArrayBuffer(4));

export interface CardSpeed {
  readonly flushDelayMs: number;
  readonly bytesPerSecond?: number | undefined;
  readonly isBusy?: boolean;
}

/** Combines the active faults of one board. Undefined if none slows its card. */
export function computeCardSpeed(faults: readonly Fault[]): CardSpeed | undefined {
  const flushDelayMs = faults.reduce((ms, it) => ms + (it.kind === 'slowCard' ? it.delayMs : 0), 0);
  const bytesPerSecond = lowestRate(faults.filter((it) => it.kind === 'cardRate'));
  const isBusy = faults.some(({ kind }) => kind === 'busyCard');
  const isSlow = flushDelayMs > 0 || bytesPerSecond !== undefined || isBusy;
  return isSlow ? { flushDelayMs, bytesPerSecond, isBusy } : undefined;
}

export function publishCardSpeed(file: string, speed: CardSpeed | undefined): void {
  if (speed === undefined) fs.rmSync(file, { force: true });
  else {
    fs.writeFileSync(`${file}.new`, JSON.stringify(speed));
    fs.renameSync(`${file}.new`, file);
  }
}

export class CardTimer {
  private readonly speedFile: string;
  private readonly pacer = new Pacer();

  constructor(speedFile: string) {
    this.speedFile = speedFile;
  }

  /** Blocks the thread for as long as the card needs to write `bytes`. */
  block(bytes: number, isFlush: boolean): void {
    for (const ms of this.pauses(bytes, isFlush)) Atomics.wait(NEVER_SIGNALED, 0, 0, ms);
  }

  /** Calls `action` once the card could have flushed `bytes`; synchronously on a fast card. */
  afterFlush(bytes: number, action: () => void): void {
    const pauses = this.pauses(bytes, true);
    const proceed = (): void => {
      const pause = pauses.next();
      if (pause.done) action();
      else setTimeout(proceed, pause.value);
    };
    proceed();
  }

  /** The pauses are short, so that a repair also ends the requests that are waiting. */
  private *pauses(bytes: number, isFlush: boolean): Generator<number, void> {
    let speed = this.readSpeed();
    const writtenMs = Math.max(performance.now(), this.pacer.reserve(bytes, speed?.bytesPerSecond));
    const dueMs = writtenMs + (isFlush ? (speed?.flushDelayMs ?? 0) : 0);
    for (; speed !== undefined; speed = this.readSpeed()) {
      const remainingMs = speed.isBusy ? POLL_MS : dueMs - performance.now();
      if (remainingMs <= 0) return;
      yield Math.min(remainingMs, POLL_MS);
    }
  }

  private readSpeed(): CardSpeed | undefined {
    const text = fs.existsSync(this.speedFile) ? readOrEmpty(this.speedFile) : '';
    return text === '' ? undefined : JSON.parse(text);
  }
}
