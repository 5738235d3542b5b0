/**
 * Runs the voter policy for one term as leader, and proposes its changes. A change is an ordinary
 * versioned `reconfig`, so a wrong decision here can cost availability, but never a write.
 */
import { memberLines } from '../../../common/config/members-in-force.ts';
import type { VotersConfig } from '../../../common/config/peer-config.ts';
import { type Domains, formatServers } from '../../../core/boards/domains.ts';
import {
  type Candidate,
  planVoterChange,
  type VoterChange,
  type VoterSituation,
} from '../../../core/boards/voter-policy.ts';
import {
  describeVoterChange,
  explainNoChange,
  HEALTH_PERIOD_DELAYS,
} from '../../../core/boards/voter-text.ts';
import type { Timers } from '../../../core/clock.ts';
import { isAnyAddress, isLoopbackHost } from '../../../core/zab/membership/client-address.ts';
import { findServer, sidsWithRole } from '../../../core/zab/membership/configuration.ts';
import type { Configurations } from '../../../core/zab/membership/configurations.ts';
import type { ServerSpec } from '../../../core/zab/membership/server-line.ts';
import { voterListOf } from '../../../core/zab/voter-list.ts';
import type { Zxid } from '../../../core/zxid.ts';
import type { DialCheck } from '../../net/peer/dial-check.ts';
import type { LeaderService } from '../../proposals/leader-service.ts';
import { type ConnectedServer, MemberTimers } from './member-timers.ts';

export interface AutomaticVotersOptions {
  readonly sid: number;
  readonly config: VotersConfig;
  readonly configurations: Pick<Configurations, 'committed' | 'pending' | 'isReconfigured'>;
  readonly service: Pick<LeaderService, 'reconfigure'>;
  readonly dialCheck: Pick<DialCheck, 'probe'>;
  readonly timers: Timers;
  readonly connected: () => ReadonlyMap<number, ConnectedServer>;
  /** Whether a connected server may have failed unnoticed, while this leader was stalled. */
  readonly isInDoubt: (sid: number) => boolean;
  readonly domains: () => Domains;
  readonly lastZxid: () => Zxid;
  readonly onCommitted: (text: string, version: Zxid) => void;
}

interface Decision {
  readonly change: VoterChange | null;
  readonly waitsFor: string;
  readonly nextVoters: readonly number[];
}

/** `picket members` takes several steps, and a change between them would make it fail. */
const MANUAL_STEP_MS = 10_000;

export class AutomaticVoters {
  private readonly options: AutomaticVotersOptions;
  standbys: readonly number[] = [];
  waitsFor = '';
  /** The standbys that are promoted next, at the latest if no missing voter returns. */
  nextVoters: readonly number[] = [];
  private readonly members = new Map<number, MemberTimers>();
  private readonly probing = new Set<number>();
  /** A change is being probed for, or has been proposed. */
  private isChanging = false;
  private isStopped = false;
  private knownVoters: string;
  private readonly startedAtMs: number;
  private manualChangeAtMs = Number.NEGATIVE_INFINITY;
  private healthSwapAtMs = Number.NEGATIVE_INFINITY;
  private refusedAtMs = Number.NEGATIVE_INFINITY;
  private cached: { key: string; domains: Domains; decision: Decision } | null = null;

  constructor(options: AutomaticVotersOptions) {
    this.options = options;
    this.knownVoters = this.voters.join();
    this.startedAtMs = options.timers.nowMs();
  }

  stop(): void {
    this.isStopped = true;
  }

  /** Call when the view of the boards changes, and often enough to notice the end of a delay. */
  update(): void {
    const change = this.evaluate();
    if (change === null || this.isChanging) return;
    this.isChanging = true;
    const sids = change.promoted.map(({ sid }) => sid);
    this.probeInTurn(sids, () => this.options.timers.afterIteration(() => this.propose(sids)));
  }

  private get voters(): number[] {
    return sidsWithRole(this.options.configurations.committed.servers, 'participant');
  }

