/**
 * The rules of automatic voters, judged from the leader's connections and the boards' true state,
 * without the policy or the board reports:
 * - A change keeps the members, and leaves 3 or 5 voters, of which the staying ones are a quorum.
 * - A voter is demoted as dead only after the delay, and no online one while that delay runs.
 * - A promoted observer is eligible, reachable, has its vote, and has been synchronized a while.
 * - Unless no board has a disk, a volatile one is not promoted, and disks keep their majority.
 * - Nothing changes while a connected voter lacks the setting.
 * - A swap for health needs a lasting fault and a healthy standby, and is rare.
 * - After the faults, the changes stop, with as many voters as the boards allow.
 */

import { decodeTxn } from '../../../node/common/jute/txns.ts';
import { HEALTH_PERIOD_DELAYS } from '../../../node/core/boards/voter-text.ts';
import type { Input } from '../../../node/core/zab/inputs.ts';
import { type Membership, sidsWithRole } from '../../../node/core/zab/membership/configuration.ts';
import { configurationIn } from '../../../node/core/zab/membership/reconfig-txn.ts';
import { formatServerLine } from '../../../node/core/zab/membership/server-line.ts';
import type { Output } from '../../../node/core/zab/outputs.ts';
import type { Zxid } from '../../../node/core/zxid.ts';
import { Violation } from '../../../node/tools/lab/checkers/violation.ts';
import type { VotersSetup } from '../self-care/setup.ts';
import type { SimBoard } from '../world/sim-board.ts';
import { ROOM_CELSIUS } from '../world/sim-sensors.ts';
import type { Checker, CheckerContext } from './checker.ts';
import type { CoverageEvent } from './coverage.ts';
import { Term } from './leader-term.ts';

const RULE = 'automatic voters';
/** For rounded timers and crystal error. */
const TOLERANCE_MS = 20;
/** Enough to reach the best voters from any others. */
const CHANGES_AFTER_FAULTS_MAX = 4;

interface Change {
  readonly term: Term;
  readonly before: readonly number[];
  readonly after: readonly number[];
  readonly promoted: readonly number[];
  readonly demoted: readonly number[];
  readonly expect: (isTrue: boolean, problem: string) => void;
}

export class VoterChanges implements Checker {
  onEvent: (name: CoverageEvent) => void = () => undefined;
  /** The reconfigurations that no client has requested. */
  readonly zxids = new Set<Zxid>();
  /** Longer than the timers that can run. Scenarios wait for swaps for health by themselves. */
  readonly quietMs: number;
  private readonly scene: CheckerContext;
  private readonly setup: VotersSetup;
  private readonly terms = new Map<SimBoard, Term>();
  /** The boards that had their vote when they last served. */
  private readonly hasVote = new Map<number, boolean>();
  /** When each board first was hot. */
  private readonly hotMs = new Map<number, number>();
  private healthSwapMs = Number.NEGATIVE_INFINITY;
  private changesAfterFaults = 0;

  constructor(scene: CheckerContext, setup: VotersSetup) {
    this.scene = scene;
    this.setup = setup;
    this.quietMs =
      (scene.plan.forbids === undefined ? HEALTH_PERIOD_DELAYS + 2 : 3) * setup.delayMs;
  }

  onStart(board: SimBoard): void {
    this.terms.set(board, new Term(board));
  }

  onZabStep(board: SimBoard, input: Input, outputs: readonly Output[]): void {
    const { sid, peer, sensors } = board;
    const term = this.terms.get(board);
    if (term === undefined || peer === null) return;
    if (board.isServing) this.hasVote.set(sid, board.hasVote);
    if (sensors.celsius > ROOM_CELSIUS && !this.hotMs.has(sid))
      this.hotMs.set(sid, this.scene.ensemble.time.nowMs);
    for (const entry of input.type === 'propose' ? (input.batch ?? [input]) : []) {
      const next = configurationIn(entry);
      const previous = peer.peer.configurations?.committed;
      if (!next || !previous || !decodeTxn(entry.txn).header.session.isNone) continue;
      this.zxids.add(entry.zxid);
      this.checkChange(board, term, previous, next);
    }
    term.step(input, outputs);
  }

  finish(): void {
    const { boards, leader } = this.scene.ensemble;
    const { max, racks, ineligibleSid, outdatedSid, volatileSids = [] } = this.setup;
    if (leader?.peer == null || outdatedSid !== undefined) return;
    const { length } = sidsWithRole(leader.peer.config.servers, 'participant');
    const eligible = boards.filter(
      ({ sid, peer }) =>
        sid !== ineligibleSid && !volatileSids.includes(sid) && peer?.dataStatus.state === 'intact',
    ).length;
    // Three voters may be spread better over racks than five.
    if (racks.length === 0 && eligible >= max && length < max)
      fail(leader, `ends with ${length} voters, although ${eligible} boards are eligible`);
  }

