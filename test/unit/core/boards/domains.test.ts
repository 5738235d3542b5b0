/**
 * Compares the failure domains that break the quorum with a brute-force result on random ensembles,
 * and checks that the suggested moves leave no such domain.
 */
import assert from 'node:assert/strict';
import { describe, it } from 'node:test';
import {
  analyzeDomains,
  type DomainFindings,
  type Domains,
  formatCriticalDomain,
} from '../../../../node/core/boards/domains.ts';
import { findMoves } from '../../../../node/core/boards/placement.ts';
import { toleratedFailures } from '../../../../node/core/boards/spare.ts';
import { Prng } from '../../../../node/core/prng.ts';
import {
  createQuorumVerifier,
  type QuorumVerifier,
} from '../../../../node/core/zab/quorum-verifier.ts';
import { randomQuorum } from '../../../helpers/zab/random-quorum.ts';

const SEED = 77;
const ROUNDS = 600;

function majorityQuorum(voters: number): QuorumVerifier {
  return groupedQuorum([Array.from({ length: voters }, (_, index) => index + 1)], {});
}

/** One group is a plain majority. */
function groupedQuorum(groups: number[][], weights: Record<number, number>): QuorumVerifier {
  return createQuorumVerifier({
    version: 0,
    participants: groups.flat(),
    observers: [90],
    groups: new Map(groups.map((members, index) => [index + 1, members])),
    weights: new Map(Object.entries(weights).map(([sid, weight]) => [Number(sid), weight])),
  });
}

/** `a a b` puts server 3 into domain b; `-` gives a server no domain. */
function parseLayout(kind: string, layout: string): Domains {
  const names = layout.split(' ');
  return new Map(names.map((name, i) => [i + 1, new Map(name === '-' ? [] : [[kind, name]])]));
}

function analyze(verifier: QuorumVerifier, layout: string): DomainFindings {
  return analyzeDomains(verifier, parseLayout('power', layout));
}

describe('failure domains', () => {
  for (const [label, verifier, layout, domains, remedy] of [
    [
      'two supplies for three',
      majorityQuorum(3),
      'a a b',
      ['a'],
      'add another power=… for server 2',
    ],
    [
      'three supplies, one of them crowded',
      majorityQuorum(5),
      'a a a b c',
      ['a'],
      'move server 3 to power=b',
    ],
    [
      'seven, badly spread',
      majorityQuorum(7),
      'a a a a a b c',
      ['a'],
      'move servers 4 and 5 to power=b',
    ],
    [
      'an even number',
      majorityQuorum(4),
      'a a b b',
      ['a', 'b'],
      'add another power=… for server 2, and add another power=… for server 4',
    ],
    [
      'a server without a domain',
      majorityQuorum(3),
      'a a -',
      ['a'],
      'add another power=… for server 2',
    ],
    [
      'two servers',
      majorityQuorum(2),
      'a b',
      ['a', 'b'],
      'there is no quorum without servers 1 and 2, so add more voters',
    ],
    [
      'a server with most of the weight',
      groupedQuorum([[1, 2, 3]], { 1: 3 }),
      'a b c',
      ['a'],
      'there is no quorum without server 1, so add more voters',
    ],
    [
      'a supply that crosses groups',
      groupedQuorum(
        [
          [1, 2, 3],
          [4, 5, 6],
          [7, 8, 9],
        ],
        {},
      ),
      'a a b a a b c c c',
      ['a'],
      'move server 2 to power=b',
    ],
  ] as const) {
    it(`are found, with a remedy: ${label}`, () => {
      const { lethal, shared } = analyze(verifier, layout);
      assert.deepEqual(
        lethal.map(({ domain }) => domain),
        domains.map((name) => `power=${name}`),
      );
      for (const each of lethal) assert.equal(each.remedy, remedy);
      assert.deepEqual(shared, []);
    });
  }

  it('are not reported if the quorum survives the loss of each', () => {
    const none = { lethal: [], shared: [] };
    assert.deepEqual(analyze(majorityQuorum(5), 'a a b b c'), none);
    assert.deepEqual(analyze(groupedQuorum([[1, 2], [3, 4], [5]], {}), 'a a b b c'), none);
    assert.deepEqual(analyze(majorityQuorum(3), '- - -'), none);
  });

  it('that contain every voter are reported once, separately from the others', () => {
    const domains = new Map([1, 2, 3].map((sid) => [sid, new Map([['site', 'lisbon']])]));
    domains.get(1)?.set('power', 'a');
    domains.get(2)?.set('power', 'a');
    domains.set(90, new Map([['site', 'porto']]));
    const { lethal, shared } = analyzeDomains(majorityQuorum(3), domains);
    assert.deepEqual(shared, ['site=lisbon']);
    assert.deepEqual(
      lethal.map((it) => formatCriticalDomain(it)),
      [
        'if power=a fails, the quorum is lost (servers 1 and 2): ' +
          'add another power=… for server 2',
      ],
    );
  });

  it('match a brute-force result, and the suggested moves fix all of them', () => {
    const random = new Prng(SEED);
    const counts = { lethal: 0, moved: 0, abandoned: 0 };
    for (let round = 0; round < ROUNDS; round++) {
      const verifier = randomQuorum(random, 9);
      const voters = [...verifier.participants];
      const letters = voters.map(() => random.pick(['a', 'b', 'c', 'd', '-']));
      const label = `seed ${SEED}, round ${round}: ${letters.join(' ')} of ${voters.length}`;
      const expected = ['a', 'b', 'c', 'd'].filter((name) => {
        const rest = voters.filter((_, index) => letters[index] !== name);
        return rest.length > 0 && !verifier.containsQuorum(new Set(rest));
      });
      const { lethal } = analyze(verifier, letters.join(' '));
      const found = lethal.map(({ domain }) => domain.replace('power=', ''));
      assert.deepEqual(found.sort(), expected, label);
      counts.lethal += found.length;
      if (found.length === 0 || toleratedFailures(verifier, verifier.participants) === 0) continue;
      const domainOf = new Map(
        voters.flatMap((sid, i) => (letters[i] === '-' ? [] : [[sid, letters[i] ?? '']])),
      );
      const moves = findMoves(verifier, domainOf);
      if (moves === null) counts.abandoned += 1;
      for (const { sid, to } of moves ?? []) letters[voters.indexOf(sid)] = String(to);
      if (moves === null) continue;
      assert.deepEqual(analyze(verifier, letters.join(' ')).lethal, [], `after moves, ${label}`);
      counts.moved += 1;
    }
    // Only unrealistic ensembles, with many groups and weights, may exhaust the search budget.
    assert.ok(
      counts.lethal > 100 && counts.moved > 50 && counts.abandoned < 5,
      JSON.stringify(counts),
    );
  });

  it('are evaluated quickly for 20 voters in groups', () => {
    const groups = [0, 4, 8, 12, 16].map((from) => [1, 2, 3, 4].map((sid) => from + sid));
    const verifier = groupedQuorum(groups, { 1: 3, 6: 2, 11: 5 });
    const layout = Array.from({ length: 20 }, (_, index) => (index < 16 ? 'a' : 'b')).join(' ');
    const [only] = analyze(verifier, layout).lethal;
    assert.equal(only?.domain, 'power=a');
    assert.match(only?.remedy ?? '', /add another power=… for server/);
  });
});
