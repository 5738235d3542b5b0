/**
 * If the only faults are those of link-faults.ts, one at a time, then a leader and all live voters
 * serve again by each deadline. A duplicate server is reported and does not disturb the original.
 */
import { Violation } from '../../../node/lab/checkers/violation.ts';
import type { Deadline } from '../link-faults.ts';
import { LINK_KINDS } from '../link-plans.ts';
import type { Checker, Scene } from './checker.ts';

const RULE = 'recovery';

export class Recovery implements Checker {
  private readonly scene: Scene;
  private readonly isAlone: boolean;
  private checked = 0;

  constructor(scene: Scene) {
    this.scene = scene;
    const { faults, lateOneIn, tickTimeMs } = scene.plan;
    const kinds: readonly string[] = LINK_KINDS;
    const hasDefaults = lateOneIn === 0 && tickTimeMs >= 2000;
    this.isAlone = hasDefaults && faults.every(({ kind }) => kinds.includes(kind));
  }

  stepped(): void {
    const { linkFaults, time } = this.scene.ensemble;
    const deadline = linkFaults.deadlines[this.checked];
    if (!this.isAlone || deadline === undefined || time.nowMs < deadline.atMs) return;
    this.checked += 1;
    // When the fault phase ends, every board is started and thawed anyway.
    if (time.nowMs >= this.scene.plan.durationMs) return;
    const problem = this.problemAt(deadline);
    if (problem !== null) throw new Violation(RULE, `${problem} ${deadline.what}`);
  }

  private problemAt({ conflictSid, undisturbed }: Deadline): string | null {
    const { boards, time } = this.scene.ensemble;
    const voters = boards.filter(
      ({ isRunning, host, config }) => isRunning && !host.frozen && !config.isObserver,
    );
    const leader = voters.find(({ peer }) => peer?.role === 'leading');
    if (leader === undefined) return 'no leader serves';
    const idle = voters.find((it) => !it.isServing || it.peer?.peer.leaderSid !== leader.sid);
    if (idle !== undefined) return `server ${idle.sid} does not serve`;
    if (undisturbed !== undefined) {
      const { board, sinceMs } = undisturbed;
      // The board's clock may be a little slow.
      const isKept = (board.peer?.roleMs ?? 0) >= time.nowMs - sinceMs - 10;
      if (!isKept) return `server ${board.sid} has lost its role`;
    }
    const reports = voters.flatMap(({ peer }) => peer?.idConflicts ?? []);
    if (conflictSid === undefined || reports.some(({ sid }) => sid === conflictSid)) return null;
    return 'no server reports the duplicate id';
  }
}
