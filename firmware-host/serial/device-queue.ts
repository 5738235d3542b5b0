/**
 * Serializes each device's commands. A command that waited too long in the queue is rejected,
 * because its sender has given up.
 */
import type { Timers } from '../../node/core/clock.ts';
import { RelayError } from './relay-error.ts';

const WAIT_MS_MAX = 10_000;

/** Keyed by device name. Global, because several relay drivers can share one device. */
const queueTails = new Map<string, Promise<unknown>>();

/** Runs `job` after all earlier jobs for this device have finished. */
export async function withDeviceLock<Result>(
  device: string,
  timers: Timers,
  job: () => Promise<Result>,
): Promise<Result> {
  const enqueuedMs = timers.nowMs();
  const run = async (): Promise<Result> => {
    if (timers.nowMs() - enqueuedMs <= WAIT_MS_MAX) return await job();
    throw new RelayError(`${device} was busy for too long, so nothing was switched; try again`);
  };
  const previous = queueTails.get(device) ?? Promise.resolve();
  const result = previous.then(run, run);
  queueTails.set(device, result);
  try {
    return await result;
  } finally {
    if (queueTails.get(device) === result) queueTails.delete(device);
  }
}
