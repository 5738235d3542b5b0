/** The kind and the ACL of the parents that the library creates. */
import assert from 'node:assert/strict';
import process from 'node:process';
import type {
  Acl,
  Client,
  Lock,
  RecipeOptions,
  RegisterOptions,
} from '../../../../node/client/library/index.ts';
import { isWrite, OpCode } from '../../../../node/core/request/op-code.ts';
import { type Cases, eventually, fails } from './library-bench.ts';

type Recipe = (zk: Client, parent: string, options?: RecipeOptions) => Promise<AsyncDisposable>;

const MINE: Acl = [{ scheme: 'auth', id: '', perms: 'cdrwa' }];
const OPEN: Acl = [{ scheme: 'world', id: 'anyone', perms: 'cdrwa' }];
const login = { user: 'ann', password: 'hunter2' };
const INSTANCE = { address: 'h', port: 1 };
/** Each recipe's own path is `own`, below the parent. */
const RECIPES = Object.entries<Recipe>({
  '/lock': (zk, parent, options) => zk.lock(`${parent}/own`, options),
  '/lead': (zk, parent, options) => zk.lead(`${parent}/own`, options),
  '/permit': (zk, parent, options) => zk.semaphore(`${parent}/own`, { ...options, permits: 1 }),
  '/free-permit': (zk, parent, options) =>
    zk.semaphore(`${parent}/own`, { ...options, permits: 1, ifAvailable: true }),
  '/join': (zk, parent, options) => zk.join(`${parent}/own`, 'me', '', options),
  '/register': (zk, basePath, options) => zk.register('own', INSTANCE, { ...options, basePath }),
});