  private evaluate(): VoterChange | null {
    if (this.isStopped) return null;
    const { candidates, obstacles } = this.observeMembers();
    this.standbys = candidates.filter(({ state }) => state === 'standby').map(({ sid }) => sid);
    this.waitsFor = this.pauseReason() || this.fileProblem();
    if (!this.isChanging) this.nextVoters = [];
    if (this.waitsFor !== '') return null;
    const { change, waitsFor, nextVoters } = this.decide(candidates, obstacles);
    this.waitsFor = waitsFor;
    this.nextVoters = nextVoters;
    return change;
  }

  private observeMembers(): { candidates: Candidate[]; obstacles: string[] } {
    const { config, configurations, timers, lastZxid } = this.options;
    const { committed } = configurations;
    const connected = this.options.connected();
    const nowMs = timers.nowMs();
    if (this.voters.join() !== this.knownVoters) this.manualChangeAtMs = nowMs;
    this.knownVoters = this.voters.join();
    for (const sid of this.members.keys())
      if (!findServer(committed, sid)) this.members.delete(sid);
    const candidates: Candidate[] = [];
    const obstacles: string[] = [];
    // If no server has a disk, a power loss erases the data whichever servers vote.
    const hasDisks = [...connected.values()].some(
      ({ report }) => report && !report.volatileStorage,
    );
    for (const { sid, role } of committed.servers) {
      const member = this.members.get(sid) ?? new MemberTimers(config);
      this.members.set(sid, member);
      member.update(nowMs, role === 'participant', connected.get(sid), lastZxid());
      const { voterState: state, health, isExcluded } = member;
      const isVolatile = hasDisks && member.volatileStorage !== undefined;
      if (role === 'participant') candidates.push({ sid, state, health, isExcluded, isVolatile });
      else if (isVolatile) obstacles.push(`server ${sid} has its data on volatile storage`);
      else if (!isExcluded) {
        if (member.isProbeDue && !this.probing.has(sid)) this.probeInTurn([sid], () => undefined);
        if (member.obstacle === '') candidates.push({ sid, state: 'standby', health });
        else obstacles.push(`server ${sid} ${member.obstacle}`);
      }
    }
    return { candidates, obstacles };
  }

  private pauseReason(): string {
    const { config, configurations, timers } = this.options;
    if (configurations.pending !== null) return 'a reconfiguration is in progress';
    // A demoted leader serves until its successor is ready, and would take itself for a standby.
    if (!this.voters.includes(this.options.sid)) return 'a leadership transfer is in progress';
    if (timers.nowMs() - this.manualChangeAtMs < Math.min(MANUAL_STEP_MS, config.delayMs))
      return 'a manual change may still be in progress';
    if (configurations.committed.groups.size > 0)
      return 'the members have groups; remove them with picket cli reconfig';
    // Leaders with different settings would undo each other's changes.
    const differing = this.voters.filter((sid) => {
      const server = this.members.get(sid)?.server;
      return server !== undefined && server.report?.voting?.max !== config.max;
    });
    if (differing.length > 0) {
      const setting = `picket.voters=${config.max}`;
      return `${formatServers(differing)} did not report ${setting}; upgrade or set it there`;
    }
    const isRefused = timers.nowMs() - this.refusedAtMs < config.delayMs;
    return isRefused
      ? "the last change was refused, and will be retried; see the leader's log"
      : '';
  }

  /** The first reconfiguration stores the server lines of this leader's zoo.cfg for everyone. */
  private fileProblem(): string {
    const { committed, isReconfigured } = this.options.configurations;
    if (isReconfigured) return '';
    const [local, ...others] = committed.servers.filter(
      ({ host }) => isAnyAddress(host) || isLoopbackHost(host),
    );
    if (local !== undefined && others.length + 1 < committed.servers.length) {
      const line = `server.${local.sid} is at ${local.host} in the leader's zoo.cfg`;
      return `${line}; use its host name with quorumListenOnAllIPs=true, and restart the leader`;
    }
    const own = voterListOf(committed.verifier);
    const sids = this.voters.filter(
      (sid) => (this.members.get(sid)?.server?.voters ?? own) !== own,
    );
    if (sids.length === 0) return '';
    const remedy = 'correct the outdated file, and restart its server';
    return `the leader and ${formatServers(sids)} have different voters in zoo.cfg; ${remedy}`;
  }

