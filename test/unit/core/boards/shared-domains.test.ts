import assert from 'node:assert/strict';
import { it } from 'node:test';
import { sharedDomainCount } from '../../../../node/core/boards/domains.ts';

it('counts the domains that two boards share, except those that contain all boards', () => {
  const location = (power: string, rack: string) =>
    new Map([
      ['site', 'x'],
      ['power', power],
      ['rack', rack],
    ]);
  const domains = new Map([
    [1, location('ups1', 'a')],
    [2, location('ups1', 'a')],
    [3, location('ups2', 'a')],
    [4, location('ups2', 'b')],
  ]);
  const countShared = (a: number, b: number) => sharedDomainCount(domains, [1, 2, 3, 4], a, b);
  assert.deepEqual(
    [countShared(1, 2), countShared(1, 3), countShared(1, 4), countShared(3, 4)],
    [2, 1, 0, 1],
  );
  assert.equal(sharedDomainCount(new Map(), [1, 2], 1, 2), 0);
});
