/** Scrubbing and the rewrite of damaged files, on the simulated disk. */
import assert from 'node:assert/strict';
import { randomBytes } from 'node:crypto';
import { test } from 'node:test';
import { attempt } from '../../../../node/common/formats/optional-files.ts';
import { Prng } from '../../../../node/core/prng.ts';
import { JournalDamagedError } from '../../../../node/storage/log/errors.ts';
import { readEndMark } from '../../../../node/storage/log/journal/end-mark.ts';
import { ScrubbedStore } from '../../../helpers/storage/scrubbed-store.ts';
import { simError } from '../../../helpers/storage/sim-file.ts';

const MEMBERS = { committed: 'server.1=a:1:2:participant\nversion=2', pending: null };
const BLOCK = 4096;
const DAY_MS = 86_400_000;

/** Two snapshots, the newer at the last zxid; two sealed segments, an open and a prepared one. */
function setUp(options: ConstructorParameters<typeof ScrubbedStore>[0] = {}): ScrubbedStore {
  const server = new ScrubbedStore(options);
  server.append({ type: 'epoch', epoch: 4, base: 0 });
  server.append({ type: 'promise', epoch: 5 });
  server.append({ type: 'vote', hasVote: true });
  server.append({ type: 'members', members: MEMBERS });
  server.write(35);
  server.snapshot();
  server.write(72);
  server.snapshot();
  assert.deepEqual([server.files('.seg').length, server.files('.snap').length], [4, 2]);
  return server;
}

/** Cuts the power, and checks that the restart finds everything that was acknowledged. */
function restart(server: ScrubbedStore, seed = 1): ScrubbedStore {
  server.disk.powerCut(new Prng(seed));
  const restarted = new ScrubbedStore({}, server.disk);
  const { history, members, tree } = restarted.opened;
  const { acceptedEpoch, currentEpoch, hasVote, ancestry } = history;
  assert.deepEqual([acceptedEpoch, currentEpoch, hasVote, members], [5, 4, true, MEMBERS]);
  assert.deepEqual(ancestry, [{ epoch: 4, base: 0 }]);
  for (let zxid = 1; zxid <= server.acknowledged; zxid += 1) {
    assert.ok(tree.get(`/n${zxid}`) || history.entries.some((it) => it.zxid === zxid), `${zxid}`);
  }
  return restarted;
}

function failReads(
  { disk }: ScrubbedStore,
  code: string,
  fails: (file: string, offset: number) => boolean,
): void {
  const read = disk.readDirectSync.bind(disk);
  disk.readDirectSync = (file, offset, length) => {
    if (fails(file, offset)) throw simError(code, file);
    return read(file, offset, length);
  };
}

function shorten({ disk }: ScrubbedStore, file: string): void {
  disk.poke(file, disk.peek(file).slice(0, -1));
}

type Damage = (server: ScrubbedStore) => void;

const FLIPS = {
  'the older snapshot': (it) => it.flip(it.file('.snap', 0), 300),
  'the newer snapshot': (it) => it.flip(it.file('.snap', 1), 300),
  'a sealed segment': (it) => it.flip(it.file('.seg', 1), 3 * BLOCK + 100),
  'the open segment': (it) => it.flip(it.file('.seg', 2), 3 * BLOCK + 100),
  'the prepared segment': (it) => it.flip(it.file('.seg', 3), 20),
} satisfies Record<string, Damage>;

