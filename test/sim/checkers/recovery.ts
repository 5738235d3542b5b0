/**
 * If the only faults are those of link-faults.ts, one at a time, then a leader and all live voters
 * serve again by each deadline. So does an observer whose connections have died. A duplicate server
 * is reported and does not disturb the original.
 */
import { Violation } from '../../../node/tools/lab/checkers/violation.ts';
import type { Deadline } from '../link-faults.ts';
import { LINK_KINDS } from '../link-plans.ts';
import type { Checker, CheckerContext } from './checker.ts';

const RULE = 'recovery';

export class Recovery implements Checker {
  private readonly scene: CheckerContext;
  private readonly isApplicable: boolean;
  private checkedCount = 0;

  constructor(scene: CheckerContext) {
    this.scene = scene;
    const { faults, lateOneIn, tickTimeMs } = scene.plan;
    const kinds: readonly string[] = LINK_KINDS;
    const hasDefaults = lateOneIn === 0 && tickTimeMs >= 2000;
    this.isApplicable = hasDefaults && faults.every(({ kind }) => kinds.includes(kind));
  }

  afterEvent(): void {
    const { linkFaults, time } = this.scene.ensemble;
    const deadline = linkFaults.deadlines[this.checkedCount];
    if (!this.isApplicable || deadline === undefined || time.nowMs < deadline.atMs) return;
    this.checkedCount += 1;
    // Skip deadlines after the fault phase, whose end starts and resumes every board anyway.
    if (time.nowMs >= this.scene.plan.durationMs) return;
    const problem = this.findProblem(deadline);
    if (problem !== null) throw new Violation(RULE, `${problem} ${deadline.description}`);
  }

  private findProblem({ conflictSid, undisturbed, reconnected }: Deadline): string | null {
    const { boards, time } = this.scene.ensemble;
    const voters = boards.filter(
      ({ isRunning, host, config }) => isRunning && !host.frozen && !config.isObserver,
    );
    const leader = voters.find(({ peer }) => peer?.role === 'leading');
    if (leader === undefined) return 'no leader serves';
    const notServing = voters.find((it) => !it.isServing || it.peer?.peer.leaderSid !== leader.sid);
    if (notServing !== undefined) return `server ${notServing.sid} does not serve`;
    const leading = leader.peer?.peer.leading;
    const learners = [...(leading?.learners ?? [])];
    const isHeard = learners.some((it) => it.sid === reconnected?.sid && leading?.isResponsive(it));
    if (reconnected !== undefined && reconnected !== leader && !(isHeard && reconnected.isServing))
      return `server ${reconnected.sid} has not rejoined`;
    if (undisturbed !== undefined) {
      const { board, sinceMs } = undisturbed;
      // Allow 10 ms, because the board's clock may be a little slow.
      const hasKeptRole = (board.peer?.roleMs ?? 0) >= time.nowMs - sinceMs - 10;
      if (!hasKeptRole) return `server ${board.sid} has lost its role`;
    }
    const reports = voters.flatMap(({ peer }) => peer?.idConflicts ?? []);
    if (conflictSid === undefined || reports.some(({ sid }) => sid === conflictSid)) return null;
    return 'no server reports the duplicate id';
  }
}
