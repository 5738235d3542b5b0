import assert from 'node:assert/strict';
import { test } from 'node:test';
import { OpCode } from '../../../node/core/request/op-code.ts';
import { ReadScheduler } from '../../../node/net/client/read-scheduler.ts';
import { ClientBench } from '../../helpers/clients/client-bench.ts';

const FRAME_MS = 20;

/** Simulates connections whose frames take 20 ms each, and records the processing order. */
class Bench {
  private nowMs = 0;
  private afterIteration: (() => void)[] = [];
  private readonly scheduler = new ReadScheduler({
    nowMs: () => this.nowMs,
    after: () => assert.fail('the scheduler uses no timers'),
    afterIteration: (action) => this.afterIteration.push(action),
  });
  private done = '';

  /** Receives a chunk with this number of frames. */
  chunk(name: string, frames: number): void {
    let left = frames;
    const deliver = () => {
      for (; left > 0; left -= 1) {
        if (this.scheduler.mustDefer) return this.scheduler.defer(deliver);
        this.nowMs += FRAME_MS;
        this.done += name;
      }
    };
    deliver();
  }

  /** Completes the iteration, and returns the connections whose frames it processed. */
  end(): string {
    const { done, afterIteration } = this;
    this.done = '';
    this.afterIteration = [];
    for (const action of afterIteration) action();
    return done;
  }
}

test('slow frames are spread over iterations, and connections alternate', () => {
  const bench = new Bench();
  bench.chunk('a', 5);
  bench.chunk('b', 3);
  bench.chunk('c', 1);
  const turns = Array.from({ length: 7 }, () => bench.end());
  assert.deepEqual(turns, ['aa', 'aa', 'bb', 'ca', 'b', '', '']);
});

test('each iteration gets the full time budget', () => {
  const bench = new Bench();
  for (const name of ['a', 'b', 'c']) {
    bench.chunk(name, 2);
    assert.equal(bench.end(), name + name);
  }
});

/** Each clock reading advances the time by one frame. */
function slowBench(): ClientBench {
  const bench = new ClientBench();
  let nowMs = 0;
  bench.clock.nowMs = () => {
    nowMs += FRAME_MS;
    return nowMs;
  };
  return bench;
}

test("a client's slow requests continue in a later iteration", () => {
  const bench = slowBench();
  const caller = bench.caller();
  for (const xid of [1, 2, 3, 4, 5]) {
    caller.send(xid, { type: OpCode.exists, path: '/a', watch: false });
  }
  assert.deepEqual(caller.replies(), ['1@2']);
  bench.clock.time.runFor(0);
  assert.deepEqual(caller.replies(), ['2@2', '3@2', '4@2', '5@2']);
  assert.ok(caller.isOpen);
});

test('deferred requests are still processed after the client disconnects', () => {
  const bench = slowBench();
  const caller = bench.caller();
  for (const xid of [1, 2]) caller.send(xid, { type: OpCode.exists, path: '/a', watch: false });
  // The C client's zookeeper_close does not wait for the reply.
  caller.send(3, { type: OpCode.closeSession });
  caller.socket.emit('end');
  assert.deepEqual(bench.forwarded, [], 'the request is still deferred');
  bench.clock.time.runFor(0);
  assert.deepEqual(bench.forwarded, [`3:${OpCode.closeSession}`]);
  assert.ok(!caller.isOpen);
});
