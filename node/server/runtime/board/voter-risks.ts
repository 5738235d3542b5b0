/**
 * The leader's assessment of failover risks: which voters the next election can rely on, and
 * therefore who could take over, who is safe to take down and how many may fail.
 */

import { sharedDomainCount } from '../../../core/boards/domains.ts';
import {
  explainFailedDials,
  explainOtherVoters,
  NO_VOTE_RISK,
} from '../../../core/boards/failover-risks.ts';
import { isQuorumWithout, toleratedFailures } from '../../../core/boards/spare.ts';
import type { HaltPermissions } from './halt-permissions.ts';
import type { KnownBoards } from './known-boards.ts';
import type { PreferredLeader } from './preferred-leader.ts';
import type { BoardReportsOptions } from './report-options.ts';
import type { VoterReports } from './voter-reports.ts';

/** A voter is reported once a write has waited this long for it. */
const STALL_MS = 5000;
const LAG_RISK = 'its disk or link does not keep up with the others';
/** Outlasts this board's own finding of slow flushes, if the disks were busy together. */
const SLOW_DISK_MEMORY_MS = 180_000;
/** Exceeds any count of shared failure domains, so that degraded boards rank last. */
const DEGRADED_PENALTY = 1000;

export class VoterRisks {
  private readonly options: BoardReportsOptions;
  private readonly known: KnownBoards;
  private readonly voters: VoterReports;
  private readonly permissions: HaltPermissions;
  private readonly preferred: PreferredLeader;

  constructor(
    options: BoardReportsOptions,
    known: KnownBoards,
    voters: VoterReports,
    permissions: HaltPermissions,
    preferred: PreferredLeader,
  ) {
    this.options = options;
    this.known = known;
    this.voters = voters;
    this.permissions = permissions;
    this.preferred = preferred;
  }

  /**
   * As leader: whether a healthy, synchronized voter could take over. A stalled disk would block
   * the transfer. With `needsFastDisk`, neither does a voter count whose disk was slow recently.
   */
  hasHealthyCandidate(needsFastDisk = false): boolean {
    const { config, zab } = this.options;
    const nowMs = this.options.voters.clock.nowMs();
    // While this disk is stalled, core/zab/leader/journal-stall.ts decides, on fresher evidence.
    if (needsFastDisk && this.stallRisks().length > 0) return false;
    const ready = this.known
      .learners()
      .filter((it) => it.isCounted && !it.isSlow(nowMs, needsFastDisk ? SLOW_DISK_MEMORY_MS : 0))
      .map(({ sid }) => sid);
    return (
      zab.verifier.containsQuorum(new Set(needsFastDisk ? ready : [config.sid, ...ready])) &&
      ready.some((sid) => zab.verifier.weightOf(sid) > 0 && this.isHealthy(sid))
    );
  }

  /**
   * Ranks transfer candidates by health and shared failure domains; lower is better. Those that the
   * leader preference would choose come first, which saves a second transfer.
   */
  ranks(): ReadonlyMap<number, number> {
    const { servers, sid: ownSid } = this.options.config;
    const sids = servers.map((server) => server.sid);
    const preferred = this.preferred.successors();
    const ranks = new Map<number, number>();
    for (const { sid } of this.known.learners()) {
      const shared = sharedDomainCount(this.voters.domains, sids, ownSid, sid);
      const flaws = Number(!this.isHealthy(sid)) + Number(this.known.hasDamage(sid));
      ranks.set(sid, shared + (preferred.includes(sid) ? -1 : flaws) * DEGRADED_PENALTY);
    }
    return ranks;
  }

  isHealthy(sid: number): boolean {
    const health = this.known.received.get(sid)?.report.health ?? 'sound';
    return health === 'sound' && !this.failoverRisks().has(sid) && !this.known.onRestart(sid);
  }

