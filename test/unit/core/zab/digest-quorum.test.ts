/** When trees differ, a quorum decides which digest is correct. Without one, it is undecided. */
import assert from 'node:assert/strict';
import { describe, it } from 'node:test';
import { DigestQuorum } from '../../../../node/core/zab/digest-quorum.ts';
import { zabConfig } from '../../../helpers/zab/zab-config.ts';

function digestQuorum(participants: number, observers = 0): DigestQuorum {
  return new DigestQuorum(zabConfig({ sid: 1, participants, observers }).verifier);
}

const diverged = (sids: readonly number[], digest = 'a', zxid = 128) => [
  { type: 'diverged', zxid, digest, sids },
];

describe('reports of one zxid', () => {
  it('produce no verdict if they agree', () => {
    const three = digestQuorum(3);
    for (const sid of [1, 2, 3]) assert.deepEqual(three.report(sid, 128, 'a'), []);
  });

  it('produce a verdict once a quorum agrees, in any order', () => {
    const late = digestQuorum(3);
    assert.deepEqual(late.report(1, 128, 'a'), []);
    assert.deepEqual(late.report(2, 128, 'a'), []);
    assert.deepEqual(late.report(3, 128, 'b'), diverged([3]));
    const early = digestQuorum(3);
    assert.deepEqual(early.report(1, 128, 'b'), []);
    assert.deepEqual(early.report(2, 128, 'a'), []);
    assert.deepEqual(early.report(3, 128, 'a'), diverged([1]));
  });

  it('do not affect another zxid', () => {
    const three = digestQuorum(3);
    three.report(1, 128, 'a');
    assert.deepEqual(three.report(2, 256, 'b'), []);
    assert.deepEqual(three.report(2, 128, 'a'), []);
  });

  it('from an agreeing minority are not a quorum', () => {
    const five = digestQuorum(5);
    for (const sid of [1, 2]) five.report(sid, 128, 'b');
    for (const sid of [3, 4]) assert.deepEqual(five.report(sid, 128, 'a'), []);
    assert.deepEqual(five.report(5, 128, 'a'), diverged([1, 2]));
  });

  it('from observers are checked but not counted', () => {
    const three = digestQuorum(3, 2);
    for (const sid of [4, 5]) assert.deepEqual(three.report(sid, 128, 'b'), []);
    assert.deepEqual(three.report(1, 128, 'a'), []);
    assert.deepEqual(three.report(2, 128, 'a'), diverged([4, 5]));
  });
});

describe('without a quorum', () => {
  const split = [
    [1, 'a'],
    [2, 'b'],
  ] as const;

  it('two different digests are reported once as undecided', () => {
    const two = digestQuorum(2);
    assert.deepEqual(two.report(1, 128, 'a'), []);
    const verdict = { type: 'undecided', zxid: 128, digests: new Map(split) };
    assert.deepEqual(two.report(2, 128, 'b'), [verdict]);
    assert.deepEqual(two.report(2, 128, 'b'), []);
  });

  it('a comparison waits for the remaining voters, and is reported when it is evicted', () => {
    const three = digestQuorum(3);
    for (const [sid, digest] of split) assert.deepEqual(three.report(sid, 128, digest), []);
    const later = [];
    for (let n = 2; n <= 65; n += 1) later.push(...three.report(1, 128 * n, 'a'));
    assert.deepEqual(later, [{ type: 'undecided', zxid: 128, digests: new Map(split) }]);
  });
});
