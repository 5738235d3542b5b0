/** Benchmark rounds on fake servers: a failure is recorded and the run continues. */
import assert from 'node:assert/strict';
import { it } from 'node:test';
import type { LoadClient, LoadEvents } from '../../../node/cli/bench/load-client.ts';
import { LoadDriver } from '../../../node/cli/bench/load-driver.ts';
import { Campaign, TEST_NAMES } from '../../bench/campaign.ts';
import { type Results, valueFor } from '../../bench/results.ts';
import type { BenchWork, ServerKind } from '../../bench/server-kind.ts';
import { VirtualClock } from '../../helpers/sim/virtual-time.ts';

/** A fake client that completes every request with `error` after one millisecond. */
function open(clock: VirtualClock, events: LoadEvents, error: string | null): LoadClient {
  clock.after(1, () => events.ready());
  return {
    send: (count, dueMs) => {
      clock.after(1, () => {
        events.done(count, dueMs, error);
        events.free(count);
        events.batchDone();
      });
    },
    flush: () => undefined,
    close: () => Promise.resolve(),
  };
}

/** Advances the clock by a second per event-loop iteration. Returns a function to stop it. */
function startClock(clock: VirtualClock): () => void {
  const tick = (): void => {
    clock.time.runFor(1000);
    next = setImmediate(tick);
  };
  let next = setImmediate(tick);
  return () => clearImmediate(next);
}

interface FakeKind {
  readonly kind: ServerKind;
  readonly workloads: BenchWork[];
  running: number;
}

/** `launchError` makes the launch fail; `readError` makes every read fail. */
function createFakeKind(
  name: string,
  failing: { launchError?: string; readError?: string } = {},
): FakeKind {
  const workloads: BenchWork[] = [];
  const launch: ServerKind['launch'] = () => {
    if (failing.launchError !== undefined) return Promise.reject(new Error(failing.launchError));
    fakeKind.running += 1;
    const clock = new VirtualClock();
    const stopClock = startClock(clock);
    return Promise.resolve({
      pids: [process.pid],
      version: () => Promise.resolve('1.0'),
      probe: (_index, _attempt, events) => open(clock, events, null),
      prepare: (work) => {
        workloads.push(work);
        const error = work.workload === 'read' ? (failing.readError ?? null) : null;
        const client = (_: number, __: number, events: LoadEvents): LoadClient =>
          open(clock, events, error);
        const driver = new LoadDriver(work, client, clock);
        return Promise.resolve({ driver, remove: () => Promise.resolve() });
      },
      stop: () => {
        stopClock();
        fakeKind.running -= 1;
        return Promise.resolve();
      },
    });
  };
  const fakeKind: FakeKind = {
    kind: { name, warmupSeconds: 0.005, skipReason: () => undefined, launch },
    workloads,
    running: 0,
  };
  return fakeKind;
}

it('the size tests run alone, each with the size that its figure names', async () => {
  const { kind, workloads } = createFakeKind('Picket');
  const names = TEST_NAMES.filter((name) => name.startsWith('size'));
  const { values } = await new Campaign({
    kinds: [kind],
    tests: new Set(names),
    rounds: 1,
    seconds: 0.004,
    log: () => undefined,
    onRound: () => undefined,
  }).run();
  const measured = workloads
    .filter(({ znodes }) => znodes === 20)
    .map(({ workload, dataBytes }) => `size-${workload}-${dataBytes / 1000}kb`);
  assert.equal(names.length, 6);
  assert.deepEqual([measured, Object.keys(values)], [names, names]);
});

it('a failure of one server product does not affect the results of the others', async () => {
  const kinds = [
    createFakeKind('Picket', { readError: 'NoNode' }),
    createFakeKind('ZooKeeper'),
    createFakeKind('etcd', { launchError: 'no such program' }),
  ];
  const rounds: Results[] = [];
  const visits: string[] = [];
  const results = await new Campaign({
    kinds: kinds.map(({ kind }) => kind),
    tests: new Set(['start', 'write-64x16', 'read', 'latency']),
    rounds: 2,
    seconds: 0.004,
    log: (line) => visits.push(/^round (\d of 2: \w+)$/.exec(line)?.[1] ?? ''),
    onRound: (partial) => rounds.push(structuredClone(partial)),
  }).run();

  // The order rotates between rounds.
  assert.deepEqual(
    visits.filter((visit) => visit !== ''),
    [
      ...['1 of 2: ZooKeeper', '1 of 2: Picket', '1 of 2: etcd'],
      ...['2 of 2: Picket', '2 of 2: etcd', '2 of 2: ZooKeeper'],
    ],
  );

  const { values, problems } = results;
  for (const id of ['write-64x16', 'latency-p99', 'start', 'memory-idle'] as const) {
    const counts = Object.entries(values[id] ?? {}).map(([name, all]) => [name, all.length]);
    assert.deepEqual(
      counts.sort(),
      [
        ['Picket', 2],
        ['ZooKeeper', 2],
      ],
      id,
    );
  }
  assert.deepEqual(Object.keys(values.read ?? {}), ['ZooKeeper']);
  assert.deepEqual(problems.map((problem) => problem.replace(/\d+ NoNode/, 'NoNode')).sort(), [
    'Picket, read, round 1: operations failed: NoNode',
    'Picket, read, round 2: operations failed: NoNode',
    'etcd, tests, round 1: no such program',
    'etcd, tests, round 2: no such program',
  ]);
  assert.deepEqual(
    kinds.map(({ running }) => running),
    [0, 0, 0],
  );
  const [first] = rounds;
  assert.ok(first !== undefined && rounds.length === 2);

  // All kinds use the same rate: 30 % of ZooKeeper's throughput in the first round.
  const baselineRate = valueFor(first, 'write-64x16', 'ZooKeeper') ?? 0;
  const rates = kinds.flatMap(({ workloads }) => workloads.flatMap(({ rate }) => rate ?? []));
  assert.deepEqual(new Set(rates), new Set([Math.round(0.3 * baselineRate)]));
  assert.equal(rates.length, 4);
});
