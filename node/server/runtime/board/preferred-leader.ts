/**
 * Applies `picket.leader.prefer`. The rules are in core/boards/leader-preference.ts.
 *
 * A transfer cannot be called off, and a follower that cannot reach the successor stops serving.
 * The periodic dial tests may be half a minute old, so the leader first asks for a new round of
 * them. A voter that fails one is not healthy, and so no successor.
 */

import type { BoardReport, BoardSummary } from '../../../core/boards/board-report.ts';
import {
  type Follower,
  isInDomain,
  LeaderPreference,
} from '../../../core/boards/leader-preference.ts';
import { TurnWatch } from '../../../core/boards/restart-turn.ts';
import type { ElectionRecord } from '../../../core/elections/election-record.ts';
import type { BoardsMessage } from '../../../core/zab/messages.ts';
import { voterListOf } from '../../../core/zab/voter-list.ts';
import type { KnownBoards } from './known-boards.ts';
import type { BoardReportsOptions } from './report-options.ts';

type Condition = Pick<BoardSummary, 'sid' | 'health' | 'dataProblem'>;

/** A round of dial tests is repeated if it has not led to a transfer within this time. */
const DIAL_ROUND_MS = 15_000;

export class PreferredLeader {
  private readonly options: BoardReportsOptions;
  private readonly known: KnownBoards;
  private readonly isHealthy: (sid: number) => boolean;
  /** Null without the key. */
  private readonly rules: LeaderPreference | null;
  private readonly turn = new TurnWatch();
  private lastElection: ElectionRecord | undefined;
  /** As leader: the round of dial tests that a due transfer waits for, named by its start time. */
  private dialRound: number | null = null;
  /** As follower: the last round that a leader asked for, and the last one completed. */
  private askedRound = 0;
  private completedRound = 0;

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
  get reportFields(): Pick<BoardReport, 'volunteersFor' | 'dialRound'> {
    const { sid, preferredDomain, isObserver } = this.options.config;
    if (preferredDomain === undefined || isObserver) return {};
    const isVolunteer = this.isInside && this.rules?.isFit(this.known.nowMs, sid) === true;
    return {
      dialRound: this.completedRound,
      ...(isVolunteer && { volunteersFor: preferredDomain }),
    };
  }

  /** As leader: the addition to its view. */
  get summaryFields(): Pick<BoardsMessage, 'dialRound'> {
    return this.dialRound === null ? {} : { dialRound: this.dialRound };
  }

  /** As learner: starts the dial tests that the leader asks for. */
  handleSummary({ dialRound }: BoardsMessage, onTested: () => void): void {
    if (dialRound === undefined || dialRound === this.askedRound) return;
    this.askedRound = dialRound;
    this.options.dialCheck?.()?.retest(() => {
      this.completedRound = dialRound;
      onTested();
    });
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
    const { nowMs } = known;
    this.recordElections(rules);
    // The others' memory outlasts a reboot of the degraded board.
    const others =
      known.leaderView?.message.news ??
      known.learners().flatMap(({ sid }) => known.latestReport(sid) ?? []);
    for (const { sid, health, dataProblem } of [ownCondition(), ...others])
      if (health === 'degraded' || dataProblem !== undefined) rules.recordDegraded(nowMs, sid);
    rules.observe(nowMs, this.followers());
    this.transferIfDue(rules);
  }

  /** As leader: call with each report, so that the results of the dial tests do not age. */
  handleReport(): void {
    if (this.rules !== null && this.dialRound !== null) this.transferIfDue(this.rules);
  }

  private transferIfDue(rules: LeaderPreference): void {
    const { known } = this;
    const { nowMs } = known;
    if (!this.isTransferDue(rules)) {
      this.dialRound = null;
      return;
    }
    if (this.dialRound === null || nowMs - this.dialRound > DIAL_ROUND_MS)
      this.dialRound = Math.ceil(nowMs);
    const round = this.dialRound;
    // Servers without the key report no round.
    const isTesting = known
      .learners()
      .some((it) => it.isCounted && (known.latestReport(it.sid)?.dialRound ?? round) !== round);
    if (isTesting) return;
    this.dialRound = null;
    this.options.transferLeadership?.(rules.beginTransfer(nowMs), 'preference');
  }

  private isTransferDue(rules: LeaderPreference): boolean {
    const { zab, znode } = this.options;
    const { nowMs } = this.known;
    if (zab.leading === null || this.isInside) return false;
    const isBusy = this.turn.isTaken(nowMs, znode) || this.areMembersChanging;
    return rules.isTransferDue(nowMs, {
      verifier: zab.verifier,
      followers: this.followers(),
      isBusy,
    });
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

  /** Even if the dialer is to blame, it could not follow this server. */
  private isUndialable(sid: number): boolean {
    const { known } = this;
    return known
      .learners()
      .some((it) => known.latestReport(it.sid)?.failedDials?.some((dial) => dial.sid === sid));
  }

  private followers(): Follower[] {
    const nowMs = this.options.voters.clock.nowMs();
    return this.known
      .learners()
      .filter(({ isCounted }) => isCounted)
      .map((it) => {
        const report = this.known.latestReport(it.sid);
        const isHealthy =
          this.isHealthy(it.sid) && report?.dataProblem === undefined && !this.isUndialable(it.sid);
        const isReady = it.supportsTransfer && it.lagNotice === null && !it.isSlow(nowMs, 0);
        const { sid, link } = it;
        return { sid, link, isReady, isHealthy, volunteersFor: report?.volunteersFor };
      });
  }

  private recordElections(rules: LeaderPreference): void {
    const { elections } = this.options.zab;
    const { records } = elections;
    const seen = this.lastElection === undefined ? -1 : records.indexOf(this.lastElection);
    for (const record of records.slice(seen + 1)) {
      const { formerLeader, leader, outcome } = record;
      if (elections.isHandover(record))
        rules.recordHandover(this.known.nowMs, outcome === 'transfer');
      const wasPlanned = outcome === 'transfer' || outcome === 'reconfiguration';
      if (formerLeader !== null && formerLeader !== leader && !wasPlanned)
        rules.recordFailure(this.known.nowMs, formerLeader);
    }
    this.lastElection = records.at(-1);
  }
}
