import assert from 'node:assert/strict';
import { test } from 'node:test';
import type { Rows } from '../../../../node/admin/web-ui/api-types.ts';
import { ChangeLog } from '../../../../node/admin/web-ui/history/change-log.ts';
import { AccessChecker } from '../../../../node/admin/web-ui/queries/access-checker.ts';
import { listChildrenPage } from '../../../../node/admin/web-ui/queries/children-page.ts';
import { ChangeHistory } from '../../../../node/admin/web-ui/queries/history.ts';
import { runScan, type Scan } from '../../../../node/admin/web-ui/queries/scan.ts';
import { search } from '../../../../node/admin/web-ui/queries/search.ts';
import { Prng } from '../../../../node/core/prng.ts';
import type { WriteRequest } from '../../../../node/core/request/requests.ts';
import { OPEN_ACL_UNSAFE } from '../../../../node/core/tree/acl/acl.ts';
import { DataTree } from '../../../../node/core/tree/data-tree.ts';
import { nameOf } from '../../../../node/core/tree/path.ts';
import { systemTimers } from '../../../../node/net/system-clock.ts';
import { Replica } from '../../../../node/replica/replica.ts';
import { SlicedWork } from '../../../../node/sessions/sliced-work.ts';
import { ONLY_ANA } from '../../../helpers/admin/web-ui.ts';
import { create, remove, setAcl, setData, TreeDriver } from '../../../helpers/tree/tree-driver.ts';

const ANONYMOUS = new AccessChecker([{ scheme: 'ip', id: '127.0.0.2' }], false);

function setUp(changeLog = new ChangeLog()) {
  const replica = new Replica(new DataTree(), null);
  replica.recorders.push(changeLog);
  const driver = new TreeDriver(replica.tree, true);
  const write = (...requests: WriteRequest[]): boolean =>
    requests.every((it) => driver.write(it).err === 0);
  return { replica, tree: replica.tree, memory: changeLog, write };
}

function collectPaths(scan: Scan<Rows>): string[] {
  for (;;) {
    const step = scan.next();
    if (step.done === true) return step.value.rows.map(({ path }) => path);
  }
}

function randomWord(random: Prng, letters: string, lengthMax: number): string {
  return Array.from(
    { length: 1 + random.below(lengthMax) },
    () => letters[random.below(letters.length)],
  ).join('');
}

test('paging through children returns each name once, in order', () => {
  const { tree, write } = setUp();
  const random = new Prng(1);
  const paths = [
    ...new Set(Array.from({ length: 900 }, () => `/p/${randomWord(random, 'abAü台', 6)}`)),
  ];
  write(create('/p'), ...paths.map((path) => create(path)));
  const listed: string[] = [];
  for (let page = 0; page <= paths.length / 7; page += 1) {
    listed.push(
      ...collectPaths(listChildrenPage(tree, ANONYMOUS, '/p', nameOf(listed.at(-1) ?? ''), 7)),
    );
  }
  assert.deepEqual(listed, paths.sort());
});

test('a search matches like a case-insensitive includes() on names and data', () => {
  const { tree, write } = setUp();
  const random = new Prng(2);
  const letters = 'aaaabbABüÜ台';
  const data = new Map(
    Array.from({ length: 200 }, () => [
      `/${randomWord(random, letters, 8)}`,
      randomWord(random, letters, 20),
    ]),
  );
  for (const [path, text] of data) write(create(path), setData(path, text));
  write(setAcl('/zookeeper', ONLY_ANA));
  for (let round = 0; round < 200; round += 1) {
    const text = randomWord(random, letters, 6);
    const expected = [...data].filter((it) =>
      it.join(' ').toLowerCase().includes(text.toLowerCase()),
    );
    assert.deepEqual(
      collectPaths(search(tree, ANONYMOUS, '/', text, 999)),
      expected.map(([path]) => path).sort(),
      text,
    );
  }
});

