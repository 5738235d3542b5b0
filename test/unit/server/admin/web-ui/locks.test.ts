/** The limits and ACLs of the lock view. shared-recipes.interop.ts covers the real recipes. */
import assert from 'node:assert/strict';
import { test } from 'node:test';
import { OpCode } from '../../../../../node/core/request/op-code.ts';
import { CreateMode } from '../../../../../node/core/request/requests.ts';
import { OPEN_ACL_UNSAFE } from '../../../../../node/core/tree/acl/acl.ts';
import { DataTree } from '../../../../../node/core/tree/data-tree.ts';
import { AccessChecker } from '../../../../../node/server/admin/web-ui/queries/access-checker.ts';
import { findCandidates } from '../../../../../node/server/admin/web-ui/queries/lock-finder.ts';
import { LockQuery } from '../../../../../node/server/admin/web-ui/queries/locks.ts';
import type { Scan } from '../../../../../node/server/admin/web-ui/queries/scan.ts';
import { listEphemeralPaths } from '../../../../../node/server/admin/web-ui/queries/sessions.ts';
import { ONLY_ANA } from '../../../../helpers/admin/web-ui.ts';
import {
  bytes,
  create,
  header,
  SESSION,
  setAcl,
  setData,
  TreeDriver,
} from '../../../../helpers/tree/tree-driver.ts';

const ANONYMOUS = new AccessChecker([{ scheme: 'ip', id: '127.0.0.2' }], false);
const ANA = new AccessChecker(
  ONLY_ANA.map(({ id }) => id),
  false,
);
const UUID = '0123456789abcdef'.repeat(2);

function setUp(...directories: string[]) {
  const driver = new TreeDriver(new DataTree(), true);
  const { tree } = driver;
  for (const path of directories) driver.write(create(path));
  const contend = (prefix: string, sequence: number, id = '', acl = OPEN_ACL_UNSAFE): void => {
    const path = `${prefix}${String(sequence).padStart(10, '0')}`;
    const request = { ...create(path, CreateMode.ephemeral, acl), data: bytes(id) };
    assert.equal(driver.write(request).err, 0);
  };
  const find = () => findCandidates(tree, [[SESSION, null]]);
  const list = (access = ANONYMOUS, text = '') => {
    const reader = new LockQuery({ tree, access, contendersMax: 3, addressOf: () => undefined });
    return finish(reader.list(finish(find()), text));
  };
  return { driver, tree, contend, find, list };
}

function finish<T>(scan: Scan<T>): T {
  for (;;) {
    const step = scan.next();
    if (step.done === true) return step.value;
  }
}

test('a long queue is ordered by sequence number, whatever the order of storage', () => {
  const { contend, list } = setUp('/lock');
  for (let i = 1; i <= 300; i += 1) contend(`/lock/${i % 7}-lock-`, (i * 7) % 300, `c${i}`);
  const [lock] = list().locks;
  assert.equal(lock?.count, 300);
  assert.deepEqual(
    lock?.contenders.map(({ identifier, isHolder }) => `${identifier} ${isHolder}`),
    ['c300 true', 'c43 false', 'c86 false'],
  );
});

test('ACLs hide a lock below an unreadable znode, and the owner of an unreadable contender', () => {
  const { driver, tree, contend, list } = setUp('/open', '/shut', '/shut/deep', '/closed');
  contend('/open/lock-', 0, 'secret', ONLY_ANA);
  contend('/shut/deep/lock-', 0);
  contend('/closed/lock-', 0);
  for (const path of ['/shut', '/closed']) driver.write(setAcl(path, ONLY_ANA));
  const contenders = [{ path: '/open/lock-0000000000', isHolder: true }];
  assert.deepEqual(list(), {
    locks: [{ path: '/open', kind: 'lock', layout: 'curator', count: 1, contenders }],
    hasMore: false,
  });
  assert.deepEqual(finish(listEphemeralPaths(tree, ANONYMOUS, SESSION)), []);
  assert.equal(list(ANA).locks.length, 3);
  assert.equal(finish(listEphemeralPaths(tree, ANA, SESSION)).length, 3);
});

test('ephemerals that only resemble contenders are no lock, and mixed layouts are flagged', () => {
  const { driver, contend, list } = setUp('/members', '/jobs', '/mixed');
  driver.write(setData('/members', '3'));
  driver.write(create(`/members/${UUID}`, CreateMode.ephemeral));
  for (const prefix of ['/jobs/job-', '/jobs/lease-', '/mixed/lock-']) contend(prefix, 0);
  contend(`/mixed/${UUID}__lock__`, 1);
  assert.deepEqual(
    list().locks.map(({ path, layout }) => `${path} ${layout}`),
    ['/mixed mixed'],
  );
});

test('persistent znodes are no contenders, whatever their names', () => {
  const { contend, list } = setUp('/lock', '/lock/block-0000000000', '/lock/lock-0000000002');
  contend('/lock/lock-', 1, 'holder');
  const [lock] = list().locks;
  assert.deepEqual([lock?.count, lock?.contenders.map((it) => it.identifier)], [1, ['holder']]);
});

test('the list is bounded, and the filter finds the rest', () => {
  const paths = Array.from({ length: 201 }, (_, i) => `/Lock${1000 + i}`);
  const { contend, list } = setUp(...paths);
  for (const path of paths) contend(`${path}/lock-`, 0);
  assert.deepEqual([list().locks.length, list().hasMore], [200, true]);
  assert.deepEqual(
    list(ANONYMOUS, 'lOCK1200').locks.map(({ path }) => path),
    ['/Lock1200'],
  );
});

test('a session that closes during the search leaves no stale rows in it', () => {
  const { tree, contend, find } = setUp('/a', '/other');
  for (let i = 0; i < 5; i += 1) contend('/a/lock-', i);
  const scan = find();
  scan.next();
  // As for a session with too many ephemerals to list in the transaction.
  tree.apply(header(tree.lastZxid + 1), { type: OpCode.closeSession, paths: null });
  const driver = new TreeDriver(tree, true);
  for (let i = 0; i < 5; i += 1) driver.write(create(`/other/lock-000000000${i}`));
  assert.deepEqual(finish(scan).paths, ['/a']);
});
