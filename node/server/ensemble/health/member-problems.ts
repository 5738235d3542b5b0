/** Problems with who belongs to the ensemble, and whether enough of them serve. */

import { findSimilarDomains } from '../../../common/config/keys/domain-keys.ts';
import {
  offlineRemedy,
  recoverCommand,
  rejoinRemedy,
  run,
  serverLinesRemedy,
  setAsideRemedy,
} from '../../../common/config/remedies.ts';
import { helpCommand, picket } from '../../../common/formats/command-text.ts';
import { remedyForFault } from '../../../common/signals/fault-remedies.ts';
import {
  formatCriticalDomain,
  formatServers,
  formatSharedDomain,
} from '../../../core/boards/domains.ts';
import { type Findings, finding } from '../../../core/boards/finding.ts';
import { Remedy } from '../../../core/boards/remedy.ts';
import { majorityVerifier } from '../../../core/zab/quorum-verifier.ts';
import { formatVoters, parseVoterList, type VoterList } from '../../../core/zab/voter-list.ts';
import { explainIdConflict } from '../../net/peer/election-identity.ts';
import { explainSplitBrain, sideOf } from '../../runtime/data-advice.ts';
import { isStandalone, reportedDomains, versionOf } from '../reported-members.ts';
import {
  collect,
  describe,
  differs,
  groupByValue,
  leaderViewOf,
  type Reports,
  siteOf,
} from './reports.ts';

export function* memberProblems(reports: Reports): Findings {
  yield* identityProblems(reports);
  yield* ensembleIdProblems(reports);
  yield* voterProblems(reports);
  yield* servingProblems(reports);
  yield* domainProblems(reports);
}

function* identityProblems({ outsiders, views, site }: Reports): Findings {
  for (const it of outsiders) {
    const code = isStandalone(it.view) ? 'members-differ' : 'foreign-data';
    yield finding('error', code, it.reason, Remedy.from(it));
  }
  if (views.some((it) => it.isExpectedElsewhere)) {
    const text =
      'servers with another cluster key keep connecting, so another ensemble may still list this ' +
      'board';
    const remedy = rejoinRemedy(site, true).after(
      'if this board was a member of another ensemble, ',
    );
    yield { ...finding('warning', 'foreign-data', text, remedy), isPrivate: true };
  }
  for (const conflict of views.flatMap((view) => view.idConflicts ?? [])) {
    const { reason, remedy } = explainIdConflict(conflict);
    // If the configured address does not respond, the cause may be a firewall, not a duplicate id.
    yield finding('error', conflict.isDuplicate ? 'duplicate-id' : 'peer-absent', reason, remedy);
  }
}

