import assert from 'node:assert/strict';
import { test } from 'node:test';
import { Prng } from '../../../../node/core/prng.ts';
import { initialRecord } from '../../../../node/core/tree/special-znodes.ts';
import { DEFAULT_HASH_KEY, hashName } from '../../../../node/core/tree/table/path-hash.ts';
import { PathUnits } from '../../../../node/core/tree/table/path-units.ts';
import { NO_ROW } from '../../../../node/core/tree/table/znode-rows.ts';
import { ZnodeTable } from '../../../../node/core/tree/table/znode-table.ts';

const PARENTS = ['/p', '/p/ÿ', '/p/ÿ/Ā中', '/Ā中'];

function createTable(): ZnodeTable {
  const table = new ZnodeTable(DEFAULT_HASH_KEY);
  table.add(0, initialRecord('/'));
  for (const path of PARENTS) {
    table.add(table.find(path.slice(0, path.lastIndexOf('/')) || '/'), initialRecord(path));
  }
  return table;
}

test('a table finds exactly its own paths as it grows and shrinks', () => {
  const prng = new Prng(5);
  const table = createTable();
  const rowsByPath = new Map<string, number>();
  for (let step = 0; step < 60_000; step += 1) {
    const parent = PARENTS[prng.below(PARENTS.length)] ?? '';
    const path = `${parent}/${prng.below(2) === 0 ? 'n' : '中'}${prng.below(8000)}`;
    const row = rowsByPath.get(path);
    assert.equal(table.find(path), row ?? NO_ROW, path);
    if (row === undefined) {
      rowsByPath.set(path, table.add(table.find(parent), { ...initialRecord(path), data: null }));
    } else if (prng.oneIn(2)) {
      table.remove(row);
      table.release(row);
      rowsByPath.delete(path);
    }
  }
  assert.ok(rowsByPath.size > 10_000);
  for (const [path, row] of rowsByPath) assert.equal(table.pathOf(row), path);
  assert.equal(table.size, rowsByPath.size + PARENTS.length + 1);
});

test('malformed variants of an existing path are not found', () => {
  const table = createTable();
  assert.notEqual(table.find('/p/ÿ/Ā中'), NO_ROW);
  for (const path of ['', 'p', 'p/ÿ', '//p', '/p/', '/p//ÿ', '/p/ÿ/', '/ÿ', '/p/Ā中', '//']) {
    assert.equal(table.find(path), NO_ROW, path);
  }
});

test("a name's hash depends on the key, the parent, the length and every bit", () => {
  const hash = (name: string, parent = 0, key = DEFAULT_HASH_KEY): number =>
    hashName(key, parent, new PathUnits().setText(name).units, 0, name.length);
  const hashes = ['a', 'b', 'ab', 'ba', 'a\0', 'š', 'abc', 'abcd', ''].map((name) => hash(name));
  hashes.push(hash('a', 1), hash('a', 0, { low: 1, high: 2 }), hash('a', 0, { low: 2, high: 1 }));
  assert.equal(new Set(hashes).size, hashes.length);
  const buckets = new Int32Array(4096);
  for (let i = 0; i < 40_960; i += 1) {
    const bucket = hash(`n${String(i).padStart(10, '0')}`) & 4095;
    buckets[bucket] = (buckets[bucket] ?? 0) + 1;
  }
  assert.ok(Math.max(...buckets) < 35 && Math.min(...buckets) > 0);
});

test("a deleted parent's path does not lead to the znode that reuses its row", () => {
  const table = createTable();
  const row = table.add(0, initialRecord('/old'));
  assert.equal(table.find('/old/child'), NO_ROW);
  table.remove(row);
  table.release(row);
  assert.equal(table.add(0, initialRecord('/new')), row);
  table.add(row, initialRecord('/new/child'));
  assert.equal(table.find('/old/child'), NO_ROW);
});

test('an ACL can be used again after its last znode was deleted', () => {
  const table = createTable();
  const acl = [{ perms: 1, id: { scheme: 'ip', id: '127.0.0.1' } }];
  table.acls.release(table.acls.acquire(acl));
  assert.equal(table.acls.get(table.acls.acquire(acl)), acl);
});
