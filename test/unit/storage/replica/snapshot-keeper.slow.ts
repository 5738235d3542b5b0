/** Which replaced snapshots a store keeps, and when it gives them up. */
import assert from 'node:assert/strict';
import { test } from 'node:test';
import { DataTree } from '../../../../node/core/tree/data-tree.ts';
import type { Zxid } from '../../../../node/core/zxid.ts';
import { keptName, listKept } from '../../../../node/storage/log/snapshots/kept-names.ts';
import { HASH_KEY } from '../../../../node/storage/replica/hash-key.ts';
import { ScrubbedStore } from '../../../helpers/storage/scrubbed-store.ts';
import { SimDisk } from '../../../helpers/storage/sim-disk.ts';

const HISTORY = '/data/snapshots/history';
const ENSEMBLE = { id: '00000000000000aa', isSettled: true, epoch: 0 };
const DAY_MS = 86_400_000;
const SETTINGS = { days: 31, segmentBytes: 32 * 1024 };

function start(disk = new SimDisk(), days = 31): ScrubbedStore {
  const server = new ScrubbedStore({ ...SETTINGS, days }, disk);
  server.keeper.setEnsemble(ENSEMBLE);
  return server;
}

/** Takes a snapshot after each two writes. */
function takeSnapshots(server: ScrubbedStore, count: number): ScrubbedStore {
  for (let i = 0; i < count; i += 1) {
    server.write(2);
    server.snapshot();
  }
  assert.deepEqual(server.failures, []);
  return server;
}

function pass(server: ScrubbedStore, ms: number): void {
  server.clock.time.runFor(ms);
  server.disk.run();
}

function copy({ store, disk }: ScrubbedStore, zxid: Zxid, isAdopted = true): void {
  const tree = new DataTree(HASH_KEY);
  tree.advanceTo(zxid);
  store.writeCopy(
    tree,
    () => {},
    () => {
      const records = isAdopted ? [{ type: 'snapshot', zxid, isReset: true } as const] : [];
      store.append({ records, committed: 0, token: zxid });
    },
  );
  disk.run();
}

function plant(disk: SimDisk, zxid: Zxid, timeMs: number, ensembleId = ENSEMBLE.id): SimDisk {
  disk.makeDirectorySync(HISTORY);
  const file = disk.openSync(`${HISTORY}/${keptName({ zxid, timeMs, ensembleId })}`, 'create');
  file.writeSync([Buffer.alloc(100_000)], 0);
  return disk;
}

const kept = ({ disk }: ScrubbedStore) => listKept(disk.listSync(HISTORY));
const zxidsOf = (server: ScrubbedStore): Zxid[] => kept(server).map(({ zxid }) => zxid);

test('a replaced snapshot is renamed with the time at which it began, and no file is written', () => {
  const server = start();
  server.write(2);
  const timeMs = server.clock.wallMs();
  server.snapshot();
  const bytes = server.disk.peek(server.file('.snap', 0));
  takeSnapshots(server, 2);
  const [file] = kept(server);
  assert.deepEqual(file, { name: file?.name, zxid: 2, timeMs, ensembleId: ENSEMBLE.id });
  assert.deepEqual(server.disk.peek(`${HISTORY}/${file?.name}`), bytes);
  const without = takeSnapshots(start(new SimDisk(), 0), 3);
  assert.deepEqual([without.disk.flushes, kept(without)], [server.disk.flushes, []]);
});

test("a leader's copy keeps own snapshots, but no abandoned or unconfirmed copy", () => {
  const server = takeSnapshots(start(), 2);
  copy(server, 50, false);
  copy(server, 60);
  copy(server, 70);
  assert.deepEqual([zxidsOf(server), server.files('.snap').length], [[2, 4], 1]);
});

