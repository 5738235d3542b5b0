/** The orphan sweep, with a fake link and a virtual clock. */
import assert from 'node:assert/strict';
import { test } from 'node:test';
import type { BrokerLink } from '../../../node/mqtt/broker-link.ts';
import { DeletedPaths } from '../../../node/mqtt/deleted-paths.ts';
import { BRIDGE_LIMITS } from '../../../node/mqtt/limits.ts';
import { OrphanSweep } from '../../../node/mqtt/orphan-sweep.ts';
import { quietLog } from '../../helpers/mqtt/mqtt.ts';
import { VirtualClock } from '../../helpers/sim/virtual-time.ts';

/** A broker that acknowledges immediately and sends nothing unprompted. */
class Bench {
  readonly znodes = new Set<string>();
  readonly filters = new Set<string>();
  readonly clock = new VirtualClock();
  readonly sweep: OrphanSweep;

  constructor(limits: Partial<typeof BRIDGE_LIMITS> = {}) {
    const outbox: Pick<BrokerLink, 'subscribe' | 'unsubscribe'> = {
      subscribe: (filter, _qos, onDone) => {
        this.filters.add(filter);
        onDone?.();
      },
      unsubscribe: (filter, onDone) => {
        this.filters.delete(filter);
        onDone?.();
      },
    };
    const source = { count: () => this.znodes.size, has: (path: string) => this.znodes.has(path) };
    this.sweep = new OrphanSweep(
      {
        base: 'picket',
        outbox,
        deleted: new DeletedPaths(),
        log: quietLog,
        source,
        clock: this.clock,
        limits: { ...BRIDGE_LIMITS, ...limits },
      },
      () => undefined,
    );
    this.sweep.start();
    this.sweep.listNext();
  }

  hear(path: string): void {
    this.sweep.heard(
      `picket/state${path}`,
      Buffer.from(JSON.stringify({ path, czxid: '0x1' })),
      true,
    );
  }
}

test('clears the state of a deleted znode and keeps that of an existing one', () => {
  const bench = new Bench();
  bench.znodes.add('/b');
  bench.hear('/a');
  bench.hear('/b');
  assert.equal(bench.sweep.takeOrphan(), 'picket/state/a');
  assert.equal(bench.sweep.takeOrphan(), undefined);
});

test('a znode that is recreated before its topic is cleared keeps its state', () => {
  const bench = new Bench();
  bench.hear('/a');
  bench.hear('/c');
  // Its new state is published before the orphans are taken, so clearing would erase it.
  bench.znodes.add('/a');
  assert.deepEqual(
    [bench.sweep.takeOrphan(), bench.sweep.takeOrphan()],
    ['picket/state/c', undefined],
  );
});

test('ends once the broker is idle and no orphans remain', () => {
  const bench = new Bench({ sweepQuietMs: 100 });
  bench.clock.time.runFor(60);
  bench.hear('/a');
  bench.clock.time.runFor(150);
  assert.equal(bench.sweep.isActive, true);
  bench.sweep.takeOrphan();
  bench.clock.time.runFor(150);
  assert.deepEqual([bench.sweep.isActive, bench.filters.size], [false, 0]);
});

test('lists again if there are more orphans than its limit', () => {
  const bench = new Bench({ sweepOrphansMax: 1, sweepQuietMs: 100 });
  bench.hear('/a');
  bench.hear('/b');
  assert.equal(bench.sweep.takeOrphan(), 'picket/state/a');
  bench.clock.time.runFor(150);
  bench.sweep.listNext();
  assert.deepEqual([bench.sweep.isActive, bench.filters.size], [true, 1]);
  bench.hear('/b');
  assert.equal(bench.sweep.takeOrphan(), 'picket/state/b');
});
