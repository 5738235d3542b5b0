/**
 * Four-letter words and metrics of real servers: client activity appears in dump, the watch
 * commands, mntr and Prometheus, and servers with equal trees have equal hashes.
 */
import assert from 'node:assert/strict';
import net from 'node:net';
import { after, before, describe, it } from 'node:test';
import type { ZooKeeperClient } from '../../../node/client/session/zookeeper-client.ts';
import { CreateMode } from '../../../node/core/request/requests.ts';
import { znodeDigest } from '../../../node/core/tree/digest/digest.ts';
import { ExitCode } from '../../../node/server/runtime/exit-codes.ts';
import { fourLetter, parseMntr, serverReport } from '../../helpers/admin/four-letter.ts';
import { connectClient, readTree } from '../../helpers/clients/client-tree.ts';
import { claimPorts } from '../../helpers/net/ports.ts';
import { awaitEqualZxids, awaitLeader } from '../../helpers/servers/ensemble.ts';
import { PicketEnsemble, STABLE_LEADER } from '../../helpers/servers/picket.ts';
import { ServerHome } from '../../helpers/servers/server-home.ts';
import { until } from '../../helpers/system/processes.ts';

const WAIT_MS = 20_000;
const SIDS = [1, 2, 3];
const PROMETHEUS = 'org.apache.zookeeper.metrics.prometheus.PrometheusMetricsProvider';

function sessionHex(client: ZooKeeperClient): string {
  return `0x${client.sessionId.toString(16)}`;
}

/** Creates znodes, an ephemeral and watches for the client under /`name`. */
async function populate(client: ZooKeeperClient, name: string): Promise<void> {
  await client.create(`/${name}`, 'data');
  await client.create(`/${name}/own`, '', { flags: CreateMode.ephemeral });
  await client.getData(`/${name}`, () => undefined);
  await client.exists(`/${name}/none`, () => undefined);
  await client.getChildren(`/${name}`, () => undefined);
}

