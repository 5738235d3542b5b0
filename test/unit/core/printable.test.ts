import assert from 'node:assert/strict';
import { test } from 'node:test';
import { printable, printableLines } from '../../../node/core/printable.ts';

const HOSTILE = '\u001b[2J\u009b1m\u007f\u2028\u202e';
const ESCAPED = '\\u001b[2J\\u009b1m\\u007f\\u2028\\u202e';

test('escapes of 7 and 8 bits, line separators and changes of direction are shown', () => {
  assert.equal(printable(`a\n${HOSTILE}`), `a\\n${ESCAPED}`);
});

test('letters of any script and emoji with joiners stay', () => {
  const text = 'Küche 台所 می‌خواهم 👩‍🔧 C:\\data';
  assert.equal(printable(text), text);
});

test('lines keep tabs and their ends, but no lone carriage return', () => {
  assert.equal(printableLines(`a\tb\r\nc\rd\n${HOSTILE}`), `a\tb\r\nc\\rd\n${ESCAPED}`);
});

test('JSON means the same when it is made printable', () => {
  assert.equal(JSON.parse(printable(JSON.stringify(`\\${HOSTILE}`))), `\\${HOSTILE}`);
});
