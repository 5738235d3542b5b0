import assert from 'node:assert/strict';
import { test } from 'node:test';
import { setFlagsFromString } from 'node:v8';
import { runInNewContext } from 'node:vm';
import { NO_SESSION, SessionId } from '../../../../node/core/session-id.ts';
import { makeZxid } from '../../../../node/core/zxid.ts';
import { ChangeRing } from '../../../../node/server/mqtt/change-ring.ts';
import type { CommittedChange } from '../../../../node/server/mqtt/committed-change.ts';
import { ringLimits } from '../../../../node/server/mqtt/limits.ts';

function change(zxid: number, index = 0, bytes = 0): CommittedChange {
  return {
    zxid,
    index,
    kind: 'changed',
    path: '/a',
    data: new Uint8Array(bytes),
    stat: null,
    timeMs: 0,
    session: NO_SESSION,
  };
}

function zxids(ring: ChangeRing): number[] {
  const out: number[] = [];
  for (let seq = ring.first; seq < ring.end; seq += 1) out.push(ring.at(seq)?.zxid ?? -1);
  return out;
}

test('evicts by count and reports the covered range', () => {
  const ring = new ChangeRing(4, 1e6);
  assert.equal(ring.coveredAfter, undefined);
  ring.reset(10);
  for (const zxid of [11, 12, 15]) ring.push(change(zxid));
  assert.deepEqual([zxids(ring), ring.coveredAfter], [[11, 12, 15], 10]);
  ring.push(change(16));
  assert.deepEqual([zxids(ring), ring.coveredAfter, ring.lastZxid], [[12, 15, 16], 11, 16]);
  assert.equal(ring.at(ring.seqAfter(12))?.zxid, 15);
  assert.equal(ring.at(ring.seqAfter(13))?.zxid, 15);
  assert.equal(ring.seqAfter(16), ring.end);
  assert.equal(ring.at(ring.first - 1), undefined);
});

test('evicts by bytes', () => {
  const ring = new ChangeRing(1000, 2000);
  for (let zxid = 1; zxid <= 20; zxid += 1) ring.push(change(zxid, 0, 400));
  assert.ok(ring.byteCount <= 2000);
  assert.deepEqual([zxids(ring), ring.coveredAfter], [[18, 19, 20], 17]);
  ring.push(change(21, 0, 5000));
  assert.deepEqual([zxids(ring), ring.coveredAfter, ring.byteCount], [[], 21, 0]);
});

test('never keeps half a transaction', () => {
  const ring = new ChangeRing(4, 1e6);
  for (let index = 0; index < 3; index += 1) ring.push(change(1, index));
  ring.push(change(2));
  assert.deepEqual([zxids(ring), ring.coveredAfter], [[2], 1]);
  // A transaction larger than the ring empties it, and its remaining changes are ignored.
  for (let index = 0; index < 9; index += 1) ring.push(change(3, index));
  assert.deepEqual([zxids(ring), ring.coveredAfter], [[], 3]);
  ring.push(change(4));
  assert.deepEqual([zxids(ring), ring.coveredAfter], [[4], 3]);
});

test('ignores changes already in the tree, and clears on an out-of-order change', () => {
  const ring = new ChangeRing(8, 1e6);
  ring.reset(5);
  ring.push(change(5));
  ring.push(change(4));
  assert.deepEqual([zxids(ring), ring.coveredAfter], [[], 5]);
  ring.push(change(7));
  ring.push(change(8));
  ring.push(change(7));
  assert.deepEqual([zxids(ring), ring.coveredAfter], [[], 8]);
  ring.push(change(9, 1));
  ring.push(change(9, 1));
  assert.deepEqual([zxids(ring), ring.coveredAfter], [[], 9]);
});

/** No two numbers are equal, and zxids and times need more than 32 bits. */
function fullChange(n: number, data: Uint8Array | null): CommittedChange {
  const [zxid, timeMs] = [makeZxid(7, n + 10), 1.8e12 + n];
  const stat = {
    czxid: zxid - 1,
    mzxid: zxid - 2,
    ctime: timeMs - 1,
    mtime: timeMs - 2,
    version: -(2 ** 31),
    cversion: 2 ** 31 - 1,
    aversion: 3,
    ephemeralOwner: n % 9 === 0 ? new SessionId(-4, 5) : NO_SESSION,
    dataLength: 6,
    numChildren: 7,
    pzxid: zxid - 3,
  };
  const kind = (['created', 'changed', 'deleted', 'acl'] as const)[n % 4] ?? 'acl';
  return {
    zxid,
    index: 8,
    kind,
    path: `/node-${n % 100}`,
    data,
    stat: n % 100 === 2 ? null : stat,
    timeMs,
    session: new SessionId(9, -10),
    isPrivate: n % 3 === 0,
    isOwnEphemeral: n % 5 === 0,
    changesVisibility: n % 7 === 0,
  };
}

test('returns every field of a change', () => {
  const ring = new ChangeRing(301, 1e6);
  const pushed = Array.from({ length: 1000 }, (_, n) =>
    fullChange(n, n % 7 === 0 ? null : ring.copyOf(Buffer.alloc((n % 11) * 120, n))),
  );
  for (const it of pushed) ring.push(it);
  assert.equal(ring.first, 700);
  for (let seq = ring.first; seq < ring.end; seq += 1) assert.deepEqual(ring.at(seq), pushed[seq]);
});

test('holds 16,383 small changes within the default setting', () => {
  setFlagsFromString('--expose-gc');
  const collect = runInNewContext('gc');
  const usedBytes = (): number => {
    // The second collection waits until the first has freed its buffers.
    collect();
    collect();
    const { heapUsed, arrayBuffers } = process.memoryUsage();
    return heapUsed + arrayBuffers;
  };
  const { ringCountMax, ringBytesMax } = ringLimits();
  const data = new Uint8Array(100);
  const before = usedBytes();
  const ring = new ChangeRing(ringCountMax, ringBytesMax);
  // The overflow buffer is almost full at this point.
  for (let n = 0; n < ringCountMax + 4000; n += 1) ring.push(fullChange(n, ring.copyOf(data)));
  const bytes = usedBytes() - before;
  assert.ok(bytes <= ringBytesMax, `${bytes} bytes`);
  assert.equal(ring.end - ring.first, 16_383);
});
