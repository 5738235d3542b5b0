/** What the replay buffer keeps of a quiet subtree while other znodes fill it. */
import assert from 'node:assert/strict';
import { describe, test } from 'node:test';
import { Prng } from '../../../../node/core/prng.ts';
import { NO_SESSION } from '../../../../node/core/session-id.ts';
import { isInSubtree } from '../../../../node/core/tree/path.ts';
import { makeZxid } from '../../../../node/core/zxid.ts';
import { ChangeRing } from '../../../../node/server/mqtt/change-ring.ts';
import type { CommittedChange } from '../../../../node/server/mqtt/committed-change.ts';
import { endOf, isAfter } from '../../../../node/server/mqtt/event-chain.ts';
import { ringLimits } from '../../../../node/server/mqtt/limits.ts';
import { CatchUpBench } from '../../../helpers/mqtt/catch-up-bench.ts';
import { MemoryBroker } from '../../../helpers/mqtt/memory-broker.ts';
import { FakeTree } from '../../../helpers/mqtt/mqtt.ts';

const DOOR = '/yard/door';
const SMALL = { replayBytesMax: 256 * 1024 };

function change(zxid: number, path: string, fields: Partial<CommittedChange> = {}) {
  const constant = { index: 0, kind: 'changed', data: null, stat: null, timeMs: 0 } as const;
  return { ...constant, session: NO_SESSION, zxid, path, ...fields };
}

function defaultRing(): ChangeRing {
  const { ringCountMax, ringBytesMax } = ringLimits();
  const ring = new ChangeRing(ringCountMax, ringBytesMax);
  ring.reset(0);
  return ring;
}