const DAMAGES: Record<string, Damage> = {
  ...FLIPS,
  'every file': (it) => {
    for (const flip of Object.values(FLIPS)) flip(it);
  },
  'the last batch': (it) => it.flip(it.file('.seg', 2), it.store.journal.end.offset - BLOCK),
  'a zeroed block': (it) =>
    it.disk.corrupt(it.file('.seg', 0), 2 * BLOCK, new Uint8Array(BLOCK), true),
  'a missing segment': (it) => it.disk.removeSync(it.file('.seg', 1)),
  'a missing open segment': (it) => it.disk.removeSync(it.file('.seg', 2)),
  'a missing snapshot': (it) => it.disk.removeSync(it.file('.snap', 1)),
  'a shortened snapshot': (it) => shorten(it, it.file('.snap', 1)),
  'a shortened open segment': (it) => shorten(it, it.file('.seg', 2)),
  'a misplaced segment': (it) => it.disk.poke(it.file('.seg', 1), it.disk.peek(it.file('.seg', 0))),
  'a misplaced snapshot': (it) =>
    it.disk.poke(it.file('.snap', 1), it.disk.peek(it.file('.snap', 0))),
  'an unreadable unused block': (it) => {
    const prepared = it.file('.seg', 3);
    failReads(it, 'EIO', (file, offset) => file === prepared && offset > 0);
  },
};

for (const [name, damage] of Object.entries(DAMAGES)) {
  test(`an idle server repairs damage: ${name}`, () => {
    const server = setUp();
    damage(server);
    server.scrub();
    server.scrub();
    assert.deepEqual(server.events, ['damaged', 'repaired']);
    assert.deepEqual(server.scrubber.status, {
      state: 'intact',
      reason: '',
      repairs: 1,
      scrubs: 2,
    });
    const restarted = restart(server);
    restarted.scrub();
    assert.deepEqual(restarted.events, []);
  });
}

test('the report predicts whether a restart succeeds', () => {
  const outcomes = new Set<boolean>();
  const random = Array.from(
    { length: 60 },
    (_, seed): Damage =>
      (it) => {
        const prng = new Prng(seed);
        const files = [...it.files('.seg'), ...it.files('.snap')];
        for (let left = 1 + prng.below(3); left > 0; left -= 1) {
          const file = files[prng.below(files.length)] ?? '';
          const offset = prng.below(it.disk.peek(file).length);
          it.flip(file, offset - (offset % BLOCK) + (offset % 120));
        }
      },
  );
  for (const [index, damage] of [...Object.values(DAMAGES), ...random].entries()) {
    const server = setUp({ isEnabled: false });
    server.write(index % 40);
    server.run(4000);
    if (index >= Object.keys(DAMAGES).length || server.files('.seg').length === 4) damage(server);
    for (const it of ['journal', 'snapshots']) server.disk.syncDirectorySync(`/data/${it}`);
    server.scrub();
    const isPredicted = server.scrubber.status.onRestart === undefined;
    const restarts = attempt(() => restart(server)) !== undefined;
    assert.equal(isPredicted, restarts, `case ${index}`);
    if (server.events.length > 0) outcomes.add(restarts);
  }
  assert.equal(outcomes.size, 2);
});

test('a damaged end mark is written again, which is no repair', () => {
  const server = setUp({ isEnabled: false });
  server.run(4000);
  server.flip(server.file('0000.start', 0), 20);
  server.scrub();
  server.scrubber.stop();
  server.run(4000);
  server.disk.powerCut(new Prng(1));
  assert.notEqual(readEndMark(server.disk, '/data/snapshots'), 'torn');
  assert.deepEqual(server.events, []);
});

for (const [name, flip] of Object.entries(FLIPS)) {
  test(`a power cut at any step of a rewrite loses nothing: ${name}`, () => {
    for (const isBusy of [false, true]) {
      for (let step = 1, hasCrashed = true; hasCrashed; step += 1) {
        const server = setUp();
        const { disk, scrubber, clock } = server;
        flip(server);
        scrubber.start();
        disk.failAt(disk.operations + step, { type: 'crash' });
        server.runUntil(() => {
          if (isBusy && server.events.length > 0 && clock.nowMs() % 20 === 0) {
            server.commit();
            server.propose();
          }
          return disk.hasCrashed || scrubber.status.repairs > 0;
        });
        ({ hasCrashed } = disk);
        try {
          restart(server, step);
        } catch (error) {
          // Only the original damage may prevent a start.
          if (!(error instanceof JournalDamagedError && hasCrashed && name.endsWith('segment')))
            throw error;
          disk.undoCorruption();
          restart(server, step);
        }
      }
    }
  });
}

