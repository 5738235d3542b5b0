/** Which states of /zookeeper a server takes for the lease of `picket restart`. */
import assert from 'node:assert/strict';
import { test } from 'node:test';
import { LEASE_PATH, TurnWatch } from '../../../../node/core/boards/restart-turn.ts';

test("an odd version is a lease, unless it comes from a first write of data, as a bridge's", () => {
  const isTaken = (version: number, dataLength: number): boolean =>
    new TurnWatch().isTaken(0, (path) =>
      path === LEASE_PATH ? { czxid: 0, numChildren: 2, version, dataLength } : undefined,
    );
  assert.deepEqual(
    [isTaken(1, 32), isTaken(1, 0), isTaken(2, 32), isTaken(3, 32)],
    [false, true, false, true],
  );
});
