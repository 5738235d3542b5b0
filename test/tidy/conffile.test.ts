/**
 * Every board has edited /etc/picket/zoo.cfg. If the package's copy changes, even in a comment,
 * `dpkg -i` fails without a terminal, and otherwise offers to overwrite the board's settings.
 */
import assert from 'node:assert/strict';
import { createHash } from 'node:crypto';
import { test } from 'node:test';
import { readFile } from '../helpers/repository/source-files.ts';

test("the package's zoo.cfg is the released one, so that an upgrade asks no question", () => {
  const { text } = readFile('deploy/debian/files/zoo.cfg');
  assert.equal(createHash('md5').update(text).digest('hex'), '0b0fedbf344ce486498db8e073d2043a');
});