test('a failed write at any step of a rewrite halts the server', () => {
  for (let step = 1; ; step += 1) {
    const server = setUp();
    const operation = server.disk.operations + step;
    FLIPS['the newer snapshot'](server);
    server.disk.failAt(operation, { type: 'error', code: 'EIO' });
    server.scrub();
    if (server.disk.operations < operation) return assert.ok(step > 10);
    assert.equal(server.failures.length, 1, `step ${step}`);
    restart(server, step);
  }
});

for (const outcome of ['commit', 'truncate'] as const) {
  test(`a segment with an uncommitted proposal is kept until a later commit: ${outcome}`, () => {
    const server = setUp();
    const open = server.file('.seg', 2);
    server.propose();
    FLIPS['the open segment'](server);
    server.scrub();
    assert.equal(server.scrubber.status.state, 'repairing');
    assert.ok(server.files('.seg').includes(open));
    server[outcome]();
    server.run(500);
    if (outcome === 'truncate') server.write(1);
    server.runUntil(() => server.scrubber.status.repairs === 1);
    assert.deepEqual(server.files('.damaged'), [`${open}.damaged`]);
    restart(server);
  });
}

test('a rewrite waits for free space and for a leader', () => {
  const server = setUp();
  const { disk, scrubber } = server;
  FLIPS['a sealed segment'](server);
  disk.isFull = true;
  server.scrub();
  assert.match(scrubber.status.reason, /too little free space/);
  disk.isFull = false;
  server.isServing = false;
  server.run(1000);
  assert.equal(scrubber.status.state, 'repairing');
  server.isServing = true;
  server.run(1000);
  assert.deepEqual([server.events, server.failures], [['damaged', 'repaired'], []]);
});

test('nothing is retired if the device damages the new snapshot', () => {
  const server = setUp();
  server.write(1);
  FLIPS['the newer snapshot'](server);
  server.disk.onRenamed = (_from, to) => to.endsWith('.snap') && server.flip(to, 300);
  server.scrub();
  assert.match(server.scrubber.status.reason, /a repair has failed; replace the disk/);
  restart(server);
});

test('the first commit after a rewrite restores the snapshot to fall back on', () => {
  const server = setUp();
  FLIPS['the older snapshot'](server);
  server.scrub();
  server.write(1);
  server.run(100);
  FLIPS['the newer snapshot'](server);
  restart(server);
});

test('a server that started from its older snapshot repairs the newer one at once', () => {
  const server = setUp();
  FLIPS['the newer snapshot'](server);
  server.disk.powerCut(new Prng(1));
  const restarted = new ScrubbedStore({ scrubIntervalMs: DAY_MS }, server.disk);
  restarted.scrub();
  assert.deepEqual(restarted.events, ['damaged', 'repaired']);
});

test('only the last damaged files are kept, and the fourth repair is refused', () => {
  let server = setUp();
  for (let round = 1; round <= 4; round += 1) {
    server = restart(server);
    server.flip(server.file('.seg', 0), 20);
    server.scrub();
    assert.equal(server.scrubber.status.repairs, round < 4 ? 1 : 0);
    assert.equal(server.files('.damaged').length, 1);
  }
  assert.match(server.scrubber.status.reason, /3 repairs already/);
});

test('a directory that has vanished is not repaired', () => {
  const server = setUp();
  for (const file of server.files('')) server.disk.removeSync(file);
  server.scrub();
  assert.match(server.scrubber.status.reason, /check that its disk is mounted/);
  assert.deepEqual(server.files(''), []);
});

test('without picket.repair, damage is reported once, until its file is purged', () => {
  const server = setUp({ isEnabled: false });
  const spare = server.file('.seg', 1).replace('.seg', '.spare');
  const { operations } = server.disk;
  FLIPS['a sealed segment'](server);
  server.scrub();
  server.scrub();
  assert.deepEqual([server.events, server.disk.operations], [['damaged'], operations]);
  assert.match(server.scrubber.status.reason, /^the journal is damaged, and picket.repair is off/);
  server.write(1);
  server.snapshot();
  assert.equal(server.scrubber.status.state, 'intact');
  assert.deepEqual([server.files(spare), server.files('.damaged')], [[], []]);
});

