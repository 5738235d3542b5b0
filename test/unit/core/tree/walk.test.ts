import assert from 'node:assert/strict';
import { test } from 'node:test';
import { Prng } from '../../../../node/core/prng.ts';
import type { DataTree } from '../../../../node/core/tree/data-tree.ts';
import { parentOf } from '../../../../node/core/tree/path.ts';
import { recordOf, type ZnodeRecord } from '../../../../node/core/tree/table/znode.ts';
import type { TreeWalk } from '../../../../node/core/tree/tree-walk.ts';
import { randomRequest } from '../../../helpers/tree/random-requests.ts';
import { CLOSE, create, remove, setData, TreeDriver } from '../../../helpers/tree/tree-driver.ts';

function sortByPath(nodes: readonly ZnodeRecord[]): readonly ZnodeRecord[] {
  return [...nodes].sort((a, b) => (a.path < b.path ? -1 : 1));
}

function drain(walk: TreeWalk, limit = 3): ZnodeRecord[] {
  const out: ZnodeRecord[] = [];
  for (;;) {
    const slice = walk.next(limit);
    assert.ok(slice.length <= limit);
    if (slice.length === 0) return out;
    out.push(...slice);
  }
}

function copyRecords(tree: DataTree): ZnodeRecord[] {
  return Array.from(tree.all(), recordOf);
}

function createPopulatedTree(): TreeDriver {
  const driver = new TreeDriver();
  for (const path of ['/a', '/a/b', '/a/b/c', '/d', '/e']) driver.write(create(path));
  return driver;
}

test('a walk of an idle tree yields every znode once, parents first', () => {
  const { tree } = createPopulatedTree();
  assert.deepEqual(drain(tree.startWalk()), copyRecords(tree));
});

test('a walk has the zxid and the sessions of its start', () => {
  const driver = new TreeDriver();
  driver.write({ type: -10, timeoutMs: 5000 });
  const walk = driver.tree.startWalk();
  driver.write(CLOSE);
  assert.equal(walk.zxid, 1);
  assert.deepEqual(
    walk.sessions.map(({ timeoutMs }) => timeoutMs),
    [5000],
  );
});

test('a znode changed before it is visited is yielded unchanged, after its ancestors', () => {
  const driver = createPopulatedTree();
  const before = copyRecords(driver.tree);
  const walk = driver.tree.startWalk();
  driver.write(setData('/a/b/c', 'new'));
  const walked = drain(walk);
  assert.deepEqual(
    walked.slice(0, 4).map((node) => node.path),
    ['/', '/a', '/a/b', '/a/b/c'],
  );
  assert.deepEqual(sortByPath(walked), sortByPath(before));
});

test('a walk omits znodes created after its start, and their effect on the parent', () => {
  const driver = createPopulatedTree();
  const before = copyRecords(driver.tree);
  const walk = driver.tree.startWalk();
  driver.write(create('/d/new'));
  assert.deepEqual(sortByPath(drain(walk)), sortByPath(before));
});

test('a deleted and recreated znode is yielded in its original state', () => {
  const driver = createPopulatedTree();
  const before = copyRecords(driver.tree);
  const walk = driver.tree.startWalk();
  walk.next(1);
  driver.write(remove('/e'));
  driver.write(create('/e'));
  driver.write(setData('/e', 'again'));
  assert.deepEqual(sortByPath([...before.slice(1)]), sortByPath(drain(walk)));
});

test('a walk does not see a configuration written after its start', () => {
  const { tree } = createPopulatedTree();
  const before = copyRecords(tree);
  const walk = tree.startWalk();
  tree.setConfig('version=1', 1);
  assert.deepEqual(sortByPath(drain(walk)), sortByPath(before));
});

test('a closed walk yields nothing and is detached from the tree', () => {
  const driver = createPopulatedTree();
  const walk = driver.tree.startWalk();
  walk.close();
  driver.write(setData('/a', 'x'));
  assert.deepEqual(walk.next(10), []);
});

interface ActiveWalk {
  readonly walk: TreeWalk;
  readonly expected: readonly ZnodeRecord[];
  readonly actual: ZnodeRecord[];
}

function verify({ walk, expected, actual }: ActiveWalk, seed: number): void {
  const context = `seed ${seed}, walk at ${walk.zxid}`;
  assert.deepEqual(sortByPath(actual), sortByPath(expected), context);
  const seen = new Set<string>();
  for (const { path } of actual) {
    assert.ok(path === '/' || seen.has(parentOf(path)), `${context}: ${path} before its parent`);
    seen.add(path);
  }
}

for (let seed = 1; seed <= 60; seed += 1) {
  test(`walks are exact while the tree changes, seed ${seed}`, () => {
    const prng = new Prng(seed);
    const driver = new TreeDriver();
    const activeWalks: ActiveWalk[] = [];
    let finished = 0;
    for (let step = 0; step < 400 || activeWalks.length > 0; step += 1) {
      const { request, session } = randomRequest(prng);
      driver.write(request, { session });
      if (step < 400 && activeWalks.length < 3 && prng.oneIn(15)) {
        const walk = driver.tree.startWalk();
        activeWalks.push({ walk, expected: copyRecords(driver.tree), actual: [] });
      }
      for (const active of [...activeWalks]) {
        if (prng.oneIn(2)) continue;
        const slice = active.walk.next(1 + prng.below(3));
        active.actual.push(...slice);
        if (slice.length > 0) continue;
        verify(active, seed);
        activeWalks.splice(activeWalks.indexOf(active), 1);
        finished += 1;
      }
    }
    assert.ok(finished > 5);
  });
}
