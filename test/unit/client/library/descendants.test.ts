import assert from 'node:assert/strict';
import { test } from 'node:test';
import { Prng } from '../../../../node/core/prng.ts';
import type { DataTree } from '../../../../node/core/tree/data-tree.ts';
import { create, remove, setData, TreeDriver } from '../../../helpers/tree/tree-driver.ts';

function countDescendants(
  tree: DataTree,
  path: string,
): { readonly count: number; readonly bytes: number } {
  const prefix = path === '/' ? '/' : `${path}/`;
  const nodes = [...tree.all()].filter(
    (node) => node.path !== path && node.path.startsWith(prefix),
  );
  return { count: nodes.length, bytes: nodes.reduce((sum, node) => sum + node.dataLength, 0) };
}

test('descendant counts and sizes match a full scan of the tree', () => {
  const driver = new TreeDriver();
  const { tree } = driver;
  const prng = new Prng(11);
  const randomPath = () => {
    const names = Array.from({ length: 1 + prng.below(4) }, () => prng.pick(['a', 'b']));
    return `/${names.join('/')}`;
  };
  for (let step = 0; step < 3_000; step += 1) {
    const path = randomPath();
    const node = tree.get(path);
    if (node === undefined) driver.write(create(path));
    else if (prng.oneIn(2)) driver.write(setData(path, 'x'.repeat(prng.below(5))));
    else driver.write(remove(path));
    if (step % 10 !== 0) continue;
    for (const { path: nodePath, descendants, descendantBytes } of tree.all()) {
      assert.deepEqual(
        { count: descendants, bytes: descendantBytes },
        countDescendants(tree, nodePath),
        nodePath,
      );
    }
  }
});
