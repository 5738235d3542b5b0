/** The library's streams, its cache, and the recipes that are built on them. */
import assert from 'node:assert/strict';
import {
  type Cache,
  type Client,
  json,
  type Service,
} from '../../../../node/client/library/index.ts';
import { ErrorCode } from '../../../../node/core/request/error-code.ts';
import { OpCode } from '../../../../node/core/request/op-code.ts';
import { pathOf } from '../../../helpers/clients/client-link.ts';
import {
  awaitChildCount,
  type Cases,
  eventually,
  expire,
  fails,
  next,
  whileCutOff,
} from './library-bench.ts';

export const WATCH_CASES: Cases = {
  async 'follows a value across deletion, disconnection and expiry'({ zk, openLinked }) {
    const [reader, link] = await openLinked();
    const values = reader.node('/v').watch();
    assert.equal(await next(values), null);
    await zk.create('/v', 'a');
    assert.equal((await next(values))?.value, 'a');
    // The new znode has the old one's version.
    await whileCutOff(reader, link, () => zk.transaction().delete('/v').create('/v', 'b').commit());
    assert.equal((await next(values))?.value, 'b');
    await expire(reader, link, () => zk.set('/v', 'c'));
    assert.equal((await next(values))?.value, 'c');
    await zk.delete('/v');
    assert.equal(await next(values), null);
  },

  async 'ends a stream on bad data, unless it has onError'({ zk }) {
    await zk.create('/v', 'not JSON');
    const node = zk.node('/v', json());
    await fails(node.watch().next(), 'InvalidData', { path: '/v' });
    const errors: Error[] = [];
    const values = node.watch({ onError: (error) => errors.push(error) });
    await eventually('the error', () => errors.length === 1);
    await node.set(1);
    assert.equal((await next(values))?.value, 1);
  },

  async 'reports children and events, and keeps only the newest per path'({ zk }) {
    const names = zk.watchChildren('/p');
    const plain = zk.watchEvents('/p');
    assert.deepEqual([await next(names), await next(plain)], [[], { type: 'resync', path: '/p' }]);
    await zk.create('/p');
    assert.deepEqual(await next(plain), { type: 'created', path: '/p' });
    // A recursive watch joins plain ones, and a plain one then joins it.
    const deep = zk.watchEvents('/p', { recursive: true });
    await next(deep);
    const late = zk.watchChildren('/p');
    await next(late);
    await zk.transaction().create('/p/b').create('/p/a').create('/p/a/x').set('/p/b', '').commit();
    for (const stream of [names, late]) assert.deepEqual(await next(stream), ['a', 'b']);
    assert.deepEqual(await next(plain), { type: 'children', path: '/p' });
    const events = [await next(deep), await next(deep), await next(deep)];
    assert.deepEqual(
      events.map((it) => `${it.type} ${it.path}`),
      ['created /p/a', 'created /p/a/x', 'changed /p/b'],
    );
  },

  async 'reports an unreadable child while a cache watches the same path'({
    zk,
    openLinked,
    isApache,
  }) {
    const [reader, link] = await openLinked();
    const cache = await reader.cache('/');
    const names = reader.watchChildren('/');
    await next(names);
    for (const name of ['a', 'b']) {
      await zk.create(`/${name}`, '', { acl: [{ scheme: 'world', id: 'anyone', perms: 'w' }] });
      // ZooKeeper 3.8 has only the recursive watch, which omits this event.
      if (!isApache) assert.equal((await next(names)).at(-1), name);
      await zk.create(`/A${name}/x`, '', { parents: true });
      await next(names, (it) => it.includes(`A${name}`));
      await eventually('the cache', () => cache.get(`/A${name}/x`) !== null);
      await whileCutOff(reader, link, () => undefined);
      await eventually('the comparison', () => !cache.isStale);
    }
    assert.equal(pathsOf(cache), '/ /Aa /Aa/x /Ab /Ab/x');
  },

  async "removes the server's watch when its last user ends"({ zk, openLinked }) {
    const [reader, link] = await openLinked();
    const controller = new AbortController();
    const aborted = reader.watchChildren('/', { signal: controller.signal });
    const closed = reader.watchMembers('/');
    const cache = await reader.cache('/');
    const changes = cache.changes();
    await Promise.all([next(aborted), next(closed)]);
    for await (const _ of reader.node('/').watch()) break;
    controller.abort();
    await closed[Symbol.asyncDispose]();
    await zk.create('/a');
    await eventually('the remaining user', () => cache.get('/a') !== null);
    await cache.close();
    for (const stream of [aborted, closed, changes]) assert.ok((await stream.next()).done);
    await eventually('the removal', () => link.count(OpCode.removeWatches) === 1);
    await reader.sync();
    const { eventCount } = link;
    await zk.transaction().create('/b').set('/', 'x').commit();
    await whileCutOff(reader, link, () => undefined);
    await zk.create('/c');
    await reader.sync();
    assert.equal(link.eventCount, eventCount);
  },

  async 'caches a subtree and reports its changes'({ zk, openLinked }) {
    await createAll(zk, '/t/b/x', '/t/a', '/other');
    const [reader, link] = await openLinked();
    const cache = await reader.cache('/t');
    assert.deepEqual([pathsOf(cache), cache.isStale], ['/t /t/a /t/b /t/b/x', false]);
    assert.deepEqual(
      cache.children('/t').map(({ path }) => path),
      ['/t/a', '/t/b'],
    );
    const changes = cache.changes();
    for (const current of cache.all()) {
      assert.deepEqual(await next(changes), { path: current.path, previous: null, current });
    }
    await zk.create('/t/brief');
    for (const data of ['1', '2']) {
      await zk.set('/t/a', data);
      await eventually('the change', () => cache.get('/t/a')?.text() === data);
    }
    await zk.delete('/t/brief');
    await eventually('the deletion', () => cache.get('/t/brief') === null);
    const change = await next(changes);
    assert.deepEqual(
      [change.path, change.previous?.text(), change.current?.text()],
      ['/t/a', '', '2'],
    );
    await expire(reader, link, async () => {
      assert.deepEqual([cache.isStale, cache.all().length], [true, 4]);
      await zk.delete('/t/b', { recursive: true });
      await createAll(zk, '/t/b/y/z');
    });
    await eventually('the comparison', () => !cache.isStale);
    assert.equal(pathsOf(cache), '/t /t/a /t/b /t/b/y /t/b/y/z');
    assert.equal((await next(changes, ({ path }) => path === '/t/b/x')).current, null);
  },

  async 'applies a transaction to a cache in one step'({ zk, openLinked }) {
    const [reader, link] = await openLinked();
    // The larger transaction takes several portions of reads.
    for (const count of [2, 300]) {
      const { path: root } = await zk.create(`/${count}`);
      const write = (step: 'create' | 'set' | 'delete', data = '') => {
        const transaction = zk.transaction();
        for (let i = 0; i < count; i += 1) {
          if (step === 'delete') transaction.delete(`${root}/${i}`);
          else transaction[step](`${root}/${i}`, data);
        }
        return transaction.commit();
      };
      const cache = await reader.cache(root);
      const expectAtFirstChange = async (texts: string, change: () => Promise<unknown>) => {
        const changes = cache.changes();
        for (const _ of cache.all()) await changes.next();
        const seen = changes.next().then(() => cache.children(root).map((it) => it.text()));
        await change();
        assert.equal((await seen).join(''), texts.repeat(count));
      };
      await expectAtFirstChange('a', () => write('create', 'a'));
      await expectAtFirstChange('b', () => write('set', 'b'));
      await expectAtFirstChange('c', () => whileCutOff(reader, link, () => write('set', 'c')));
      await expectAtFirstChange('', () => write('delete'));
    }
  },

  async 'updates a cache whose subtree changes without pause'({ openLinked }) {
    const [zk, link] = await openLinked();
    const cache = await zk.cache('/');
    // Each read causes a write, whose event arrives during the next read.
    const create = () => zk.create('/n', '', { sequential: true }).catch(() => undefined);
    link.interfere = ({ type }) => void (type === OpCode.getData && create());
    await create();
    await create();
    await eventually('the changes', () => cache.all().length > 40);
  },

  async 'finds the descendants of a znode that it had not read before a cut'({ zk, openLinked }) {
    await zk.create('/t');
    const [reader, link] = await openLinked();
    const cache = await reader.cache('/t');
    // The cache reads in portions, so the last znodes still wait when the connection is restored.
    const transaction = zk.transaction();
    for (let i = 0; i < 600; i += 1) transaction.create(`/t/${i}`);
    link.interfere = (request) => void (pathOf(request).endsWith('/t/0') && link.restrictTo([]));
    await transaction.commit();
    await eventually('the cut', () => reader.state === 'disconnected');
    link.interfere = () => undefined;
    await whileCutOff(reader, link, () => createAll(zk, '/t/599/x', '/t/300/x', '/t/1/x'));
    await eventually('the comparison', () => !cache.isStale);
    assert.equal(cache.all().length, 604);
  },

  async 'loads a second cache completely while the subtree changes'({ zk }) {
    await createAll(zk, '/t/a/b');
    await zk.cache('/t');
    const writes = Array.from({ length: 50 }, () => zk.set('/t', ''));
    // The writes' events arrive before these watches are confirmed. A cache that received one could
    // take that read for its load. The stream shows what a new subscriber receives first.
    const events = zk.watchEvents('/t', { recursive: true });
    assert.equal(pathsOf(await zk.cache('/t')), '/t /t/a /t/a/b');
    assert.deepEqual(await next(events), { type: 'resync', path: '/t' });
    await Promise.all(writes);
  },

  async 'reports a failed read of the cache, and tries again'({ zk, openLinked }) {
    const errors: Error[] = [];
    const [reader, link] = await openLinked({ onError: (error) => errors.push(error) });
    const cache = await reader.cache('/');
    void link.once(OpCode.getData, ErrorCode.throttledOp);
    await zk.create('/a');
    await eventually('the retry', () => cache.get('/a') !== null && !cache.isStale);
    assert.match(String(errors), /^PicketError: ThrottledOp/);
  },

  async 'keeps a member in its group until it leaves'({ zk, openLinked }) {
    const [client, link] = await openLinked();
    const members = zk.watchMembers('/g');
    assert.equal((await next(members)).size, 0);
    const member = await client.join('/g', 'pi1', 'a');
    assert.deepEqual([member.id, member.path], ['pi1', '/g/pi1']);
    await fails(client.join('/g', 'pi1'), 'NodeExists');
    void link.once(OpCode.setData, 'lose-reply');
    await member.update('b');
    await next(members, (it) => it.get('pi1')?.text() === 'b');
    await expire(client, link);
    const restored = await next(
      members,
      (it) => it.get('pi1')?.stat.ephemeralOwner === client.sessionId,
    );
    assert.equal(restored.get('pi1')?.text(), 'b');
    await zk.delete(member.path);
    await awaitChildCount(zk, '/g', 1);
    void link.once(OpCode.delete, 'lose-request');
    await member[Symbol.asyncDispose]();
    await next(members, (it) => it.size === 0);
    await fails(member.update('c'), 'Closed');
  },

  async 'lets the latest member have an id, without a fight'({ zk, open }) {
    const first = await (await open()).join('/g', 'pi1', 'first');
    const second = await zk.join('/g', 'pi1', 'second');
    await fails(first.update('again'), 'NodeExists');
    await first.close();
    assert.equal((await zk.get(second.path))?.text(), 'second');
    await zk.create('/g/fixed');
    await fails(zk.join('/g', 'fixed'), 'BadArguments', { detail: /persistent znode/ });
  },

  async 'can join again while a failed attempt is still being cleaned up'({ zk, openLinked }) {
    const [client, link] = await openLinked();
    await zk.create('/g');
    const controller = new AbortController();
    const sent = link.once(OpCode.create2, 'lose-reply');
    const failed = fails(client.join('/g', 'a', 'old', { signal: controller.signal }), 'Aborted');
    await sent;
    controller.abort();
    await failed;
    await client.join('/g', 'a', 'new');
    await client.sync();
    assert.equal((await zk.get('/g/a'))?.text(), 'new');
  },

  async "registers instances in Curator's format, and skips other znodes"({ zk }) {
    const service = await zk.service('orders');
    await fails(() => service.pick(), 'NoInstance');
    const lists = service.watch();
    assert.deepEqual(await next(lists), []);
    const details = { address: '::1', port: 80, sslPort: 443, metadata: { zone: 'a' } };
    const registration = await zk.register('orders', details, { id: 'one' });
    await zk.create('/services/orders/empty');
    await zk.create('/services/orders/off', '{"address":"h","port":1,"enabled":false}');
    const stored = JSON.parse((await zk.get('/services/orders/one'))?.text() ?? '');
    assert.deepEqual([stored.name, stored.id, stored.serviceType], ['orders', 'one', 'DYNAMIC']);
    assert.match(stored.payload['@class'], /ZookeeperInstance$/);
    const [one] = await next(lists, (it) => it.length > 0);
    const expected = { id: 'one', url: 'https://[::1]:443', address: '::1', port: 80 };
    assert.deepEqual(one, { ...expected, metadata: { zone: 'a' }, payload: stored.payload });
    await registration.update({ address: 'h', port: 81, payload: { '@class': 'A', n: 1 } });
    const updated = await next(lists, (it) => it.some(({ port }) => port === 81));
    assert.deepEqual(
      updated.map(({ url, payload }) => [url, payload]),
      [['http://h:81', { '@class': 'A', n: 1 }]],
    );
    await registration.close();
    await next(lists, (it) => it.length === 0);
  },

  async 'chooses instances, avoids failing ones, and keeps them while cut off'(bench) {
    const basePath = '/base';
    for (const id of 'abc')
      await bench.zk.register('s', { address: 'h', port: 1 }, { id, basePath });
    const [zk, link] = await bench.openLinked();
    const picks = (service: Service, count: number) =>
      Array.from({ length: count }, () => service.pick().id);
    const rotating = await zk.service('s', { basePath });
    assert.match(picks(rotating, 9).join(''), /abcabc/);
    const random = picks(await zk.service('s', { basePath, choose: 'random' }), 300).join('');
    for (const pair of ['aa', 'bb', 'cc', 'ac']) assert.ok(random.includes(pair));
    const sticky = await zk.service('s', { basePath, choose: 'sticky' });
    const first = await sticky.use(({ id }) => id);
    for (let failures = 0; failures < 2; failures += 1) {
      assert.deepEqual(new Set(picks(sticky, 20)), new Set([first]));
      await assert.rejects(
        sticky.use(() => assert.fail('down')),
        /down/,
      );
    }
    assert.ok(!picks(sticky, 20).includes(first));
    for (const instance of [...rotating.instances(), ...rotating.instances()])
      rotating.reportFailure(instance);
    await whileCutOff(zk, link, () => {
      assert.deepEqual([rotating.isStale, picks(rotating, 3).sort()], [true, ['a', 'b', 'c']]);
    });
  },

  async 'resynchronizes watches and caches after a login'({ zk, open }) {
    const login = { user: 'ann', password: 'hunter2' };
    const acl = [{ scheme: 'auth', id: '', perms: 'cdrwa' }];
    await zk.create('/c');
    await (await open({ login })).create('/c/private', '', { acl });
    await zk.sync();
    const events = zk.watchEvents('/c', { recursive: true });
    assert.equal((await next(events)).type, 'resync');
    const cache = await zk.cache('/c');
    assert.equal(pathsOf(cache), '/c');
    await zk.login(login);
    await eventually('the cache to catch up', () => !cache.isStale);
    assert.equal(pathsOf(cache), '/c /c/private');
    assert.equal((await next(events)).type, 'resync');
  },
};

function pathsOf(cache: Cache): string {
  return cache
    .all()
    .map(({ path }) => path)
    .join(' ');
}

async function createAll(zk: Client, ...paths: string[]): Promise<void> {
  for (const path of paths) await zk.create(path, '', { parents: true });
}