describe('the replay buffer', () => {
  const floods: [string, number, number, (i: number) => string, 'followed'?][] = [
    ['one znode elsewhere', 40_000, 10, () => '/other'],
    ['a sibling', 40_000, 10, () => '/yard/camera'],
    ['its parent', 40_000, 10, () => '/yard'],
    ['a sibling with large values', 80, 900_000, () => '/yard/camera'],
    ["a sibling's new descendants", 40_000, 10, (i) => `/yard/camera/${i}/frame`],
    ['ten siblings', 40_000, 10, (i) => `/yard/sensor${i % 10}`],
    ['a thousand siblings', 40_000, 10, (i) => `/yard/sensor${i % 1000}`, 'followed'],
    ['new siblings', 40_000, 10, (i) => `/yard/item${i}`, 'followed'],
  ];
  for (const [name, count, bytes, pathOf, isFollowed] of floods) {
    test(`keeps 80 changes of a ${isFollowed ?? 'quiet'} znode beside ${name}`, () => {
      const ring = defaultRing();
      if (isFollowed) ring.overflow.follow(DOOR);
      const [expected, data] = [[] as string[], new Uint8Array(bytes)];
      let zxid = 0;
      for (let i = 0; i < count; i += 1) {
        if (i % (count / 80) === 0) {
          expected.push(`open ${i}`);
          ring.push(change(++zxid, DOOR, { data: ring.copyOf(Buffer.from(`open ${i}`)) }));
        }
        ring.push(change(++zxid, pathOf(i), { data: bytes > 1024 ? data : ring.copyOf(data) }));
        assert.ok(ring.byteCount <= ringLimits().ringBytesMax);
      }
      const kept = [...ring.changesAfter(endOf(0))].filter(({ path }) => path === DOOR);
      assert.deepEqual(
        kept.map((it) => Buffer.from(it.data ?? []).toString()),
        expected,
      );
      const isWhole = (path: string) => ring.hasChangesAfter(endOf(0), path);
      assert.deepEqual([DOOR, pathOf(0), '/'].map(isWhole), [true, false, false]);
      const buffers = new Set([...ring.changesAfter(endOf(0))].map((it) => it.data?.buffer));
      const allocated = [...buffers].reduce((sum, it) => sum + (it?.byteLength ?? 0), 0);
      assert.ok(allocated < 1024 * 1024, `dropped values still take ${allocated} bytes`);
    });
  }

  test("prefers a burst's changes to the history of many subtrees from hours ago", () => {
    const ring = defaultRing();
    for (let i = 1; i <= 20_000; i += 1) ring.push(change(i, `/yard/sensor${i % 200}`));
    for (let i = 20_001; i <= 60_000; i += 1) {
      ring.push(change(i, i % 100 === 0 ? DOOR : '/yard/camera', { timeMs: 7_200_000 }));
    }
    assert.ok(ring.hasChangesAfter(endOf(20_000), DOOR));
  });

  test('recognizes a position that a rollback has removed from an evicted epoch', () => {
    const ring = new ChangeRing(4, 1e6);
    ring.reset(makeZxid(1, 0));
    for (const epoch of [1, 2])
      for (let i = 1; i <= 9; i += 1) ring.push(change(makeZxid(epoch, i), DOOR));
    const hadEvent = (counter: number) => ring.overflow.mayHaveHadEventAt(makeZxid(1, counter));
    assert.deepEqual([9, 10].map(hadEvent), [true, false]);
  });

  test('never calls a history whole that is not, nor data public that was private', () => {
    let wholeCount = 0;
    for (let seed = 1; seed <= 60; seed += 1) {
      const prng = new Prng(seed);
      const bytesMax = prng.pick([20_000, 65_536]);
      const ring = new ChangeRing((bytesMax / prng.pick([1000, 500])) | 0, bytesMax);
      ring.reset(0);
      const deep = '/d'.repeat(20);
      const quiet = ['/', '/a', '/a/b', '/ab', '/a/b/c', '/q', deep, `${deep}/e`];
      const busy = [() => '/a/x', () => `/a/${prng.below(300)}`, () => `/z/${prng.below(300)}/y`];
      const history: CommittedChange[] = [];
      for (let zxid = 1; zxid <= 600; zxid += 1) {
        const count = prng.oneIn(150) ? 150 : 1 + prng.below(2);
        for (let index = 0; index < count; index += 1) {
          const it = change(zxid, prng.oneIn(12) ? prng.pick(quiet) : prng.pick(busy)(), {
            ...{ index, timeMs: zxid * 2000, isPrivate: prng.oneIn(20) },
            kind: prng.oneIn(10) ? 'acl' : 'changed',
            data: new Uint8Array(prng.oneIn(200) ? prng.below(70_000) : 10),
          });
          history.push(it);
          ring.push(it);
          assert.ok(ring.byteCount <= bytesMax, `seed ${seed}`);
        }
        if (prng.oneIn(100)) ring.overflow.follow(prng.pick(quiet));
        if (prng.oneIn(100)) ring.evictOlderHalf();
        if (!prng.oneIn(10)) continue;
        const [path, position] = [prng.pick(quiet), endOf(Math.max(0, zxid - prng.below(300)))];
        const select = (changes: Iterable<CommittedChange>) =>
          [...changes]
            .filter((it) => isAfter(it, position) && isInSubtree(it.path, path))
            .map((it) => `${it.zxid}/${it.index} ${it.path}`);
        for (const it of ring.changesAfter(position)) {
          const wasPrivate = history.some(
            (later) => later.isPrivate && later.path === it.path && !isAfter(it, later),
          );
          assert.equal(ring.wasPrivateSince(it), wasPrivate, `seed ${seed}`);
        }
        if (!ring.hasChangesAfter(position, path)) continue;
        assert.deepEqual(select(ring.changesAfter(position)), select(history), `seed ${seed}`);
        if (!ring.hasEventsAfter(position)) wholeCount += 1;
      }
    }
    assert.ok(wholeCount > 100, `only ${wholeCount} histories came from the overflow buffer`);
  });
});

