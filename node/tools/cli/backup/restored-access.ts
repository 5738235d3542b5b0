/** Keeps a backup from before `picket access close` from opening the ensemble again. */
import { CONFIG_DEFAULT } from '../../../common/config/default-config.ts';
import { readConfig, readConfigText } from '../../../common/config/load-config.ts';
import type { PeerConfig } from '../../../common/config/peer-config.ts';
import { picket } from '../../../common/formats/command-text.ts';
import { ExitCode } from '../../../server/runtime/exit-codes.ts';
import { makeDirectory } from '../../../storage/log/data-dir.ts';
import { OsDisk } from '../../../storage/log/os-disk.ts';
import { readRecoveryFile, updateRecoveryFile } from '../../../storage/log/recovery-file.ts';
import { readFormerData } from '../../../storage/offline/former-data.ts';
import { whileLocked } from '../../management/board/managed-server.ts';
import { CommandError } from '../../management/command/command-error.ts';
import { asOwnerOf } from '../recover/data-owner.ts';
import type { Survivor } from '../recover/survey.ts';

const CLOSED = 'and admits only its boards, and the users and addresses above.';

/**
 * For an open backup, the message that announces closing, or null to leave it open. All boards must
 * get the same tree, so a member can close it only if `isCopied` by the others.
 */
export function planClosing(
  config: PeerConfig,
  isCopied: boolean,
  others: readonly Survivor[],
): string | null {
  if (config.logins.access === 'closed') return null;
  // The playbook sets this record aside first, because its inventory decides.
  const wasClosed = readRecoveryFile(config.dataDir).wasClosed || others.some((it) => it.isClosed);
  if (!wasClosed && !mayHaveLostRecord(config)) return null;
  if (config.mode !== 'standalone' && !isCopied)
    throw new CommandError(
      `this backup would open the ensemble, which ${wasClosed ? 'is' : 'may have been'} closed`,
      ExitCode.invalidInvocation,
      `Nothing was changed. First set picket.access=closed${wasClosed ? '' : ' or =open'} in ` +
        "every board's zoo.cfg",
    );
  return wasClosed
    ? `The ensemble stays closed, ${CLOSED}`
    : `This board has no record that the ensemble was open. It will be closed, ${CLOSED}\n` +
        `To open it afterward, run: ${picket('access open')}`;
}

/** The board with the backup may have been off when the ensemble was closed. */
export function refuseOpenSource({ logins, dataDir }: PeerConfig, source: Survivor): void {
  if (source.isClosed || logins.access === 'closed' || !readRecoveryFile(dataDir).wasClosed) return;
  throw new CommandError(
    `the data of server ${source.sid} would open the ensemble, which is closed`,
    ExitCode.invalidInvocation,
    "This board's data is unchanged. Set picket.access=closed in every board's zoo.cfg, restart " +
      `server ${source.sid}, and repeat this command`,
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
function mayHaveLostRecord(config: PeerConfig): boolean {
  const { file, installation, mode, logins } = config;
  const isFromPackage =
    installation === 'manual' && file === CONFIG_DEFAULT && mode === 'standalone';
  if (installation !== 'init' && logins.access !== 'new' && !isFromPackage) return false;
  const { settings } = readConfig(readConfigText(file), { file });
  return settings.text('picket.access') !== 'open' && readFormerData(config).epoch === 0;
}
