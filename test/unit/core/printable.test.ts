import assert from 'node:assert/strict';
import { test } from 'node:test';
import { printable, printableLines } from '../../../node/core/printable.ts';

const HOSTILE = '\u001b[2J\u009b1m\u007f\u2028\u202e';
const ESCAPED = '\\u001b[2J\\u009b1m\\u007f\\u2028\\u202e';

test('escapes 7-bit and 8-bit controls, line separators and direction overrides', () => {
  assert.equal(printable(`a\n${HOSTILE}`), `a\\n${ESCAPED}`);
});

test('keeps letters of any script and emoji with joiners', () => {
  const text = 'Küche 台所 می‌خواهم 👩‍🔧 C:\\data';
  assert.equal(printable(text), text);
});

test('printableLines keeps tabs and line endings, but escapes a lone carriage return', () => {
  assert.equal(printableLines(`a\tb\r\nc\rd\n${HOSTILE}`), `a\tb\r\nc\\rd\n${ESCAPED}`);
});

test('printable JSON parses to the same value', () => {
  assert.equal(JSON.parse(printable(JSON.stringify(`\\${HOSTILE}`))), `\\${HOSTILE}`);
});
