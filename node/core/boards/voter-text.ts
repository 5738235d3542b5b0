/** Explains the decisions of the voter policy, in clauses without a final period. */
import { formatServers } from './domains.ts';
import {
  type Candidate,
  isDegraded,
  planVoterChange,
  type VoterChange,
  type VoterGoal,
  type VoterSituation,
} from './voter-policy.ts';

/** The health period, in multiples of `picket.voters.delayMs`. */
export const HEALTH_PERIOD_DELAYS = 10;
const OBSTACLES_LISTED_MAX = 3;

const PURPOSES: Readonly<Record<VoterGoal, string>> = {
  limit: 'because there were more voters than picket.voters allows',
  oneFailure: 'to tolerate a failure',
  domains: 'so that fewer failure domains can break the quorum',
  moreFailures: 'to tolerate more failures',
  storage: 'to replace a voter on volatile storage',
  exclusion: 'because of picket.voters.eligible=false',
  health: 'to replace a degraded voter',
  spread: 'so that fewer voters share a failure domain',
};

export function describeVoterChange({ promoted, demoted, goal }: VoterChange): string {
  const steps = [
    ...(promoted.length > 0 ? [`promoted ${named(promoted)}`] : []),
    ...(demoted.length > 0 ? [`demoted ${named(demoted)}`] : []),
  ];
  const dead = demoted.filter(({ state }) => state === 'dead');
  const reason = dead.length > 0 ? `because ${named(dead)} stayed offline` : PURPOSES[goal];
  return `${steps.join(' and ')}, ${reason}`;
}

/**
 * Why the policy makes no change; empty if none is needed. `obstacles` tell why eligible observers
 * are not standbys.
 */
export function explainNoChange(
  situation: VoterSituation,
  obstacles: readonly string[],
  delayMs: number,
): string {
  const { candidates, max, leaderSid } = situation;
  const inState = (state: Candidate['state']) => candidates.filter((it) => it.state === state);
  const [missing, standbys] = [inState('missing'), inState('standby')];
  const delay = `${delayMs / 1000} s`;
  if (missing.length > 0) return `${named(missing)} may still return; the delay is ${delay}`;
  if (!situation.mayDemoteOnline && planVoterChange({ ...situation, mayDemoteOnline: true }))
    return `no online voter is demoted within ${delay} of an election or a manual change`;
  const listed = obstacles.slice(0, OBSTACLES_LISTED_MAX);
  const unwanted = candidates.filter((it) => it.state === 'dead' || it.isExcluded || it.isVolatile);
  if (unwanted.length > 0)
    return [`no standby can replace ${named(unwanted)}`, ...listed].join('; ');
  const voters = inState('online');
  if (voters.length === 1 && standbys.length > 0)
    return 'one voter cannot become three in one step; add a second with picket members promote';
  const degraded = voters.filter((voter) => isDegraded(voter) && voter.sid !== leaderSid);
  if (degraded.length > 0 && standbys.length > 0) {
    const period = `${(HEALTH_PERIOD_DELAYS * delayMs) / 1000} s`;
    const standby = 'a standby in suitable failure domains that was healthy as long';
    return `degraded ${named(degraded)} can be replaced after ${period}, by ${standby}`;
  }
  const nextSize = voters.length < 3 ? 3 : 5;
  const couldGrow = voters.length < max && candidates.length + obstacles.length >= nextSize;
  return couldGrow ? listed.join('; ') : '';
}

function named(boards: readonly Candidate[]): string {
  return formatServers(boards.map(({ sid }) => sid).sort((a, b) => a - b));
}
