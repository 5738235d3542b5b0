import assert from 'node:assert/strict';
import { it } from 'node:test';
import { sharedDomainCount } from '../../../../node/core/boards/domains.ts';

it('counts the domains that two boards share, except those that contain all boards', () => {
  const at = (power: string, rack: string) =>
    new Map([
      ['site', 'x'],
      ['power', power],
      ['rack', rack],
    ]);
  const domains = new Map([
    [1, at('ups1', 'a')],
    [2, at('ups1', 'a')],
    [3, at('ups2', 'a')],
    [4, at('ups2', 'b')],
  ]);
  const near = (a: number, b: number) => sharedDomainCount(domains, [1, 2, 3, 4], a, b);
  assert.deepEqual([near(1, 2), near(1, 3), near(1, 4), near(3, 4)], [2, 1, 0, 1]);
  assert.equal(sharedDomainCount(new Map(), [1, 2], 1, 2), 0);
});