describe('catch-up beside a busy subtree', () => {
  function start() {
    const bench = new CatchUpBench(SMALL);
    for (const path of ['/yard', DOOR, '/yard/camera']) bench.create(path);
    const { position } = bench.ask({ op: 'state', path: DOOR });
    const ask = (path: string) => ({ op: 'events', path, after: position });
    return { bench, ask };
  }

  test('replays the quiet one, and has the busy one and their parent reload', () => {
    const { bench, ask } = start();
    const expected = bench.createMany(`${DOOR}/`, 10);
    bench.createMany('/yard/camera/', 2000);
    const events = bench.pages({ ...ask(DOOR), pageBytes: 512 }).flatMap((it) => it.events ?? []);
    assert.deepEqual(
      events.map(({ path }) => path),
      expected,
    );
    const errors = ['/yard/camera', '/yard'].map((path) => bench.ask(ask(path)).error);
    assert.deepEqual(errors, ['tooOld', 'tooOld']);
  });

  test('omits data that was private in between, although that change is long evicted', () => {
    const { bench, ask } = start();
    const [secret = ''] = bench.createMany(`${DOOR}/`, 2);
    bench.setPrivate(secret, true);
    bench.setPrivate(secret, false);
    bench.createMany('/yard/camera/', 2000);
    const events = bench.pages(ask(DOOR)).flatMap((it) => it.events ?? []);
    assert.deepEqual(
      events.map(({ data }) => data),
      [null, 'x'],
    );
  });
});

describe('a subscriber of only the topics of a quiet subtree', () => {
  function start() {
    const [broker, tree] = [new MemoryBroker(), new FakeTree()];
    const follower = broker.startBridge(tree, 2, SMALL);
    const leader = broker.elect(broker.startBridge(tree, 1, SMALL), tree);
    for (const path of ['/yard', '/yard/camera']) tree.create(path, '');
    broker.settle();
    const expected = Array.from({ length: 20 }, (_, i) => `${DOOR}/${i}`);
    const burst = (): void => {
      for (const path of expected) {
        tree.create(path, 'open');
        for (let i = 0; i < 100; i += 1) tree.multi(['/yard/camera'], 'frame');
      }
    };
    const assertComplete = (): void => {
      const paths = broker.events.map(({ path }) => path ?? '');
      assert.deepEqual(
        paths.filter((it) => it.startsWith(DOOR)),
        expected,
      );
      assert.ok(paths.length < 1000, "the busy znode's evicted events are skipped");
      assert.ok(broker.subscriber.gaps > 0, 'a subscriber of the whole tree sees the gap');
    };
    return { broker, tree, leader, follower, burst, assertComplete };
  }

  test('gets its events once when a burst overtakes the publisher', () => {
    const { broker, burst, assertComplete } = start();
    burst();
    broker.settle();
    assertComplete();
  });

  test('gets every write while thousands of siblings are created', () => {
    const [broker, tree] = [new MemoryBroker(), new FakeTree()];
    broker.elect(broker.startBridge(tree, 1, { replayBytesMax: 1024 * 1024 }), tree);
    for (const path of ['/yard', DOOR]) tree.create(path, '');
    broker.settle();
    for (let i = 0; i < 6000; i += 1) {
      if (i % 300 === 0) tree.multi([DOOR], 'open');
      tree.create(`/yard/item${i}`, '');
    }
    broker.settle();
    assert.equal(broker.events.filter(({ path }) => path === DOOR).length, 1 + 20);
  });

  test('gets its part of a transaction, whose skipped events are gaps for others', () => {
    const { broker, tree, burst } = start();
    const [camera, gate, lamp, pump] = ['/yard/camera', '/gate', '/lamp', '/pump'] as const;
    for (const path of [gate, lamp, pump]) tree.create(path, '');
    broker.settle();
    const before = broker.subscriber.summary.length;
    tree.multi([camera, gate, camera, lamp], 'on');
    tree.multi([pump, camera], 'on');
    tree.multi([gate], 'off');
    burst();
    broker.settle();
    const expected = ['gap', gate, 'gap', lamp, pump, 'gap', gate];
    assert.deepEqual(broker.subscriber.summary.slice(before, before + expected.length), expected);
  });

  test('gets them after a broker outage', () => {
    const { broker, burst, assertComplete } = start();
    broker.restart(broker.retained, burst);
    assertComplete();
  });

  test('gets them from the next leader', () => {
    const { broker, tree, leader, follower, burst, assertComplete } = start();
    leader.stopLeading();
    burst();
    broker.elect(follower, tree);
    assertComplete();
  });
});
