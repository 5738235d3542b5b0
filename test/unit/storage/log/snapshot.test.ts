/** Snapshot files round-trip, and an incomplete or damaged file is never accepted. */

import assert from 'node:assert/strict';
import { readFileSync } from 'node:fs';
import path from 'node:path';
import { test } from 'node:test';
import { SessionId } from '../../../../node/core/session-id.ts';
import { errorCode } from '../../../../node/core/system-error.ts';
import type { AclList } from '../../../../node/core/tree/acl/acl.ts';
import { TreeImage } from '../../../../node/core/tree/tree-image.ts';
import { makeZxid } from '../../../../node/core/zxid.ts';
import type { Done } from '../../../../node/storage/log/disk.ts';
import { SnapshotDamagedError } from '../../../../node/storage/log/errors.ts';
import type {
  SnapshotNode,
  SnapshotSource,
} from '../../../../node/storage/log/snapshots/snapshot-format.ts';
import {
  loadSnapshot,
  verifySnapshot,
} from '../../../../node/storage/log/snapshots/snapshot-reader.ts';
import {
  type SnapshotReport,
  writeSnapshot,
} from '../../../../node/storage/log/snapshots/snapshot-writer.ts';
import {
  createSnapshotSource,
  node,
  SID,
  SNAPSHOTS,
  snapshotPath,
} from '../../../helpers/storage/log-journal.ts';
import { SimDisk } from '../../../helpers/storage/sim-disk.ts';

const ZXID = makeZxid(70_000, 12);

function newDisk(capacityBytes?: number): SimDisk {
  const disk = new SimDisk(capacityBytes === undefined ? {} : { capacityBytes });
  disk.makeDirectorySync(SNAPSHOTS);
  return disk;
}

function write(disk: SimDisk, source: SnapshotSource): SnapshotReport | Error | null {
  let result: SnapshotReport | Error | null = null;
  writeSnapshot(disk, SNAPSHOTS, SID, source, (error, report) => {
    result = error ?? report;
  });
  disk.run();
  return result;
}

function load(disk: SimDisk, zxid = ZXID): { nodes: SnapshotNode[]; sessions: string[] } {
  const nodes: SnapshotNode[] = [];
  const sessions: string[] = [];
  const loaded = loadSnapshot(disk, SNAPSHOTS, zxid, {
    addSession: (id, timeoutMs) => sessions.push(`${id} ${timeoutMs}`),
    addNode: (added) => nodes.push(added),
  });
  assert.deepEqual(loaded, verifySnapshot(disk, SNAPSHOTS, zxid));
  return { nodes, sessions };
}

const EDGE_CASE_ACL: AclList = [
  { perms: 31, id: { scheme: 'digest', id: 'ann:x' } },
  { perms: 1, id: { scheme: 'world', id: 'anyone' } },
];

const EDGE_CASE_NODES: SnapshotNode[] = [
  node('/', 0, { data: null, ctime: 0, mtime: 0 }),
  node('/empty', ZXID, { data: Buffer.alloc(0) }),
  node('/ünïcode \u{1f600}', 1, { acl: EDGE_CASE_ACL, version: -1, cversion: 2 ** 31 - 1 }),
  node('/same-acl', 2, { acl: EDGE_CASE_ACL.map((acl) => ({ ...acl })), aversion: -(2 ** 31) }),
  node('/ephemeral', ZXID, { ephemeralOwner: new SessionId(-1, -(2 ** 31)) }),
  node('/no-acl', ZXID, { acl: [] }),
];

function toComparable(nodes: readonly SnapshotNode[]): unknown {
  return nodes.map((each) => ({
    ...each,
    data: each.data === null ? null : Buffer.from(each.data).toString('hex'),
    ephemeralOwner: each.ephemeralOwner.toString(),
  }));
}

test('every znode field and every session round-trips', () => {
  const disk = newDisk();
  const ids = [new SessionId(-(2 ** 31), 5), new SessionId(1, -1)] as const;
  const report = write(
    disk,
    createSnapshotSource(ZXID, EDGE_CASE_NODES, [
      [ids[0], 4000],
      [ids[1], 40_000],
    ]),
  );
  assert.ok(report !== null && !(report instanceof Error));
  assert.deepEqual(report, {
    zxid: ZXID,
    path: snapshotPath(ZXID),
    bytes: disk.peek(snapshotPath(ZXID)).length,
    nodes: 6,
  });
  const { nodes, sessions } = load(disk);
  assert.deepEqual(toComparable(nodes), toComparable(EDGE_CASE_NODES));
  assert.deepEqual(sessions, [`${ids[0]} 4000`, `${ids[1]} 40000`]);
  assert.equal(nodes[2]?.acl, nodes[3]?.acl, 'equal ACLs are shared');
  assert.deepEqual(disk.listSync(SNAPSHOTS), ['000111700000000c.snap']);
});

