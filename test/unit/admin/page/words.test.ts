import assert from 'node:assert/strict';
import { test } from 'node:test';
import { cardText } from '../../../../node/admin/page/browser/parts/words.ts';

test('a card without an estimate says that its life is not known', () => {
  assert.equal(cardText('mmcblk0'), 'mmcblk0, life left not known');
  assert.equal(cardText('mmcblk0, 3 % used'), 'mmcblk0, 3 % used');
});
