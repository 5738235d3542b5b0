/**
 * Decides what `picket recover` does on this board, from the state of the survivors.
 *
 * The survivor with the most recent history is the source. It is recovered first, and gets a new
 * ensemble id and a member list of the survivors. Each other survivor then learns both from it,
 * sets its own data aside, and copies the source's data like any new server.
 *
 * The founders are the smallest quorum that includes the source. Only they start with a vote, so
 * the first election cannot succeed without the source. The other survivors regain their votes
 * like any server with a new disk (core/zab/amnesia.ts).
 */

import { helpCommand, picket } from '../../../common/formats/command-text.ts';
import { formatServers } from '../../../core/boards/domains.ts';
import { invariant } from '../../../core/invariant.ts';
import { skipEpochs } from '../../../core/zab/leader/epoch-choice.ts';
import {
  findServer,
  formatMembership,
  isReconfiguration,
  type Membership,
} from '../../../core/zab/membership/configuration.ts';
import { parseConfiguration } from '../../../core/zab/membership/parse-membership.ts';
import type { ServerSpec } from '../../../core/zab/membership/server-line.ts';
import { majorityVerifier } from '../../../core/zab/quorum-verifier.ts';
import { parseVoterList, type VoterList } from '../../../core/zab/voter-list.ts';
import { epochOf, makeZxid } from '../../../core/zxid.ts';
import type { RecoveryView } from '../../../server/admin/words/boards.ts';
import type { RecoveryOrigin } from '../../../storage/replica/ensemble-file.ts';
import { isSameAddress } from '../../management/board/addresses.ts';
import type { KnownMembers, Responses, Survivor } from './survey.ts';

export interface Situation extends Responses {
  /** This server. It is not among `survivors`. */
  readonly own: Survivor;
  readonly known: KnownMembers;
}

export interface MissingServer {
  readonly sid: number;
  /** What the operator types to confirm that its board is off. */
  readonly name: string;
}

/** All that is needed to finish an interrupted run. It is a stored format: see apply-plan.ts. */
export interface RecoveryPlan {
  readonly isSource: boolean;
  readonly ensembleId: string;
  /** The first leader's epoch is above this one. */
  readonly epoch: number;
  readonly origin: RecoveryOrigin;
  /** As in /zookeeper/config. */
  readonly members: string;
  /** The known `server.N` lines of the servers that the source removes, in the same format. */
  readonly removed: string;
  /** Set on the source if no write can be lost: see open-sessions.ts. */
  readonly keepsSessions?: boolean;
  /** The source's data is a backup: see ../backup/restore-plan.ts. */
  readonly isRestore?: boolean;
}

export type Decision =
  | { readonly kind: 'refuse'; readonly reason: string }
  /** This server is already recovered. It only has to be started, or to wait for the others. */
  | { readonly kind: 'done'; readonly members: string }
  | {
      readonly kind: 'recover';
      readonly plan: RecoveryPlan;
      readonly missing: readonly MissingServer[];
      /** The lost servers may have committed writes that no survivor has. */
      readonly mayLoseWrites: boolean;
    };