test('a version 1 snapshot is still readable', () => {
  const disk = newDisk();
  const zxid = makeZxid(1, 47);
  const file = path.join(import.meta.dirname, '../../../../../test/fixtures/snapshot-v1.snap');
  disk.openSync(snapshotPath(zxid), 'create').writeSync([readFileSync(file)], 0);
  const image = new TreeImage();
  loadSnapshot(disk, SNAPSHOTS, zxid, image);
  const tree = image.finish(zxid);
  // The values of the tree that the fixture was written from.
  assert.deepEqual([tree.digest.text, tree.nodeCount], ['0000001441fc4ae2', 49]);
  assert.deepEqual(tree.ephemeralsOf(new SessionId(0x1000000, -5)), ['/app/lock']);
  assert.equal(tree.get('/app')?.acl, tree.get('/app/ünï-中/n3')?.acl);
});

test("a snapshot waits for its throttle and aborts with the throttle's error", () => {
  const disk = newDisk();
  const nodes = Array.from({ length: 5000 }, (_, i) => node(`/n${i}`, i));
  const callbacks: ((error: Error | null) => void)[] = [];
  let result: Error | null = null;
  const source = {
    ...createSnapshotSource(ZXID, nodes),
    throttle: (_: number, done: Done) => callbacks.push(done),
  };
  writeSnapshot(disk, SNAPSHOTS, SID, source, (error) => {
    result = error;
  });
  for (let slice = 0; slice < 3; slice += 1) {
    disk.run();
    assert.equal(callbacks.length, 1, `slice ${slice}`);
    callbacks.pop()?.(slice < 2 ? null : new Error('too hot'));
  }
  disk.run();
  assert.match(String(result), /too hot/);
  assert.deepEqual(disk.listSync(SNAPSHOTS), []);
});

test('a large tree is written in slices that yield to the event loop', () => {
  const disk = newDisk();
  const nodes = Array.from({ length: 5000 }, (_, i) => node(`/n${i}`, i));
  writeSnapshot(disk, SNAPSHOTS, SID, createSnapshotSource(ZXID, nodes), () => {});
  let steps = 0;
  while (disk.runNext()) steps += 1;
  assert.ok(steps > 12, `${steps} operations`);
  assert.deepEqual(toComparable(load(disk).nodes), toComparable(nodes));
});

test('a slice is also limited by its size in bytes', () => {
  const disk = newDisk();
  const nodes = Array.from({ length: 60 }, (_, i) =>
    node(`/n${i}`, i, { data: Buffer.alloc(100_000, i) }),
  );
  writeSnapshot(disk, SNAPSHOTS, SID, createSnapshotSource(ZXID, nodes), () => {});
  const sizes: number[] = [];
  let before = 0;
  while (disk.runNext()) {
    const [name] = disk.listSync(SNAPSHOTS);
    const size = name === undefined ? 0 : disk.peek(`${SNAPSHOTS}/${name}`).length;
    sizes.push(size - before);
    before = size;
  }
  assert.ok(Math.max(...sizes) < 3_000_000, `a slice of ${Math.max(...sizes)} bytes`);
  assert.equal(load(disk).nodes.length, 60);
});

test('any flipped, missing or additional byte is damage', () => {
  const disk = newDisk();
  write(disk, createSnapshotSource(ZXID, EDGE_CASE_NODES, [[new SessionId(1, 2), 4000]]));
  const path = snapshotPath(ZXID);
  const original = Buffer.from(disk.peek(path));
  const assertDamaged = (content: Uint8Array, description: string): void => {
    disk.poke(path, content);
    assert.throws(() => verifySnapshot(disk, SNAPSHOTS, ZXID), SnapshotDamagedError, description);
  };
  for (let offset = 0; offset < original.length; offset += 1) {
    for (const mask of [1, 0x80]) {
      const content = Buffer.from(original);
      content.writeUInt8(content.readUInt8(offset) ^ mask, offset);
      assertDamaged(content, `byte ${offset}`);
    }
    assertDamaged(original.subarray(0, offset), `cut at ${offset}`);
  }
  assertDamaged(Buffer.concat([original, Buffer.alloc(1)]), 'a trailing byte');
  disk.removeSync(path);
  assert.throws(() => verifySnapshot(disk, SNAPSHOTS, ZXID), SnapshotDamagedError);
});

