/** The leader's replies to catch-up requests. */
import assert from 'node:assert/strict';
import { describe, test } from 'node:test';
import { OpCode } from '../../../../node/core/request/op-code.ts';
import { CreateMode } from '../../../../node/core/request/requests.ts';
import type { MqttBridgeOptions } from '../../../../node/server/mqtt/bridge.ts';
import { CatchUpBench, type Page } from '../../../helpers/mqtt/catch-up-bench.ts';
import { multi, remove, setData } from '../../../helpers/tree/tree-driver.ts';

const state = { op: 'state', path: '/a' };

/** `events` requests everything that happens from now on. */
function start(options: Partial<MqttBridgeOptions> = {}) {
  const bench = new CatchUpBench(options);
  return { bench, events: { op: 'events', path: '/a', after: bench.ask(state).position } };
}

const entriesOf = (pages: Page[]) => pages.flatMap((it) => [...(it.znodes ?? it.events ?? [])]);
const pathsOf = (pages: Page[]) => entriesOf(pages).map(({ path }) => path);
const dataOf = (pages: Page[]) =>
  entriesOf(pages).map((it) => ('reason' in it ? `omitted: ${it.reason}` : it.data));
const largestOf = (pages: Page[]) =>
  Math.max(...pages.map((it) => Buffer.byteLength(JSON.stringify(it))));

