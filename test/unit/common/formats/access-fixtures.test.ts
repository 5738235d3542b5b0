/** The two access znodes are stored data, so every later version must read these bytes. */
import assert from 'node:assert/strict';
import fs from 'node:fs';
import path from 'node:path';
import { test } from 'node:test';
import {
  decodeAccess,
  decodeBoardAddresses,
} from '../../../../node/common/formats/access-document.ts';
import { REPO_DIR } from '../../../helpers/servers/picket.ts';

const read = (name: string) =>
  fs.readFileSync(path.join(REPO_DIR, 'test/fixtures/access-znodes', name));

test('format 1 of the users and allowed addresses', () => {
  const passwords = [['0123456789abcdef'.repeat(2)], ['fedcba9876543210'.repeat(2)]];
  assert.deepEqual(decodeAccess(read('access-1.txt')), {
    closed: true,
    allowed: ['192.0.2.0/24', 'fd00::7'],
    users: [
      { name: 'anna', passwords },
      { name: 'removed', passwords: [] },
    ],
  });
});

test("format 1 of the boards' addresses", () => {
  assert.deepEqual(decodeBoardAddresses(read('addresses-1.txt'))?.servers, [
    { sid: 0, addresses: [] },
    { sid: 2, host: 'board2.local', addresses: ['192.0.2.2', 'fd00::2', 'fe80::2'] },
  ]);
});