  private checkChange(leader: SimBoard, term: Term, previous: Membership, next: Membership): void {
    const before = sidsWithRole(previous.servers, 'participant');
    const after = sidsWithRole(next.servers, 'participant');
    const promoted = after.filter((sid) => !before.includes(sid));
    const demoted = before.filter((sid) => !after.includes(sid));
    const expect = (isTrue: boolean, problem: string): void => {
      if (!isTrue) fail(leader, `changes the voters from ${before} to ${after}, but ${problem}`);
    };
    const change = { term, before, after, promoted, demoted, expect };
    expect(membersOf(previous) === membersOf(next), 'also changes the members');
    this.checkVoters(change);
    this.checkPromotions(change);
    this.checkStorage(change);
    if (this.isOnlyForHealth(change)) this.checkHealthSwap(change);
    if (this.scene.ensemble.time.nowMs > this.scene.plan.durationMs) this.changesAfterFaults += 1;
    expect(this.changesAfterFaults <= CHANGES_AFTER_FAULTS_MAX, 'the faults ended long ago');
    if (after.length === before.length) this.onEvent('voter swapped');
    else this.onEvent(after.length > before.length ? 'voters increased' : 'voters reduced');
  }

  private checkVoters({ term, before, after, demoted, expect }: Change): void {
    const { max, delayMs, outdatedSid } = this.setup;
    const isInDelay = (sid: number): boolean =>
      !term.isSynced(sid) && term.absentForMs(sid) < delayMs - TOLERANCE_MS;
    const sizes = Math.max(max, before.length) >= 5 ? [3, 5] : [3];
    expect(sizes.includes(after.length), 'that number is not allowed');
    const staying = after.filter((sid) => before.includes(sid) && term.isSynced(sid));
    expect(2 * staying.length > after.length, `only ${staying} stay and are online`);
    const online = before.filter((sid) => term.isSteady(sid));
    expect(!online.some((sid) => sid === outdatedSid), 'a voter lacks the setting');
    expect(!demoted.some(isInDelay), 'the delay has not passed');
    expect(
      !demoted.some((sid) => online.includes(sid)) || !before.some(isInDelay),
      'a delay is running',
    );
  }

  private checkPromotions({ term, promoted, expect }: Change): void {
    const { delayMs, outdatedSid, ineligibleSid } = this.setup;
    for (const sid of promoted) {
      expect(term.syncedForMs(sid) >= delayMs - TOLERANCE_MS, `${sid} has only just synchronized`);
      expect(this.hasVote.get(sid) === true, `${sid} has no vote`);
      expect(sid !== ineligibleSid && sid !== outdatedSid, `${sid} is not eligible`);
      expect(!this.isFirewalled(sid), `${sid} cannot be dialed`);
    }
  }

  private checkStorage({ term, before, after, promoted, demoted, expect }: Change): void {
    const { volatileSids = [] } = this.setup;
    if (volatileSids.length === this.scene.ensemble.boards.length) return;
    const isVolatile = (sid: number): boolean => volatileSids.includes(sid);
    const hasDiskMajority = (sids: readonly number[]): boolean =>
      2 * sids.filter(isVolatile).length < sids.length;
    expect(!promoted.some(isVolatile), 'a promoted board has volatile storage');
    expect(hasDiskMajority(after) || !hasDiskMajority(before), 'the disks lose their majority');
    if (demoted.some((sid) => isVolatile(sid) && term.isSteady(sid)))
      this.onEvent('volatile voter swapped');
  }

  /** The plans with heat give no other reason to demote a voter, except those of standby-plans.ts. */
  private isOnlyForHealth({ promoted, demoted }: Change): boolean {
    if (this.setup.replacementMs !== undefined) return false;
    return this.hotMs.size > 0 && promoted.length <= demoted.length;
  }

  private checkHealthSwap({ term, promoted, demoted, expect }: Change): void {
    const { nowMs } = this.scene.ensemble.time;
    const periodMs = HEALTH_PERIOD_DELAYS * this.setup.delayMs - TOLERANCE_MS;
    const hotForMs = (sid: number): number => nowMs - (this.hotMs.get(sid) ?? nowMs);
    expect(promoted.length === demoted.length, 'health is no reason to shrink');
    expect(!demoted.includes(term.leader.sid), 'it should transfer its leadership instead');
    expect(
      demoted.every((sid) => hotForMs(sid) >= periodMs),
      'they have not been hot for long',
    );
    expect(
      promoted.every((sid) => term.syncedForMs(sid) >= periodMs),
      'the standby is unproven',
    );
    expect(!promoted.some((sid) => this.hotMs.has(sid)), 'the standby is hot too');
    expect(nowMs - this.healthSwapMs >= periodMs, 'it has just made a swap for health');
    this.healthSwapMs = nowMs;
    this.onEvent('voter swapped for health');
  }

  /** Only a firewall from the start counts: a later one may come after a successful probe. */
  private isFirewalled(sid: number): boolean {
    const { plan, ensemble } = this.scene;
    return plan.faults.some(
      (fault) =>
        fault.kind === 'firewall' &&
        fault.target === sid &&
        fault.atMs === 0 &&
        ensemble.time.nowMs < Math.min(fault.forMs, plan.durationMs),
    );
  }
}

function membersOf({ servers }: Membership): string {
  return servers
    .map((it) => `${it.sid}=${formatServerLine({ ...it, role: 'observer' })}`)
    .sort()
    .join();
}

function fail({ sid }: SimBoard, text: string): never {
  throw new Violation(RULE, `board ${sid} ${text}`);
}
