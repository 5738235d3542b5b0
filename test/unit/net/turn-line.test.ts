import assert from 'node:assert/strict';
import { test } from 'node:test';
import { OpCode } from '../../../node/core/request/op-code.ts';
import { TurnLine } from '../../../node/net/client/read-scheduler.ts';
import { ClientBench } from '../../helpers/clients/client-bench.ts';

const FRAME_MS = 20;

/** Connections whose frames take 20 ms each, and what was done in which order. */
class Bench {
  private nowMs = 0;
  private afterTurn: (() => void)[] = [];
  private readonly line = new TurnLine({
    nowMs: () => this.nowMs,
    after: () => assert.fail('the line waits for turns, not for times'),
    afterTurn: (action) => this.afterTurn.push(action),
  });
  private done = '';

  /** A chunk with so many frames has come. */
  chunk(name: string, frames: number): void {
    let left = frames;
    const deliver = () => {
      for (; left > 0; left -= 1) {
        if (this.line.isLong) return this.line.join(deliver);
        this.nowMs += FRAME_MS;
        this.done += name;
      }
    };
    deliver();
  }

  /** Ends the turn; whose frames have been done in it. */
  end(): string {
    const { done, afterTurn } = this;
    this.done = '';
    this.afterTurn = [];
    for (const action of afterTurn) action();
    return done;
  }
}

test('what takes long is spread over turns, and nobody waits for all of another', () => {
  const bench = new Bench();
  bench.chunk('a', 5);
  bench.chunk('b', 3);
  bench.chunk('c', 1);
  const turns = Array.from({ length: 7 }, () => bench.end());
  assert.deepEqual(turns, ['aa', 'aa', 'bb', 'ca', 'b', '', '']);
});

test('a new turn has its whole time', () => {
  const bench = new Bench();
  for (const name of ['a', 'b', 'c']) {
    bench.chunk(name, 2);
    assert.equal(bench.end(), name + name);
  }
});

/** Whoever looks at the clock finds that a request has taken its time. */
function slowBench(): ClientBench {
  const bench = new ClientBench();
  let nowMs = 0;
  bench.clock.nowMs = () => {
    nowMs += FRAME_MS;
    return nowMs;
  };
  return bench;
}

test('the requests of a client go on in a later turn when they take long', () => {
  const bench = slowBench();
  const caller = bench.caller();
  for (const xid of [1, 2, 3, 4, 5]) {
    caller.ask(xid, { type: OpCode.exists, path: '/a', watch: false });
  }
  assert.deepEqual(caller.replies(), ['1@2']);
  bench.clock.time.runFor(0);
  assert.deepEqual(caller.replies(), ['2@2', '3@2', '4@2', '5@2']);
  assert.ok(caller.isOpen);
});

test('what a client has said before it hangs up is done, though it has to wait', () => {
  const bench = slowBench();
  const caller = bench.caller();
  for (const xid of [1, 2]) caller.ask(xid, { type: OpCode.exists, path: '/a', watch: false });
  // The C client's zookeeper_close awaits no answer.
  caller.ask(3, { type: OpCode.closeSession });
  caller.socket.emit('end');
  assert.deepEqual(bench.asked, [], 'it is not its turn yet');
  bench.clock.time.runFor(0);
  assert.deepEqual(bench.asked, [`3:${OpCode.closeSession}`]);
  assert.ok(!caller.isOpen);
});