describe('four-letter words on three servers', () => {
  let ensemble: PicketEnsemble;
  let leader: number;
  let follower: number;
  let client: ZooKeeperClient;
  let other: ZooKeeperClient;

  const send = (sid: number, word: string): Promise<string> =>
    fourLetter(ensemble.server(sid).clientPort, word);
  const mntr = async (sid: number): Promise<Map<string, string>> =>
    parseMntr(await send(sid, 'mntr'));

  before(async () => {
    // The counts assume a single epoch, so machine load must not trigger an election.
    ensemble = await PicketEnsemble.start(3, { config: STABLE_LEADER });
    leader = await awaitLeader(ensemble);
    follower = SIDS.find((sid) => sid !== leader) ?? 0;
    client = await connectClient(ensemble, [follower]);
    other = await connectClient(ensemble, [leader]);
    await populate(client, 'app');
    await populate(other, 'lib');
    await awaitEqualZxids(ensemble);
  });

  after(async () => {
    await client.close();
    await other.close();
    await ensemble.stop();
  });

  it('dump sessions, with expiry times on the leader only', async () => {
    const leaderDump = await send(leader, 'dump');
    assert.match(leaderDump, /^Session Sets \(\d\)\/\(2\):\n\d expire at \w{3} \w{3} \d\d \d\d:/m);
    const followerDump = await send(follower, 'dump');
    assert.match(followerDump, /^Global Sessions\(2\):$/m);
    for (const text of [leaderDump, followerDump]) {
      assert.match(text, /^Sessions with Ephemerals \(2\):$/m);
      assert.match(text, new RegExp(`^${sessionHex(client)}:\n\t/app/own$`, 'm'));
      assert.match(text, new RegExp(`^${sessionHex(other)}:\n\t/lib/own$`, 'm'));
    }
    const connection = new RegExp(
      `^\tip: /127\\.0\\.0\\.1:\\d+ sessionId: ${sessionHex(client)}$`,
      'm',
    );
    assert.match(followerDump, connection);
    assert.doesNotMatch(leaderDump, connection);
  });

  it('show the watches of local clients', async () => {
    const id = sessionHex(client);
    assert.equal(await send(follower, 'wchs'), '1 connections watching 2 paths\nTotal watches:2\n');
    assert.equal(await send(follower, 'wchc'), `${id}\n\t/app\n\t/app/none\n\n`);
    assert.equal(await send(follower, 'wchp'), `/app\n\t${id}\n/app/none\n\t${id}\n\n`);
  });

  it('report equal hashes for equal trees', async () => {
    const hashes = await Promise.all(SIDS.map((sid) => send(sid, 'hash')));
    const { zxid } = (await serverReport(ensemble.server(leader).clientPort)) ?? { zxid: 0 };
    const tree = await readTree(other);
    let digest = 0n;
    for (const node of tree.values()) digest += BigInt(znodeDigest(node));
    assert.equal(hashes[0], `${zxid.toString(16)}: ${BigInt.asIntN(64, digest)}\n`);
    assert.deepEqual(hashes, [hashes[0], hashes[0], hashes[0]]);
  });

  it('count proposals, commits and elections', async () => {
    const [leaderMetrics, followerMetrics] = [await mntr(leader), await mntr(follower)];
    const metric = (metrics: Map<string, string>, name: string) =>
      Number(metrics.get(`zk_${name}`));
    const txns = metric(leaderMetrics, 'proposal_count');
    // The clients created two sessions and four znodes.
    assert.ok(txns >= 6);
    assert.equal(metric(leaderMetrics, 'commit_count'), txns);
    assert.equal(metric(leaderMetrics, 'cnt_quorum_ack_latency'), txns);
    assert.ok(metric(followerMetrics, 'learner_proposal_received_count') >= txns);
    assert.ok(metric(followerMetrics, 'learner_commit_received_count') >= txns);
    assert.ok(metric(followerMetrics, 'cnt_propagation_latency') >= 6);
    assert.equal(metric(followerMetrics, 'proposal_count'), 0);
    assert.ok(metric(leaderMetrics, 'diff_count') + metric(leaderMetrics, 'snap_count') >= 2);
    assert.ok(metric(leaderMetrics, 'cnt_leader_unavailable_time') >= 1);
    assert.ok(metric(followerMetrics, 'cnt_follower_sync_time') >= 1);
    assert.equal(
      metric(followerMetrics, 'cnt_election_time'),
      metric(followerMetrics, 'looking_count'),
    );
    assert.equal(metric(followerMetrics, 'connection_request_count'), 1);
    // Session creation counts as an update.
    assert.equal(metric(followerMetrics, 'cnt_updatelatency'), 3);
    assert.equal(metric(followerMetrics, 'cnt_app_read_per_namespace'), 2);
    assert.equal(metric(followerMetrics, 'cnt_app_write_per_namespace'), 2);
    assert.ok(metric(followerMetrics, 'cnt_fsynctime') > 0);
  });

  it('time each stage of a write', async () => {
    const [leaderMetrics, followerMetrics] = [await mntr(leader), await mntr(follower)];
    const metric = (metrics: Map<string, string>, name: string) =>
      Number(metrics.get(`zk_${name}`));
    const txns = metric(leaderMetrics, 'proposal_count');
    for (const stage of ['prep_process_time', 'proposal_process_time']) {
      assert.equal(metric(leaderMetrics, `cnt_${stage}`), txns, stage);
      assert.equal(metric(followerMetrics, `cnt_${stage}`), 0, stage);
    }
    // Sync requests are queued too, so the count may exceed the number of transactions.
    const preparedCount = metric(leaderMetrics, 'cnt_prep_processor_queue_time_ms');
    assert.ok(preparedCount >= txns);
    assert.equal(metric(leaderMetrics, 'prep_processor_request_queued'), preparedCount);
    assert.equal(metric(leaderMetrics, 'cnt_close_session_prep_time'), 0);
    assert.equal(
      metric(leaderMetrics, 'outstanding_changes_removed'),
      metric(leaderMetrics, 'outstanding_changes_queued'),
    );
    // Each create changes a znode and its parent.
    assert.ok(metric(leaderMetrics, 'outstanding_changes_removed') >= 8);
    assert.ok(metric(leaderMetrics, `cnt_${follower}_ack_latency`) >= 6);
    assert.equal(metric(leaderMetrics, `cnt_${leader}_ack_latency`), txns);
    assert.equal(metric(leaderMetrics, 'cnt_proposal_latency'), 0);
    assert.ok(metric(followerMetrics, 'cnt_proposal_latency') >= 6);
    const acknowledged = metric(followerMetrics, 'cnt_proposal_ack_creation_latency');
    assert.equal(acknowledged, metric(followerMetrics, 'cnt_proposal_latency'));
    const syncs =
      metric(leaderMetrics, 'cnt_inflight_diff_count') +
      metric(leaderMetrics, 'cnt_inflight_snap_count');
    assert.equal(syncs, metric(leaderMetrics, 'diff_count') + metric(leaderMetrics, 'snap_count'));
    const applied = metric(followerMetrics, 'cnt_propagation_latency');
    assert.equal(metric(followerMetrics, 'cnt_commit_propagation_latency'), applied);
    assert.equal(metric(followerMetrics, 'request_commit_queued'), applied);
    assert.equal(metric(followerMetrics, 'cnt_write_final_proc_time_ms'), applied);
    assert.equal(metric(followerMetrics, 'cnt_local_write_committed_time_ms'), 3);
    assert.equal(metric(followerMetrics, 'cnt_server_write_committed_time_ms'), applied - 3);
    // Session creation does not count as a write here.
    assert.equal(metric(followerMetrics, 'cnt_write_commitproc_time_ms'), 2);
    assert.equal(metric(followerMetrics, 'cnt_pending_session_queue_size'), 2);
    assert.equal(metric(followerMetrics, 'max_pending_session_queue_size'), 1);
    assert.equal(metric(followerMetrics, 'cnt_read_commitproc_time_ms'), 3);
    assert.equal(metric(followerMetrics, 'cnt_read_final_proc_time_ms'), 3);
    assert.ok(
      metric(followerMetrics, 'cnt_sync_processor_queue_and_flush_time_ms') >= acknowledged,
    );
    assert.ok(metric(followerMetrics, 'sync_processor_request_queued') >= acknowledged);
    assert.equal(
      metric(followerMetrics, 'cnt_sync_process_time'),
      metric(followerMetrics, 'cnt_fsynctime'),
    );
  });

  it('count client port traffic', async () => {
    const followerMetrics = await mntr(follower);
    const metric = (metrics: Map<string, string>, name: string) =>
      Number(metrics.get(`zk_${name}`));
    assert.ok(metric(followerMetrics, 'bytes_received_count') > 0);
    assert.ok(metric(followerMetrics, 'response_bytes') > 0);
    assert.ok(metric(followerMetrics, 'max_client_response_size') > 0);
  });

  it('count fired watches, new connections and dropped connections', async () => {
    const before = await mntr(follower);
    await client.setData('/app', 'new');
    const shortLivedClient = await connectClient(ensemble, [follower]);
    await shortLivedClient.close();
    await new Promise<void>((resolve) => {
      const socket = net.connect(ensemble.server(follower).clientPort, '127.0.0.1', () => {
        socket.destroy();
        resolve();
      });
    });
    const delta = (after: Map<string, string>, name: string) =>
      Number(after.get(`zk_${name}`)) - Number(before.get(`zk_${name}`));
    const current = await until('the dropped connection to be counted', WAIT_MS, async () => {
      const values = await mntr(follower);
      return delta(values, 'connection_drop_count') === 1 && values;
    });
    assert.equal(delta(current, 'sum_node_changed_watch_count'), 1);
    assert.ok(delta(current, 'watch_bytes') > 0);
    assert.equal(delta(current, 'connection_request_count'), 1);
  });

  it('reset statistics', async () => {
    assert.equal(await send(follower, 'crst'), 'Connection stats reset.\n');
    assert.match(
      await send(follower, 'cons'),
      // A ping may arrive in between.
      new RegExp(`recved=[01],sent=[01],sid=${sessionHex(client)},`),
    );
    assert.notEqual((await mntr(follower)).get('zk_learner_commit_received_count'), '0');
    assert.equal(await send(follower, 'srst'), 'Server stats reset.\n');
    const srvr = await send(follower, 'srvr');
    assert.match(srvr, /^Latency min\/avg\/max: \d+\/\d+\.\d+\/\d+\nReceived: [12]\nSent: [12]$/m);
    assert.equal((await mntr(follower)).get('zk_learner_commit_received_count'), '0');
    await send(leader, 'srst');
    assert.match(await send(leader, 'srvr'), /^Proposal sizes last\/min\/max: -1\/-1\/-1$/m);
  });

  it('store a trace mask', async () => {
    assert.equal(await send(leader, 'gtmk'), '306');
    assert.equal(await send(leader, 'stmk\0\0\0\0\0\0\x01\x03'), '259');
    assert.equal(await send(leader, 'gtmk'), '259');
    assert.equal(await send(leader, 'stmk'), '');
  });
});

