/**
 * Decides which members should vote (docs/operate/joining.md). Each change leads to a set with a
 * strictly lower cost, so the changes end once the boards stop changing.
 */
import { majorityVerifier } from '../zab/quorum-verifier.ts';
import type { Domains } from './domains.ts';
import { toleratedFailures } from './spare.ts';

/**
 * A board's health over the health period, best first:
 *
 * - `proven`: healthy throughout.
 * - `healthy`: no fault was seen, but it has not been connected that long.
 * - `recovered`: healthy now, but not throughout.
 * - `degraded`: degraded now, but not throughout.
 * - `failing`: degraded throughout.
 */
export const HEALTH_RECORDS = ['proven', 'healthy', 'recovered', 'degraded', 'failing'] as const;
export type HealthRecord = (typeof HEALTH_RECORDS)[number];

export interface Candidate {
  readonly sid: number;
  /** All but a `standby` are voters. A `missing` one becomes `dead` after the delay. */
  readonly state: 'online' | 'missing' | 'dead' | 'standby';
  readonly health: HealthRecord;
  /** A voter with `picket.voters.eligible=false`. */
  readonly isExcluded?: boolean;
  /** A voter whose data a power loss erases. */
  readonly isVolatile?: boolean;
}

export interface VoterSituation {
  readonly max: number;
  readonly leaderSid: number;
  /** All voters and standbys, ordered by sid. */
  readonly candidates: readonly Candidate[];
  readonly domains: Domains;
  readonly mayDemoteOnline: boolean;
  readonly maySwapForHealth: boolean;
}

/** The goals that availability depends on. Only they justify fewer voters. */
const MAJOR_GOALS = ['limit', 'oneFailure', 'domains', 'moreFailures'] as const;
/** In order of priority. */
const GOALS = [...MAJOR_GOALS, 'storage', 'exclusion', 'health', 'spread'] as const;
export type VoterGoal = (typeof GOALS)[number];
type Costs = Readonly<Record<VoterGoal, number>>;

export interface VoterChange {
  readonly promoted: readonly Candidate[];
  readonly demoted: readonly Candidate[];
  /** The first goal that the change improves. */
  readonly goal: VoterGoal;
}

const VOTERS_MIN = 3;
/** The search is quadratic in the number of standbys, so it considers at most twice this many. */
const SHORTLIST_LENGTH = 6;

/** Returns the best safe change, or null if none is an improvement. */
export function planVoterChange(situation: VoterSituation): VoterChange | null {
  const voters = situation.candidates.filter(({ state }) => state !== 'standby');
  if (!isOnlineMajority(voters)) return null;
  const current = costsOf(voters, situation);
  const promotions = upToTwo(shortlist(voters, situation));
  let best: { change: VoterChange; rank: readonly number[] } | null = null;
  for (const demoted of upToTwo(demotable(voters, situation))) {
    const staying = voters.filter((voter) => !demoted.includes(voter));
    for (const promoted of promotions) {
      const size = staying.length + promoted.length;
      if (size < VOTERS_MIN || size % 2 === 0) continue;
      // A set far above the limit shrinks in several steps.
      if (size > situation.max && promoted.length > 0) continue;
      const next = [...staying, ...promoted];
      // Observers acknowledge nothing, so the voters that stay must commit the change.
      if (!isOnlineMajority(next)) continue;
      if (survivesBlackout(voters) && !survivesBlackout(next)) continue;
      const costs = costsOf(next, situation);
      const goal = GOALS.find((each) => costs[each] !== current[each]);
      if (goal === undefined || costs[goal] > current[goal]) continue;
      const change = { promoted, demoted, goal };
      if (!isJustified(change, situation)) continue;
      const rank = rankOf(change, costs, situation);
      if (best === null || isLower(rank, best.rank)) best = { change, rank };
    }
  }
  return best?.change ?? null;
}

export function isDegraded({ health }: Candidate): boolean {
  return health === 'degraded' || health === 'failing';
}

function isOnlineMajority(voters: readonly Candidate[]): boolean {
  return voters.filter(({ state }) => state === 'online').length * 2 > voters.length;
}

function survivesBlackout(voters: readonly Candidate[]): boolean {
  return voters.filter(({ isVolatile }) => !isVolatile).length * 2 > voters.length;
}

/** A missing voter still counts in the costs, so no online voter may be given up in its favor. */
function demotable(voters: readonly Candidate[], situation: VoterSituation): Candidate[] {
  const isSettled = situation.mayDemoteOnline && voters.every(({ state }) => state !== 'missing');
  return voters.filter(({ state }) => state === 'dead' || isSettled);
}

