import assert from 'node:assert/strict';
import { test } from 'node:test';
import { cardText } from '../../../../node/admin/web-ui/browser/parts/format.ts';

test('an SD card without a wear estimate shows its remaining life as unknown', () => {
  assert.equal(cardText('mmcblk0'), 'mmcblk0, remaining life unknown');
  assert.equal(cardText('mmcblk0, 3 % used'), 'mmcblk0, 3 % used');
});
