import assert from 'node:assert/strict';
import { test } from 'node:test';
import { jsonSyntaxError } from '../../../../node/server/http/json-syntax-error.ts';

test('reports the cause and position of a syntax error', () => {
  const cases: [string, RegExp][] = [
    ['{"a":1,}', /^line 1, column 7: remove the trailing comma$/],
    ['{"a":[1,\r\n 2,\r\n]}', /^line 2, column 3: remove the trailing comma$/],
    ['{"a":"http://x" // mine\n}', /^line 1, column 17: remove the comment$/],
    ['/* mine */ {}', /comment/],
    ['# mine\n{}', /comment/],
    ["{'a':1}", /column 2: .*double quotes/],
    ['{a:1}', /double quotes/],
    ['{“a”:1}', /straight double quotes/],
    ['{"a":pi3}', /column 6: .*double quotes/],
    ['{\\"a\\":1}', /backslash before the quote/],
    ['{"a":True}', /write true, false or null/],
    ['{"a":007}', /invalid number/],
    ['{"a":192.168.1.2}', /invalid number/],
    ['{"a":1 "b":2}', /column 8: expected a comma or }/],
    ['{"a"=1}', /expected a colon/],
    ['{"a":}', /expected a value/],
    ['{"a":[1}', /expected a comma or ]/],
    ['{"a":"C:\\Users"}', /column 9: invalid escape/],
    ['{"a":"x\ny"}', /line break/],
    ['{"a":"x}', /column 6: this string has no closing quote/],
    ['{"a":\u00a01}', /invisible character/],
    ['{"a":1', /ends before the closing }/],
    ['{}{}', /column 3: remove the text after/],
    ['['.repeat(1_000_000), /ends before the closing ]/],
  ];
  for (const [text, cause] of cases) assert.match(jsonSyntaxError(text) ?? '', cause);
});

test('finds an error exactly when JSON.parse throws', () => {
  const pieces = ['{', '}', '[', ']', ',', ':', '"a"', '"', '\\', '-0.5e1', 'null', ' '];
  const check = (text: string, depth: number): void => {
    let isValid = true;
    try {
      JSON.parse(text);
    } catch {
      isValid = false;
    }
    assert.equal(jsonSyntaxError(text) === null, isValid, text);
    if (depth > 0) for (const piece of pieces) check(text + piece, depth - 1);
  };
  for (const start of ['', '{"a":', '[{"a":1', '{"a":[]']) check(start, 3);
});
