/** Classifies a member, for `status`, `doctor`, `join`, `restart` and the web UI alike. */
import type { BoardDetails } from './board-details.ts';
import { type BoardView, isServingRole } from './board-report.ts';

type Member = BoardDetails & Pick<BoardView, 'role' | 'health'>;
export type Condition = ReturnType<typeof conditionOf>;

export function classifyMember(member: Member) {
  const { role, failoverRisk, onRestart, catchUp } = member;
  const condition = conditionOf(member);
  const isServing = isServingRole(role);
  return {
    condition,
    isServing,
    /** Unknown health is not a fault: ZooKeeper does not report any. */
    isHealthy: isServing && (condition === 'healthy' || condition === 'unreported'),
    /** It may not take part in the next election, or not return after a restart. */
    isAtRisk: Boolean(failoverRisk || onRestart),
    /** As a voter, it counts toward the tolerated failures. A leader needs no new connections. */
    isDependable: isServing && !onRestart && !catchUp && (role === 'leading' || !failoverRisk),
  } as const;
}

function conditionOf({ role, health, failoverRisk, dataProblem, catchUp }: Member) {
  if (catchUp && (role === 'looking' || isServingRole(role))) return 'catchingUp';
  if (health === 'failed') return 'stopped';
  if (role === 'offline' || role === 'waiting') return role;
  if (health === 'degraded' || failoverRisk || dataProblem) return 'degraded';
  if (role === 'looking') return role;
  if (health === null) return role === null ? 'unknown' : 'unreported';
  return 'healthy';
}
