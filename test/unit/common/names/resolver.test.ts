import assert from 'node:assert/strict';
import fs from 'node:fs';
import { test } from 'node:test';
import { lookUpService } from '../../../../node/common/names/resolver.ts';
import { setSystemLookup } from '../../../../node/common/names/system-lookup.ts';

test('a client tries a board over IPv4 first, and other hosts in their order', async (t) => {
  // As on macOS, which has no nsswitch.conf, and lists IPv6 first.
  t.mock.method(fs, 'readFile', (_file: string, _encoding: string, done: (error: Error) => void) =>
    done(new Error('missing')),
  );
  const addresses = ['2001:db8::1', '192.0.2.7', '192.0.2.1'];
  setSystemLookup(async () => addresses);
  assert.deepEqual(await lookUpService('board1.local'), ['192.0.2.7', '192.0.2.1', '2001:db8::1']);
  assert.deepEqual(await lookUpService('broker.example'), addresses);
});
