/**
 * The decisions of `picket restore --manage-services`. It is a recovery (../recover/decision.ts)
 * whose source has a backup as its data, and which keeps every member.
 *
 * The founders are a quorum of the old voters, and the first leader needs them all. Each gives up
 * its old data before it votes, so the old and the new ensemble cannot both have a quorum, whatever
 * reboots. Automatic voters may move the old quorum while the boards are being stopped, so each
 * board also waits until it sees no old leader, and no quorum for the latest voters that it knows.
 */

import type { PeerConfig } from '../../../common/config/peer-config.ts';
import { formatServers } from '../../../core/boards/domains.ts';
import { skipEpochs } from '../../../core/zab/leader/epoch-choice.ts';
import {
  type Configuration,
  formatMembership,
  isReconfiguration,
  sidsWithRole,
} from '../../../core/zab/membership/configuration.ts';
import type { ServerSpec } from '../../../core/zab/membership/server-line.ts';
import { majorityVerifier } from '../../../core/zab/quorum-verifier.ts';
import { parseVoterList, voterListOf } from '../../../core/zab/voter-list.ts';
import { epochOf, makeZxid, type Zxid } from '../../../core/zxid.ts';
import type { BackupSummary } from '../../../storage/apache/backup-file.ts';
import { isSameAddress } from '../../management/board/addresses.ts';
import type { RecoveryPlan } from '../recover/decision.ts';
import type { KnownMembers, Responses, Survivor } from '../recover/survey.ts';
import type { RestoreNote } from './restore-note.ts';

/** The backup's members, if this board has lost or missed them and its zoo.cfg is no newer. */
export function withBackupMembers(
  config: PeerConfig,
  known: KnownMembers,
  inBackup: Configuration | null,
  isSameEnsemble: boolean,
): KnownMembers {
  if (inBackup === null || !config.reconfigEnabled) return known;
  const { servers, configVersion: version, verifier } = inBackup;
  const isNewer =
    isReconfiguration(version) &&
    version > known.version &&
    (isSameEnsemble || known.version === 0) &&
    known.servers.length < servers.length &&
    known.servers.every((it) => servers.some((to) => to.sid === it.sid && isSameAddress(it, to)));
  if (!isNewer) return known;
  return { inForce: inBackup, servers, onlyInFile: [], version, lists: [voterListOf(verifier)] };
}

/** Why the old ensemble may still serve, or null. `newId` is the id of the restored one. */
export function findOldQuorum(
  sid: number,
  known: KnownMembers,
  { survivors, opaque, outsiders, refusingSids }: Responses,
  oldIds: readonly string[],
  newId: string,
): string | null {
  const isOld = ({ ensembleId }: Survivor): boolean => oldIds.includes(ensembleId ?? '');
  const running = [...survivors, ...outsiders.filter(isOld)];
  const others = running.filter((it) => it.ensembleId !== newId);
  const serving = [...others, ...opaque].filter((it) => it.hasLeader).map((it) => it.sid);
  if (serving.length > 0) return `the old ensemble serves on ${formatServers(serving)}`;
  const restored = running.filter((it) => it.ensembleId === newId).map((it) => it.sid);
  const retired = [sid, ...refusingSids, ...restored];
  const newer = others.filter((it) => isOld(it) && it.version > known.version);
  for (const list of [...known.lists, ...newer.flatMap((it) => it.lists)]) {
    const verifier = parseVoterList(list);
    const left = [...(verifier?.participants ?? [])].filter((it) => !retired.includes(it));
    if (verifier?.containsQuorum(new Set(left)))
      return `the old ensemble could serve on ${formatServers(left)}, running or out of reach`;
  }
  return null;
}

/** The smallest quorum of the source and voters whose board is on and whose server is stopped. */
export function chooseFounders(
  sid: number,
  { servers }: KnownMembers,
  { refusingSids }: Responses,
): number[] | null {
  const others = sidsWithRole(servers, 'participant').filter((it) => it !== sid);
  const size = majorityVerifier([sid, ...others]).quorumSize;
  const founders = [sid, ...others.filter((it) => refusingSids.includes(it))].slice(0, size);
  return founders.length === size ? founders : null;
}

/** `lastEpoch` is the highest that this board has stored or seen. */
export function planSource(
  config: PeerConfig,
  known: KnownMembers,
  backup: BackupSummary,
  { id, previousIds }: RestoreNote,
  founders: readonly number[],
  { lastEpoch, minEpoch = 0 }: { lastEpoch: number; minEpoch: number | undefined },
): RecoveryPlan {
  const skipped = skipEpochs(Math.max(backup.epoch, lastEpoch, epochOf(known.version)));
  const epoch = Math.max(skipped, minEpoch - 1);
  const servers = known.servers.map(
    (it): ServerSpec => (it.sid === config.sid ? { ...it, role: 'participant' } : it),
  );
  const isStored = config.reconfigEnabled && (known.version > 0 || config.installation === 'init');
  const configVersion = isStored ? makeZxid(epoch, 1) : 0;
  return {
    isSource: true,
    ensembleId: id,
    epoch,
    origin: { previousIds, zxid: backup.zxid, founders },
    members: formatMembership({ servers, groups: new Map(), weights: new Map(), configVersion }),
    removed: '',
    isRestore: true,
  };
}

/**
 * The servers of other restores or recoveries that replace this board's ensemble. Boards that were
 * all given the same backup agree on the first: one that serves, or else the lowest source.
 */
export function findRivals({ survivors }: Responses, ownIds: readonly string[]): Survivor[] {
  const rivals = survivors.filter(
    ({ ensembleId, recovery }) =>
      recovery !== undefined &&
      !ownIds.includes(ensembleId ?? '') &&
      (recovery.isPending || recovery.previousIds.some((id) => ownIds.includes(id))),
  );
  return rivals.sort((a, b) => rankOf(a) - rankOf(b));
}

export function rankOf({ recovery }: Survivor): number {
  return recovery?.isPending ? (recovery.founders[0] ?? 0) : -1;
}

export function startsAt({ recovery }: Survivor, zxid: Zxid): boolean {
  return recovery?.zxid === zxid;
}
