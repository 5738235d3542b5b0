/** A resync that shares a distant broker's capacity with a steady stream of writes. */
import assert from 'node:assert/strict';
import { describe, test } from 'node:test';
import { BRIDGE_LIMITS, ringLimits } from '../../../../node/server/mqtt/limits.ts';
import { MemoryBroker } from '../../../helpers/mqtt/memory-broker.ts';
import { FakeTree } from '../../../helpers/mqtt/mqtt.ts';

const ROUND_TRIP_MS = 40;
/** A write takes two messages: its state and its event. */
const WRITES_PER_S_MAX = (BRIDGE_LIMITS.inFlightMax * 1000) / ROUND_TRIP_MS / 2;
/** Room for 256 changes. */
const RING_BYTES = 128 * 1024;
const ZNODE_COUNT = 500;

/** A bridge that has published its tree, and then writes at this share of its capacity. */
function startWriting(load: number, creates = false) {
  const [broker, tree] = [new MemoryBroker(), new FakeTree()];
  for (let i = 0; i < ZNODE_COUNT; i += 1) tree.create(`/n${i}`, 'old');
  const limits = ringLimits(RING_BYTES);
  const bridge = broker.elect(broker.startBridge(tree, 1, { limits }), tree);
  broker.roundTripMs = ROUND_TRIP_MS;
  broker.inFlightMax = BRIDGE_LIMITS.inFlightMax;
  broker.published.length = 0;
  const written: string[] = [];
  let cancel = (): void => undefined;
  const write = (): void => {
    written.push(`value ${written.length}`);
    if (creates) tree.create(`/new${written.length}`, written.at(-1));
    else tree.set(`/n${written.length % 10}`, written.at(-1) ?? '');
    cancel = broker.clock.after(1000 / (load * WRITES_PER_S_MAX), write);
  };
  write();
  const stopWriting = (): void => {
    cancel();
    broker.settle();
  };
  const lostEvents = (): string[] => {
    const received = new Set(broker.events.map(({ data }) => data));
    return written.filter((value) => !received.has(value));
  };
  return { broker, tree, bridge, stopWriting, lostEvents };
}

function isResyncing(broker: MemoryBroker): boolean {
  return JSON.parse(broker.retained.get('picket/cursor') ?? '').resync === true;
}

function assertRetainedEquals(broker: MemoryBroker, tree: FakeTree): void {
  const states = Object.entries(broker.retainedUnder('state'));
  assert.deepEqual(
    new Map(states.map(([path, text]) => [path, JSON.parse(text).data])),
    new Map([...tree.nodes()].map(({ path, data }) => [path, String(data)])),
  );
}

describe('a resync of a tree that exceeds the replay buffer', () => {
  for (const [load, creates] of [
    [0.7, false],
    [0.7, true],
    [0.97, false],
  ] as const) {
    test(`ends and loses no event at ${100 * load} % of the capacity in ${creates ? 'creates' : 'sets'}`, () => {
      const { broker, tree, bridge, stopWriting, lostEvents } = startWriting(load, creates);
      const { resyncs } = bridge.status();
      broker.restart(new Map());
      if (load > 0.9) broker.clock.time.runFor(40_000);
      assert.deepEqual([bridge.status().resyncs - resyncs, isResyncing(broker)], [1, false]);
      stopWriting();
      assert.deepEqual(lostEvents(), []);
      assertRetainedEquals(broker, tree);
    });
  }

  test('loses no event while it clears many orphans', () => {
    const { broker, tree, stopWriting, lostEvents } = startWriting(0.7);
    const paths = Array.from({ length: 900 }, (_, i) => `/gone${i}`);
    const state = broker.retained.get('picket/state/n20') ?? assert.fail();
    broker.restart(new Map(paths.map((it) => [`picket/state${it}`, state.replace('/n20', it)])));
    assert.equal(isResyncing(broker), false);
    stopWriting();
    assert.deepEqual(lostEvents(), []);
    assertRetainedEquals(broker, tree);
  });

  test('reaches every znode although an overload keeps restarting it', () => {
    const { broker, tree, bridge, stopWriting } = startWriting(1.2);
    broker.restart(new Map());
    tree.set('/n20', 'changed behind the walk');
    broker.clock.time.runFor(30_000);
    assert.ok(bridge.status().resyncs > 5);
    assert.equal(Object.keys(broker.retainedUnder('state')).length, ZNODE_COUNT);
    stopWriting();
    assert.equal(isResyncing(broker), false);
    assertRetainedEquals(broker, tree);
  });
});