export function decide(situation: Situation, newEnsembleId: string): Decision {
  const { own, survivors, opaque, known } = situation;
  const recovered = survivors.filter((other) => isRecoveredFrom(other, own));
  const all = [own, ...survivors.filter((it) => it.ensembleId !== recovered[0]?.ensembleId)];
  const ownIds = idsOf(own);
  const isForeign = ({ ensembleId }: Survivor): boolean =>
    ensembleId !== null && ownIds.length > 0 && !ownIds.includes(ensembleId);
  const related = all.filter((it) => !isForeign(it));
  const serving = [...related, ...opaque].filter((it) => it.hasLeader).map(({ sid }) => sid);
  if (serving.length > 0) {
    // An empty survivor joins by itself, possibly just before the operator stops it.
    const hasJoined = related.some((it) => it.recovery && it.ensembleId === own.ensembleId);
    return refuse(
      `the ensemble has a leader, as reported by ${formatServers(serving)}`,
      hasJoined && !own.recovery ? `${NOTHING_TO_RECOVER}. ${HAS_JOINED}` : NOTHING_TO_RECOVER,
    );
  }

  // An old copy has counted epochs of its own, so it may look more recent than the real data.
  if (own.isOldCopy || own.successor?.isOldCopy) {
    const remedy =
      'Recover on the other boards, with this server stopped. Only if all their data is lost, ' +
      'run this command with --reinstate';
    return refuse("this server's data is an old copy", remedy);
  }
  const oldCopy = related.find((it) => it.isOldCopy);
  if (oldCopy !== undefined) {
    const remedy = 'Stop that server, and run this command again';
    return refuse(`the data of server ${oldCopy.sid} is an old copy`, remedy);
  }

  const restored = all.filter((it) => it.isRestored).map(({ sid }) => sid);
  if (restored.length > 0 && all.some((it) => it.ensembleId !== null)) {
    const servers = formatServers(restored);
    const remedy = `Restore it on the others too, or run ${picket('set-aside')} on ${servers}`;
    return refuse(`a backup was restored only on ${servers}`, remedy);
  }

  // If this server is recovered, ignore the voter lists and votes of unrecovered survivors.
  const isPending = own.recovery?.isPending === true;
  const peers = isPending ? related.filter((it) => it.ensembleId === own.ensembleId) : related;
  // After a reconfiguration, use only this server's stored voter lists, because joining or lagging
  // servers report stale ones.
  const lists = known.version > 0 ? known.lists : peers.flatMap((it) => it.lists);
  const missing = findMissing(situation, lists);
  if (own.recovery?.isPending && missing.length === 0 && all.length === related.length)
    return { kind: 'done', members: own.recovery.members };
  const voters = peers.filter((it) => it.hasVote).map(({ sid }) => sid);
  if (lists.every((list) => isQuorum(list, voters))) {
    const status = picket('status');
    const remedy = `Start ${formatServers(voters)}, and see ${status} if no leader is elected`;
    return refuse(
      'the servers with data are enough for a quorum',
      `${NOTHING_TO_RECOVER}. ${remedy}`,
    );
  }
  const [firstRecovered] = recovered;
  const source = survivors.find(({ sid }) => sid === firstRecovered?.recovery?.founders[0]);
  if (
    source?.recovery &&
    source.ensembleId === firstRecovered?.ensembleId &&
    !recovered.includes(source)
  )
    return refuse('the recovered servers are electing a leader', 'Try again in a few seconds');
  if (firstRecovered?.recovery !== undefined)
    return planJoin(own, known, firstRecovered.recovery, recovered);

  const refusal =
    refuseIfMembersOutdated(situation, missing) ??
    refuseIfIncomparable(situation, all.filter(isForeign));
  if (refusal !== null) return refusal;
  const ranked = rank(all, known.inForce);
  const [best] = ranked;
  if (best === undefined) {
    const help = helpCommand('operate/backup');
    const remedy = `Start any other survivors. If there are none, see ${help}`;
    return refuse('no reachable server has usable data', remedy);
  }
  if (best !== own) {
    const name = `server ${best.sid} (${known.servers.find((it) => it.sid === best.sid)?.host})`;
    const remedy = 'With this server running, run this command on that board first';
    return refuse(`${name} has the most recent data`, remedy);
  }
  const withNewerList = survivors.find(({ version }) => version > known.version);
  if (withNewerList !== undefined) {
    const remedy = 'Start this server so that it learns the list, then stop it and try again';
    return refuse(`server ${withNewerList.sid} knows a more recent list of members`, remedy);
  }
  const intact = ranked.filter((it) => it.hasVote).map(({ sid }) => sid);
  const isQuorumLost = lists.some((list) => {
    const participants = [...(parseVoterList(list)?.participants ?? [])];
    return isQuorum(
      list,
      participants.filter((sid) => !intact.includes(sid)),
    );
  });
  const mayLoseWrites = isQuorumLost || own.successor != null;
  const plan = planSource(situation, [...new Set([...ranked, ...all])], newEnsembleId);
  return {
    kind: 'recover',
    plan: mayLoseWrites ? plan : { ...plan, keepsSessions: true },
    missing,
    mayLoseWrites,
  };
}

export function hasData({ epoch, zxid }: Survivor): boolean {
  return epoch > 0 || zxid > 0;
}

export function membersOf(text: string): Membership {
  const members = parseConfiguration(text);
  invariant(members !== null, 'the recovered members are valid', { text });
  return members;
}

const NOTHING_TO_RECOVER = 'There is nothing to recover';
const HAS_JOINED =
  'This server has already joined the recovered ensemble. Remove any lost servers from its ' +
  'zoo.cfg, and start it if it is stopped';