  /** Runs the policy only if its input has changed. */
  private decide(candidates: readonly Candidate[], obstacles: readonly string[]): Decision {
    const { sid: leaderSid, config, timers } = this.options;
    const { max, delayMs } = config;
    const unsettledAtMs = Math.max(this.startedAtMs, this.manualChangeAtMs);
    const mayDemoteOnline = timers.nowMs() - unsettledAtMs >= delayMs;
    const maySwapForHealth = timers.nowMs() - this.healthSwapAtMs >= HEALTH_PERIOD_DELAYS * delayMs;
    const domains = this.options.domains();
    const key = JSON.stringify([candidates, obstacles, mayDemoteOnline, maySwapForHealth]);
    if (this.cached?.key === key && this.cached.domains === domains) return this.cached.decision;
    const situation = { max, leaderSid, candidates, domains, mayDemoteOnline, maySwapForHealth };
    const change = planVoterChange(situation);
    const waitsFor =
      change === null ? explainNoChange(situation, obstacles, delayMs) : 'a change is in progress';
    const next = change ?? planVoterChange(afterDelay(situation));
    const nextVoters = next?.promoted.map(({ sid }) => sid) ?? [];
    this.cached = { key, domains, decision: { change, waitsFor, nextVoters } };
    return this.cached.decision;
  }

  /** An observer only dials out, so its link does not show that an election could reach it. */
  private probeInTurn([sid, ...others]: readonly number[], done: () => void): void {
    if (sid === undefined || this.isStopped) return done();
    const { dialCheck, timers } = this.options;
    const member = this.members.get(sid);
    const server = member?.server;
    if (member === undefined || server?.report === undefined) return done();
    this.probing.add(sid);
    dialCheck.probe(sid, server.report.boot, (error) => {
      this.probing.delete(sid);
      const problem = error === null ? '' : `failed a probe: ${error.message}`;
      if (member.server?.link === server.link) member.probe = { problem, atMs: timers.nowMs() };
      this.probeInTurn(others, done);
    });
  }

  /** Decides again, because boards may have failed or returned during the probes. */
  private propose(probed: readonly number[]): void {
    const { configurations, service, timers, isInDoubt, onCommitted } = this.options;
    const change = this.evaluate();
    const isProbed = change?.promoted.every(({ sid }) => probed.includes(sid));
    // A change that keeps dead voters may never commit, and would block every later write.
    if (change === null || !isProbed || this.voters.some(isInDoubt)) {
      this.isChanging = false;
      return;
    }
    const { committed } = configurations;
    const servers = committed.servers.map((server) => withNewRole(server, change));
    service.reconfigure(memberLines({ ...committed, servers }), committed.configVersion, (zxid) => {
      this.isChanging = false;
      this.nextVoters = [];
      if (zxid === null) {
        this.refusedAtMs = timers.nowMs();
        return;
      }
      this.knownVoters = this.voters.join();
      if (change.goal === 'health') this.healthSwapAtMs = timers.nowMs();
      // A demoted voter must qualify as a standby on its next connection.
      for (const { sid } of change.demoted)
        this.members.get(sid)?.update(timers.nowMs(), false, undefined, zxid);
      const voters = formatServers(this.voters);
      onCommitted(`${describeVoterChange(change)}; the voters are ${voters}`, zxid);
    });
  }
}

function afterDelay(situation: VoterSituation): VoterSituation {
  const candidates = situation.candidates.map(
    (it): Candidate => (it.state === 'missing' ? { ...it, state: 'dead' } : it),
  );
  return { ...situation, candidates, mayDemoteOnline: true };
}

function withNewRole(server: ServerSpec, { promoted, demoted }: VoterChange): ServerSpec {
  if (promoted.some(({ sid }) => sid === server.sid)) return { ...server, role: 'participant' };
  return demoted.some(({ sid }) => sid === server.sid) ? { ...server, role: 'observer' } : server;
}