test('a search finds only what the caller could list and read from its root', () => {
  const { tree, write } = setUp();
  write(create('/shut', 0, ONLY_ANA), setData('/shut', 'key'), create('/key', 0, ONLY_ANA));
  write(create('/shut/open'), create('/shut/open/key'));
  assert.deepEqual(search(tree, ANONYMOUS, '/', 'key', 9).next().value, {
    rows: [{ path: '/key', stat: null }],
    hasMore: false,
  });
  assert.deepEqual(collectPaths(search(tree, ANONYMOUS, '/shut/open', 'key', 9)), [
    '/shut/open/key',
  ]);
});

test('a running search respects a new ACL, and aborts if its caller disconnects', async () => {
  const { tree, write } = setUp();
  write(create('/p'), ...Array.from({ length: 5000 }, (_, i) => create(`/p/${i}`)));
  const scan = search(tree, ANONYMOUS, '/', 'key', 9);
  assert.equal(scan.next().done, false);
  write(setAcl('/p', ONLY_ANA), create('/p/key'));
  assert.deepEqual(collectPaths(scan), []);

  const slices = new SlicedWork(systemTimers, 100);
  let slicesRun = 0;
  const check = (): void => assert.ok(slicesRun++ === 0, 'gone');
  await assert.rejects(
    runScan(slices, search(tree, ANONYMOUS, '/', 'key', 9), 5000, check),
    /gone/,
  );
  assert.equal(slices.length, 0);
});

test('history shows a change iff its path has been readable since just before it', () => {
  const paths = ['/a', '/a/b', '/a/b/c', '/a/d', '/ab'];
  const { tree, memory: changeLog, write } = setUp(new ChangeLog(30));
  const random = new Prng(3);
  const isBelow = (path: string, root: string): boolean =>
    root === '/' || `${path}/`.startsWith(`${root}/`);
  const restrictedNow = (): string[] =>
    paths.filter((path) => tree.get(path)?.acl[0]?.id.scheme === 'digest');
  /** Each change, with the znodes that were restricted at any time since. */
  const model: { path: string; serial: number; restricted: Set<string> }[] = [];
  let visibleCount = 0;
  while (model.length < 1000) {
    const path = random.pick(paths);
    const acl = random.below(5) === 0 ? ONLY_ANA : OPEN_ACL_UNSAFE;
    const restricted = new Set(restrictedNow());
    if (
      !write(
        random.pick([create(path, 0, acl), remove(path), setData(path, 'x'), setAcl(path, acl)]),
      )
    )
      continue;
    model.unshift({ path, serial: model.length, restricted });
    const retained = model.slice(0, 30);
    for (const each of restrictedNow()) for (const change of retained) change.restricted.add(each);
    const history = new ChangeHistory(tree, changeLog);
    for (const root of ['/', '/a', '/a/b']) {
      const expected = retained.filter(
        (it) =>
          isBelow(it.path, root) &&
          ![...it.restricted].some((each) => isBelow(it.path, each) && isBelow(each, root)),
      );
      assert.deepEqual(
        Array.from(history.filterVisible(ANONYMOUS, root), (it) => it.serial),
        expected.map((it) => it.serial),
      );
      visibleCount += expected.length;
    }
  }
  assert.ok(visibleCount > 1000);
});

test('old data is returned intact while the history stays within its byte limit', () => {
  const { replica, memory: changeLog, write } = setUp(new ChangeLog(100, 500));
  const random = new Prng(4);
  const texts = ['first'];
  write(create('/a'), setData('/a', 'first'));
  changeLog.clear();
  for (let round = 0; round < 300; round += 1) {
    const text = randomWord(random, 'abcdef', 150);
    write(setData('/a', text));
    const retained = Array.from(changeLog.newestFirst(), (change) =>
      String(changeLog.oldData(change)),
    );
    assert.deepEqual(retained, texts.slice(0, Math.max(3, retained.length)));
    texts.unshift(text);
  }
  write(setData('/a', 'x'.repeat(600)), setData('/a', ''));
  assert.deepEqual([...changeLog.newestFirst()], [], 'a change that is too large leaves no gap');
  write(setData('/a', 'y'));
  replica.replace(new DataTree());
  assert.deepEqual([...changeLog.newestFirst()], [], 'a snapshot from the leader leaves no gap');
});
