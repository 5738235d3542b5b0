import assert from 'node:assert/strict';
import { test } from 'node:test';
import {
  fieldOf,
  isInteger,
  itemsOf,
  parseFields,
  textOf,
} from '../../../../node/common/formats/json.ts';

test('only a JSON object has fields, and none is inherited', () => {
  for (const text of ['', '{', 'null', '"ab"', '[1]']) assert.deepEqual(parseFields(text), {});
  const fields = parseFields('{"a":{"b":1}}');
  assert.equal(fieldOf(fields, 'a', 'b'), 1);
  assert.equal(fieldOf(fields, 'a', 'b', 'c'), undefined);
  assert.equal(fieldOf(fields, 'constructor'), undefined);
});

test('integers, lists and texts are read within their bounds', () => {
  for (const value of [-1, 0.5, 2 ** 53, '1', null]) assert.equal(isInteger(value), false);
  assert.deepEqual(
    [0, 1, 2, 3].map((it) => isInteger(it, 1, 2)),
    [false, true, true, false],
  );
  assert.deepEqual([itemsOf([1, 2, 3], 2), itemsOf('ab')], [[1, 2], []]);
  assert.deepEqual([textOf('a\x1b\u2028bc', 4), textOf(1, 4)], ['a??b', '']);
});
