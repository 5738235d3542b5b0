/** Startup steps shared by `picket server` and `picket host`. */
import type { Log } from '../../core/log-sink.ts';
import { errorMessage } from '../../core/system-error.ts';
import { moveLookupsToChild } from '../../net/resolver-process.ts';
import { createLogger } from '../../runtime/logger.ts';
import { handleNonFatalSignals } from '../../server/signals.ts';

/** Returns the logger, or null after reporting invalid log settings. */
export function setUpDaemon(): Log | null {
  let log: Log;
  try {
    log = createLogger();
  } catch (error) {
    createLogger({ level: 'error' }).error(errorMessage(error));
    return null;
  }
  handleNonFatalSignals(log);
  moveLookupsToChild();
  return log;
}
