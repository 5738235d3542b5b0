import assert from 'node:assert/strict';
import { test } from 'node:test';
import { Prng } from '../../../../../node/core/prng.ts';
import { CreateMode, type WriteRequest } from '../../../../../node/core/request/requests.ts';
import { OPEN_ACL_UNSAFE } from '../../../../../node/core/tree/acl/acl.ts';
import { DataTree } from '../../../../../node/core/tree/data-tree.ts';
import { isInSubtree, parentOf } from '../../../../../node/core/tree/path.ts';
import { ChangeLog } from '../../../../../node/server/admin/web-ui/history/change-log.ts';
import { Replica } from '../../../../../node/storage/replica/replica.ts';
import { ONLY_ANA } from '../../../../helpers/admin/web-ui.ts';
import {
  create,
  remove,
  setAcl,
  setData,
  TreeDriver,
} from '../../../../helpers/tree/tree-driver.ts';

function setUp(log: ChangeLog) {
  const replica = new Replica(new DataTree(), null);
  replica.recorders.push(log);
  const driver = new TreeDriver(replica.tree, true);
  const write = (...requests: WriteRequest[]): boolean =>
    requests.every((it) => driver.write(it).err === 0);
  return { replica, write };
}

function heldIn(log: ChangeLog, root: string): string[] {
  const held = [...log.newestFirst()].filter(({ path }) => isInSubtree(path, root));
  return held.map(({ kind, path }) => `${kind} ${path}`);
}

const LOADS: Readonly<Record<string, (i: number) => WriteRequest[]>> = {
  'a sensor': () => [setData('/busy', 'x')],
  'a sensor with large values': () => [setData('/busy', 'x'.repeat(9000))],
  'twenty sensors': (i) => [i < 20 ? create(`/busy/${i}`) : setData(`/busy/${i % 20}`, 'x')],
  'a changing ACL': (i) => [setAcl('/busy', i % 2 === 0 ? ONLY_ANA : OPEN_ACL_UNSAFE)],
  'a lock': (i) => [create(`/busy/${i}`, CreateMode.ephemeral), remove(`/busy/${i}`)],
  'a queue that fills and drains': (i) => [
    i < 500 ? create(`/busy/${i}`) : remove(`/busy/${i - 500}`),
  ],
  'a queue of jobs with a state': (i) => [
    create(`/busy/${i}`),
    setData(`/busy/${i}`, 'done'),
    remove(`/busy/${i}`),
  ],
  'a lock for each order': (i) => [
    create(`/busy/${i}`),
    create(`/busy/${i}/lock`, CreateMode.ephemeral),
    remove(`/busy/${i}/lock`),
  ],
};

for (const [name, load] of Object.entries(LOADS)) {
  test(`a setting's changes outlast ${name}`, () => {
    const log = new ChangeLog(200, 200_000);
    const { write } = setUp(log);
    write(create('/busy'), create('/config'), create('/config/a'), create('/config/b'));
    write(setData('/config/a', '1'), setData('/config/a', '2'), remove('/config/b'));
    const held = heldIn(log, '/config');
    assert.equal(log.droppedUntilMs, null);
    for (let i = 0; i < 1000; i += 1) assert.ok(write(...load(i)));
    assert.deepEqual(heldIn(log, '/config'), held);
    assert.notEqual(log.droppedUntilMs, null);
  });
}

test('a setting outlasts more sensors than the history has entries', () => {
  const log = new ChangeLog(200, 200_000);
  const { write } = setUp(log);
  const sensors = Array.from({ length: 300 }, (_, i) => `/${i}`);
  const round = sensors.map((path) => setData(path, 'x'));
  write(create('/a'), ...sensors.map((path) => create(path)), ...round, ...round, ...round);
  write(setData('/a', '1'), ...round, ...round, ...round);
  assert.deepEqual(heldIn(log, '/a'), ['data /a']);
});

test('ancient quiet changes give way to a recursive delete', () => {
  const log = new ChangeLog(200, 200_000);
  const { write } = setUp(log);
  const children = Array.from({ length: 20 }, (_, i) => `/dir/${i}`);
  const quiet = Array.from({ length: 350 }, (_, i) => `/${i}`);
  write(...['/dir', ...children, ...quiet].map((path) => create(path)));
  write(...quiet.slice(0, 200).map((path) => setData(path, 'x')));
  write(...[...children, '/dir'].map((path) => remove(path)));
  write(...quiet.slice(200).map((path) => setData(path, 'x')));
  assert.equal(heldIn(log, '/dir').length, 21);
});

test('the history stays within its limits, and drops nothing that an older change needs', () => {
  const paths = ['/a', '/a/b', '/a/b/c', '/a/d', '/e', '/e/f'];
  const log = new ChangeLog(40, 3000);
  const { replica, write } = setUp(log);
  const random = new Prng(5);
  const all: { kind: string; path: string; timeMs: number; old: string; isOpen: boolean }[] = [];
  replica.recorders.push({
    clear: () => undefined,
    record: (kind, { path, dataView, acl }, { timeMs }) => {
      const old = String(Buffer.from(dataView ?? []));
      all.push({ kind, path, timeMs, old, isOpen: acl === OPEN_ACL_UNSAFE });
    },
  });
  while (all.length < 3000) {
    const path = random.pick(paths.slice(0, 1 + random.below(paths.length)));
    const text = `${all.length}`.repeat(random.below(5) === 0 ? random.below(200) : 1);
    const acl = random.pick([ONLY_ANA, OPEN_ACL_UNSAFE]);
    write(random.pick([create(path), remove(path), setData(path, text), setAcl(path, acl)]));
    const held = [...log.newestFirst()];
    const serials = new Set(held.map(({ serial }) => serial));
    assert.ok(held.length <= 40 && held.reduce((sum, it) => sum + it.bytes, 0) <= 3000);
    for (const change of held.filter(({ kind }) => kind === 'data' || kind === 'deleted')) {
      assert.equal(String(log.oldData(change) ?? ''), all[change.serial]?.old);
    }
    const first = Math.max(0, (held.at(-1)?.serial ?? 0) - 5);
    for (const [index, lost] of all.slice(first).entries()) {
      if (serials.has(first + index)) continue;
      assert.ok(lost.timeMs <= (log.droppedUntilMs ?? 0));
      if (lost.kind === 'deleted') {
        assert.ok(lost.timeMs <= log.lostChildDeleteMs(parentOf(lost.path)));
      }
      const isNeededBelow = lost.kind === 'deleted' || (lost.kind === 'acl' && !lost.isOpen);
      const dependent = held.find(
        ({ serial, kind, path }) =>
          serial < first + index &&
          (isNeededBelow ? isInSubtree(path, lost.path) : path === lost.path && kind === lost.kind),
      );
      assert.equal(dependent?.serial, undefined, `change ${first + index} was dropped`);
    }
  }
});

test('small values use only the start of the buffer', () => {
  const log = new ChangeLog(20, 200_000);
  const { write } = setUp(log);
  const valueAt = (i: number): string => String(i).padStart(100);
  write(create('/a'), setData('/a', valueAt(0)));
  for (let i = 1; i < 500; i += 1) {
    write(setData('/a', valueAt(i)));
    const [newest] = log.newestFirst();
    assert.ok(newest !== undefined && newest.dataOffset < 5000, `after ${i} writes`);
    assert.equal(String(log.oldData(newest)), valueAt(i - 1));
  }
});
