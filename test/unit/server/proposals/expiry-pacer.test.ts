/** The order in which the leader removes what has expired. */
import assert from 'node:assert/strict';
import { test } from 'node:test';
import { SessionId } from '../../../../node/core/session-id.ts';
import { DataTree } from '../../../../node/core/tree/data-tree.ts';
import { ExpiryPacer } from '../../../../node/server/proposals/expiry-pacer.ts';

test('an expired session does not wait behind expired znodes', () => {
  const tree = new DataTree();
  const proposed: string[] = [];
  const pacer = new ExpiryPacer({
    tree: () => tree,
    closeSession: () => proposed.push('session'),
    deleteNode: () => proposed.push('znode'),
  });
  pacer.addNodes(Array.from({ length: 1000 }, () => '/zookeeper'));
  pacer.addSessions([new SessionId(1, 1)]);
  pacer.propose();
  assert.deepEqual(proposed.slice(0, 2), ['session', 'znode']);
});
