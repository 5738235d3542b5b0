/**
 * Automatic voters survive board faults, judged from the boards' true state:
 * - A usable standby replaces a dead voter within the plan's `replacementMs`.
 * - Within the same time, a quorum of the last voters has a leader.
 * - No server halts for a soft fault unless the other voters tolerate another failure.
 * - In the end, no voter is on volatile storage while a standby has a disk.
 */
import { toleratedFailures } from '../../../node/core/boards/spare.ts';
import type { QuorumVerifier } from '../../../node/core/zab/quorum-verifier.ts';
import { Violation } from '../../../node/tools/lab/checkers/violation.ts';
import type { VotersSetup } from '../self-care/setup.ts';
import type { SimBoard } from '../world/sim-board.ts';
import { ROOM_CELSIUS } from '../world/sim-sensors.ts';
import type { Checker, CheckerContext } from './checker.ts';
import type { CoverageEvent } from './coverage.ts';
import { isCritical } from './critical-readings.ts';
import { hasHaltedSoftly } from './soft-faults.ts';

const RULE = 'standbys';
const SAMPLE_MS = 100;
/** A leader may not have noticed yet that a voter has stopped serving. */
const DETECTION_MS = 3000;

export class Standbys implements Checker {
  onEvent: (name: CoverageEvent) => void = () => undefined;
  private readonly scene: CheckerContext;
  private readonly volatileSids: readonly number[];
  private readonly deadlineMs: number;
  /** The latest leader's voters. */
  private verifier: QuorumVerifier | undefined;
  private sampleAtMs = 0;
  private problemsSinceMs = new Map<string, number>();
  private readonly servedAtMs = new Map<number, number>();
  private readonly haltedStandbys = new Set<number>();

  constructor(scene: CheckerContext, { volatileSids = [] }: VotersSetup, deadlineMs: number) {
    this.scene = scene;
    // If no board has a disk, none is worse than another.
    this.volatileSids = volatileSids.length < scene.ensemble.boards.length ? volatileSids : [];
    this.deadlineMs = deadlineMs;
  }

  afterEvent(): void {
    const { time, leader, boards } = this.scene.ensemble;
    const { nowMs } = time;
    if (nowMs < this.sampleAtMs) return;
    this.sampleAtMs = nowMs + SAMPLE_MS;
    this.verifier = leader?.peer?.peer.verifier ?? this.verifier;
    for (const { sid, isServing, peer } of boards) {
      if (isServing) this.servedAtMs.set(sid, nowMs);
      if (peer?.role === 'following' && this.haltedStandbys.delete(sid))
        this.onEvent('halted standby promoted');
    }
    const previous = this.problemsSinceMs;
    this.problemsSinceMs = new Map(
      this.findProblems().map((it) => [it, previous.get(it) ?? nowMs]),
    );
    for (const [problem, sinceMs] of this.problemsSinceMs) {
      if (nowMs - sinceMs > this.deadlineMs)
        throw new Violation(RULE, `for ${this.deadlineMs} ms, ${problem}`);
    }
  }

  onHalt(board: SimBoard): void {
    const { verifier } = this;
    if (verifier === undefined || !hasHaltedSoftly(board)) return;
    if (!verifier.isParticipant(board.sid)) this.haltedStandbys.add(board.sid);
    const { boards, time } = this.scene.ensemble;
    const sinceMs = time.nowMs - DETECTION_MS;
    // The samples miss a server that has only just begun to serve.
    const others = boards
      .filter(({ sid, isServing }) => isServing || (this.servedAtMs.get(sid) ?? sinceMs) > sinceMs)
      .filter((it) => it !== board);
    if (toleratedFailures(verifier, new Set(others.map(({ sid }) => sid))) >= 1) return;
    throw new Violation(RULE, `board ${board.sid} halts for a soft fault, although it is needed`);
  }

  finish(): void {
    const { verifier, volatileSids } = this;
    const voter = volatileSids.find((sid) => verifier?.isParticipant(sid));
    const standby = [...(verifier?.observers ?? [])].find((sid) => !volatileSids.includes(sid));
    if (voter === undefined || standby === undefined) return;
    throw new Violation(RULE, `volatile board ${voter} votes, although ${standby} has a disk`);
  }

  private findProblems(): string[] {
    const { verifier, volatileSids } = this;
    const { boards, leader } = this.scene.ensemble;
    if (verifier === undefined) return [];
    const isDead = (board: SimBoard): boolean => !board.host.isOn || isCritical(board);
    const able = boards.filter((it) => !isDead(it) && (!it.isCardEmpty || it.hasVote));
    const tolerated = toleratedFailures(verifier, new Set(able.map(({ sid }) => sid)));
    if (tolerated < 0) return [];
    const dead = boards.filter((it) => verifier.isParticipant(it.sid) && isDead(it));
    // A board that still has its fault may stay out while the voters tolerate another failure.
    const standbys = able
      .filter(({ sid }) => !verifier.isParticipant(sid) && !volatileSids.includes(sid))
      .filter(
        ({ sensors }) =>
          tolerated < 1 || (sensors.celsius === ROOM_CELSIUS && !sensors.isVoltageLow),
      );
    return [
      ...(leader === undefined ? ['a quorum of the voters has no leader'] : []),
      ...dead.flatMap((voter) =>
        standbys.map(({ sid }) => `standby ${sid} has not replaced dead voter ${voter.sid}`),
      ),
    ];
  }
}
