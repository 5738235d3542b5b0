import assert from 'node:assert/strict';
import { test } from 'node:test';
import { Prng } from '../../../../node/core/prng.ts';
import { PathTrie } from '../../../../node/core/tree/watches/path-trie.ts';

/** Reference implementation that compares whole ancestor paths. */
function membersAbove(members: ReadonlySet<string>, path: string): readonly string[] {
  const found: string[] = [];
  for (let at = path; at !== ''; at = at.slice(0, at.lastIndexOf('/'))) {
    if (members.has(at)) found.unshift(at);
  }
  if (path !== '/' && members.has('/')) found.unshift('/');
  return found;
}

test('above() matches a search through all ancestors', () => {
  const prng = new Prng(7);
  const trie = new PathTrie();
  const members = new Set<string>();
  const somePath = () => {
    const names = Array.from({ length: prng.below(6) }, () => prng.pick(['a', 'b', 'ab']));
    return `/${names.join('/')}`;
  };
  for (let step = 0; step < 5_000; step += 1) {
    const path = somePath();
    if (prng.oneIn(2)) {
      trie.add(path);
      members.add(path);
    } else {
      trie.delete(path);
      members.delete(path);
    }
    const asked = somePath();
    const expected = membersAbove(members, asked);
    assert.deepEqual([...trie.above(asked)], expected, asked);
    assert.equal(trie.longestAbove(asked), expected.at(-1) ?? null);
    assert.equal(trie.size, members.size);
    if (step % 500 === 0) assert.deepEqual([...trie].sort(), [...members].sort());
  }
  trie.clear();
  assert.deepEqual([...trie], []);
  assert.equal(trie.longestAbove('/a'), null);
});

test('non-members, including the root, are never returned', () => {
  const trie = new PathTrie();
  trie.add('/a/b');
  trie.delete('/a');
  trie.delete('/a/b/c');
  assert.equal(trie.size, 1);
  assert.equal(trie.longestAbove('/a'), null);
  assert.equal(trie.longestAbove('/'), null);
  assert.equal(trie.longestAbove('/a/bc'), null);
  assert.equal(trie.longestAbove('/a/b'), '/a/b');
});
