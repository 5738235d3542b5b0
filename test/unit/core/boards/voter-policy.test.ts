/** The voter policy: worked examples, and its properties on random layouts. */
import assert from 'node:assert/strict';
import { describe, it } from 'node:test';
import type { Domains } from '../../../../node/core/boards/domains.ts';
import {
  type Candidate,
  HEALTH_RECORDS,
  planVoterChange,
  type VoterChange,
  type VoterSituation,
} from '../../../../node/core/boards/voter-policy.ts';
import { Prng } from '../../../../node/core/prng.ts';
import { allSubsets } from '../../../helpers/zab/random-quorum.ts';

const SEEDS = 1000;
const STATES = ['online', 'missing', 'dead', 'standby'] as const;
const DEFAULTS = { leaderSid: 1, mayDemoteOnline: true, maySwapForHealth: true };

/**
 * Each word is a board: the initial of its state, then optionally that of its health or `x` for
 * excluded, then `@` and its domains, one letter for each kind. The first board leads.
 */
function parse(max: number, text: string): VoterSituation {
  const words = text.split(' ').map((word) => word.split('@'));
  const candidates = words.map(([word = ''], i) => ({
    sid: i + 1,
    state: STATES.find((state) => state[0] === word[0]) ?? assert.fail(word),
    health: HEALTH_RECORDS.find((health) => health[0] === word[1]) ?? 'proven',
    isExcluded: word[1] === 'x',
  }));
  const domains = new Map(
    words.map(([, names = ''], i) => [i + 1, new Map([...names].map((it, k) => [`kind${k}`, it]))]),
  );
  return { ...DEFAULTS, max, candidates, domains };
}

function format(change: VoterChange | null): string {
  if (change === null) return 'none';
  const promoted = change.promoted.map(({ sid }) => `+${sid}`);
  return [...promoted, ...change.demoted.map(({ sid }) => `-${sid}`), change.goal].join(' ');
}

function votersOf({ candidates }: VoterSituation): Candidate[] {
  return candidates.filter(({ state }) => state !== 'standby');
}

function apply(situation: VoterSituation, { promoted, demoted }: VoterChange): VoterSituation {
  const candidates = situation.candidates.flatMap((it): Candidate | [] => {
    if (promoted.includes(it)) return { ...it, state: 'online' };
    if (!demoted.includes(it)) return it;
    return it.state === 'online' && !it.isExcluded ? { ...it, state: 'standby' } : [];
  });
  const online = candidates.filter(({ state }) => state === 'online').map(({ sid }) => sid);
  const leaderSid = online.includes(situation.leaderSid)
    ? situation.leaderSid
    : Math.max(...online);
  return { ...situation, candidates, leaderSid };
}

function assertSafe(before: VoterSituation, change: VoterChange, label: string): void {
  const [old, next] = [votersOf(before), votersOf(apply(before, change))];
  const online = old.filter(({ state }) => state === 'online');
  assert.ok(online.length * 2 > old.length, label);
  assert.ok(online.filter((it) => next.includes(it)).length * 2 > next.length, label);
  assert.ok(next.length >= 3 && next.length % 2 === 1, label);
  assert.ok(next.length <= before.max || next.length < old.length, label);
  if (old.some(({ state }) => state === 'missing'))
    assert.ok(
      change.demoted.every(({ state }) => state === 'dead'),
      label,
    );
}

function settle(start: VoterSituation, stepsMax: number, label: string): VoterSituation {
  let situation = start;
  for (let step = 0; step <= stepsMax; step += 1) {
    const change = planVoterChange(situation);
    if (change === null) return situation;
    assertSafe(situation, change, `${label}: ${format(change)}`);
    situation = apply(situation, change);
  }
  return assert.fail(`${label}: more than ${stepsMax} changes`);
}

/** Criteria 1 to 3 from their definitions, as one number; lower is better. */
function availabilityCost(sids: readonly number[], domains: Domains): number {
  const tolerated = Math.floor((sids.length - 1) / 2);
  const critical = sids
    .flatMap((sid) => [...(domains.get(sid) ?? [])])
    .filter(([kind, name]) => {
      return sids.filter((sid) => domains.get(sid)?.get(kind) !== name).length * 2 <= sids.length;
    });
  return (tolerated > 0 ? 0 : 1000) + 10 * new Set(critical.map(String)).size - tolerated;
}