describe('the pages of a catch-up request', () => {
  for (const pageBytes of [512, 4000, undefined]) {
    test(`have the published payloads, in at most ${pageBytes ?? 65_536} bytes`, () => {
      const { bench, events } = start();
      const paths = Array.from({ length: 400 }, (_, i) => bench.create(`/a/${i}`, '€'.repeat(20)));
      bench.create('/ab');
      bench.broker.settle();
      const { lastZxid } = bench.driver.tree;
      const published = new Map(bench.broker.published.map((it) => [it.topic, it.payload]));
      const payloadAt = (topic: string) =>
        JSON.parse(Buffer.from(published.get(topic) ?? '', 'latin1').toString());
      for (const [request, kind, expected] of [
        [state, 'state', ['/a', ...paths]],
        [events, 'event', paths],
      ] as const) {
        const pages = bench.pages({ ...request, pageBytes });
        assert.deepEqual(pathsOf(pages), expected);
        // The first event links to the requested position.
        for (const entry of entriesOf(pages).slice(1))
          assert.deepEqual(entry, payloadAt(`picket/${kind}${entry.path}`));
        assert.ok(pages.length > 1 && largestOf(pages) <= (pageBytes ?? 65_536));
        assert.equal(Number(pages.at(-1)?.position.zxid), lastZxid);
      }
      assert.deepEqual(bench.broker.retainedUnder('catchup'), {});
    });
  }

  test('repeat the request, and are empty for a missing znode or the newest position', () => {
    const { bench, events } = start();
    const page = { position: events.after, end: true, aclZxid: '0x0' };
    const [first, second] = [
      { id: 0, op: 'state', path: '/none' },
      { id: 'x', ...events },
    ];
    assert.deepEqual(bench.ask(first), { id: 0, request: first, ...page, znodes: [] });
    assert.deepEqual(bench.ask(second), { id: 'x', request: second, ...page, events: [] });
  });

  test('continue inside a transaction, in the order of the live events', () => {
    const { bench, events } = start();
    bench.driver.write({ type: OpCode.createSession, timeoutMs: 4000 });
    // The bridge sorts the deletions of this many ephemerals.
    const deletions = Array.from({ length: 50 }, (_, i) =>
      remove(bench.create(`/a/${50 - i}${'e'.repeat(100)}`, '', CreateMode.ephemeral)),
    );
    bench.driver.write(multi(setData('/a', '1'), setData('/a', '2')));
    // The page is built before the transaction is published.
    bench.onBuild = () => bench.driver.write(multi(...deletions));
    const whole = [bench.ask(events)];
    bench.onBuild = () => {};
    bench.broker.settle();
    const live = bench.broker.events.slice(-101);
    assert.deepEqual(entriesOf(whole).slice(1), live);
    assert.deepEqual(entriesOf(bench.pages({ ...events, pageBytes: 512 })).slice(1), live);
    assert.deepEqual(bench.ask({ ...events, after: live.at(-3) }).events, live.slice(-2));
  });

  test('end early instead of searching the whole tree or buffer', () => {
    const { bench, events } = start({ selection: { exclude: ['/hidden'] } });
    bench.create('/hidden');
    bench.createMany('/hidden/', 9000);
    bench.createMany('/other', 4200);
    const paths = bench.createMany('/a/', 2100);
    assert.deepEqual(pathsOf([bench.ask({ op: 'state' })]), ['/', '/a']);
    assert.deepEqual(pathsOf([bench.ask(state), bench.ask(events)]), ['/a']);
    assert.deepEqual(pathsOf(bench.pages(state)), ['/a', ...paths]);
    assert.deepEqual(pathsOf(bench.pages(events)), paths);
  });

  test('show only the selected subtrees', () => {
    const selection = { include: ['/a', '/b/c'], exclude: ['/a/locks'] };
    const { bench, events } = start({ selection });
    for (const path of ['/a/locks', '/a/locks/1', '/b', '/b/c', '/b/d']) bench.create(path);
    assert.deepEqual(pathsOf(bench.pages({ op: 'state' })), ['/a', '/b/c']);
    assert.deepEqual(pathsOf(bench.pages({ ...events, path: '/' })), ['/b/c']);
    for (const path of ['/a/locks', '/a/locks/none', '/b/d', '/zookeeper']) {
      for (const request of [state, events])
        assert.match(bench.ask({ ...request, path }).message ?? '', /not published/);
    }
  });

  for (const publishesAll of [false, true]) {
    test(`have ${publishesAll ? 'all data with publish=all' : 'only data that stayed public'}`, () => {
      const { bench, events } = start({ publishesAll });
      for (const name of ['closed', 'deleted', 'reopened'])
        bench.setPrivate(bench.create(`/a/${name}`, 'secret'), true);
      bench.driver.write(setData('/a/reopened', 'secret'));
      bench.setPrivate('/a/reopened', false);
      bench.driver.write(setData('/a/reopened', 'x'));
      bench.driver.write(remove('/a/deleted'));
      bench.create('/a/deleted');
      const secret = publishesAll ? 'secret' : 'omitted: acl';
      const [replayed, current] = [bench.pages(events), bench.pages(state)];
      assert.deepEqual(dataOf(replayed), [secret, secret, secret, secret, 'x', undefined, 'x']);
      assert.deepEqual(dataOf(current), ['x', secret, 'x', 'x']);
      assert.equal(/secret|dataLength/.test(JSON.stringify([replayed, current])), publishesAll);
    });
  }

  test('omit data that became private while the request waited', () => {
    const { bench } = start();
    for (const client of ['first', 'second']) bench.send(state, client);
    assert.deepEqual(dataOf(bench.replies(2)), ['x']);
    bench.setPrivate('/a', true);
    assert.deepEqual(dataOf(bench.replies()), ['omitted: acl']);
  });

  test("omit large data only to fit the broker's limit", () => {
    const { bench, events } = start();
    const large = 'x'.repeat(100_000);
    bench.driver.write(setData('/a', large));
    const small = bench.createMany('/a/', 50).map(() => 'x');
    for (const it of [state, events]) assert.deepEqual(dataOf(bench.pages(it)), [large, ...small]);
    Object.assign(bench.connection.link, { messageBytesMax: 2000 });
    for (const pages of [bench.pages(state), bench.pages(events)]) {
      assert.deepEqual(dataOf(pages), ['omitted: size', ...small]);
      assert.ok(largestOf(pages) < 2000);
    }
    const after = bench.ask(state).position;
    bench.create(`/a/${'n'.repeat(2000)}`);
    assert.equal(bench.ask({ ...events, after }).error, 'tooLarge');
  });

  test('omit data after three disconnects, and only for ten minutes', () => {
    const { bench } = start();
    const large = 'x'.repeat(9000);
    bench.driver.write(setData('/a', large));
    const { link, events } = bench.connection;
    const { publish } = link;
    link.reconnect = events.onUp;
    link.publish = (topic, payload) => publish(topic, payload, false, () => {});
    bench.send(state);
    for (let i = 0; i < 3; i += 1) {
      assert.deepEqual(dataOf(bench.replies()), [large]);
      events.onDown({ reason: 'closed', isTimeout: false });
    }
    link.publish = publish;
    assert.deepEqual(dataOf(bench.replies()), ['omitted: size']);
    bench.run(600_000);
    assert.deepEqual(dataOf(bench.pages(state)), [large]);
  });
});

