/** The entries of `picket allow`. */
import assert from 'node:assert/strict';
import { test } from 'node:test';
import {
  covers,
  normalizeEntry,
} from '../../../../node/tools/management/access/allowed-entries.ts';

test('an address or network has one spelling', () => {
  for (const [text, expected] of Object.entries({
    '10.0.0.1/32': '10.0.0.1',
    '10.0.0.0/8': '10.0.0.0/8',
    '::ffff:10.0.0.1': '10.0.0.1',
    '::ffff:a00:0/120': '10.0.0.0/24',
    'FD00:0:0:0:0:0:0:01': 'fd00::1',
    '[fd00::]/64': 'fd00::/64',
    'fe80::1%eth0': 'fe80::1',
    '::/0': '::/0',
  }))
    assert.equal(normalizeEntry(text), expected);
});

test('anything else is refused with a remedy', () => {
  for (const [text, message] of Object.entries({
    '192.168.1.20/24': /192\.168\.1\.20 for one machine, or 192\.168\.1\.0\/24 for/,
    'fd00::1/64': /fd00::\/64 for/,
    '10.0.0.0/33': /must be 0 to 32/,
    '::ffff:10.0.0.0/24': /must be 96 to 128/,
    'laptop.local': /is a host name/,
    '0.0.0.0': /write 0\.0\.0\.0\/0/,
    remove: /--remove ADDRESS/,
    '010.0.0.1': /not an address/,
    '10.0.0.1:2181': /without a port/,
    '10.0.0.1,10.0.0.2': /with spaces/,
    '10.0.0.1%eth0': /not an address/,
    '': /not an address/,
  }))
    assert.throws(() => normalizeEntry(text), message, text);
});

test('a network covers only what is inside it, in its own family', () => {
  const covered = (outer: string): string[] =>
    ['10.0.0.1', '10.0.0.0/25', '10.0.0.0/8', '::1'].filter((it) => covers(outer, it));
  assert.deepEqual(covered('10.0.0.0/24'), ['10.0.0.1', '10.0.0.0/25']);
  assert.deepEqual(covered('::/0'), ['::1']);
});
