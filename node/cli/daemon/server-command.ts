/** `picket server FILE`: runs one server in the foreground. */

import { unknownWordsWarning } from '../../admin/words/four-letter.ts';
import { ConfigError } from '../../config/config-error.ts';
import { formatMissingKeys } from '../../config/jvm/flag-warnings.ts';
import { loadConfigFile } from '../../config/load-config.ts';
import type { Cancel } from '../../core/clock.ts';
import { errorMessage } from '../../core/system-error.ts';
import { setInvocation } from '../../formats/command-text.ts';
import { directoryBytes } from '../../log/file-system.ts';
import { largeRecordBytes } from '../../log/journal/journal.ts';
import { type DataDirs, snapshotDirectoryOf } from '../../log/layout.ts';
import { absoluteInvocation } from '../../management/command/invocation.ts';
import { packageVersion } from '../../management/package-files.ts';
import { ServiceManager } from '../../net/local/service-manager.ts';
import { systemClock } from '../../net/system-clock.ts';
import { ExitCode } from '../../runtime/exit-codes.ts';
import { exitCodeOf } from '../../runtime/halt.ts';
import { serve } from '../../server/serve.ts';
import { reportFailedStart } from '../../server/shutdown.ts';
import { setUpDaemon } from './daemon.ts';
import { keepHeapSmall } from './small-heap.ts';

/** Resolves to the exit code when the server has stopped. */
export async function runServer(file: string): Promise<number> {
  setInvocation(absoluteInvocation());
  const log = setUpDaemon();
  if (log === null) return ExitCode.invalidInvocation;
  let stopSizingHeap: Cancel | undefined;
  const manager = ServiceManager.open(log);
  try {
    const { config, warnings, note } = loadConfigFile(file);
    stopSizingHeap = keepHeapSmall(measureSnapshots(config), largeRecordBytes);
    const whitelistWarning = unknownWordsWarning(config.fourLetterWhitelist);
    for (const warning of [...warnings, ...formatMissingKeys(file)]) log.warn(warning);
    if (whitelistWarning !== undefined) log.warn(whitelistWarning);
    if (note !== undefined) log.info(note);
    return await serve(config, log, packageVersion(), systemClock, manager);
  } catch (error) {
    for (const line of errorMessage(error).split('\n')) log.error(line);
    if (error instanceof ConfigError) for (const warning of error.warnings) log.warn(warning);
    const exitCode = exitCodeOf(error);
    if (exitCode === ExitCode.unexpected && error instanceof Error) log.error(String(error.stack));
    await reportFailedStart(manager, exitCode, error);
    return exitCode;
  } finally {
    stopSizingHeap?.();
  }
}

function measureSnapshots(directories: DataDirs): number {
  try {
    return directoryBytes(snapshotDirectoryOf(directories));
  } catch {
    // Recovery creates the directory, or explains what is wrong with it.
    return 0;
  }
}