describe('the error of a catch-up request', () => {
  test('is tooOld from the first dropped event on', () => {
    // The ring holds 7 of these changes, and the overflow buffer 3.
    const { bench, events } = start({ limits: { ringCountMax: 8, ringBytesMax: 4000 } });
    const paths = bench.createMany('/a/', 7);
    bench.run(100);
    paths.push(...bench.createMany('/a/evicts', 2));
    assert.deepEqual(pathsOf(bench.pages(events)), paths);
    bench.create('/a/last');
    assert.equal(bench.ask(events).error, 'tooOld');
  });

  test('is tooOld after a restart only if an event is missing', () => {
    const { bench, events } = start();
    bench.create('/a/b');
    const after = bench.ask(state).position;
    bench.driver.write({ type: OpCode.createSession, timeoutMs: 4000 });
    bench.bridge.restart(bench.driver.tree.lastZxid);
    assert.equal(bench.ask(events).error, 'tooOld');
    assert.deepEqual(bench.ask({ ...events, after }).events, []);
  });

  test('tells another stream or history from a position that is ahead', () => {
    const { bench, events } = start();
    bench.driver.write({ type: OpCode.createSession, timeoutMs: 4000 });
    bench.create('/a/b');
    const errorAt = (it: object) =>
      bench.ask({ ...events, after: { ...events.after, ...it } }).error;
    assert.equal(errorAt({ stream: '00000000' }), 'otherStream');
    assert.equal(errorAt({ zxid: '0x2' }), undefined);
    assert.equal(errorAt({ zxid: '0x2', index: 0 }), 'otherStream');
    assert.equal(errorAt({ zxid: '0x2', eventZxid: '0x2' }), 'otherStream');
    assert.equal(errorAt({ zxid: '0x4' }), 'ahead');
  });

  test("is expired for another leader's page, whose position stays valid", () => {
    const { bench, events } = start();
    bench.createMany('/a/', 5);
    const { next, position } = bench.ask({ ...state, pageBytes: 512 });
    bench.lead(2);
    assert.equal(bench.ask({ ...state, next }).error, 'expired');
    assert.deepEqual(bench.ask({ ...events, after: position }).events, []);
  });

  test('is invalid for a bad request, and names the field', () => {
    const { bench, events } = start();
    const positions = [{ zxid: 1 }, { stream: 'x' }, { index: -1 }, { eventZxid: 'x' }];
    const cases: [RegExp, (object | string)[]][] = [
      [/JSON object/, ['{', '[]', 'null', 'state', '\xff']],
      [/4096 bytes/, [JSON.stringify(state).padEnd(4097)]],
      [/^id /, [-1, 1.5, null, 'x'.repeat(65)].map((id) => ({ ...state, id }))],
      [/^op /, [{}, { op: 'delete', path: '/a' }]],
      [
        /only the fields/,
        [
          { ...events, op: 'state' },
          { ...events, next: '' },
        ],
      ],
      [/path/i, [7, '', 'a', '/a/', '/a/..'].map((path) => ({ ...state, path }))],
      [/^pageBytes /, [511, 65_537, '512'].map((pageBytes) => ({ ...state, pageBytes }))],
      [/^next /, [{ ...state, next: 3 }]],
      [/^after /, [{ op: 'events' }]],
      [/^after /, positions.map((it) => ({ ...events, after: { ...events.after, ...it } }))],
    ];
    for (const [pattern, requests] of cases) {
      for (const request of requests) {
        const { error, message = '' } = bench.ask(request);
        assert.equal(error, 'invalid', JSON.stringify(request));
        assert.match(message, pattern);
      }
    }
    assert.equal(bench.ask({ id: 7 }).id, 7);
  });
});

describe('the catch-up service', () => {
  const idsOf = (pages: Page[]) => pages.map(({ id }) => id);

  test('serves the latest request of 1,000 clients in turn, one in 5 ms', () => {
    const { bench } = start();
    const ids = Array.from({ length: 1100 }, (_, i) => i);
    for (const id of ids) bench.send({ ...state, id }, `c${id}`);
    bench.send({ ...state, id: 'latest' }, 'c1');
    assert.deepEqual(idsOf(bench.replies(20)), [0, 'latest', 2, 3]);
    assert.deepEqual(idsOf(bench.replies(10_000)), ids.slice(4, 1001));
  });

  test('spends at most a fifth of the time on pages', () => {
    const { bench } = start();
    bench.onBuild = () => {
      bench.broker.clock.time.nowMs += 20;
    };
    for (let i = 0; i < 100; i += 1) bench.send(state, `c${i}`);
    assert.equal(bench.replies(1000).length, 10);
  });

  test('waits for the broker to acknowledge each page, while events continue', () => {
    const { bench } = start();
    const { link } = bench.connection;
    const { publish } = link;
    link.publish = (topic, payload) => publish(topic, payload, false, () => {});
    for (const client of ['first', 'second']) bench.send(state, client);
    assert.equal(bench.replies(1000).length, 1);
    bench.create('/b');
    assert.deepEqual([bench.replies(), bench.broker.events.at(-1)?.path], [[], '/b']);
  });

  test('ignores retained requests and invalid names, and survives an exception', () => {
    const { bench } = start();
    bench.broker.publish('picket/catchup/request/old', JSON.stringify(state));
    assert.equal(bench.replies().length, 1);
    bench.connection.events.onUp();
    for (const client of ['', 'a b', 'x'.repeat(65)]) bench.send(state, client);
    bench.send('');
    assert.deepEqual(bench.replies(1000), []);
    bench.onBuild = () => assert.fail('a bug');
    bench.send(state);
    assert.deepEqual(bench.replies(), []);
    bench.onBuild = () => {};
    assert.equal(bench.ask(state).end, true);
  });

  test('is silent once the server stops leading, or sees a later leader', () => {
    for (const depose of [
      ({ bridge }: CatchUpBench) => bridge.stopLeading(),
      ({ broker }: CatchUpBench) =>
        broker.publish('picket/cursor', '{"zxid":"0x1","epoch":2,"sid":2}'),
    ]) {
      const { bench } = start();
      for (const client of ['first', 'waiting']) bench.send(state, client);
      assert.equal(bench.replies(2).length, 1);
      depose(bench);
      bench.send(state);
      assert.deepEqual(bench.replies(1000), []);
    }
  });
});