function refuse(problem: string, remedy: string): Extract<Decision, { kind: 'refuse' }> {
  return { kind: 'refuse', reason: `${problem}. ${remedy}.` };
}

/**
 * The ensemble ids that a server treats as its own. While its recovery is pending, these include
 * the previous ids, which unrecovered survivors still have.
 */
function idsOf({ ensembleId, recovery }: Survivor): string[] {
  if (ensembleId === null) return [];
  return [ensembleId, ...(recovery?.isPending ? recovery.previousIds : [])];
}

function isRecoveredFrom({ recovery, hasLeader }: Survivor, { ensembleId }: Survivor): boolean {
  if (recovery === undefined) return false;
  if (ensembleId === null) return recovery.isPending || hasLeader;
  return recovery.previousIds.includes(ensembleId);
}

function isQuorum(list: VoterList, sids: readonly number[]): boolean {
  return parseVoterList(list)?.containsQuorum(new Set(sids)) ?? true;
}

function findMissing(situation: Situation, lists: readonly VoterList[]): MissingServer[] {
  const { own, survivors, opaque, known } = situation;
  const present = new Set([own, ...survivors, ...opaque].map(({ sid }) => sid));
  const voters = lists.flatMap((list) => [...(parseVoterList(list)?.participants ?? [])]);
  const sids = new Set([...known.servers.map(({ sid }) => sid), ...voters]);
  const nameOf = (sid: number): string => {
    const host = known.servers.find((it) => it.sid === sid)?.host;
    const isUnique = known.servers.filter((it) => it.host === host).length === 1;
    return host !== undefined && isUnique ? host : `server.${sid}`;
  };
  const missing = [...sids].filter((sid) => !present.has(sid)).sort((a, b) => a - b);
  return missing.map((sid) => ({ sid, name: nameOf(sid) }));
}

/** Refuses if a server of this ensemble reveals that this board's member list is outdated. */
function refuseIfMembersOutdated(
  situation: Situation,
  missing: readonly MissingServer[],
): Decision | null {
  const { own, known, outsiders } = situation;
  const outsider = outsiders.find(({ sid, ensembleId, recovery, hasLeader, version }) => {
    const ids = [ensembleId, ...(recovery?.previousIds ?? [])];
    if (own.ensembleId === null || !ids.includes(own.ensembleId)) return false;
    return hasLeader || version > known.version || missing.some((it) => it.sid === sid);
  });
  if (outsider === undefined) return null;
  const state = outsider.hasLeader ? 'has a leader' : 'is running';
  const problem = `server ${outsider.sid} ${state}, but this server does not know it as a member`;
  return refuse(problem, 'Update the server lines in zoo.cfg, and start this server');
}

/** Refuses if some server's data cannot be compared with that of the others. */
function refuseIfIncomparable(
  { survivors, opaque }: Situation,
  foreign: Survivor[],
): Decision | null {
  const [opaqueServer] = opaque;
  if (opaqueServer !== undefined) {
    const remedy =
      'Pass its client port with --server. If it runs ZooKeeper, ' +
      'migrate it, or switch its board off';
    return refuse(`server ${opaqueServer.sid} is running, but does not report its data`, remedy);
  }
  const identified = survivors.filter(({ ensembleId }) => ensembleId !== null);
  // If this server has no id, `foreign` is empty, so also compare the survivors with each other.
  const isMixed = !identified.some((one) =>
    identified.every(({ ensembleId }) => idsOf(one).includes(ensembleId ?? '')),
  );
  const [mismatched] = foreign.length > 0 || !isMixed ? foreign : identified;
  if (mismatched === undefined) return null;
  const problem = `the data is from different ensembles: server ${mismatched.sid} has the id`;
  const remedy = `Run ${picket('set-aside')} on the servers whose data is misplaced or outdated`;
  return refuse(`${problem} ${mismatched.ensembleId}`, remedy);
}

/** The servers with usable data, most recent first. Ties go to voters, then to this server. */
function rank(all: readonly Survivor[], inForce: Membership): Survivor[] {
  const usable = all.filter((it) => hasData(it) && !it.isDiverged);
  // Prefer data with an ensemble id, because other data could be from any ensemble.
  const identified = usable.filter(({ ensembleId }) => ensembleId !== null);
  const voterRank = ({ sid }: Survivor): number =>
    Number(findServer(inForce, sid)?.role === 'participant');
  return (identified.length > 0 ? identified : usable).sort(
    (a, b) => b.epoch - a.epoch || b.zxid - a.zxid || voterRank(b) - voterRank(a),
  );
}

