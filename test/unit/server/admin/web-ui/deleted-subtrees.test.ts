import assert from 'node:assert/strict';
import { test } from 'node:test';
import { DeletedSubtrees } from '../../../../../node/server/admin/web-ui/history/deleted-subtrees.ts';
import { WEB_UI_LIMITS } from '../../../../../node/server/admin/web-ui/limits.ts';

test('copies of deleted subtrees share one size limit, and expire', (t) => {
  t.mock.timers.enable({ apis: ['setTimeout'] });
  const copies = new DeletedSubtrees();
  const half = { user: 'ana', creates: [], bytes: WEB_UI_LIMITS.subtreeBytesMax / 2 };
  const tokens = ['a', 'b', 'c'];
  for (const token of tokens) copies.add(token, half);
  const kept = (): boolean[] => tokens.map((token) => copies.find(token, 'ana') !== undefined);
  assert.deepEqual(kept(), [false, true, true]);
  t.mock.timers.tick(WEB_UI_LIMITS.restoreMs);
  assert.deepEqual(kept(), [false, false, false]);
});