function* ensembleIdProblems(reports: Reports): Findings {
  const { views, outsiders, site } = reports;
  for (const view of views) {
    const { ensembleId, splitBrain: met } = view;
    if (met === undefined) continue;
    // A server may have met only some of the other side, whose own views name the rest.
    const rivals = met.flatMap((rival) => {
      const its = views.find(
        (it) => it.askedSid === rival.sid && it.ensembleId === rival.ensembleId,
      );
      return (its ? sideOf(its) : [rival.sid]).map((sid) => ({ ...rival, sid }));
    });
    const { reason, remedy } = explainSplitBrain(ensembleId, rivals, sideOf(view));
    yield finding('error', 'split-brain', reason, remedy);
    return;
  }
  const foreign = views.flatMap((view) => view.foreignServers ?? []);
  const ids = new Map([
    ...foreign.map(({ sid, ensembleId }) => [sid, ensembleId] as const),
    ...collect(reports, (it) => it.ensembleId),
  ]);
  for (const { sid } of outsiders) ids.delete(sid);
  if (!differs(ids)) return;
  const groups = groupByValue(ids);
  const [first, second] = groups;
  // Trust the id that `picket recover` created over the leader's or the majority's: lost boards
  // that return can outnumber the survivors and elect a leader of their own.
  const recovered = views.find(({ recovery, previousIds = recovery?.previousIds }) =>
    groups.some(([id]) => previousIds?.includes(id)),
  );
  const successor = recovered ?? foreign.find(({ relation }) => relation === 'successor');
  const correctId =
    (successor ?? leaderViewOf(views))?.ensembleId ??
    (first?.[1].length === second?.[1].length ? undefined : first?.[0]);
  const misplaced = 'if a card is in the wrong board, put it back. Otherwise, on the board';
  if (correctId === undefined) {
    const text = `the servers hold the data of different ensembles: the id is ${describe(ids)}`;
    const remedy = setAsideRemedy(site).after(`${misplaced} with the foreign data, `);
    yield finding('error', 'foreign-data', text, remedy);
    return;
  }
  for (const [sid, id] of ids) {
    if (id === correctId) continue;
    const { obstacle } = views.find(({ askedSid }) => askedSid === sid) ?? {};
    const its = siteOf(reports, sid);
    let text = `the data of server ${sid} belongs to another ensemble, ${id}, not ${correctId}`;
    let remedy = setAsideRemedy(its).after(`${misplaced} of server ${sid}, `);
    if (obstacle !== undefined) {
      text = `server ${sid} is not serving: ${obstacle.reason}`;
      remedy = Remedy.from(obstacle).on(sid);
    } else if (successor !== undefined) {
      const isListed = recovered?.boards.some((it) => it.sid === sid) === true;
      if (!isListed) remedy = rejoinRemedy(its, false).on(sid);
      else if (recovered?.recovery) remedy = run(recoverCommand(its)).on(sid);
    }
    yield finding('error', 'foreign-data', text, remedy);
  }
}

function* voterProblems({ views, leaderSid, site }: Reports): Findings {
  const lists = new Map<number, VoterList>();
  for (const { askedSid, voters, reconfigured, leaderSid: itsLeader } of views) {
    for (const it of voters.others) if (!lists.has(it.sid)) lists.set(it.sid, it.voters);
    lists.set(askedSid, voters.own);
    if (reconfigured?.isMember === false) {
      const text = `server ${askedSid} is not a member, and has no vote`;
      const remedy =
        site.installation === 'manual'
          ? `add it with ${picket('members add')}, or stop it`
          : rejoinRemedy(site, false).after('stop it, or to make it one, on its board, ');
      yield finding('warning', 'members-differ', text, remedy);
    }
    const former = voters.remembered.filter((list) => list !== voters.own).map(formatVoters);
    if (reconfigured !== undefined || itsLeader !== null || former.length === 0) continue;
    const text =
      `server ${askedSid} last served with the voters ${former.join(' and ')}, and it needs a ` +
      `majority of both those and the voters in its zoo.cfg (${formatVoters(voters.own)})`;
    yield finding('warning', 'members-differ', text, `start them, or see ${picket('members')}`);
  }
  // After a reconfiguration, the voters in the files do not matter.
  if (views.some((it) => it.reconfigured !== undefined)) return;
  const ofLeader = leaderSid === null ? undefined : (lists.get(leaderSid) ?? views[0]?.voters.own);
  const has = (list: VoterList, sid: number) => parseVoterList(list)?.isParticipant(sid);
  const voters = new Map<number, string>();
  for (const [sid, list] of lists) {
    if (views[0]?.reconfigurable && ofLeader && has(list, sid) && !has(ofLeader, sid)) {
      const text = `server ${sid} is not a member yet, and has no vote`;
      yield finding('note', 'members-differ', text, `add it with ${picket('members add')}`);
    } else voters.set(sid, formatVoters(list));
  }
  if (!differs(voters)) return;
  const text = `the servers' zoo.cfg files differ: the voters are ${describe(voters)}`;
  yield finding('error', 'members-differ', text, serverLinesRemedy(site));
}

