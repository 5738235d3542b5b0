/** Creates in a multi, where the mode determines the type regardless of the op code. */
import assert from 'node:assert/strict';
import { test } from 'node:test';
import { ErrorCode } from '../../../../node/core/request/error-code.ts';
import { OpCode } from '../../../../node/core/request/op-code.ts';
import { CreateMode, type CreateRequest } from '../../../../node/core/request/requests.ts';
import { ownerKind } from '../../../../node/core/tree/owner.ts';
import { create, errOf, multi, TreeDriver } from '../../../helpers/tree/tree-driver.ts';

function createAs(type: CreateRequest['type'], flags: number, ttlMs = 0): CreateRequest {
  return { ...create('/a', flags), type, ttlMs };
}

function createAndGetKind(op: CreateRequest): readonly [txn: number, owner: string] {
  const driver = new TreeDriver();
  const result = driver.write(multi(op));
  const node = [...driver.tree.all()].at(-1);
  assert.ok(node !== undefined);
  assert.match(node.path, /^\/a/);
  return [result.results?.[0]?.type ?? 0, ownerKind(node.ephemeralOwner)];
}

test('create2 becomes create, because ZooKeeper servers could not apply it', () => {
  assert.deepEqual(createAndGetKind(createAs(OpCode.create2, CreateMode.persistent)), [
    OpCode.create,
    'none',
  ]);
  const sequential = createAs(OpCode.create2, CreateMode.ephemeralSequential);
  assert.deepEqual(createAndGetKind(sequential), [OpCode.create, 'session']);
});

test('only the container mode creates a container', () => {
  const container = [OpCode.createContainer, 'container'];
  for (const type of [OpCode.create, OpCode.create2, OpCode.createContainer, OpCode.createTtl]) {
    assert.deepEqual(createAndGetKind(createAs(type, CreateMode.container, 5)), container);
  }
  const ephemeral = createAs(OpCode.createContainer, CreateMode.ephemeral);
  assert.deepEqual(createAndGetKind(ephemeral), [OpCode.create, 'session']);
});

test('a TTL applies only with a TTL mode', () => {
  const withTtl = createAs(OpCode.createTtl, CreateMode.persistentWithTtl, 5);
  assert.deepEqual(createAndGetKind(withTtl), [OpCode.createTtl, 'ttl']);
  assert.deepEqual(createAndGetKind(createAs(OpCode.createTtl, CreateMode.persistent, 5)), [
    OpCode.create,
    'none',
  ]);
});

test('a TTL mode without a TTL fails the whole request and has no effect', () => {
  const driver = new TreeDriver();
  const invalidOp = createAs(OpCode.create, CreateMode.persistentSequentialWithTtl);
  const txn = driver.propose(multi(create('/b'), invalidOp));
  assert.deepEqual(txn, { type: OpCode.error, err: ErrorCode.marshallingError });
  assert.equal(errOf(driver.propose(create('/b'))), ErrorCode.ok);
  // If an earlier operation fails first, its error is reported instead.
  const first = driver.propose(multi(create('/b'), invalidOp));
  assert.equal(first.type, OpCode.multi);
});
