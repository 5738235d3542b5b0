/** Startup steps shared by `picket server` and `picket host`. */
import process from 'node:process';
import { systemClock } from '../../../common/system/system-clock.ts';
import type { Log } from '../../../core/log-sink.ts';
import { limitWarnings } from '../../../core/repeat-limit.ts';
import { errorMessage } from '../../../core/system-error.ts';
import { handleNonFatalSignals } from '../../../server/main/signals.ts';
import { createLogger } from '../../../server/runtime/logger.ts';

/** Returns the logger, or null after reporting invalid log settings. */
export function setUpDaemon(): Log | null {
  let log: Log;
  try {
    log = limitWarnings(createLogger(), systemClock);
  } catch (error) {
    createLogger({ level: 'error' }).error(errorMessage(error));
    return null;
  }
  handleNonFatalSignals(log);
  logProcessWarnings(log);
  return log;
}

/** Replaces the listener with which Node.js prints warnings as plain text, between JSON lines. */
function logProcessWarnings(log: Log): void {
  // `--no-warnings` leaves no listener.
  if (process.listenerCount('warning') === 0) return;
  process.removeAllListeners('warning');
  process.on('warning', ({ name, message, code, stack }: NodeJS.ErrnoException) => {
    log.warn(`Node.js: ${name}: ${message}`, { code });
    log.debug('origin of the Node.js warning', { stack });
  });
}