function* servingProblems(reports: Reports): Findings {
  const { views, boards, outsiders, missingSids, leaderSid, site } = reports;
  const lostQuorum = [...lostQuorumProblems(reports)];
  yield* lostQuorum;
  // After a split brain, the remedy for an offline server could be to keep it stopped.
  const isSplit = views.some((it) => it.splitBrain);
  const ownHost = boards.find(({ sid }) => sid === reports.own?.askedSid)?.host;
  for (const board of leaderSid === null || isSplit ? [] : boards) {
    const { sid, host, health, reason } = board;
    const responds = [...outsiders.map((it) => it.sid), ...views.map((it) => it.askedSid)];
    if (!missingSids.includes(sid) || responds.includes(sid)) continue;
    const text = `server ${sid} (${host}) is offline`;
    const cure = health === 'failed' ? remedyForFault(board) : undefined;
    if (cure === undefined) {
      yield finding('error', 'peer-unreachable', text, offlineRemedy(site, sid, host === ownHost));
    } else {
      const restart = 'then start the server, or its board, unless it has restarted by itself';
      const remedy = new Remedy(cure, restart);
      yield finding('error', 'peer-unreachable', `${text}, after a halt: ${reason}`, remedy);
    }
  }
  // A server takes an outsider for a voter in an election, or for a member with a wrong key.
  const isMisled = lostQuorum.length > 0 && outsiders.length > 0;
  for (const { askedSid: sid, waitsFor, obstacle, data, refusals } of views) {
    if (waitsFor === undefined || boards.some((it) => it.sid === sid && it.catchUp)) continue;
    // The finding about its board names the fault.
    const isHalted = boards.some((it) => it.sid === sid && it.role === 'waiting');
    if ((isMisled || isHalted) && obstacle === undefined && data.state !== 'waiting') continue;
    const text = `server ${sid} is not serving: ${obstacle?.reason ?? waitsFor}`;
    const remedy = obstacle
      ? Remedy.from(obstacle).on(sid)
      : `if this lasts, run ${picket('doctor')} on each board. ` +
        `See ${helpCommand('troubleshooting#no-leader')}`;
    const isPrivate = refusals !== undefined && sid !== reports.own?.askedSid;
    yield { ...finding('error', 'not-serving', text, remedy), ...(isPrivate && { isPrivate }) };
  }
}

function* lostQuorumProblems(reports: Reports): Findings {
  const { views, leaderSid, missingSids, outsiders, site } = reports;
  // The local server may have missed the last change of voters.
  const [view] = [...views].sort((a, b) => versionOf(b) - versionOf(a));
  if (view === undefined || leaderSid !== null || view.hasGroups) return;
  // A recovery would not help, or must not start from these servers.
  if (views.some((it) => it.foreignServers || it.splitBrain || it.isFounding || it.obstacle))
    return;
  const voters = view.boards.filter(({ isObserver }) => !isObserver).map(({ sid }) => sid);
  const missing = voters.filter((sid) => missingSids.includes(sid));
  if (missing.length === 0) return;
  const needed = majorityVerifier(voters).quorumSize - (voters.length - missing.length);
  if (needed <= 0) return;
  const choice = `${needed === missing.length ? '' : `${needed} of `}${formatServers(missing)}`;
  const replaced = missing.filter((sid) => outsiders.some((it) => it.sid === sid));
  const card =
    replaced.length === 0
      ? ''
      : ` (${formatServers(replaced)} only from the card last used in this ensemble)`;
  yield finding(
    'error',
    'not-serving',
    `the quorum is lost: a leader needs a majority of the voters (${formatServers(voters)})`,
    run(
      recoverCommand(site),
      `bring back ${choice}${card}, which loses nothing. If that is impossible, ` +
        'a recovery forms a ' +
        'new ensemble from the running servers. It loses any acknowledged writes that only the ' +
        'missing servers have, and may end all sessions. Switch the missing boards off, and run ' +
        "this on a running server's board to see the plan",
    ),
  );
}

function* domainProblems({ views, site }: Reports): Findings {
  const view = leaderViewOf(views) ?? views[0];
  if (view === undefined) return;
  const { lethal, shared } = view.domains;
  for (const { remedy, ...domain } of lethal)
    yield finding('warning', 'config-advice', formatCriticalDomain(domain, site), remedy);
  for (const domain of shared)
    yield finding('note', 'config-advice', formatSharedDomain(domain, site), 'spread the voters');
  for (const { problem, remedy } of findSimilarDomains(reportedDomains(view.boards), site))
    yield finding('warning', 'settings-differ', problem, remedy);
}