test('one failed read, a permission error and unused bytes are not damage', () => {
  const server = setUp();
  // The end mark and the seal.
  server.run(4000);
  const { operations } = server.disk;
  server.flip(server.file('.seg', 2), server.store.journal.end.offset + 1);
  server.flip(server.file('.seg', 0), 3 * BLOCK - 1);
  const seen = new Set<string>();
  failReads(server, 'EIO', (file) => seen.size < seen.add(file).size);
  server.scrub();
  failReads(server, 'EACCES', () => true);
  server.run(3000);
  assert.deepEqual([server.events, server.disk.operations, seen.size], [[], operations, 7]);
  assert.equal(server.scrubber.status.scrubs, 1);
});

for (const isPacked of [false, true]) {
  test(`purges, truncations and leader snapshots raise no alarm, packing ${isPacked}`, () => {
    const server = new ScrubbedStore({ isPacked, scrubIntervalMs: 1, segmentBytes: 65_536 });
    const { store, tree, scrubber } = server;
    const prng = new Prng(3);
    let isSynchronizing = false;
    server.propose(randomBytes(200_000));
    server.commit();
    scrubber.start();
    while (scrubber.status.scrubs < 150) {
      server.run(prng.below(8));
      if (isSynchronizing) continue;
      server.propose(Buffer.alloc(prng.below(prng.oneIn(40) ? 90_000 : 500)));
      if (prng.oneIn(10)) server.truncate();
      if (prng.oneIn(20)) store.requestSnapshot();
      if (prng.oneIn(2)) server.commit();
      if (!prng.oneIn(100)) continue;
      isSynchronizing = true;
      server.pending.length = 0;
      store.writeTree(tree, () => {
        server.append({ type: 'snapshot', zxid: tree.lastZxid, isReset: true });
        isSynchronizing = false;
      });
    }
    assert.deepEqual([server.events, server.errors, server.failures], [[], [], []]);
    assert.ok(store.journal.end.seq > store.journal.segmentCount + 20, 'segments were purged');
  });
}

test('a segment is not missing while its purge waits for the directory flush', () => {
  const server = setUp();
  server.disk.onRenamed = (_from, to) => {
    if (to.endsWith('.spare')) server.disk.syncDirectory = () => {};
  };
  const oldest = server.file('.seg', 0);
  server.write(1);
  server.snapshot();
  server.scrub();
  assert.deepEqual([server.files(oldest), server.events], [[], []]);
});

test('a snapshot that is replaced during both reads is not damaged', () => {
  const server = new ScrubbedStore({ scrubIntervalMs: DAY_MS });
  server.propose(randomBytes(200_000));
  server.snapshot();
  server.scrubber.start();
  server.clock.time.runFor(1_200_000);
  for (let i = 0; i < 20; i += 1) {
    // The journal position in the header changes the checksum of every frame.
    server.propose();
    server.store.writeTree(server.tree, () => {});
    server.run(250);
  }
  server.scrub();
  assert.deepEqual(server.events, []);
});

test('the first pass is early and staggered, and reads yield to a busy journal', () => {
  const minutes = [1, 2, 3].map((sid) => {
    const server = new ScrubbedStore({ sid, scrubIntervalMs: DAY_MS });
    server.scrubber.start();
    server.propose();
    while (server.disk.pending < 2) assert.ok(server.clock.time.runNext(DAY_MS));
    return (server.clock.nowMs() - 5 * 250) / 60_000;
  });
  assert.deepEqual(minutes, [20, 30, 40]);
});

test('a stopped or disabled scrubber does nothing', () => {
  for (const scrubIntervalMs of [0, 1000]) {
    const server = setUp({ scrubIntervalMs });
    server.scrubber.start();
    if (scrubIntervalMs > 0) {
      server.runUntil(() => server.disk.pending > 0);
      server.scrubber.stop();
    }
    server.run(2000);
    assert.equal(server.scrubber.status.scrubs, 0);
  }
});
