import assert from 'node:assert/strict';
import { test } from 'node:test';
import { Prng } from '../../../../node/core/prng.ts';
import { PathTrie } from '../../../../node/core/tree/watches/path-trie.ts';

/** Reference implementation that compares whole ancestor paths. */
function findAncestors(members: ReadonlySet<string>, path: string): readonly string[] {
  const ancestors: string[] = [];
  for (let at = path; at !== ''; at = at.slice(0, at.lastIndexOf('/'))) {
    if (members.has(at)) ancestors.unshift(at);
  }
  if (path !== '/' && members.has('/')) ancestors.unshift('/');
  return ancestors;
}

test('ancestorsOf matches a search through all ancestors', () => {
  const prng = new Prng(7);
  const trie = new PathTrie();
  const members = new Set<string>();
  const randomPath = () => {
    const names = Array.from({ length: prng.below(6) }, () => prng.pick(['a', 'b', 'ab']));
    return `/${names.join('/')}`;
  };
  for (let step = 0; step < 5_000; step += 1) {
    const path = randomPath();
    if (prng.oneIn(2)) {
      trie.add(path);
      members.add(path);
    } else {
      trie.delete(path);
      members.delete(path);
    }
    const lookupPath = randomPath();
    const expected = findAncestors(members, lookupPath);
    assert.deepEqual([...trie.ancestorsOf(lookupPath)], expected, lookupPath);
    assert.equal(trie.longestAncestor(lookupPath), expected.at(-1) ?? null);
    assert.equal(trie.size, members.size);
    if (step % 500 === 0) assert.deepEqual([...trie].sort(), [...members].sort());
  }
  trie.clear();
  assert.deepEqual([...trie], []);
  assert.equal(trie.longestAncestor('/a'), null);
});

test('non-members, including the root, are never returned', () => {
  const trie = new PathTrie();
  trie.add('/a/b');
  trie.delete('/a');
  trie.delete('/a/b/c');
  assert.equal(trie.size, 1);
  assert.equal(trie.longestAncestor('/a'), null);
  assert.equal(trie.longestAncestor('/'), null);
  assert.equal(trie.longestAncestor('/a/bc'), null);
  assert.equal(trie.longestAncestor('/a/b'), '/a/b');
});