  isSpare(sid: number, linkRisks: ReadonlyMap<number, string>): boolean {
    const { config, zab } = this.options;
    const onRestart = this.known.onRestart(sid);
    if (onRestart === 'fails' || this.voters.isBecomingVoter(sid)) return false;
    let risks = linkRisks;
    // Voter lists matter only in an election, and differ during each rolling change of members.
    if (sid === config.sid) risks = new Map([...linkRisks, ...this.voterListRisks(sid)]);
    // Two undialable followers must not keep each other from being repaired.
    else if (linkRisks.has(sid)) risks = new Map();
    // Neither must two damaged servers: a running one counts in the quorum that grants a repair.
    const voters = onRestart ? this.onlineVoters(risks) : this.dependableVoters(risks);
    return isQuorumWithout(zab.verifier, voters, sid);
  }

  failureTolerance(): number | null {
    const { zab } = this.options;
    if (!zab.isServing || this.known.isViewStale) return null;
    if (zab.leading === null) return this.known.leaderView?.message.mayFail ?? null;
    const tolerated = toleratedFailures(zab.verifier, this.dependableVoters());
    if (tolerated >= 0) return tolerated;
    // Voters with a failover risk or damage still keep the current quorum.
    return zab.verifier.containsQuorum(this.onlineVoters(new Map())) ? 0 : -1;
  }

  /** The online voters that would also come back by themselves after a restart. */
  dependableVoters(risks = this.failoverRisks()): Set<number> {
    return new Set([...this.onlineVoters(risks)].filter((sid) => !this.known.onRestart(sid)));
  }

  /** As leader: the online voters that the next election cannot rely on, and why. */
  failoverRisks(linkRisks = this.linkRisks()): ReadonlyMap<number, string> {
    return new Map([...this.stallRisks(), ...this.voterListRisks(), ...linkRisks]);
  }

  linkRisks(): ReadonlyMap<number, string> {
    const { config, zab } = this.options;
    const voters = this.known
      .learners()
      .filter((it) => !it.isObserver && zab.verifier.isParticipant(it.sid));
    const dials = voters.map(({ sid, link }) => {
      const received = this.known.received.get(sid);
      return [sid, (received?.link === link && received.report.failedDials) || []] as const;
    });
    dials.push([config.sid, this.known.failedDials]);
    const risks = explainFailedDials(new Map(dials.sort(([a], [b]) => a - b)));
    for (const { sid, lagNotice, lagMs } of voters)
      if (lagNotice !== null || lagMs >= STALL_MS) risks.set(sid, LAG_RISK);
    for (const { sid, hasVote } of voters) if (!hasVote) risks.set(sid, NO_VOTE_RISK);
    return risks;
  }

  /** Such voters keep serving reads, so nothing else shows that writes may be waiting. */
  private stallRisks(): [number, string][] {
    const { config, zab, voters } = this.options;
    const nowMs = voters.clock.nowMs();
    const sids = this.known
      .learners()
      .filter((it) => it.isCounted && it.ackWaitMs(nowMs) >= STALL_MS)
      .map(({ sid }) => sid);
    const isStalled = nowMs - (zab.flushPendingSinceMs ?? nowMs) >= STALL_MS;
    if (isStalled && config.servers.length > 1) sids.push(config.sid);
    return sids.map((sid) => {
      const part = sid === config.sid ? 'disk' : 'disk or link';
      return [sid, `its ${part} is stalled; writes wait if the quorum needs it`];
    });
  }

  /** With `lostSid`, only the risks that matter if that server alone fails. */
  private voterListRisks(lostSid?: number): [number, string][] {
    const { config, zab } = this.options;
    // After a reconfiguration, all servers use the stored members.
    if (zab.configurations?.isReconfigured === true) return [];
    const learners = this.known.learners();
    const online = [config.sid, ...learners.map(({ sid }) => sid)];
    return learners.flatMap(({ sid, isObserver, voters }) => {
      const risk =
        !isObserver && voters && explainOtherVoters(zab.verifier, voters, online, lostSid);
      return risk ? [[sid, risk]] : [];
    });
  }

  /**
   * Synchronized voters without a failover risk or permission to halt. This leader always counts:
   * while it lives, its followers need no new connection.
   */
  private onlineVoters(risks = this.failoverRisks()): Set<number> {
    const onlineVoters = new Set([this.options.config.sid]);
    for (const { sid, isCounted } of this.known.learners()) {
      if (isCounted && !this.permissions.has(sid) && !risks.has(sid)) onlineVoters.add(sid);
    }
    return onlineVoters;
  }
}
