import assert from 'node:assert/strict';
import { test } from 'node:test';
import { explainOtherVoters } from '../../../../node/core/boards/failover-risks.ts';
import { parseVoterList } from '../../../../node/core/zab/voter-list.ts';

for (const [leader, follower, online, isRisk] of [
  ['1:2:3', '2:3', [1, 2, 3], true],
  ['1:2:3', '2:3:4', [1, 2, 3, 4], true],
  ['1:2:3', '1:2:3:4', [1, 2, 3], true],
  ['1:2:3', '1:2:3:4', [1, 2, 3, 4], false],
  ['1:2:3:4', '1:2:3', [1, 2, 3, 4], false],
  ['1:2:3:4', '1:2:3', [1, 2, 3], false],
] as const) {
  const verdict = isRisk ? 'a risk' : 'no risk';
  test(`voters ${follower} under a leader of ${leader} are ${verdict} while ${online} run`, () => {
    const risk = explainOtherVoters(parseVoterList(leader) ?? assert.fail(), follower, online);
    assert.equal(risk !== null, isRisk);
  });
}

test('a leader may leave if the followers have dropped it from their voters', () => {
  const leader = parseVoterList('1:2:3') ?? assert.fail();
  assert.equal(explainOtherVoters(leader, '1:2', [1, 2, 3], 3), null);
  assert.match(explainOtherVoters(leader, '1:3', [1, 2, 3], 3) ?? '', /has the voters 1, 3, and/);
});
