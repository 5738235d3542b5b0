/**
 * Checks the number of tolerated failures against a brute-force oracle, on random ensembles with
 * groups, weights and observers.
 */
import assert from 'node:assert/strict';
import { describe, it } from 'node:test';
import { canHaltSafely, toleratedFailures } from '../../../../node/core/boards/spare.ts';
import { Prng } from '../../../../node/core/prng.ts';
import {
  createQuorumVerifier,
  type QuorumVerifier,
} from '../../../../node/core/zab/quorum-verifier.ts';
import { allSubsets, randomQuorum } from '../../../helpers/zab/random-quorum.ts';

const SEED = 13;
const ROUNDS = 1500;

/** Follows the definition literally: the fewest failures that leave no quorum, minus one. */
function bruteForceTolerance(verifier: QuorumVerifier, present: ReadonlySet<number>): number {
  const voters = [...present].filter((sid) => verifier.isParticipant(sid));
  const fatalSets = allSubsets(voters).filter((lost) => {
    return !verifier.containsQuorum(new Set(voters.filter((sid) => !lost.includes(sid))));
  });
  return Math.min(...fatalSets.map((lost) => lost.length)) - 1;
}

function describeCase(round: number, verifier: QuorumVerifier, present: Set<number>): string {
  const weights = [...verifier.participants].map((sid) => [sid, verifier.weightOf(sid)]);
  const facts = { groups: verifier.groups, weights, present: [...present] };
  return `seed ${SEED}, round ${round}: ${JSON.stringify(facts)}`;
}

function majority(voters: number): QuorumVerifier {
  const participants = Array.from({ length: voters }, (_, index) => index + 1);
  const none = { groups: new Map(), weights: new Map() };
  return createQuorumVerifier({ version: 0, participants, observers: [90], ...none });
}

describe('the number of tolerated failures', () => {
  it('matches a brute-force search, with groups, weights and observers', () => {
    const random = new Prng(SEED);
    const results = new Set<number>();
    for (let round = 0; round < ROUNDS; round++) {
      const verifier = randomQuorum(random, 8);
      const all = [...verifier.participants, 90, 99];
      const present = new Set(all.filter(() => !random.oneIn(4)));
      const expected = bruteForceTolerance(verifier, present);
      results.add(expected);
      assert.equal(
        toleratedFailures(verifier, present),
        expected,
        describeCase(round, verifier, present),
      );
      for (const sid of verifier.participants) {
        const others = new Set([...present].filter((other) => other !== sid));
        const isSpare = bruteForceTolerance(verifier, others) >= 1;
        const label = `without ${sid}, ${describeCase(round, verifier, present)}`;
        assert.equal(canHaltSafely(verifier, present, sid), isSpare, label);
      }
    }
    assert.deepEqual([...results].sort(), [-1, 0, 1, 2, 3], 'the random cases cover every result');
  });

  it('is 0 for 1 or 2 voters, 1 for 3 or 4, and 2 for 5', () => {
    const counts = [1, 2, 3, 4, 5].map((voters) => {
      const verifier = majority(voters);
      return toleratedFailures(verifier, verifier.participants);
    });
    assert.deepEqual(counts, [0, 0, 1, 1, 2]);
  });

  it('lets one of five boards halt with a failure to spare, but none of three', () => {
    const [three, five] = [majority(3), majority(5)];
    assert.equal(canHaltSafely(five, five.participants, 2), true);
    assert.equal(canHaltSafely(five, new Set([1, 2, 3, 4]), 2), false);
    assert.equal(canHaltSafely(three, three.participants, 2), false);
  });

  it('allows an observer to halt even without a quorum', () => {
    assert.equal(canHaltSafely(majority(3), new Set([1, 90]), 90), true);
  });

  it('is computed quickly for 20 voters', () => {
    const members = Array.from({ length: 20 }, (_, index) => index + 1);
    const groups = new Map([1, 2, 3, 4, 5].map((group) => [group, members.splice(0, 4)]));
    const participants = [...groups.values()].flat();
    const layout = { version: 0, participants, observers: [], weights: new Map() };
    const grouped = createQuorumVerifier({ ...layout, groups });
    // A brute-force search would take minutes.
    for (let round = 0; round < 1000; round++) {
      assert.equal(toleratedFailures(grouped, grouped.participants), 5);
      assert.equal(toleratedFailures(majority(20), majority(20).participants), 9);
    }
  });
});
