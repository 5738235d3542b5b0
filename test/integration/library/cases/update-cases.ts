/** Writes of a typed znode that depend on what they have read. */
import assert from 'node:assert/strict';
import { OpCode } from '../../../../node/core/request/op-code.ts';
import { type Acl, type Client, json } from '../../../../node/library/index.ts';
import { type Cases, fails } from './library-bench.ts';

const entry = (scheme: string, id: string, perms = 'cdrwa') => ({ scheme, id, perms });
const ME = entry('auth', '');
const BOB = entry('digest', `bob:${Buffer.alloc(20).toString('base64')}`, 'r');
const login = { user: 'ann', password: 'hunter2' };

export const UPDATE_CASES: Cases = {
  async 'writes no value where others than its ACL could read it'({ zk, open }) {
    const ann = await open({ login });
    const cases: [existing: Acl, given: Acl, isWritten: boolean][] = [
      [[entry('world', 'anyone')], [ME], false],
      [[entry('world', 'anyone')], [ME, entry('world', 'anyone', 'w')], false],
      [[ME, BOB], [ME], false],
      [[entry('auth', '', 'rw'), BOB], [ME], false],
      [[entry('ip', '127.0.0.1')], [ME], false],
      [[entry('ip', '127.0.0.0/8')], [entry('ip', '127.0.0.0/24')], false],
      [[entry('ip', '127.0.0.1')], [entry('ip', '127.0.0.0/24')], true],
      [[ME], [ME], true],
      [[ME, BOB], [entry('world', 'anyone')], true],
      [[ME, entry('world', 'anyone', 'c')], [ME, BOB], true],
      [[entry('auth', '', 'rw'), BOB], [BOB, ME], true],
    ];
    for (const [index, [existing, acl, isWritten]] of cases.entries()) {
      const node = ann.node(`/${index}`);
      await node.set('', { acl: existing });
      for (const write of [() => node.set('s', { acl }), () => node.update(() => 's', { acl })]) {
        if (isWritten) await write();
        else await fails(write, 'InvalidACL', { outcome: 'not-done', detail: /setAcl/ });
      }
      const stat = await ann.stat(node.path);
      assert.deepEqual([stat?.version, stat?.aversion], [isWritten ? 2 : 0, 0], node.path);
    }
    await (await open({ login, acl: [ME] })).node('/0').set('public');
    await ann.setAcl('/0', [ME]);
    await ann.node('/0').set('secret', { acl: [ME] });
    await fails(zk.get('/0'), 'NoAuth');
    await fails(ann.node('/none').set('', { acl: [ME], version: 0 }), 'NoNode');
    const writeOnly = [BOB, entry('world', 'anyone', 'w')];
    for (const value of 'ab') await zk.node('/inbox').set(value, { acl: writeOnly });
  },

  async 'keeps the order of calls while a set checks its ACL'({ open }) {
    const ann = await open({ login });
    const set = (value: string) => ann.node('/v').set(value, { acl: [ME] });
    await set('');
    const values = Array.from({ length: 300 }, (_, index) => `${index}`);
    const [, read] = await Promise.all([Promise.all(values.map(set)), ann.get('/v')]);
    assert.equal(read?.text(), '299');
    await Promise.all([set('first'), ann.set('/v', 'last')]);
    assert.equal((await ann.get('/v'))?.text(), 'last');
    await Promise.all([
      ann.setAcl('/v', [{ scheme: 'world', id: 'anyone', perms: 'rwa' }]),
      fails(set('secret'), 'InvalidACL'),
    ]);
    await Promise.all([ann.setAcl('/v', [ME]), set('secret'), ann.delete('/v')]);
    assert.equal(await ann.get('/v'), null);
  },

  async 'sends a set that is checking its ACL before it closes'({ zk, open }) {
    const ann = await open({ login });
    const set = () => ann.node('/v').set('', { acl: [ME] });
    await set();
    const [stat] = await Promise.all([set(), ann.create('/ready'), set(), ann.close()]);
    assert.equal(stat.version, 1);
    assert.deepEqual(await zk.children('/'), ['ready', 'v']);
  },

  async 'sends no write that waited for an ACL check in a later session'({ openLinked }) {
    const [zk, link] = await openLinked();
    await zk.create('/v', 'kept');
    link.silence();
    const writes = [zk.node('/v').set('a', { acl: [entry('ip', '127.0.0.1')] }), zk.set('/v', 'b')];
    const failures = writes.map((it) => fails(it, 'SessionExpired', { outcome: 'not-done' }));
    await link.endSession();
    link.heal();
    await Promise.all(failures);
    assert.equal((await zk.get('/v'))?.text(), 'kept');
  },

  async 'does not carry a computed update into a later session'({ openLinked }) {
    const [zk, link] = await openLinked();
    await zk.create('/v', 'kept');
    const update = zk.node('/v').update(() => {
      link.silence();
      void link.endSession().then(() => link.heal());
      return 'stale';
    });
    await fails(update, 'SessionExpired', { outcome: 'not-done' });
    assert.equal((await zk.get('/v'))?.text(), 'kept');
  },

  async 'repeats the ACL check of a set after a lost reply'({ openLinked }) {
    const [zk, link] = await openLinked();
    await zk.create('/v', 'public');
    void link.once(OpCode.getAcl, 'lose-reply');
    await fails(zk.node('/v').set('secret', { acl: [entry('ip', '127.0.0.1')] }), 'InvalidACL');
    assert.deepEqual([link.count(OpCode.getAcl), link.count(OpCode.setData)], [2, 0]);
  },

  async "applies a member's ACL if the session already has the znode"({ zk, open }) {
    const ann = await open({ login });
    await ann.create('/me', '', { ephemeral: true });
    await ann.join('/', 'me', 'secret', { acl: [ME] });
    await fails(zk.get('/me'), 'NoAuth');
  },

  async 'starts an update again if the znode is recreated'({ zk, open }) {
    await zk.create('/v', 'old');
    const other = await open();
    const { value } = await zk.node('/v').update(async (old) => {
      if (old === 'old') await recreate(other);
      return `${old}!`;
    });
    assert.equal(value, 'new!');
  },

  async 'reports an update that overwrote a znode recreated at the last moment'(bench) {
    const [zk, link] = await bench.openLinked();
    await zk.create('/v', 'old');
    // The same session's transaction takes effect after the last check and before the write.
    link.interfere = ({ type }) => void (type === OpCode.exists && recreate(zk));
    const update = zk.node('/v').update(() => 'mine');
    await fails(update, 'BadVersion', { outcome: 'unknown', detail: /recreated/ });
  },

  async 'needs about one write for each of many updates'({ zk, openLinked }) {
    await zk.create('/n', '0');
    const addMany = async (count: number): Promise<number> => {
      const [client, link] = await openLinked();
      const add = () => client.node('/n', json<number>()).update((old = 0) => old + 1);
      await Promise.all(Array.from({ length: count }, add));
      return link.count(OpCode.setData);
    };
    assert.equal(await addMany(100), 100);
    const counts = await Promise.all(Array.from({ length: 10 }, () => addMany(10)));
    assert.ok(counts.reduce((sum, count) => sum + count) < 300, `${counts} writes`);
    assert.equal((await zk.get('/n'))?.text(), '200');
  },

  async 'lets updates pass one that waits for them, or give up'({ zk }) {
    const node = zk.node('/v');
    const { value } = await node.update(async (old) => {
      if (old !== undefined) return `${old} outer`;
      const aborted = node.update(() => 'never', { signal: AbortSignal.abort() });
      await fails(aborted, 'Aborted', { path: '/v', outcome: 'not-done' });
      return (await node.update(() => 'inner')).value;
    });
    assert.equal(value, 'inner outer');
  },
};

function recreate(zk: Client): Promise<unknown> {
  return zk.transaction().delete('/v').create('/v', 'new').commit();
}