describe('the voter policy', () => {
  const examples = [
    ['keeps healthy voters', 3, 'o o o s', 'none'],
    ['swaps a dead voter', 3, 'o o d s', '+4 -3 oneFailure'],
    ['swaps two dead voters at once', 5, 'o o o d d s s', '+6 +7 -4 -5 oneFailure'],
    ['prefers a healthy standby', 3, 'o o d sd sr s', '+6 -3 oneFailure'],
    ['prefers another rack to health', 3, 'o@a o@b d@c s@a sf@c', '+5 -3 oneFailure'],
    ['waits for a missing voter', 3, 'o o m s', 'none'],
    ['does nothing without a quorum', 3, 'o o d d s', 'none'],
    ['never shrinks below three', 3, 'o o d', 'none'],
    ['keeps five voters after one death', 5, 'o o o of d', 'none'],
    ['shrinks after two deaths', 5, 'o o o d d', '-4 -5 oneFailure'],
    ['shrinks to survive a rack', 5, 'o@a o@a o@b o@c d@c', '-2 -5 domains'],
    ['but not while a voter is missing', 5, 'o@a o@a o@b m@c d@c', 'none'],
    ['cannot grow from one voter', 3, 'o s s', 'none'],
    ['grows from two voters', 5, 'o o s', '+3 oneFailure'],
    ['grows from three voters', 5, 'o o o s s', '+4 +5 moreFailures'],
    ['but not to four', 5, 'o o o s', 'none'],
    ['nor into one rack', 5, 'o@a o@b o@c s@a s@a', 'none'],
    ['grows from four voters', 5, 'o o o o s', '+5 moreFailures'],
    ['drops a dead fourth voter', 5, 'o o o d', '-4 oneFailure'],
    ['shrinks to the limit', 3, 'o o od o', '-3 limit'],
    ['shrinks in steps', 3, 'o o o o o o o', '-2 -3 limit'],
    ['demotes the leader if nothing else helps', 3, 'o@ax o@ay o@bx s@cz', '+4 -1 domains'],
    ['replaces an excluded voter', 3, 'ox o o s', '+4 -1 exclusion'],
    ['swaps a failing voter', 3, 'o of o s', '+4 -2 health'],
    ['but not a briefly degraded one', 3, 'o od o s', 'none'],
    ['not even along with a dead one', 5, 'o od o o d s s', '+6 -5 moreFailures'],
    ['nor for an unproven standby', 3, 'o of o sh sr sf', 'none'],
    ['nor the leader', 3, 'of o o s', 'none'],
    ['spreads the voters', 5, 'o@a o@a o@b o@c o@d sh@e', '+6 -2 spread'],
    ['but not onto a board that just recovered', 5, 'o@a o@a o@b o@c o@d sr@e', 'none'],
  ] as const;
  for (const [title, max, boards, expected] of examples)
    it(title, () => assert.equal(format(planVoterChange(parse(max, boards))), expected));

  it('makes only safe changes, and stops, from any state', () => {
    let changedCount = 0;
    for (let seed = 0; seed < SEEDS; seed += 1) {
      const prng = new Prng(seed);
      const pick = (letters: string): string => prng.pick([...letters]);
      const words = Array.from({ length: 2 + prng.below(10) }, (_, i) => {
        const state = i === 0 ? 'o' : pick('oooooomddsssss');
        const health = pick(state === 'o' ? 'pphrdfx' : 'pphrdf');
        return `${state}${health}@${pick('abcd')}${pick('xyz')}`;
      });
      const start = parse(prng.pick([3, 5]), words.join(' '));
      if (settle(start, 7, `seed ${seed}`) !== start) changedCount += 1;
    }
    assert.ok(changedCount > SEEDS / 3, `${changedCount} layouts changed`);
  });

  it('reaches the best availability that the racks allow', () => {
    for (let seed = 0; seed < SEEDS; seed += 1) {
      const prng = new Prng(seed);
      const voterCount = 2 + prng.below(4);
      const words = Array.from({ length: 4 + prng.below(5) }, (_, i) => {
        return `${i < voterCount ? 'o' : 's'}@${prng.pick([...'abcd'])}`;
      });
      const start = parse(prng.pick([3, 5]), words.join(' '));
      const costs = [...allSubsets(start.candidates.map(({ sid }) => sid))]
        .map((sids) => [...sids])
        .filter(({ length }) => length === 3 || length === start.max)
        .map((sids) => availabilityCost(sids, start.domains));
      const reached = votersOf(settle(start, 4, `seed ${seed}`)).map(({ sid }) => sid);
      assert.equal(
        availabilityCost(reached, start.domains),
        Math.min(...costs),
        `seed ${seed}: ${words}`,
      );
    }
  });

  it('finds the two useful standbys among 250, at a linear cost', () => {
    const situation = parse(5, `o@a o@a o@b d@c d@c ${'s@a '.repeat(248)}sd@d s@e`);
    let lookups = 0;
    const domains = Object.assign(new Map(situation.domains), {
      get: (sid: number) => {
        lookups += 1;
        return situation.domains.get(sid);
      },
    });
    assert.equal(format(planVoterChange({ ...situation, domains })), '+254 +255 -4 -5 oneFailure');
    assert.ok(lookups < 20 * 250, `${lookups} lookups`);
  });
});
