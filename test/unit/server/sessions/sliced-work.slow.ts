/** The amount of work per event-loop iteration, for each kind of large job. */
import assert from 'node:assert/strict';
import { test } from 'node:test';
import { OpCode } from '../../../../node/core/request/op-code.ts';
import { SessionId } from '../../../../node/core/session-id.ts';
import { FlushScheduler } from '../../../../node/server/net/client/flush-scheduler.ts';
import { type SlicedJob, SlicedWork } from '../../../../node/server/sessions/sliced-work.ts';
import { VirtualClock } from '../../../helpers/sim/virtual-time.ts';
import { LeaderHarness } from '../../../helpers/tree/leader-bench.ts';

const UNITS = 100;

/** Runs one event-loop iteration. */
function runIteration(clock: VirtualClock): void {
  let isDone = false;
  clock.afterIteration(() => {
    isDone = true;
  });
  while (!isDone) clock.time.runNext(clock.nowMs());
}

class Job implements SlicedJob {
  readonly name: string;
  readonly blocksApply: boolean;
  remaining: number;
  private readonly trace: string[];

  constructor(name: string, remaining: number, trace: string[], blocksApply = false) {
    this.name = name;
    this.remaining = remaining;
    this.trace = trace;
    this.blocksApply = blocksApply;
  }

  run(units: number): boolean {
    const sliceUnits = Math.min(units, this.remaining);
    this.remaining -= sliceUnits;
    this.trace.push(`${this.name} ${sliceUnits}`);
    return this.remaining === 0;
  }
}

test('each iteration has a budget, and starts with the smallest or oldest job in alternation', () => {
  const clock = new VirtualClock();
  const trace: string[] = [];
  let idle = 0;
  const work = new SlicedWork(clock, UNITS, () => {
    idle += 1;
  });
  const runAndCollect = (): string[] => {
    trace.length = 0;
    runIteration(clock);
    return [...trace];
  };
  for (const [name, size] of [
    ['large', 350],
    ['middle', 150],
    ['small', 50],
  ] as const) {
    work.add(new Job(name, size, trace));
  }
  assert.deepEqual(runAndCollect(), ['small 50', 'large 50']);
  assert.deepEqual(runAndCollect(), ['large 100']);
  assert.deepEqual(runAndCollect(), ['middle 100']);
  assert.deepEqual(runAndCollect(), ['large 100']);
  assert.deepEqual(runAndCollect(), ['middle 50', 'large 50']);
  assert.equal(idle, 0);
  assert.deepEqual(runAndCollect(), ['large 50']);
  assert.deepEqual([work.length, idle], [0, 1]);
});

test('only jobs that must not see a transaction are finished before it', () => {
  const clock = new VirtualClock();
  const trace: string[] = [];
  const work = new SlicedWork(clock, UNITS);
  work.add(new Job('list', 500, trace));
  work.add(new Job('multiRead', 300, trace, true));
  work.finishBlockingJobs();
  assert.deepEqual(trace, ['multiRead 300']);
  assert.equal(work.length, 1);
});

test('a fan-out to thousands of clients is flushed over several iterations', () => {
  const clock = new VirtualClock();
  const scheduler = new FlushScheduler(clock);
  const sent: string[] = [];
  const add = (name: string): void => scheduler.add({ flush: () => sent.push(name) });
  for (let i = 0; i < 1000; i += 1) add(`watcher ${i}`);
  runIteration(clock);
  assert.ok(sent.length <= 300, `${sent.length} in one iteration`);
  add('other');
  runIteration(clock);
  assert.ok(sent.includes('other'), 'a new reply does not wait for the fan-out');
  assert.ok(sent.length <= 900, `${sent.length} in two iterations`);
  for (let i = 0; i < 5; i += 1) runIteration(clock);
  assert.equal(new Set(sent).size, 1001);
  assert.equal(sent.length, 1001);
});

test('20,000 sessions that expire together are closed in batches', () => {
  const harness = new LeaderHarness();
  for (let i = 0; i < 20_000; i += 1) harness.restoreSession(new SessionId(1, i), 4000);
  harness.lead();
  const closed = (): number =>
    harness.proposed.filter(({ txn }) => txn.type === OpCode.closeSession).length;
  while (closed() === 0) harness.clock.time.runNext(Number.POSITIVE_INFINITY);
  let largestBatch = 0;
  for (let before = 0; closed() < 20_000; before = closed()) {
    largestBatch = Math.max(largestBatch, closed() - before);
    runIteration(harness.clock);
  }
  assert.ok(largestBatch > 0 && largestBatch <= 300, `${largestBatch} in one iteration`);
  assert.equal(harness.tree.sessions.size, 0);
});

test('the next batch is not proposed until the previous one is applied', () => {
  const harness = new LeaderHarness();
  for (let i = 0; i < 1000; i += 1) harness.restoreSession(new SessionId(1, i), 4000);
  harness.lead(true);
  harness.clock.time.runFor(10_000);
  const { length } = harness.proposed;
  assert.ok(length > 0 && length <= 300, `${length} are in flight`);
  for (const proposed of harness.proposed.slice(0, length)) harness.commit(proposed);
  harness.clock.time.runFor(0);
  assert.ok(harness.proposed.length > length);
});
