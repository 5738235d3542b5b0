/** The orphan sweep, with a fake link and a virtual clock. */
import assert from 'node:assert/strict';
import { test } from 'node:test';
import type { BrokerLink } from '../../../../node/server/mqtt/broker-link.ts';
import { DeletedPaths } from '../../../../node/server/mqtt/deleted-paths.ts';
import { BRIDGE_LIMITS } from '../../../../node/server/mqtt/limits.ts';
import { OrphanSweep } from '../../../../node/server/mqtt/orphan-sweep.ts';
import { PathFilter } from '../../../../node/server/mqtt/path-filter.ts';
import { quietLog } from '../../../helpers/mqtt/mqtt.ts';
import { VirtualClock } from '../../../helpers/sim/virtual-time.ts';

/** A broker that acknowledges immediately and sends nothing unprompted. */
class Fixture {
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
        filter: new PathFilter(),
        clock: this.clock,
        limits: { ...BRIDGE_LIMITS, ...limits },
      },
      () => undefined,
    );
    this.sweep.start({ hasValues: false, subtrees: [] });
    this.sweep.listNext();
  }

  receiveState(path: string): void {
    this.sweep.onMessage(
      `picket/state${path}`,
      Buffer.from(JSON.stringify({ path, czxid: '0x1' })),
      true,
    );
  }
}

test('clears the state of a deleted znode and keeps that of an existing one', () => {
  const fixture = new Fixture();
  fixture.znodes.add('/b');
  fixture.receiveState('/a');
  fixture.receiveState('/b');
  assert.equal(fixture.sweep.takeOrphan()?.path, '/a');
  assert.equal(fixture.sweep.takeOrphan(), undefined);
});

test('a znode that is recreated before its topic is cleared keeps its state', () => {
  const fixture = new Fixture();
  fixture.receiveState('/a');
  fixture.receiveState('/c');
  // Recreate /a. Its new state is published first, so clearing its topic would erase that state.
  fixture.znodes.add('/a');
  assert.deepEqual(
    [fixture.sweep.takeOrphan()?.path, fixture.sweep.takeOrphan()],
    ['/c', undefined],
  );
});

test('ends once the broker is idle and no orphans remain', () => {
  const fixture = new Fixture({ sweepQuietMs: 100 });
  fixture.clock.time.runFor(60);
  fixture.receiveState('/a');
  fixture.clock.time.runFor(150);
  assert.equal(fixture.sweep.isActive, true);
  fixture.sweep.takeOrphan();
  fixture.clock.time.runFor(150);
  assert.deepEqual([fixture.sweep.isActive, fixture.filters.size], [false, 0]);
});

test('lists again if there are more orphans than its limit', () => {
  const fixture = new Fixture({ sweepOrphansMax: 1, sweepQuietMs: 100 });
  fixture.receiveState('/a');
  fixture.receiveState('/b');
  assert.equal(fixture.sweep.takeOrphan()?.path, '/a');
  fixture.clock.time.runFor(150);
  fixture.sweep.listNext();
  assert.deepEqual([fixture.sweep.isActive, fixture.filters.size], [true, 1]);
  fixture.receiveState('/b');
  assert.equal(fixture.sweep.takeOrphan()?.path, '/b');
});
