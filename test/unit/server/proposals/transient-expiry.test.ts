/** The leader deletes expired znodes at the configured interval and rate. */
import assert from 'node:assert/strict';
import { test } from 'node:test';
import { OpCode } from '../../../../node/core/request/op-code.ts';
import { CreateMode } from '../../../../node/core/request/requests.ts';
import { SessionId } from '../../../../node/core/session-id.ts';
import { createRequest, LeaderHarness } from '../../../helpers/tree/leader-bench.ts';

const SESSION = new SessionId(0x02000000, 1);
const TTL_MS = 100;

function createTtlNode(harness: LeaderHarness, path: string): void {
  const request = createRequest(path, CreateMode.persistentWithTtl);
  assert.ok(request.type === OpCode.create);
  harness.forward(2, SESSION, { ...request, type: OpCode.createTtl, ttlMs: TTL_MS });
}

function withTtlNodes(count: number): LeaderHarness {
  const harness = new LeaderHarness();
  harness.restoreSession(SESSION, 1e8);
  const service = harness.lead();
  for (let index = 0; index < count; index += 1) createTtlNode(harness, `/t${index}`);
  service.stop();
  assert.equal(remaining(harness), count);
  return harness;
}

function remaining({ tree }: LeaderHarness): number {
  return [...tree.transientNodes()].length;
}

for (const checkIntervalMs of [10, 100, 1000, 1700]) {
  test(`300 TTL znodes are deleted within a check interval of ${checkIntervalMs} ms`, () => {
    const harness = withTtlNodes(300);
    harness.lead(false, { checkIntervalMs });
    harness.clock.time.runFor(TTL_MS);
    assert.equal(remaining(harness), 300);
    harness.clock.time.runFor(checkIntervalMs + 1);
    assert.equal(remaining(harness), 0);
  });
}

for (const [checkIntervalMs, maxPerMinute] of [
  [10, 1000],
  [1000, 90],
  [1000, 6],
  [30_000, 100],
] as const) {
  test(`checks every ${checkIntervalMs} ms delete ${maxPerMinute} znodes per minute`, () => {
    const harness = withTtlNodes(3 * maxPerMinute);
    harness.lead(false, { checkIntervalMs, maxPerMinute });
    harness.clock.time.runFor(30_001);
    const before = remaining(harness);
    harness.clock.time.runFor(60_000);
    assert.equal(before - remaining(harness), maxPerMinute);
  });
}

test('a slow commit does not use up the rate limit', () => {
  const harness = withTtlNodes(1);
  harness.lead(true, { checkIntervalMs: 10, maxPerMinute: 60 });
  harness.clock.time.runFor(500);
  harness.commit();
  createTtlNode(harness, '/next');
  harness.commit();
  harness.clock.time.runFor(20);
  assert.deepEqual(harness.proposed.at(-1)?.txn, { type: OpCode.deleteContainer, path: '/next' });
});
