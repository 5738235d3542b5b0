/** Random requests, compared with a simple model, and pipelined compared with sequential. */
import assert from 'node:assert/strict';
import { test } from 'node:test';
import { Prng } from '../../../../node/core/prng.ts';
import { OpCode } from '../../../../node/core/request/op-code.ts';
import type { WriteRequest } from '../../../../node/core/request/requests.ts';
import { NO_SESSION } from '../../../../node/core/session-id.ts';
import type { DataTree } from '../../../../node/core/tree/data-tree.ts';
import { recordOf } from '../../../../node/core/tree/table/znode.ts';
import { TreeImage } from '../../../../node/core/tree/tree-image.ts';
import type { TxnResult } from '../../../../node/core/tree/txn-result.ts';
import { ModelTree } from '../../../helpers/tree/model-tree.ts';
import { randomRequest } from '../../../helpers/tree/random-requests.ts';
import { dump, TreeDriver } from '../../../helpers/tree/tree-driver.ts';

const STEPS = 300;

function errsOf(request: WriteRequest, result: TxnResult): readonly number[] {
  if (request.type !== OpCode.multi) return [result.err];
  return result.results?.map((opResult) => opResult.err) ?? [];
}

function modelView(tree: DataTree): unknown {
  const userNodes = Array.from(tree.all()).filter((node) => !node.path.startsWith('/zookeeper'));
  return new Map(
    userNodes.map((node) => {
      const { data, acl, version, aversion, cversion, mzxid, pzxid } = node;
      const owner = node.ephemeralOwner.equals(NO_SESSION) ? '' : `${node.ephemeralOwner}`;
      return [node.path, { data, acl, version, aversion, creates: cversion, owner, mzxid, pzxid }];
    }),
  );
}

for (let seed = 1; seed <= 40; seed += 1) {
  test(`prepare and apply match the model, seed ${seed}`, () => {
    const prng = new Prng(seed);
    const driver = new TreeDriver();
    const model = new ModelTree();
    for (let step = 1; step <= STEPS; step += 1) {
      const { request, session } = randomRequest(prng);
      const result = driver.write(request, { session });
      const context = `step ${step}: ${JSON.stringify(request)}`;
      assert.deepEqual(errsOf(request, result), model.write(request, session, step), context);
    }
    assert.deepEqual(modelView(driver.tree), model.nodes);
  });

  test(`pipelined requests become the same transactions, seed ${seed}`, () => {
    const prng = new Prng(seed);
    const [sequential, pipelined] = [
      new TreeDriver(treeNearWrap(prng)),
      new TreeDriver(treeNearWrap(new Prng(seed))),
    ];
    let failures = 0;
    for (let step = 1; step <= STEPS; step += 1) {
      const { request, session } = randomRequest(prng);
      const expected = sequential.propose(request, { session });
      if (sequential.commit().err !== 0) failures += 1;
      assert.deepEqual(pipelined.propose(request, { session }), expected, `step ${step}`);
      while (pipelined.inFlight > 0 && (pipelined.inFlight > 20 || prng.oneIn(3)))
        pipelined.commit();
    }
    while (pipelined.inFlight > 0) pipelined.commit();
    assert.deepEqual(dump(pipelined.tree), dump(sequential.tree));
    assert.equal(pipelined.preparer.pendingChanges, 0);
    assert.ok(failures > STEPS / 10 && failures < STEPS, `${failures} failures`);
  });
}

/** A tree whose root's create counter may be about to wrap. */
function treeNearWrap(prng: Prng): DataTree {
  const cversion = prng.pick([0, 2147483640, -5]);
  const image = new TreeImage();
  for (const node of new TreeDriver().tree.all()) {
    const record = recordOf(node);
    image.addNode(record.path === '/' ? { ...record, cversion } : record);
  }
  return image.finish(0);
}
