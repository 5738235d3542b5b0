/**
 * Hundreds of thousands of watches on one server: memory use, cleanup on disconnect, and the errors
 * beyond the memory limit.
 */
import assert from 'node:assert/strict';
import fs from 'node:fs';
import { after, before, test } from 'node:test';
import { Xid } from '../../../node/common/jute/xids.ts';
import { LIMITS } from '../../../node/core/limits.ts';
import { ErrorCode } from '../../../node/core/request/error-code.ts';
import { OpCode } from '../../../node/core/request/op-code.ts';
import { AddWatchMode } from '../../../node/core/request/requests.ts';
import { PATH_LENGTH_MAX } from '../../../node/core/tree/path.ts';
import { WATCH_BYTES, WATCHED_PATH_BYTES } from '../../../node/core/tree/watches/watch-budget.ts';
import { fourLetter, parseMntr } from '../../helpers/admin/four-letter.ts';
import { WireClient } from '../../helpers/clients/wire-client.ts';
import { PicketEnsemble } from '../../helpers/servers/picket.ts';
import { until } from '../../helpers/system/processes.ts';

const WAIT_MS = 60_000;
const WATCHES = 200_000;
/** About 800 bytes per watch: 300 bytes of heap, plus headroom for uncollected garbage. */
const GROWTH_KIB_MAX = 160 * 1024;
const PER_FRAME = 20_000;

let server: PicketEnsemble;
let port: number;

before(async () => {
  server = await PicketEnsemble.start(1, { config: ['minSessionTimeout=500'] });
  port = server.server(1).clientPort;
});

after(() => server.stop());

async function openSession(): Promise<WireClient> {
  const client = await WireClient.open(port, WAIT_MS);
  assert.ok(((await client.handshake({ timeoutMs: 60_000 }))?.timeoutMs ?? 0) > 0);
  return client;
}

async function watchCount(): Promise<number> {
  return Number(parseMntr(await fourLetter(port, 'mntr')).get('zk_watch_count'));
}

function rssKib(): number {
  const status = fs.readFileSync(`/proc/${server.pid(1)}/status`, 'utf8');
  return Number(/^VmRSS:\s+(\d+) kB$/m.exec(status)?.[1]);
}

function setWatches(existWatches: readonly string[]) {
  return {
    type: OpCode.setWatches,
    relativeZxid: 0,
    dataWatches: [],
    existWatches,
    childWatches: [],
    persistentWatches: [],
    recursiveWatches: [],
  } as const;
}

test('200,000 watches fit in memory, fire, and are removed with their connection', async () => {
  const client = await openSession();
  const before = rssKib();
  for (let from = 0; from < WATCHES; from += PER_FRAME) {
    const paths = Array.from({ length: PER_FRAME }, (_, i) => `/watched-${from + i}`);
    assert.equal((await client.call(Xid.setWatches, setWatches(paths)))?.err, ErrorCode.ok);
  }
  assert.equal(await watchCount(), WATCHES);
  const growth = rssKib() - before;
  assert.ok(growth < GROWTH_KIB_MAX, `the server has grown by ${growth} KiB`);
  const other = await openSession();
  const acl = [{ perms: 31, id: { scheme: 'world', id: 'anyone' } }];
  const path = '/watched-777';
  const node = { path, data: null, acl, flags: 0, ttlMs: 0 };
  assert.equal((await other.call(1, { type: OpCode.create, ...node }))?.err, ErrorCode.ok);
  assert.equal((await client.reply())?.xid, Xid.notification);
  client.drop();
  await until('the watches to be removed', WAIT_MS, async () => (await watchCount()) === 0);
  // A quadratic cleanup would have blocked other clients for minutes.
  const read = { type: OpCode.exists, path, watch: false } as const;
  assert.equal((await other.call(2, read))?.err, ErrorCode.ok);
  const slowestMs = Number(parseMntr(await fourLetter(port, 'mntr')).get('zk_max_latency'));
  assert.ok(slowestMs < 20_000, `a request took ${slowestMs} ms`);
  other.drop();
});

const longPath = (i: number) => `/${i}-`.padEnd(PATH_LENGTH_MAX, 'x');

test('a client over the watch limit gets errors, and other clients are unaffected', async () => {
  const heavyClient = await openSession();
  let watchesSet = 0;
  for (let xid = 1; ; xid += 1) {
    const request = { type: OpCode.exists, path: longPath(xid), watch: true } as const;
    const err = (await heavyClient.call(xid, request))?.err;
    if (err === ErrorCode.systemError) break;
    assert.equal(err, ErrorCode.noNode);
    watchesSet += 1;
  }
  const watchBytes = WATCH_BYTES + WATCHED_PATH_BYTES + PATH_LENGTH_MAX;
  assert.equal(watchesSet, Math.floor(LIMITS.connectionWatchBytesMax / watchBytes));
  assert.equal(await watchCount(), watchesSet);
  assert.match(server.log(1), /refused a watch from \S+: watches use too much memory \(67108864 b/);
  // Reads still succeed without a watch, or with a watch that is already set.
  const unwatched = { type: OpCode.exists, path: longPath(9999), watch: false } as const;
  assert.equal((await heavyClient.call(10_000, unwatched))?.err, ErrorCode.noNode);
  const existingWatch = { type: OpCode.exists, path: longPath(1), watch: true } as const;
  assert.equal((await heavyClient.call(10_001, existingWatch))?.err, ErrorCode.noNode);
  const mode = AddWatchMode.persistent;
  const add = { type: OpCode.addWatch, path: longPath(9999), mode } as const;
  assert.equal((await heavyClient.call(10_002, add))?.err, ErrorCode.systemError);
  const other = await openSession();
  assert.equal((await other.call(1, { ...existingWatch, path: '/mine' }))?.err, ErrorCode.noNode);
  assert.equal(await watchCount(), watchesSet + 1);
  // Clients ignore errors from setWatches, so the server must disconnect this client instead.
  heavyClient.send(Xid.setWatches, setWatches([longPath(9998)]));
  await heavyClient.awaitClosed();
  assert.match(server.log(1), /closed the connection from \S+: watches use too much memory/);
  await until('the client watches to be removed', WAIT_MS, async () => (await watchCount()) === 1);
  other.drop();
});
