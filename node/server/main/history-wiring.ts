/** Ties the fault history to the server's lifetime, and decides when it may be written. */
import process from 'node:process';
import { setTimeout as delay } from 'node:timers/promises';
import type { PeerConfig } from '../../common/config/peer-config.ts';
import type { SignalName } from '../../common/signals/signal.ts';
import type { Clock } from '../../core/clock.ts';
import type { Log } from '../../core/log-sink.ts';
import type { OsDisk } from '../../storage/log/os-disk.ts';
import type { EventLog } from '../admin/events/event-log.ts';
import type { PeerRuntime } from '../runtime/peer-runtime.ts';
import { FaultHistory, openCarryOver } from './fault-history.ts';
import type { PreviousRun } from './previous-run.ts';
import type { Shutdown } from './shutdown.ts';

/** How long a shutdown waits for the fault history to be written. */
const HISTORY_TIMEOUT_MS = 2000;
/** The board may lose power in the middle of a write, and the history is not worth that risk. */
const UNSAFE_SIGNALS: readonly SignalName[] = ['heat', 'voltage', 'inputVoltage'];

export interface HistoryContext {
  readonly config: PeerConfig;
  readonly events: EventLog;
  readonly log: Log;
  readonly disk: OsDisk;
  readonly boardClock: Clock;
  readonly shutdown: Shutdown;
}

/** Loads the history, and saves its unwritten events in RAM when the process exits. */
export function openHistory(
  { config, events, log, disk, boardClock, shutdown }: HistoryContext,
  previousRun: PreviousRun | null,
): FaultHistory {
  const { sid, dataDir } = config;
  const carryOver = config.faults.isTrial ? null : openCarryOver(dataDir);
  const isHalted = (): boolean => shutdown.isFault || shutdown.isPowerFailing;
  const history = new FaultHistory(
    { sid, dataDir, events, disk, clock: boardClock, log, carryOver, isHalted },
    previousRun,
  );
  process.once('exit', () => {
    history.stop(shutdown.publicReason);
    history.carryOver();
  });
  return history;
}

export function mayWriteHistory(runtime: PeerRuntime): boolean {
  const isUnsafe = runtime.monitor.state?.findings.some((it) => UNSAFE_SIGNALS.includes(it.signal));
  return runtime.role !== 'looking' && !isUnsafe;
}

export async function writeFinalHistory(history: FaultHistory): Promise<void> {
  await Promise.race([history.writeIfDue(), delay(HISTORY_TIMEOUT_MS, undefined, { ref: false })]);
}