/** `survivors` lists this server first, then the others in order of preference as founders. */
function planSource(
  { own, known }: Situation,
  survivors: readonly Survivor[],
  ensembleId: string,
): RecoveryPlan {
  const lastEpoch = Math.max(own.promisedEpoch ?? own.epoch, epochOf(known.version));
  const epoch = skipEpochs(lastEpoch);
  const servers = survivors
    .flatMap(({ sid }) => known.servers.filter((server) => server.sid === sid))
    .map((it): ServerSpec => (it.sid === own.sid ? { ...it, role: 'participant' } : it));
  const voters = servers.filter(({ role }) => role === 'participant').map(({ sid }) => sid);
  const founders = voters.slice(0, majorityVerifier(voters).quorumSize);
  // Without a higher version, a pending reconfiguration in the history would replace the list.
  const configVersion = known.version > 0 ? makeZxid(epoch, 1) : 0;
  const format = (list: readonly ServerSpec[]): string =>
    formatMembership({ servers: list, groups: new Map(), weights: new Map(), configVersion });
  return {
    isSource: true,
    ensembleId,
    epoch,
    // Keep the earlier ids too, because the boards that an earlier recovery lost may still return.
    origin: {
      previousIds: [...new Set([...idsOf(own), ...(own.previousIds ?? [])])],
      zxid: own.zxid,
      founders,
    },
    members: format(servers),
    removed: format(known.servers.filter(({ sid }) => !servers.some((it) => it.sid === sid))),
  };
}

/**
 * Plans how this server joins the `recovered` servers, which have the new ensemble id. `view` is
 * the recovery state that the first of them reports.
 */
export function planJoin(
  own: Survivor,
  known: KnownMembers,
  view: RecoveryView,
  recovered: readonly Survivor[],
): Exclude<Decision, { kind: 'done' }> {
  const { previousIds, zxid, founders, members } = view;
  const sids = recovered.map(({ sid }) => sid);
  const configuration = parseConfiguration(members);
  const listed = configuration === null ? undefined : findServer(configuration, own.sid);
  if (configuration === null || listed === undefined) {
    const remedy =
      'Keep it stopped. To add it again, ' +
      `see ${helpCommand('operate/recovery#when-a-lost-board-returns')}`;
    return refuse(`${formatServers(sids)} recovered the ensemble without this server`, remedy);
  }
  const isPending = recovered.every(({ recovery }) => recovery?.isPending);
  const isOwnLine = [...known.servers, ...known.onlyInFile].some(
    (it) =>
      it.sid === own.sid && (isSameAddress(it, listed) || ['0.0.0.0', '::'].includes(it.host)),
  );
  // Ids are given away only once the ensemble serves. Until then, the line may be a newer address.
  const isSurvivor = isPending && previousIds.includes(own.ensembleId ?? '');
  if (!isOwnLine && !isSurvivor && isReconfiguration(configuration.configVersion)) {
    const remedy =
      `To add this board under a new id, run ${picket('leave --local')}, ` +
      `and then ${picket('join')}. If that is this board's address, ` +
      `put it into the line server.${own.sid} of zoo.cfg`;
    const address = `${listed.host}:${listed.quorumPort}:${listed.electionPort}`;
    return refuse(`the id ${own.sid} now belongs to the server at ${address}`, remedy);
  }
  const [source = -1] = founders;
  if (isPending && !sids.includes(source)) {
    const restart = `run ${picket('set-aside')} on ${formatServers(sids)} and begin again`;
    const remedy = `Start it. If it is lost too, ${restart}`;
    return refuse(`server ${source} has the recovered data, but does not answer`, remedy);
  }
  const plan = {
    isSource: false,
    ensembleId: recovered[0]?.ensembleId ?? '',
    epoch: 0,
    // Once the ensemble has served, an empty server must not start with a vote (see amnesia.ts).
    origin: { previousIds, zxid, founders: isPending ? founders : [source] },
    members,
    removed: '',
  };
  return { kind: 'recover', plan, missing: [], mayLoseWrites: own.zxid > zxid };
}
