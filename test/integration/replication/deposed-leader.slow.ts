/** A read after sync, on real servers whose leader has been deposed and does not know it. */
import assert from 'node:assert/strict';
import { test } from 'node:test';
import { ErrorCode } from '../../../node/core/request/error-code.ts';
import { OpCode } from '../../../node/core/request/op-code.ts';
import { CreateMode } from '../../../node/core/request/requests.ts';
import { SYNC_CONFIRMED_PATH, SYNC_PROBE_PATH } from '../../../node/core/request/sync-probe.ts';
import { awaitPendingSyncs, openSession, syncPath } from '../../helpers/clients/sync-probe.ts';
import { claimPorts } from '../../helpers/net/ports.ts';
import { claimMembers, PicketEnsemble } from '../../helpers/servers/picket.ts';
import { QuorumProxy } from '../../helpers/servers/quorum-proxy.ts';
import { until } from '../../helpers/system/processes.ts';
import { createRequest } from '../../helpers/tree/leader-bench.ts';

/** No server times out, and clients wait for the next leader. */
const PATIENT = {
  syncLimit: 240,
  config: [
    'maxSessionTimeout=240000',
    'picket.heartbeat.limitMs=60000',
    'picket.clients.electionPatienceMs=60000',
  ],
};
const READ = { type: OpCode.exists, path: '/new', watch: false } as const;

test('a deposed leader answers no sync, and the read after it sees the new write', async (t) => {
  const members = await claimMembers(4, 1, 1);
  const proxyPorts = await claimPorts(members.length);
  const proxied = members.map((member, i) => ({ ...member, quorumPort: proxyPorts[i] ?? 0 }));
  const proxies = members.map((it, i) => new QuorumProxy(proxyPorts[i] ?? 0, it.quorumPort));
  for (const proxy of proxies) t.after(() => proxy.close());
  // Each server has its own zoo.cfg, in which the others' quorum ports are the proxies.
  const peers = await Promise.all(
    members.map(async (member, i) => {
      const foreign = proxied.filter(({ sid }) => sid !== member.sid);
      const options = { ...PATIENT, members: [member], foreign, wait: false };
      const ensemble = await PicketEnsemble.start(1, options);
      t.after(() => ensemble.stop());
      const mode = () => ensemble.mode(member.sid);
      return { ensemble, mode, server: ensemble.server(member.sid), proxy: proxies[i] };
    }),
  );
  const awaitLeaderAmong = (candidates: typeof peers) =>
    until('a leader', 60_000, async () => {
      for (const peer of candidates) if ((await peer.mode()) === 'leader') return peer;
      return undefined;
    });
  for (const { mode } of peers) await until('a server to serve', 120_000, mode);
  for (const { server } of peers) {
    const client = await openSession(server);
    assert.equal(await syncPath(client), SYNC_CONFIRMED_PATH);
    assert.equal(await syncPath(client, `${SYNC_PROBE_PATH}/x`), `${SYNC_PROBE_PATH}/x`);
    client.drop();
  }

  const deposed = await awaitLeaderAmong(peers);
  const reader = await openSession(deposed.server);
  t.after(() => reader.drop());
  // While the leader answers in the election, its followers can take turns trying to rejoin it.
  await deposed.ensemble.kill(deposed.server.sid, 'SIGSTOP');
  deposed.proxy?.disconnectLearners();
  const next = await awaitLeaderAmong(peers.filter((peer) => peer !== deposed));
  await deposed.ensemble.kill(deposed.server.sid, 'SIGCONT');
  const writer = await openSession(next.server);
  t.after(() => writer.drop());
  assert.equal((await writer.call(1, createRequest('/new', CreateMode.persistent)))?.err, 0);
  assert.equal(await deposed.mode(), 'leader');
  assert.equal((await reader.call(1, READ))?.err, ErrorCode.noNode, 'a plain read is stale');

  const synced = syncPath(reader);
  reader.send(2, READ);
  await awaitPendingSyncs(deposed.server, 1);
  // The server now finds that it has no followers, joins the new leader and resends the sync.
  deposed.proxy?.close();
  assert.equal(await synced, SYNC_CONFIRMED_PATH);
  assert.equal((await reader.reply())?.err, ErrorCode.ok);
});

test('a standalone server confirms a sync by itself', async (t) => {
  const ensemble = await PicketEnsemble.start(1);
  t.after(() => ensemble.stop());
  const client = await openSession(ensemble.server(1));
  t.after(() => client.drop());
  assert.equal(await syncPath(client), SYNC_CONFIRMED_PATH);
});
