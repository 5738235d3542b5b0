/**
 * Checks the data directories as a server start would. A path that is not a directory, or that
 * holds another server's or ZooKeeper's data, is an error. Other problems are only warnings,
 * because permissions and mounts may differ when the server starts.
 */

import fs from 'node:fs';
import type { ConfigReadResult } from '../../../common/config/load-config.ts';
import type { PeerConfig } from '../../../common/config/peer-config.ts';
import { inspectDataDirs } from '../../../storage/log/data-dir.ts';
import {
  ApacheDataError,
  explainDirectoryError,
  explainOwnership,
  ForeignJournalError,
  StorageError,
} from '../../../storage/log/errors.ts';
import { findExistingAncestor } from '../../../storage/log/file-system.ts';
import { checkJournalHeads } from '../../../storage/log/journal/journal-reader.ts';
import { snapshotDirectoryOf } from '../../../storage/log/layout.ts';
import { lockOwner } from '../../../storage/log/lock/lock-file.ts';
import { OsDisk } from '../../../storage/log/os-disk.ts';
import { readRepairFence } from '../../../storage/log/repair-fence.ts';
import { findVolatileData } from '../../../storage/log/volatile-data.ts';
import { findWriteAmplification } from '../../../storage/log/write-amplification.ts';
import { predictStart, readLocalState } from '../../../storage/offline/start-prediction.ts';
import { isDamage, refuseRepair } from '../../../storage/replica/repair/damage-survey.ts';
import { formatObstacle } from '../../../storage/replica/start-decision.ts';
import { readVoters } from '../../../storage/replica/voters-file.ts';

export const REPAIR_NOTE =
  'The server has no vote, and will copy the data if its own ensemble has a leader';

/** Records the findings in `settings`. Returns whether a server is using the directories. */
export function checkData({ config, settings, ownSid }: ConfigReadResult): 'in use' | 'free' {
  if (config.dataDir === '') return 'free';
  for (const key of ['dataDir', 'dataLogDir'] as const) {
    const ancestor = findExistingAncestor(config[key]);
    if (fs.statSync(ancestor, { throwIfNoEntry: false })?.isDirectory() !== true) {
      settings.problemWithTarget(
        key,
        `${ancestor} is not a directory; move it, or correct the path`,
      );
      return 'free';
    }
  }
  for (const { key, warning } of config.faults.isTrial ? [] : findVolatileData(config))
    settings.warn(key, warning, { code: 'data-volatile' });
  const amplification = config.faults.isTrial ? null : findWriteAmplification(config);
  const journalKey = config.dataLogDir === config.dataDir ? 'dataDir' : 'dataLogDir';
  if (amplification !== null)
    settings.warn(journalKey, amplification, { code: 'write-amplification' });
  const owners = [...new Set([config.dataDir, config.dataLogDir])].map((it) => lockOwner(it));
  const owner = owners.find((it) => it !== undefined);
  if (owner !== undefined) {
    const holder = owner === null ? 'a process that is not visible from here' : `process ${owner}`;
    const key = owners[0] === undefined ? 'dataLogDir' : 'dataDir';
    settings.warn(
      key,
      `${config[key]} is in use by ${holder}, which must exit before the server can start`,
      { code: 'data-in-use' },
    );
  }
  try {
    inspectDataDirs(config);
    const disk = new OsDisk();
    const repair = checkJournal(disk, config, typeof ownSid === 'number' ? ownSid : null);
    if (repair !== null)
      settings.warn('dataDir', repair, { code: 'data-unusable', isRepairable: true });
    if (config.servers.length > 0) readVoters(disk, config.dataDir);
  } catch (thrown) {
    const directories = [config.dataDir, config.dataLogDir];
    const error = explainOwnership(explainDirectoryError(thrown, config.dataDir), directories);
    if (!(error instanceof StorageError)) throw error;
    const isWrongDirectory =
      error instanceof ApacheDataError || error instanceof ForeignJournalError;
    if (isWrongDirectory) settings.problemWithTarget('dataDir', error.message);
    else {
      const message = `the server would fail to start: ${error.message}`;
      settings.warn('dataDir', message, { code: 'data-unusable' });
    }
  }
  return owner === undefined ? 'free' : 'in use';
}

/** Reports a server that would refuse to start, or wait without a vote. */
export function checkStart({ config, settings }: ConfigReadResult): void {
  const decision = predictStart(config);
  if (decision.kind === 'refuse')
    settings.problemWithTarget(decision.key, formatObstacle(decision));
  if (decision.kind === 'wait')
    settings.warn(decision.key, formatObstacle(decision), { code: 'cannot-vote' });
}

/** Describes a repair that the server would begin or continue. Throws if it would exit instead. */
function checkJournal(disk: OsDisk, config: PeerConfig, sid: number | null): string | null {
  try {
    if (readRepairFence(disk, snapshotDirectoryOf(config)) === null)
      checkJournalHeads(disk, config, sid);
  } catch (error) {
    if (!isDamage(error)) throw error;
    const refusal = refuseRepair(disk, config, error);
    if (refusal !== null) throw refusal;
    return `${error.problem}. ${REPAIR_NOTE}`;
  }
  return readLocalState(config).isRepairing ? `a repair has not finished. ${REPAIR_NOTE}` : null;
}
