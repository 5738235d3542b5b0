/**
 * The rules of automatic voters, judged from the leader's connections and the boards' true state,
 * without the policy or the board reports:
 * - A change keeps the members, and leaves 3 or 5 voters, of which the staying ones are a quorum.
 * - A voter is demoted as dead only after the delay, and no online one while that delay runs.
 * - A promoted observer is eligible, reachable, has its vote, and has been synchronized a while.
 * - Nothing changes while a connected voter lacks the setting.
 * - A swap for health needs a lasting fault and a healthy standby, and is rare.
 * - After the faults, the changes stop, with as many voters as the boards allow.
 */
import type { Input } from '../../../node/core/zab/inputs.ts';
import { type Membership, sidsWithRole } from '../../../node/core/zab/membership/configuration.ts';
import { configurationIn } from '../../../node/core/zab/membership/reconfig-txn.ts';
import { formatServerLine } from '../../../node/core/zab/membership/server-line.ts';
import type { Output } from '../../../node/core/zab/outputs.ts';
import type { Zxid } from '../../../node/core/zxid.ts';
import { decodeTxn } from '../../../node/jute/txns.ts';
import { Violation } from '../../../node/lab/checkers/violation.ts';
import type { VotersSetup } from '../self-care/setup.ts';
import type { SimBoard } from '../world/sim-board.ts';
import { ROOM_CELSIUS } from '../world/sim-sensors.ts';
import type { Checker, CheckerContext } from './checker.ts';
import type { CoverageEvent } from './coverage.ts';

const RULE = 'automatic voters';
const HEALTH_DELAYS = 10;
/** For rounded timers and crystal error. */
const TOLERANCE_MS = 20;
/** Enough to reach the best voters from any others. */
const CHANGES_AFTER_FAULTS_MAX = 4;

/** Times are on the leader's clock. */
interface Learner {
  readonly link: number;
  syncedMs: number | null;
  /** Since when it has had no synchronized connection. */
  lostMs: number;
}

interface Term {
  startMs: number;
  healthSwapMs: number;
  readonly learners: Map<number, Learner>;
}

export class VoterChanges implements Checker {
  onEvent: (name: CoverageEvent) => void = () => undefined;
  /** The reconfigurations that no client has requested. */
  readonly zxids = new Set<Zxid>();
  /** Longer than any timer of the policy. */
  readonly quietMs: number;
  private readonly scene: CheckerContext;
  private readonly setup: VotersSetup;
  private readonly terms = new Map<SimBoard, Term>();
  /** The boards that had their vote when they last served. */
  private readonly hasVote = new Map<number, boolean>();
  /** When each board first was hot or had damaged data. */
  private readonly unwellMs = new Map<number, number>();
  private changesAfterFaults = 0;

  constructor(scene: CheckerContext, setup: VotersSetup) {
    this.scene = scene;
    this.setup = setup;
    this.quietMs = (HEALTH_DELAYS + 2) * setup.delayMs;
  }

  onStart(board: SimBoard): void {
    this.terms.set(board, newTerm());
  }

  onZabStep(board: SimBoard, input: Input, outputs: readonly Output[]): void {
    const { sid, peer, sensors, drive } = board;
    const term = this.terms.get(board);
    if (term === undefined || peer === null) return;
    if (board.isServing) this.hasVote.set(sid, board.hasVote);
    if (!this.unwellMs.has(sid) && (sensors.celsius > ROOM_CELSIUS || drive.damages > 0))
      this.unwellMs.set(sid, this.scene.ensemble.time.nowMs);
    for (const entry of input.type === 'propose' ? (input.batch ?? [input]) : []) {
      const next = configurationIn(entry);
      const previous = peer.peer.configurations?.committed;
      if (!next || !previous || !decodeTxn(entry.txn).header.session.isNone) continue;
      this.zxids.add(entry.zxid);
      this.checkChange(board, term, previous, next);
    }
    track(term, board.clock.monotonicMs(), input, outputs);
  }

  finish(): void {
    const { boards, leader } = this.scene.ensemble;
    const { max, racks, ineligibleSid, outdatedSid } = this.setup;
    if (leader?.peer == null || outdatedSid !== undefined || this.unwellMs.size > 0) return;
    const { length } = sidsWithRole(leader.peer.config.servers, 'participant');
    const eligible = boards.filter(({ sid }) => sid !== ineligibleSid).length;
    // Three voters may be spread better over racks than five.
    if (racks.length === 0 && eligible >= max && length < max)
      fail(leader, `ends with ${length} voters, although ${eligible} boards are eligible`);
  }