test('a snapshot whose file name has the wrong zxid is reported as damaged', () => {
  const disk = newDisk();
  write(disk, createSnapshotSource(ZXID, EDGE_CASE_NODES));
  disk.renameSync(snapshotPath(ZXID), snapshotPath(ZXID + 1));
  assert.throws(() => load(disk, ZXID + 1), /the snapshot of 0x111700000000d/);
});

test('a disk that fails at any operation leaves no snapshot, or a whole one', () => {
  const total = ((): number => {
    const disk = newDisk();
    write(disk, createSnapshotSource(ZXID, EDGE_CASE_NODES));
    return disk.operations;
  })();
  for (let failAt = 2; failAt <= total; failAt += 1) {
    const disk = newDisk();
    disk.failAt(failAt, { type: 'error', code: 'EIO' });
    const result = write(disk, createSnapshotSource(ZXID, EDGE_CASE_NODES));
    assert.ok(result instanceof Error, `operation ${failAt}`);
    assert.equal(errorCode(result), 'EIO');
    if (disk.listSync(SNAPSHOTS).includes('000111700000000c.snap')) load(disk);
  }
});

test('a full disk is an error, and the temporary file is removed', () => {
  const disk = newDisk(300);
  const result = write(disk, createSnapshotSource(ZXID, EDGE_CASE_NODES));
  assert.ok(result instanceof Error);
  assert.equal(errorCode(result), 'ENOSPC');
  assert.deepEqual(disk.listSync(SNAPSHOTS), []);
});

test('a file that fails verification is not published', () => {
  const disk = newDisk();
  let result: Error | null = null;
  writeSnapshot(disk, SNAPSHOTS, SID, createSnapshotSource(ZXID, EDGE_CASE_NODES), (error) => {
    result = error;
  });
  // Corrupt a byte after the last write.
  for (let i = 0; i < 4; i += 1) disk.runNext();
  const temporary = disk.listSync(SNAPSHOTS).map((name) => `${SNAPSHOTS}/${name}`)[0] ?? '';
  const content = Buffer.from(disk.peek(temporary));
  content.writeUInt8(content.readUInt8(50) ^ 1, 50);
  disk.poke(temporary, content);
  disk.run();
  assert.ok((result as Error | null) instanceof SnapshotDamagedError);
  assert.deepEqual(disk.listSync(SNAPSHOTS), []);
});

test('two snapshots of one zxid may be written concurrently', () => {
  const disk = newDisk();
  let done = 0;
  for (let i = 0; i < 2; i += 1) {
    writeSnapshot(disk, SNAPSHOTS, SID, createSnapshotSource(ZXID, EDGE_CASE_NODES), (error) => {
      assert.equal(error, null);
      done += 1;
    });
  }
  disk.run();
  assert.equal(done, 2);
  assert.equal(load(disk).nodes.length, 6);
});

test('a snapshot abandoned while a slice is being deflated writes nothing more', () => {
  const disk = newDisk();
  const deflated: (() => void)[] = [];
  const deflate = disk.deflate.bind(disk);
  disk.deflate = (bytes, done) => deflated.push(() => deflate(bytes, done));
  let isAbandoned = false;
  const source = { ...createSnapshotSource(ZXID, EDGE_CASE_NODES), isAbandoned: () => isAbandoned };
  writeSnapshot(disk, SNAPSHOTS, SID, source, () => assert.fail('unexpected callback'));
  disk.run();
  const { operations } = disk;
  isAbandoned = true;
  assert.equal(deflated.length, 1);
  deflated[0]?.();
  disk.run();
  assert.equal(disk.operations, operations);
});

test('a snapshot abandoned at any point is not published', () => {
  const original = newDisk();
  write(original, createSnapshotSource(ZXID, EDGE_CASE_NODES));
  const operations = original.operations;
  for (let abandonAfter = 0; abandonAfter < 20; abandonAfter += 1) {
    const disk = newDisk();
    let calls = 0;
    const isAbandoned = (): boolean => {
      calls += 1;
      return calls > abandonAfter;
    };
    const result = write(disk, { ...createSnapshotSource(ZXID, EDGE_CASE_NODES), isAbandoned });
    if (result !== null) {
      assert.equal(
        disk.operations,
        operations,
        'a snapshot that completes performs all its operations',
      );
      assert.ok(abandonAfter > 2);
      return;
    }
    assert.ok(
      !disk.listSync(SNAPSHOTS).some((name) => name.endsWith('.snap')),
      `at ${abandonAfter}`,
    );
  }
  assert.fail('the snapshot never completed');
});