function costsOf(voters: readonly Candidate[], { max, domains }: VoterSituation): Costs {
  const verifier = majorityVerifier(voters.map(({ sid }) => sid));
  const alive = voters.filter(({ state }) => state !== 'dead');
  const tolerated = toleratedFailures(verifier, new Set(alive.map(({ sid }) => sid)));
  const domainSizes = [...countByDomain(alive, domains).values()];
  return {
    limit: Math.max(0, voters.length - max),
    oneFailure: tolerated >= 1 ? 0 : 1,
    domains: domainSizes.filter((size) => size > tolerated).length,
    moreFailures: -tolerated,
    storage: alive.filter(({ isVolatile }) => isVolatile).length,
    exclusion: alive.filter(({ isExcluded }) => isExcluded).length,
    health: alive.filter(isDegraded).length,
    spread: sum(domainSizes.map((size) => (size * (size - 1)) / 2)),
  };
}

function isJustified({ promoted, demoted, goal }: VoterChange, situation: VoterSituation): boolean {
  if (MAJOR_GOALS.some((major) => major === goal)) return true;
  if (demoted.length > promoted.length) return false;
  if (goal === 'storage' || goal === 'exclusion') return true;
  if (demoted.some(({ sid }) => sid === situation.leaderSid)) return false;
  // A board may have recovered only because it was demoted.
  if (goal === 'spread')
    return promoted.every((it) => it.health !== 'recovered' && !isDegraded(it));
  return (
    situation.maySwapForHealth &&
    demoted.every(({ health }) => health === 'failing') &&
    promoted.every(({ health }) => health === 'proven')
  );
}

/**
 * Keeping online voters ranks above the minor goals. Otherwise, replacing a dead voter could
 * include a swap that `isJustified` would refuse on its own.
 */
function rankOf(change: VoterChange, costs: Costs, { leaderSid }: VoterSituation): number[] {
  const { promoted, demoted } = change;
  return [
    ...MAJOR_GOALS.map((goal) => costs[goal]),
    demoted.filter(({ sid }) => sid === leaderSid).length,
    demoted.filter(({ state }) => state === 'online').length,
    costs.storage,
    costs.exclusion,
    costs.health,
    costs.spread,
    sum(promoted.map(healthRank)),
  ];
}

function shortlist(voters: readonly Candidate[], situation: VoterSituation): Candidate[] {
  const standbys = situation.candidates.filter(({ state }) => state === 'standby');
  if (standbys.length <= 2 * SHORTLIST_LENGTH) return standbys;
  const alive = voters.filter(({ state }) => state !== 'dead');
  const bestHealth = Math.min(...standbys.map(healthRank));
  const healthiest = standbys.filter((standby) => healthRank(standby) === bestHealth);
  const picks = [standbys, healthiest].flatMap((it) => pickSpread(it, alive, situation.domains));
  return [...new Set(picks)];
}

/** Picks the standbys that share the fewest domains with the voters and with each other. */
function pickSpread(
  standbys: readonly Candidate[],
  voters: readonly Candidate[],
  domains: Domains,
): Candidate[] {
  const picked: Candidate[] = [];
  while (picked.length < Math.min(SHORTLIST_LENGTH, standbys.length)) {
    const counts = countByDomain([...voters, ...picked], domains);
    const ranked = standbys
      .filter((standby) => !picked.includes(standby))
      .map((it) => ({
        it,
        shared: sum(namesOf(it, domains).map((name) => counts.get(name) ?? 0)),
      }));
    picked.push(ranked.reduce((a, b) => (b.shared < a.shared ? b : a)).it);
  }
  return picked;
}

function countByDomain(boards: readonly Candidate[], domains: Domains): Map<string, number> {
  const counts = new Map<string, number>();
  for (const board of boards) {
    for (const name of namesOf(board, domains)) counts.set(name, (counts.get(name) ?? 0) + 1);
  }
  return counts;
}

function namesOf({ sid }: Candidate, domains: Domains): string[] {
  return Array.from(domains.get(sid) ?? [], ([kind, name]) => `${kind}=${name}`);
}

function healthRank({ health }: Candidate): number {
  return HEALTH_RECORDS.indexOf(health);
}

/** All subsets of at most two items, smallest first. */
function upToTwo<T>(items: readonly T[]): T[][] {
  const pairs = items.flatMap((a, index) => items.slice(index + 1).map((b) => [a, b]));
  return [[], ...items.map((item) => [item]), ...pairs];
}

function isLower(a: readonly number[], b: readonly number[]): boolean {
  const index = a.findIndex((value, at) => value !== b[at]);
  return (a[index] ?? 0) < (b[index] ?? 0);
}

function sum(values: readonly number[]): number {
  return values.reduce((total, value) => total + value, 0);
}