  private checkChange(leader: SimBoard, term: Term, previous: Membership, next: Membership): void {
    const { max, delayMs, outdatedSid = -1, ineligibleSid, racks } = this.setup;
    const before = sidsWithRole(previous.servers, 'participant');
    const after = sidsWithRole(next.servers, 'participant');
    const promoted = after.filter((sid) => !before.includes(sid));
    const demoted = before.filter((sid) => !after.includes(sid));
    const require = (isTrue: boolean, problem: string): void => {
      if (!isTrue) fail(leader, `changes the voters from ${before} to ${after}, but ${problem}`);
    };
    const nowMs = leader.clock.monotonicMs() + TOLERANCE_MS;
    const isOnline = (sid: number): boolean =>
      sid === leader.sid || term.learners.get(sid)?.syncedMs != null;
    const isInDelay = (sid: number): boolean =>
      !isOnline(sid) &&
      nowMs - Math.max(term.startMs, term.learners.get(sid)?.lostMs ?? 0) < delayMs;

    require(membersOf(previous) === membersOf(next), 'also changes the members');
    require(after.length === 3 ||
      (after.length === 5 && Math.max(max, before.length) >= 5), 'that number is not allowed');
    const staying = after.filter((sid) => before.includes(sid) && isOnline(sid));
    require(2 * staying.length > after.length, `only ${staying} stay and are online`);
    require(!before.includes(outdatedSid) || !isOnline(outdatedSid), 'a voter lacks the setting');
    require(!demoted.some(isInDelay), 'the delay has not passed');
    require(!demoted.some(isOnline) || !before.some(isInDelay), 'a delay is running');
    for (const sid of promoted) {
      const syncedForMs = nowMs - (term.learners.get(sid)?.syncedMs ?? nowMs);
      require(syncedForMs >= delayMs, `${sid} has been synchronized for ${syncedForMs} ms`);
      require(this.hasVote.get(sid) === true, `${sid} has no vote`);
      require(sid !== ineligibleSid && sid !== outdatedSid, `${sid} is not eligible`);
      require(!this.isFirewalled(sid), `${sid} cannot be dialed`);
    }
    const isSwap = promoted.length === demoted.length;
    const isVoluntary = demoted.every((sid) => isOnline(sid) && sid !== ineligibleSid);
    if (
      isSwap &&
      isVoluntary &&
      racks.length === 0 &&
      !this.hasJustReturned(term, demoted, nowMs)
    ) {
      const healthMs = HEALTH_DELAYS * delayMs;
      const isUnwell = (sid: number): boolean => this.unwellForMs(sid) >= healthMs;
      const isHot = (sid: number): boolean =>
        isUnwell(sid) && this.scene.ensemble.board(sid).sensors.celsius > ROOM_CELSIUS;
      require(demoted.some(isUnwell), 'they are no better');
      require(after.includes(leader.sid), 'it should transfer its leadership first');
      require(!promoted.some(isHot), 'the standby is hot too');
      require(nowMs - term.healthSwapMs >= healthMs, 'it has just made a swap for health');
      term.healthSwapMs = nowMs - TOLERANCE_MS;
      this.onEvent('voter swapped for health');
    }
    if (this.scene.ensemble.time.nowMs > this.scene.plan.durationMs) this.changesAfterFaults += 1;
    require(this.changesAfterFaults <= CHANGES_AFTER_FAULTS_MAX, 'the faults ended long ago');
    if (isSwap) this.onEvent('voter swapped');
    else this.onEvent(after.length > before.length ? 'voters increased' : 'voters reduced');
  }

  /** The leader may not have its first report yet, and still take it for dead. */
  private hasJustReturned(term: Term, sids: readonly number[], nowMs: number): boolean {
    return sids.some((sid) => nowMs - (term.learners.get(sid)?.syncedMs ?? 0) < this.setup.delayMs);
  }

  private unwellForMs(sid: number): number {
    const { nowMs } = this.scene.ensemble.time;
    return nowMs + TOLERANCE_MS - (this.unwellMs.get(sid) ?? nowMs);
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

function newTerm(): Term {
  return { startMs: 0, healthSwapMs: Number.NEGATIVE_INFINITY, learners: new Map() };
}

function track(term: Term, nowMs: number, input: Input, outputs: readonly Output[]): void {
  const learnerAt = (link: number) => [...term.learners.values()].find((it) => it.link === link);
  const lose = (learner: Learner | undefined): void => {
    if (learner?.syncedMs != null) Object.assign(learner, { syncedMs: null, lostMs: nowMs });
  };
  if (input.type === 'linkDown') lose(learnerAt(input.link));
  if (input.type === 'message' && input.message.type === 'learnerInfo') {
    const { sid } = input.message;
    const old = term.learners.get(sid);
    lose(old);
    term.learners.set(sid, { link: input.link, syncedMs: null, lostMs: old?.lostMs ?? 0 });
  }
  for (const output of outputs) {
    if (output.type === 'close') lose(learnerAt(output.link));
    else if (output.type === 'role' && output.role === 'leading') {
      term.startMs = nowMs;
      term.healthSwapMs = Number.NEGATIVE_INFINITY;
    } else if (output.type === 'send' && output.message.type === 'upToDate') {
      const learner = learnerAt(output.link);
      if (learner !== undefined) learner.syncedMs = nowMs;
    }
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