test('a damaged snapshot is not kept, whether a scrub or a start has found it', () => {
  const server = new ScrubbedStore({ ...SETTINGS, isEnabled: false });
  server.keeper.setEnsemble(ENSEMBLE);
  takeSnapshots(server, 2).flip(server.file('.snap', 0), 100);
  server.scrub();
  server.scrubber.stop();
  assert.deepEqual(zxidsOf(takeSnapshots(server, 2)), [4]);
  server.disk.poke(server.file('.snap', -1), Buffer.alloc(100));
  server.disk.kill();
  assert.deepEqual(zxidsOf(takeSnapshots(start(server.disk), 2)), [4, 6]);
});

test("a predecessor's snapshots are not kept, and none without a settled id", () => {
  const cases = [
    [{ ...ENSEMBLE, epoch: 1 }, 0, []],
    [{ ...ENSEMBLE, isSettled: false }, 0, []],
    [null, 0, []],
    [ENSEMBLE, 2, [4]],
  ] as const;
  for (const [ensemble, formerZxid, expected] of cases) {
    const server = new ScrubbedStore(SETTINGS);
    server.keeper.setEnsemble(ensemble, formerZxid);
    assert.deepEqual(zxidsOf(takeSnapshots(server, 4)), expected);
  }
  const server = start(plant(new SimDisk(), 900, 0, '00000000000000bb'));
  assert.deepEqual(zxidsOf(takeSnapshots(server, 3)), [2]);
});

test('old snapshots expire on a quiet server, which then has no timer left', () => {
  const server = takeSnapshots(start(new SimDisk(), 1), 4);
  pass(server, 0.9 * DAY_MS);
  assert.deepEqual(zxidsOf(server), [2, 4]);
  pass(server, 0.2 * DAY_MS);
  assert.deepEqual(zxidsOf(server), []);
  pass(server, 0.1 * DAY_MS);
  assert.equal(server.clock.time.runNext(Number.POSITIVE_INFINITY), false);
});

test('with a clock that is years off, they expire one by one', () => {
  const futureMs = 100 * 365 * DAY_MS;
  const server = start(plant(plant(new SimDisk(), 1, futureMs), 2, futureMs));
  const after = (hours: number) => {
    pass(server, (hours * DAY_MS) / 24);
    return zxidsOf(server);
  };
  assert.deepEqual([after(0.5), after(1), after(11), after(1)], [[1, 2], [2], [2], []]);
});

test('0 days deletes what was kept', () => {
  const server = takeSnapshots(start(), 4);
  server.disk.kill();
  assert.deepEqual(zxidsOf(takeSnapshots(start(server.disk, 0), 1)), []);
});

test('they use at most a twentieth of the disk', () => {
  const disk = new SimDisk({ capacityBytes: 5e6 });
  for (const zxid of [1, 2, 3, 4]) plant(disk, zxid, 0);
  const server = start(disk);
  disk.run();
  assert.equal(kept(server).length, 2);
});

test('they give way to another program: when idle, for a segment, and for the fallback', () => {
  const needs: ((server: ScrubbedStore) => void)[] = [
    (server) => pass(server, 11_000),
    (server) => {
      server.store.journal.prepareSegment();
      server.disk.run();
    },
    (server) => assert.equal(server.store.isLowOnSpace, false),
  ];
  for (const need of needs) {
    const disk = new SimDisk({ capacityBytes: 10e6 });
    const server = start([1, 2, 3, 4].reduce((it, zxid) => plant(it, zxid, 0), disk));
    disk.openSync('/filler', 'create').writeSync([Buffer.alloc(disk.freeBytesSync())], 0);
    need(server);
    assert.deepEqual([kept(server), server.failures], [[], []]);
  }
});

test('a failure to keep a snapshot deletes it, and the server goes on', () => {
  const server = takeSnapshots(start(), 3);
  const { disk } = server;
  const rename = disk.rename.bind(disk);
  disk.rename = (from, to, done) => rename(from, to.replace('history', 'missing'), done);
  assert.deepEqual([zxidsOf(takeSnapshots(server, 2)), server.files('.snap').length], [[2], 2]);
});
