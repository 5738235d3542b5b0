/** Applies `picket.leader.prefer`. The rules are in core/boards/leader-preference.ts. */

import type { BoardReport, BoardSummary } from '../../../core/boards/board-report.ts';
import {
  type Follower,
  isInDomain,
  LeaderPreference,
} from '../../../core/boards/leader-preference.ts';
import { TurnWatch } from '../../../core/boards/restart-turn.ts';
import type { ElectionRecord } from '../../../core/elections/election-record.ts';
import { voterListOf } from '../../../core/zab/voter-list.ts';
import type { KnownBoards } from './known-boards.ts';
import type { BoardReportsOptions } from './report-options.ts';

type Condition = Pick<BoardSummary, 'sid' | 'health' | 'dataProblem'>;

export class PreferredLeader {
  private readonly options: BoardReportsOptions;
  private readonly known: KnownBoards;
  private readonly isHealthy: (sid: number) => boolean;
  /** Null without the key. */
  private readonly rules: LeaderPreference | null;
  private readonly turn = new TurnWatch();
  private lastElection: ElectionRecord | undefined;

  constructor(
    options: BoardReportsOptions,
    known: KnownBoards,
    isHealthy: (sid: number) => boolean,
  ) {
    const { sid, preferredDomain } = options.config;
    this.options = options;
    this.known = known;
    this.isHealthy = isHealthy;
    this.rules = preferredDomain === undefined ? null : new LeaderPreference(sid, preferredDomain);
  }

  /** The addition to this server's report. */
  get reportFields(): Pick<BoardReport, 'volunteersFor'> {
    const { sid, preferredDomain, isObserver } = this.options.config;
    if (preferredDomain === undefined || isObserver || !this.isInside) return {};
    return this.rules?.isFit(this.known.nowMs, sid) ? { volunteersFor: preferredDomain } : {};
  }

  /** As leader: the voters in the preferred domain that may take over. */
  successors(): readonly number[] {
    const { verifier } = this.options.zab;
    return (
      this.rules?.successors(this.known.nowMs, { verifier, followers: this.followers() }) ?? []
    );
  }

  poll(ownCondition: () => Condition): void {
    const { rules, known } = this;
    if (rules === null) return;
    const { zab, znode, transferLeadership } = this.options;
    const { nowMs } = known;
    this.recordHandovers(rules);
    // The others' memory outlasts a reboot of the degraded board.
    const others =
      known.leaderView?.message.news ??
      known.learners().flatMap(({ sid }) => known.latestReport(sid) ?? []);
    for (const { sid, health, dataProblem } of [ownCondition(), ...others])
      if (health === 'degraded' || dataProblem !== undefined) rules.recordDegraded(nowMs, sid);
    const followers = this.followers();
    rules.observe(nowMs, followers);
    if (zab.leading === null || this.isInside) return;
    const isBusy = this.turn.isTaken(nowMs, znode) || this.areMembersChanging;
    const reason = rules.decide(nowMs, { verifier: zab.verifier, followers, isBusy });
    if (reason !== null) transferLeadership?.(reason, 'preference');
  }

  private get isInside(): boolean {
    const { sid, domains, preferredDomain = '' } = this.options.config;
    return isInDomain(domains.get(sid), preferredDomain);
  }

  /** By a reconfiguration, or by editing one zoo.cfg after another. */
  private get areMembersChanging(): boolean {
    const { configurations, verifier } = this.options.zab;
    if (configurations?.pending != null) return true;
    if (configurations?.isReconfigured === true) return false;
    const own = voterListOf(verifier);
    return this.known.learners().some((it) => it.isCounted && (it.voters ?? own) !== own);
  }

  private followers(): Follower[] {
    const nowMs = this.options.voters.clock.nowMs();
    return this.known
      .learners()
      .filter(({ isCounted }) => isCounted)
      .map((it) => {
        const report = this.known.latestReport(it.sid);
        const isHealthy = this.isHealthy(it.sid) && report?.dataProblem === undefined;
        const isReady = it.supportsTransfer && it.lagNotice === null && !it.isSlow(nowMs, 0);
        const { sid, link } = it;
        return { sid, link, isReady, isHealthy, volunteersFor: report?.volunteersFor };
      });
  }

  private recordHandovers(rules: LeaderPreference): void {
    const { elections } = this.options.zab;
    const { records } = elections;
    const seen = this.lastElection === undefined ? -1 : records.indexOf(this.lastElection);
    for (const record of records.slice(seen + 1)) {
      if (elections.isHandover(record))
        rules.recordHandover(this.known.nowMs, record.outcome === 'transfer');
    }
    this.lastElection = records.at(-1);
  }
}
