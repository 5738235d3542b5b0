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

describe('digest reports for one zxid', () => {
  it('produce no verdict if they agree', () => {
    const quorum = digestQuorum(3);
    for (const sid of [1, 2, 3]) assert.deepEqual(quorum.report(sid, 128, 'a'), []);
  });

  it('identify the diverged peer once a quorum agrees, in any order', () => {
    const outlierLast = digestQuorum(3);
    assert.deepEqual(outlierLast.report(1, 128, 'a'), []);
    assert.deepEqual(outlierLast.report(2, 128, 'a'), []);
    assert.deepEqual(outlierLast.report(3, 128, 'b'), diverged([3]));
    const outlierFirst = digestQuorum(3);
    assert.deepEqual(outlierFirst.report(1, 128, 'b'), []);
    assert.deepEqual(outlierFirst.report(2, 128, 'a'), []);
    assert.deepEqual(outlierFirst.report(3, 128, 'a'), diverged([1]));
  });

  it('do not affect another zxid', () => {
    const quorum = digestQuorum(3);
    quorum.report(1, 128, 'a');
    assert.deepEqual(quorum.report(2, 256, 'b'), []);
    assert.deepEqual(quorum.report(2, 128, 'a'), []);
  });

  it('from an agreeing minority are not a quorum', () => {
    const quorum = digestQuorum(5);
    for (const sid of [1, 2]) quorum.report(sid, 128, 'b');
    for (const sid of [3, 4]) assert.deepEqual(quorum.report(sid, 128, 'a'), []);
    assert.deepEqual(quorum.report(5, 128, 'a'), diverged([1, 2]));
  });

  it('from observers are checked but not counted', () => {
    const quorum = digestQuorum(3, 2);
    for (const sid of [4, 5]) assert.deepEqual(quorum.report(sid, 128, 'b'), []);
    assert.deepEqual(quorum.report(1, 128, 'a'), []);
    assert.deepEqual(quorum.report(2, 128, 'a'), diverged([4, 5]));
  });
});

describe('without a quorum', () => {
  const conflictingReports = [
    [1, 'a'],
    [2, 'b'],
  ] as const;

  it('two different digests are reported once as undecided', () => {
    const quorum = digestQuorum(2);
    assert.deepEqual(quorum.report(1, 128, 'a'), []);
    const verdict = { type: 'undecided', zxid: 128, digests: new Map(conflictingReports) };
    assert.deepEqual(quorum.report(2, 128, 'b'), [verdict]);
    assert.deepEqual(quorum.report(2, 128, 'b'), []);
  });

  it('a comparison waits for the remaining voters, and is reported when it is evicted', () => {
    const quorum = digestQuorum(3);
    for (const [sid, digest] of conflictingReports)
      assert.deepEqual(quorum.report(sid, 128, digest), []);
    const verdicts = [];
    for (let n = 2; n <= 65; n += 1) verdicts.push(...quorum.report(1, 128 * n, 'a'));
    assert.deepEqual(verdicts, [
      { type: 'undecided', zxid: 128, digests: new Map(conflictingReports) },
    ]);
  });
});
