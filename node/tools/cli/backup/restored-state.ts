/**
 * Turns a backup into the first state of a new ensemble. Clients have seen a later state, so the
 * new one must neither repeat their zxids nor continue their sessions.
 */
import { createHash, randomBytes } from 'node:crypto';
import type { PeerConfig } from '../../../common/config/peer-config.ts';
import {
  decodeAccess,
  EMPTY_ACCESS,
  encodeDocument,
} from '../../../common/formats/access-document.ts';
import { OpCode } from '../../../core/request/op-code.ts';
import { NO_SESSION } from '../../../core/session-id.ts';
import { ACCESS_PATH, SUPER_ONLY_ACL } from '../../../core/tree/access-znodes.ts';
import type { DataTree } from '../../../core/tree/data-tree.ts';
import { CONFIG_PATH } from '../../../core/tree/special-znodes.ts';
import { ENSEMBLE_ID_DIGITS, withPreviousIds, withRestore } from '../../../core/zab/identity.ts';
import { skipEpochs } from '../../../core/zab/leader/epoch-choice.ts';
import { type Configuration, findServer } from '../../../core/zab/membership/configuration.ts';
import { parseConfiguration } from '../../../core/zab/membership/parse-membership.ts';
import type { BackupSummary } from '../../../storage/apache/backup-file.ts';
import type { FormerData } from '../../../storage/offline/former-data.ts';
import type { InitialState } from '../../../storage/offline/write-picket-data.ts';

export function planRestoredState(
  config: PeerConfig,
  backup: BackupSummary,
  former: FormerData,
  isClosing: boolean,
  minEpoch = 0,
): InitialState {
  const id = randomBytes(ENSEMBLE_ID_DIGITS / 2).toString('hex');
  const placeholder = withPreviousIds({ id, isSettled: false, epoch: 0 }, former.previousIds);
  const promise = Math.max(skipEpochs(Math.max(backup.epoch, former.epoch)), minEpoch - 1);
  // A leader ignores an observer's promise, so a higher one than the voters' would lock it out.
  const isObserver = findServer(config, config.sid)?.role === 'observer';
  return {
    acceptedEpoch: isObserver ? backup.epoch : promise,
    // Elections compare this epoch. If it were raised, the backup would beat intact data.
    currentEpoch: backup.epoch,
    ensemble: withRestore(placeholder, fingerprintOf(backup, isClosing), former.ensembleIds),
  };
}

/** Closing changes the tree, so a board that has done it must not serve with one that has not. */
export function fingerprintOf(
  { ensembleId, zxid, digest }: BackupSummary,
  isClosing = false,
): string {
  const hash = createHash('sha256').update([ensembleId, zxid, digest].join());
  if (isClosing) hash.update('closed');
  return hash.digest('hex').slice(0, ENSEMBLE_ID_DIGITS);
}

export function membersIn(tree: DataTree): Configuration | null {
  return parseConfiguration(Buffer.from(tree.get(CONFIG_PATH)?.data ?? []).toString());
}

/** Records that the ensemble is closed, alike on every board. Its users and addresses stay. */
export function closeTree(tree: DataTree): void {
  const [path, old] = [ACCESS_PATH, tree.get(ACCESS_PATH)];
  const data = encodeDocument({
    ...((old && decodeAccess(old.data)) ?? EMPTY_ACCESS),
    closed: true,
  });
  const parentCversion = -1;
  tree.applyOperation(
    { session: NO_SESSION, cxid: 0, zxid: tree.lastZxid, timeMs: 0 },
    old
      ? { type: OpCode.setData, path, data, version: old.version + 1 }
      : { type: OpCode.create, path, data, acl: SUPER_ONLY_ACL, ephemeral: false, parentCversion },
  );
}

export function longestSessionMs(config: PeerConfig, { sessions }: DataTree): number {
  let timeoutMs = config.maxSessionTimeoutMs;
  for (const [, sessionMs] of sessions.entries()) timeoutMs = Math.max(timeoutMs, sessionMs);
  return timeoutMs;
}

/**
 * A client that resumed its session would believe that it still has the locks that it took after
 * the backup. The result depends only on the tree, so it is the same on every board.
 */
export function endSessions(tree: DataTree): void {
  for (const [session] of [...tree.sessions.entries()]) {
    const header = { session, cxid: 0, zxid: tree.lastZxid, timeMs: 0 };
    tree.applyOperation(header, { type: OpCode.closeSession, paths: null });
  }
}
