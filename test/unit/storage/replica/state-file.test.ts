/** The checksum of `ensemble`, `voters` and `superseded`. */
import assert from 'node:assert/strict';
import { test } from 'node:test';
import { parseStateLines } from '../../../../node/storage/replica/state-file.ts';
import { formatVotersFile } from '../../../../node/storage/replica/voters-file.ts';

const LISTS = ['1:2:3', '1:2:4'];
const STORED = `# The servers with a vote when this peer last served.
# It needs a majority of them even with an old zoo.cfg: see picket members.
# checksum 4048395848
1:2:3
1:2:4
`;

test('the stored form is stable, and its checksum is a comment', () => {
  assert.equal(formatVotersFile(LISTS), STORED);
  assert.deepEqual(
    STORED.split('\n').filter((line) => !/^(#|$)/.test(line)),
    LISTS,
  );
});

test('files without a checksum, or saved with CRLF and a BOM, are valid', () => {
  for (const text of [
    STORED.replace(/# checksum.*\n/, ''),
    `\ufeff${STORED.replaceAll('\n', '\r\n')}`,
  ])
    assert.deepEqual(parseStateLines(Buffer.from(text)), LISTS);
});

test('no flipped bit or cut yields other valid lines', () => {
  const bytes = Buffer.from(STORED);
  const isSafe = (damaged: Buffer): boolean => {
    const lines = parseStateLines(damaged);
    return lines.length === 0 || `${lines}` === `${LISTS}` || lines.some((it) => /[a-z]/.test(it));
  };
  for (let offset = 0; offset < bytes.length; offset += 1) {
    assert.ok(isSafe(bytes.subarray(0, offset)), `cut at ${offset}`);
    for (let bit = 0; bit < 8; bit += 1) {
      const flipped = Buffer.from(bytes);
      flipped.writeUInt8(bytes.readUInt8(offset) ^ (1 << bit), offset);
      assert.ok(isSafe(flipped), `bit ${bit} of byte ${offset}`);
    }
  }
});