export const PARENT_CASES: Cases = {
  async "keeps a value that is stored above a recipe's path"({ zk }) {
    for (const [parent, start] of RECIPES) {
      const recipe = await start(zk, parent);
      await zk.set(parent, 'monday');
      await recipe[Symbol.asyncDispose]();
    }
    for (const [parent] of RECIPES) await awaitDeletion(zk, `${parent}/own`);
    // By the time a later container is deleted, the server has examined the empty parents.
    await zk.lock('/later', () => undefined);
    await awaitDeletion(zk, '/later');
    for (const [parent] of RECIPES) assert.equal((await zk.get(parent))?.text(), 'monday', parent);
  },

  async 'leaves no ancestors behind with containerAncestors'({ zk }) {
    for (const [parent, start] of RECIPES) {
      const recipe = await start(zk, `${parent}/item`, { containerAncestors: true });
      await recipe[Symbol.asyncDispose]();
    }
    for (const [parent] of RECIPES) await awaitDeletion(zk, parent);
  },

  async 'leaves nothing behind if a call is aborted, or its client is gone, at any write'(bench) {
    for (const [parent, start] of RECIPES) {
      for (const isCutOff of [false, true]) {
        // The semaphore has the most writes: four for its mutex, and two for its lease.
        for (let writes = 1; writes <= 6; writes += 1) {
          const [client, link] = await bench.openLinked();
          const controller = new AbortController();
          let left = writes;
          link.interfere = ({ type }) => {
            if (!isWrite(type) || --left !== 0) return undefined;
            controller.abort();
            if (isCutOff) setImmediate(() => link.restrictTo([]));
            return isCutOff ? 'lose-reply' : undefined;
          };
          const options = { containerAncestors: true, signal: controller.signal };
          const recipe = await start(client, `${parent}-${isCutOff}-${writes}/item`, options).catch(
            (error) => assert.equal(error.code, 'Aborted'),
          );
          link.interfere = () => undefined;
          if (recipe) await recipe[Symbol.asyncDispose]();
          else if (isCutOff) await link.endSession();
        }
      }
    }
    await eventually('an empty tree', async () => (await bench.zk.children('/')).length === 0);
  },

  async 'leaves no parent behind if the znode itself is refused'({ zk }) {
    const acl = [{ scheme: 'world', id: 'anyone', perms: 'rd' }];
    for (const [parent, start] of RECIPES) {
      await fails(start(zk, parent, { acl }), 'NoAuth', { index: undefined });
      assert.deepEqual(await zk.children('/'), []);
    }
  },

  async 'grants a lock whose parents others create too, or whose reply is lost'(bench) {
    const { zk, open, openLinked } = bench;
    const clients = await Promise.all([open(), open(), open()]);
    const paths = ['/a/b/1', '/a/b/1', '/a/b/2', '/a/c/1'];
    const check = async ({ path, token }: Lock) =>
      assert.equal((await zk.stat(path))?.czxid, token);
    await Promise.all(clients.flatMap((it) => paths.map((path) => it.lock(path, check))));
    for (const mishap of ['lose-request', 'lose-reply'] as const) {
      const [client, link] = await openLinked();
      void link.once(OpCode.multi, mishap);
      await client.lock(`/${mishap}`, check);
      assert.deepEqual([await zk.contenders(`/${mishap}`), link.connectionCount], [[], 2]);
    }
  },

  async "gives a recipe's ACL to its path and its ancestors, but shares a base path"({ zk, open }) {
    const ann = await open({ login });
    for (const [parent, start] of RECIPES) {
      await start(ann, parent, { acl: MINE });
      await ann.node(`${parent}/key`).set('secret');
      if (parent === '/register') await zk.create(`${parent}/other`);
      else await fails(zk.get(`${parent}/key`), 'NoAuth');
      await fails(zk.children(`${parent}/own`), 'NoAuth');
    }
    await (await open({ login }, '/chroot')).register('own', INSTANCE, { acl: MINE });
    await ann.register('own', INSTANCE, { acl: MINE, basePath: '/app/base' });
    await zk.register('other', INSTANCE, { basePath: '/app/base' });
    for (const path of ['/chroot', '/app']) await fails(zk.children(path), 'NoAuth');
  },

  async "gives the client's ACL to all ancestors but /services"({ zk, open }) {
    const ann = await open({ login, acl: MINE });
    await ann.register('own', INSTANCE);
    await ann.lock('/app/lock');
    await (await open({ login, acl: MINE }, '/inner')).register('own', INSTANCE);
    await zk.register('other', INSTANCE);
    for (const path of ['/services/own', '/app', '/inner', '/inner/services']) {
      await fails(zk.children(path), 'NoAuth');
    }
  },

  async "shares a base path as far as the nearest ancestor's ACL is visible"({ zk, open }) {
    const admin = await open({ login: { user: 'admin', password: 'x' } });
    const ann = await open({ login });
    for (const perms of ['cdr', 'c']) {
      const acl = [...MINE, { scheme: 'world', id: 'anyone', perms }];
      await admin.create(`/${perms}`, '', { acl });
      await ann.register('own', INSTANCE, { acl: MINE, basePath: `/${perms}/base` });
    }
    await zk.create('/cdr/base/other', '', { acl: OPEN });
    await fails(zk.create('/c/base/other', '', { acl: OPEN }), 'NoAuth');
  },

  async 'warns once if a private service gets an open base path'({ zk, open }) {
    const warnings: string[] = [];
    const onWarning = ({ message }: Error) => message.includes('"/warn') && warnings.push(message);
    process.on('warning', onWarning);
    try {
      const ann = await open({ login });
      const register = (basePath: string, options: RegisterOptions) =>
        ann.register('own', INSTANCE, { ...options, basePath });
      await zk.create('/warn-existing');
      await ann.create('/warn-inherited', '', { acl: MINE });
      await register('/warn-existing', { acl: MINE });
      await register('/warn-no-acl', {});
      await register('/warn-public', { acl: OPEN });
      await register('/warn-inherited/base', { acl: MINE });
      await register('/warn-chosen', { acl: MINE, basePathAcl: OPEN });
      for (const path of ['/warn-1', '/warn-1', '/warn-2']) await register(path, { acl: MINE });
      assert.deepEqual(await zk.children('/warn-1'), ['own']);
      assert.equal(warnings.length, 1, warnings.join());
      assert.match(warnings.join(), /"\/warn-1" .*basePathAcl/);
    } finally {
      process.off('warning', onWarning);
    }
  },

  async 'gives basePathAcl to a missing base path, and to nothing else'({ zk, open }) {
    const ann = await open({ login });
    await ann.register('own', INSTANCE, { acl: MINE, basePathAcl: MINE });
    await ann.register('own', INSTANCE, { acl: MINE, basePath: '/base', basePathAcl: MINE });
    await ann.register('own', INSTANCE, { acl: MINE, basePath: '/app/base', basePathAcl: OPEN });
    for (const path of ['/services', '/services/own', '/base', '/app', '/app/base/own']) {
      await fails(zk.children(path), 'NoAuth');
    }
    assert.deepEqual(await zk.children('/app/base'), ['own']);
    const basePathAcl = [{ scheme: 'auth', id: '', perms: 'all' }];
    await fails(ann.register('own', INSTANCE, { basePathAcl }), 'BadArguments', {
      detail: /^basePathAcl\[0\]\.perms/,
    });
  },

  async 'names the private ancestor that keeps a client out, and the remedy'({ open }) {
    const ann = await open({ login });
    await ann.lock('/locks/ann', { acl: MINE }, () => undefined);
    const bob = await open({ login: { user: 'bob', password: 'x' } });
    const inChroot = await open({}, '/locks/chroot');
    const calls = [
      ...RECIPES.flatMap(([name, start]) => [
        () => start(bob, `/locks${name}`),
        () => start(bob, `/locks${name}-private`, { acl: MINE }),
      ]),
      () => bob.lock('/locks/bob', { acl: MINE }),
      () => bob.node('/locks/value').set('', { acl: MINE }),
      () => inChroot.lock('/l'),
    ];
    for (const call of calls) await fails(call, 'NoAuth', { detail: /of "[^"]*\/locks" .*setAcl/ });
    await ann.setAcl('/locks', OPEN);
    for (const call of calls) await call();
  },

  async "gives a value's ACL to its ancestors only if it allows children"({ zk, open }) {
    const ann = await open({ login });
    await ann.node('/private/a').set('', { acl: MINE });
    await ann.node('/shared/a').set('', { acl: [{ scheme: 'auth', id: '', perms: 'rw' }] });
    await zk.create('/shared/b');
    for (const path of ['/private', '/shared/a']) await fails(zk.get(path), 'NoAuth');
  },
};

function awaitDeletion(zk: Client, path: string): Promise<void> {
  return eventually(`${path} to go`, async () => (await zk.stat(path)) === null);
}
