/** The zoo.cfg parser, compared with the behavior of java.util.Properties. */

import assert from 'node:assert/strict';
import { describe, it } from 'node:test';
import { parseProperties } from '../../../../node/common/config/properties.ts';

function read(text: string): Array<[string, string, number]> {
  const { entries, problems } = parseProperties(text);
  assert.deepEqual(problems, []);
  return entries.map(({ key, value, line }) => [key, value, line]);
}

describe('java.util.Properties syntax', () => {
  it('accepts one =, : or whitespace as the separator', () => {
    assert.deepEqual(read('a=1\nb:2\nc 3\nd\t=\f4\ne = : 5\nf\ng='), [
      ['a', '1', 1],
      ['b', '2', 2],
      ['c', '3', 3],
      ['d', '4', 4],
      ['e', ': 5', 5],
      ['f', '', 6],
      ['g', '', 7],
    ]);
  });

  it('keeps separators in values', () => {
    const [entry] = read('server.1=host:2888:3888:participant;2181');
    assert.deepEqual(entry, ['server.1', 'host:2888:3888:participant;2181', 1]);
  });

  it('skips comments and blank lines, but counts them in line numbers', () => {
    assert.deepEqual(read('# one\n\n  ! two \\\n \t\na=1 # no comment\n'), [
      ['a', '1 # no comment', 5],
    ]);
  });

  it('accepts LF, CR and CRLF line endings', () => {
    assert.deepEqual(read('a=1\r\nb=2\rc=3\n'), [
      ['a', '1', 1],
      ['b', '2', 2],
      ['c', '3', 3],
    ]);
  });

  it('joins lines that end in an odd number of backslashes', () => {
    assert.deepEqual(read('a=1,\\\n   2,\\\r\n\t3\nb=x\\\\\nc=y\\\\\\\nz\nd=end\\'), [
      ['a', '1,2,3', 1],
      ['b', 'x\\', 4],
      ['c', 'y\\z', 5],
      ['d', 'end', 7],
    ]);
  });

  it('ends a continued line at an empty line, and does not treat # in it as a comment', () => {
    assert.deepEqual(read('a=1\\\n\nb=2\nc=3\\\n# 4'), [
      ['a', '1', 1],
      ['b', '2', 3],
      ['c', '3# 4', 4],
    ]);
  });

  it('unescapes keys and values', () => {
    assert.deepEqual(read('a\\=b\\:c\\ d=|\\t|\\n|\\r|\\f|\\q|\\\\|\\u00e9\\u20AC|'), [
      ['a=b:c d', '|\t|\n|\r|\f|q|\\|é€|', 1],
    ]);
  });

  it('trims values, as ZooKeeper does', () => {
    assert.deepEqual(read('  dataDir =  /var/lib/x  \t\n'), [['dataDir', '/var/lib/x', 1]]);
  });

  it('keeps repeated keys in order', () => {
    assert.deepEqual(read('a=1\na=2'), [
      ['a', '1', 1],
      ['a', '2', 2],
    ]);
  });

  it('reports the line of a malformed \\u escape and continues', () => {
    const { entries, problems } = parseProperties('a=1\ndataDir=C:\\users\\pi\nb=2');
    assert.deepEqual(
      entries.map(({ key }) => key),
      ['a', 'b'],
    );
    assert.deepEqual(
      problems.map(({ key, line }) => [key, line]),
      [['dataDir', 2]],
    );
    assert.match(problems[0]?.message ?? '', /four hexadecimal digits/);
  });

  it('keeps the raw value', () => {
    const [entry] = parseProperties('dataDir=\\tmp\\zookeeper').entries;
    assert.equal(entry?.value, 'mpzookeeper');
    assert.equal(entry?.rawValue, '\\tmp\\zookeeper');
  });
});
