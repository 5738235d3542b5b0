/** Keeps a backup from before `picket access close` from opening the ensemble again. */
import { CONFIG_DEFAULT } from '../../../common/config/default-config.ts';
import { readConfig, readConfigText } from '../../../common/config/load-config.ts';
import type { PeerConfig } from '../../../common/config/peer-config.ts';
import { picket } from '../../../common/formats/command-text.ts';
import { ExitCode } from '../../../server/runtime/exit-codes.ts';
import type { BackupSummary } from '../../../storage/apache/backup-file.ts';
import { makeDirectory } from '../../../storage/log/data-dir.ts';
import { OsDisk } from '../../../storage/log/os-disk.ts';
import { readRecoveryFile, updateRecoveryFile } from '../../../storage/log/recovery-file.ts';
import { readFormerData } from '../../../storage/offline/former-data.ts';
import { unlessUnreadable } from '../../../storage/offline/picket-data.ts';
import { whileLocked } from '../../management/board/managed-server.ts';
import { CommandError } from '../../management/command/command-error.ts';
import { warn } from '../../management/command/report.ts';
import { asOwnerOf } from '../recover/data-owner.ts';
import type { Survivor } from '../recover/survey.ts';
import { isInterrupted } from './restore-target.ts';

const CLOSED = 'and admits only its boards, and the users and addresses above.';
const STAYS_CLOSED = `The ensemble stays closed, ${CLOSED}`;

/**
 * For an open backup, the message that announces closing, or null to leave its tree as it is. All
 * boards must get the same tree, so a member needs the key, unless the others copy its data.
 */
export function planClosing(
  config: PeerConfig,
  { zxid, ensembleId }: BackupSummary,
  isManaged: boolean,
  others: readonly Survivor[],
): string | null {
  // At zxid 0, another board has nothing to copy.
  if (config.logins.access === 'closed') return zxid > 0 ? STAYS_CLOSED : null;
  // The playbook sets this record aside first, because its inventory decides.
  const wasClosed = readRecoveryFile(config.dataDir).wasClosed || others.some((it) => it.isClosed);
  if (!wasClosed && !mayHaveLostRecord(config, ensembleId)) return null;
  if (config.mode !== 'standalone' && !(isManaged && zxid > 0))
    throw new CommandError(
      `this backup would open the ensemble, which ${wasClosed ? 'is' : 'may have been'} closed`,
      ExitCode.invalidInvocation,
      `Nothing was changed. First set picket.access=closed${wasClosed ? '' : ' or =open'} in ` +
        "every board's zoo.cfg, or as PICKET_ACCESS for the container image",
    );
  return wasClosed
    ? STAYS_CLOSED
    : `This board has no record that the ensemble was open. It will be closed, ${CLOSED}\n` +
        `To open it afterward, run: ${picket('access open')}`;
}

/**
 * The board with the backup may have been off when the ensemble was closed. Once its data has
 * served, a refusal would protect nothing.
 */
export function checkRestoredMode(
  { logins, dataDir }: PeerConfig,
  restored: Survivor,
  hasServed: boolean,
): void {
  if (restored.isClosed || logins.access === 'closed') return;
  if (!readRecoveryFile(dataDir).wasClosed) return;
  if (hasServed)
    return warn(
      "this board's ensemble was closed, but the restored one is open to every machine. " +
        `To close it, run: ${picket('access close')}`,
    );
  throw new CommandError(
    `the data of server ${restored.sid} would open the ensemble, which is closed`,
    ExitCode.invalidInvocation,
    "This board's data is unchanged. Set picket.access=closed in every board's zoo.cfg, restart " +
      `server ${restored.sid}, and repeat this command`,
  );
}

/** For a repeated restore, which would otherwise take the data of this one for an open board's. */
export function recordClosing(config: PeerConfig): Promise<void> {
  const { dataDir } = config;
  makeDirectory(new OsDisk(), dataDir);
  const record = async () => updateRecoveryFile(dataDir, { blocksRollback: true, wasClosed: true });
  return asOwnerOf(dataDir, () => whileLocked(config, record));
}

/** A zoo.cfg that was written by hand means what it does to ZooKeeper, so it is open by default. */
function mayHaveLostRecord(config: PeerConfig, ensembleId: string | null): boolean {
  const { file, installation, mode, logins } = config;
  const isFromPackage =
    installation === 'manual' && file === CONFIG_DEFAULT && mode === 'standalone';
  if (installation !== 'init' && logins.access !== 'new' && !isFromPackage) return false;
  const { settings } = readConfig(readConfigText(file), { file });
  if (settings.text('picket.access') === 'open') return false;
  // The record of another ensemble, even of an empty one, says nothing about the backup's.
  const { ensembleIds, currentIds } = readFormerData(config);
  const ids = unlessUnreadable(() => isInterrupted(config)) ? ensembleIds : currentIds;
  return !ids.some((id) => id === ensembleId);
}
