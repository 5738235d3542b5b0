/** Operator advice, with ready-to-paste commands, for data that does not match the ensemble. */

import path from 'node:path';
import type { PeerConfig } from '../../common/config/peer-config.ts';
import { recoverCommand, type Site, setAsideRemedy } from '../../common/config/remedies.ts';
import { helpCommand, picket } from '../../common/formats/command-text.ts';
import { shellQuote } from '../../common/formats/shell-quote.ts';
import type { Advice } from '../../core/boards/board-format.ts';
import { type EnsembleView, isServingRole } from '../../core/boards/board-report.ts';
import { formatServers } from '../../core/boards/domains.ts';
import { type Remedy, renderRemedy } from '../../core/boards/remedy.ts';
import type { ForeignServer } from '../../core/zab/election/affiliations.ts';
import type { ZabPeer } from '../../core/zab/peer.ts';

export function lostWritesAdvice(config: PeerConfig, afterZxid: string): string {
  const { dataDir, dataLogDir } = config;
  const logDir = dataLogDir === dataDir ? '' : ` --log-dir ${shellQuote(path.resolve(dataLogDir))}`;
  const directories = `${shellQuote(path.resolve(dataDir))}${logDir}`;
  const dumpCommand = picket(`log dump ${directories} --after ${afterZxid}`);
  const rejoinAdvice = `To rejoin without them, ${setAsideRemedy(config)}`;
  return `Its data is unchanged. To list the lost writes: ${dumpCommand} . ${rejoinAdvice}`;
}

/** Explains why servers of another ensemble keep this server from serving; null if none do. */
export function foreignDataReason(
  site: Site,
  zab: Pick<ZabPeer, 'ensembleId' | 'foreignServers' | 'isOutvoted'>,
): string | null {
  const { ensembleId, foreignServers } = zab;
  if (foreignServers.length === 0) return null;
  const ids = [...new Set(foreignServers.map((server) => server.ensembleId))].join(' and ');
  const sids = foreignServers.map(({ sid }) => sid);
  const foreignSummary = `the data of ${formatServers(sids)} belongs to ${ids}`;
  const recovery = foreignServers.map((it) => explainRecovery(it, site)).find((it) => it !== null);
  if (recovery !== undefined) return `${recovery.reason}; ${recovery.remedy}`;
  // Without a majority on either side, it is unclear which server's data should be set aside.
  const remedy = zab.isOutvoted
    ? `to archive the data and rejoin empty, ${setAsideRemedy(site)}`
    : 'start any stopped servers, decide which data is misplaced, and run picket set-aside there';
  const ownEnsemble = `${zab.isOutvoted ? 'another ensemble,' : 'ensemble'} ${ensembleId?.id}`;
  return `this server's data belongs to ${ownEnsemble}, and ${foreignSummary}; ${remedy}`;
}

/** A server of another ensemble, as `brds` reports it. */
export type RivalServer = Omit<ForeignServer, 'hasLeader'>;

/** Explains a member on the other side of a recovery. Null if its data is unrelated. */
function explainRecovery({ sid, relation }: RivalServer, site: Site): Advice | null {
  if (relation === undefined) return null;
  return relation === 'predecessor'
    ? {
        reason: `server ${sid} still has the data from before the recovery`,
        remedy: `run on its board: ${recoverCommand(site)}`,
      }
    : {
        reason: "this server's data belongs to an ensemble that a recovery has replaced",
        remedy:
          'stop this server, and ' +
          `see ${helpCommand('operate/recovery#when-a-lost-board-returns')}`,
      };
}

/** A server, and those that serve with it. */
export function sideOf({ askedSid, boards }: EnsembleView): number[] {
  return [askedSid, ...boards.filter(({ role }) => isServingRole(role)).map(({ sid }) => sid)];
}

/** `ownSids` serve on this side. The words do not depend on which side asks. */
export function explainSplitBrain(
  ownId: string | undefined,
  rivals: readonly RivalServer[],
  ownSids: readonly number[],
): Advice {
  const ids = [...new Set(rivals.map(({ ensembleId }) => ensembleId))].join(' and ');
  const [ours, theirs] = [ownSids, rivals.map(({ sid }) => sid)].map((sids) =>
    formatServers([...new Set(sids)].sort((a, b) => a - b)),
  );
  const reference = `see ${helpCommand('operate/recovery#split-brain')}`;
  if (ids === ownId) {
    const sides = [ours, theirs].sort().join(', and of ');
    return {
      reason:
        `split brain: copies of ensemble ${ownId} with other members accept writes: ` +
        `that of ${sides}`,
      remedy: `stop the side that was started from an old copy of its data, and ${reference}`,
    };
  }
  const sides = [`${ownId} (with ${ours})`, `${ids} (with ${theirs})`].sort().join(' and ');
  const { relation } = rivals.find((it) => it.relation !== undefined) ?? {};
  const [replaced, id] = relation === 'successor' ? [ours, ownId] : [theirs, ids];
  const side = relation
    ? `${replaced}, because a recovery has replaced ${id}`
    : 'all servers of one';
  return {
    reason: `split brain: ensembles ${sides} can both accept writes`,
    remedy: `stop ${side}, and keep that side stopped; then ${reference}`,
  };
}

/** Whether a recovery or restore has made that ensemble, in order to replace the local one. */
export function isDeliberate(
  other: { readonly previousIds?: readonly string[]; readonly isFromBackup?: boolean },
  hasLocalLeader: boolean,
): boolean {
  return other.previousIds !== undefined || (other.isFromBackup === true && !hasLocalLeader);
}

/** Explains a board that has a member's address, but serves an ensemble of its own. */
export function explainNewcomer(
  board: string,
  isOldCopy: boolean,
  hasQuorum: boolean,
  steps: Remedy,
): Advice {
  const reason = isOldCopy
    ? `${board} serves an old copy of the ensemble on its own`
    : `${board} has started a new ensemble, as after picket init on a new card`;
  const when = hasQuorum
    ? 'On'
    : 'If they are no quorum, or the new ensemble is intended, ' +
      `see ${helpCommand('operate/joining#a-new-card-or-an-old-image')}. ` +
      'Once they have a leader, on';
  const remedy = steps.after(`keep the data of the other members. ${when} that board, `);
  return { reason, ...renderRemedy(remedy) };
}

/** For the only member of an ensemble, which cannot tell whether it is such a newcomer. */
export const NEWCOMER_REMEDY =
  `if this board was a member of another ensemble, run ${picket('leave --local')}, and return ` +
  `with ${picket('join --replace')}`;