describe('the metrics port of a server', () => {
  let metricsPort: number;

  before(async () => {
    [metricsPort = 0] = await claimPorts(1);
  });

  function config(): string[] {
    return [
      `metricsProvider.className=${PROMETHEUS}`,
      'metricsProvider.httpHost=127.0.0.1',
      `metricsProvider.httpPort=${metricsPort}`,
    ];
  }

  it('exports the same values as mntr', async () => {
    const ensemble = await PicketEnsemble.start(1, { config: config() });
    const client = await connectClient(ensemble, [1]);
    try {
      await populate(client, 'app');
      const mntr = parseMntr(await fourLetter(ensemble.server(1).clientPort, 'mntr'));
      const response = await fetch(`http://127.0.0.1:${metricsPort}/metrics`);
      const text = await response.text();
      for (const name of ['znode_count', 'watch_count', 'ephemerals_count', 'proposal_count']) {
        assert.match(text, new RegExp(`^${name} ${mntr.get(`zk_${name}`)}$`, 'm'));
      }
      assert.match(text, /^updatelatency_count 3$/m);
      assert.match(text, /^write_per_namespace_count\{key="app"\} 2$/m);
      assert.match(text, /^process_resident_memory_bytes \d+$/m);
    } finally {
      await client.close();
      await ensemble.stop();
    }
  });

  it('makes the server exit with the admin port exit code if it is in use', async () => {
    const [clientPort = 0] = await claimPorts(1);
    const holder = net.createServer().listen(metricsPort, '127.0.0.1');
    const home = new ServerHome();
    try {
      home.configure(clientPort, config());
      const { code, output } = await home.runToExit();
      assert.equal(code, ExitCode.adminPort);
      assert.match(output, /the metrics port \d+ on 127\.0\.0\.1 is in use/);
    } finally {
      home.remove();
      holder.close();
    }
  });
});
