/**
 * Four-letter words and metrics of real servers: client activity appears in dump, the watch
 * commands, mntr and Prometheus, and servers with equal trees have equal hashes.
 */
import assert from 'node:assert/strict';
import net from 'node:net';
import { after, before, describe, it } from 'node:test';
import type { ZooKeeperClient } from '../../node/client/zookeeper-client.ts';
import { CreateMode } from '../../node/core/request/requests.ts';
import { znodeDigest } from '../../node/core/tree/digest/digest.ts';
import { ExitCode } from '../../node/runtime/exit-codes.ts';
import { fourLetter, parseMntr, serverReport } from '../helpers/admin/four-letter.ts';
import { clientOf, readTree } from '../helpers/clients/client-tree.ts';
import { awaitEqualZxids, awaitLeader } from '../helpers/servers/ensemble.ts';
import { PicketEnsemble } from '../helpers/servers/picket.ts';
import { ServerHome } from '../helpers/servers/server-home.ts';
import { claimPorts, until } from '../helpers/system/processes.ts';

const WAIT_MS = 20_000;
const SIDS = [1, 2, 3];
const PROMETHEUS = 'org.apache.zookeeper.metrics.prometheus.PrometheusMetricsProvider';

function hexOf(client: ZooKeeperClient): string {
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
    ensemble = await PicketEnsemble.start(3, { config: ['picket.heartbeat.limitMs=5000'] });
    leader = await awaitLeader(ensemble);
    follower = SIDS.find((sid) => sid !== leader) ?? 0;
    client = await clientOf(ensemble, [follower]);
    other = await clientOf(ensemble, [leader]);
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
    const tracked = await send(leader, 'dump');
    assert.match(tracked, /^Session Sets \(\d\)\/\(2\):\n\d expire at \w{3} \w{3} \d\d \d\d:/m);
    const known = await send(follower, 'dump');
    assert.match(known, /^Global Sessions\(2\):$/m);
    for (const text of [tracked, known]) {
      assert.match(text, /^Sessions with Ephemerals \(2\):$/m);
      assert.match(text, new RegExp(`^${hexOf(client)}:\n\t/app/own$`, 'm'));
      assert.match(text, new RegExp(`^${hexOf(other)}:\n\t/lib/own$`, 'm'));
    }
    const connection = new RegExp(`^\tip: /127\\.0\\.0\\.1:\\d+ sessionId: ${hexOf(client)}$`, 'm');
    assert.match(known, connection);
    assert.doesNotMatch(tracked, connection);
  });

  it('show the watches of local clients', async () => {
    const id = hexOf(client);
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
    const [led, followed] = [await mntr(leader), await mntr(follower)];
    const number = (from: Map<string, string>, name: string) => Number(from.get(`zk_${name}`));
    const txns = number(led, 'proposal_count');
    // The clients created two sessions and four znodes.
    assert.ok(txns >= 6);
    assert.equal(number(led, 'commit_count'), txns);
    assert.equal(number(led, 'cnt_quorum_ack_latency'), txns);
    assert.ok(number(followed, 'learner_proposal_received_count') >= txns);
    assert.ok(number(followed, 'learner_commit_received_count') >= txns);
    assert.ok(number(followed, 'cnt_propagation_latency') >= 6);
    assert.equal(number(followed, 'proposal_count'), 0);
    assert.ok(number(led, 'diff_count') + number(led, 'snap_count') >= 2);
    assert.ok(number(led, 'cnt_leader_unavailable_time') >= 1);
    assert.ok(number(followed, 'cnt_follower_sync_time') >= 1);
    assert.equal(number(followed, 'cnt_election_time'), number(followed, 'looking_count'));
    assert.equal(number(followed, 'connection_request_count'), 1);
    // Session creation counts as an update.
    assert.equal(number(followed, 'cnt_updatelatency'), 3);
    assert.equal(number(followed, 'cnt_app_read_per_namespace'), 2);
    assert.equal(number(followed, 'cnt_app_write_per_namespace'), 2);
    assert.ok(number(followed, 'cnt_fsynctime') > 0);
  });

  it('time each stage of a write', async () => {
    const [led, followed] = [await mntr(leader), await mntr(follower)];
    const number = (from: Map<string, string>, name: string) => Number(from.get(`zk_${name}`));
    const txns = number(led, 'proposal_count');
    for (const stage of ['prep_process_time', 'proposal_process_time']) {
      assert.equal(number(led, `cnt_${stage}`), txns, stage);
      assert.equal(number(followed, `cnt_${stage}`), 0, stage);
    }
    // A sync is queued too.
    const begun = number(led, 'cnt_prep_processor_queue_time_ms');
    assert.ok(begun >= txns);
    assert.equal(number(led, 'prep_processor_request_queued'), begun);
    assert.equal(number(led, 'cnt_close_session_prep_time'), 0);
    assert.equal(
      number(led, 'outstanding_changes_removed'),
      number(led, 'outstanding_changes_queued'),
    );
    // Each create changes a znode and its parent.
    assert.ok(number(led, 'outstanding_changes_removed') >= 8);
    assert.ok(number(led, `cnt_${follower}_ack_latency`) >= 6);
    assert.equal(number(led, `cnt_${leader}_ack_latency`), txns);
    assert.equal(number(led, 'cnt_proposal_latency'), 0);
    assert.ok(number(followed, 'cnt_proposal_latency') >= 6);
    const acknowledged = number(followed, 'cnt_proposal_ack_creation_latency');
    assert.equal(acknowledged, number(followed, 'cnt_proposal_latency'));
    const syncs = number(led, 'cnt_inflight_diff_count') + number(led, 'cnt_inflight_snap_count');
    assert.equal(syncs, number(led, 'diff_count') + number(led, 'snap_count'));
    const applied = number(followed, 'cnt_propagation_latency');
    assert.equal(number(followed, 'cnt_commit_propagation_latency'), applied);
    assert.equal(number(followed, 'request_commit_queued'), applied);
    assert.equal(number(followed, 'cnt_write_final_proc_time_ms'), applied);
    assert.equal(number(followed, 'cnt_local_write_committed_time_ms'), 3);
    assert.equal(number(followed, 'cnt_server_write_committed_time_ms'), applied - 3);
    // Session creation does not count as a write here.
    assert.equal(number(followed, 'cnt_write_commitproc_time_ms'), 2);
    assert.equal(number(followed, 'cnt_pending_session_queue_size'), 2);
    assert.equal(number(followed, 'max_pending_session_queue_size'), 1);
    assert.equal(number(followed, 'cnt_read_commitproc_time_ms'), 3);
    assert.equal(number(followed, 'cnt_read_final_proc_time_ms'), 3);
    assert.ok(number(followed, 'cnt_sync_processor_queue_and_flush_time_ms') >= acknowledged);
    assert.ok(number(followed, 'sync_processor_request_queued') >= acknowledged);
    assert.equal(number(followed, 'cnt_sync_process_time'), number(followed, 'cnt_fsynctime'));
  });

  it('count client port traffic', async () => {
    const followed = await mntr(follower);
    const number = (from: Map<string, string>, name: string) => Number(from.get(`zk_${name}`));
    assert.ok(number(followed, 'bytes_received_count') > 0);
    assert.ok(number(followed, 'response_bytes') > 0);
    assert.ok(number(followed, 'max_client_response_size') > 0);
  });

  it('count fired watches, new connections and dropped connections', async () => {
    const before = await mntr(follower);
    await client.setData('/app', 'new');
    const guest = await clientOf(ensemble, [follower]);
    await guest.close();
    await new Promise<void>((resolve) => {
      const socket = net.connect(ensemble.server(follower).clientPort, '127.0.0.1', () => {
        socket.destroy();
        resolve();
      });
    });
    const grown = (after: Map<string, string>, name: string) =>
      Number(after.get(`zk_${name}`)) - Number(before.get(`zk_${name}`));
    const later = await until('the dropped connection to be counted', WAIT_MS, async () => {
      const values = await mntr(follower);
      return grown(values, 'connection_drop_count') === 1 && values;
    });
    assert.equal(grown(later, 'sum_node_changed_watch_count'), 1);
    assert.ok(grown(later, 'watch_bytes') > 0);
    assert.equal(grown(later, 'connection_request_count'), 1);
  });

  it('reset statistics', async () => {
    assert.equal(await send(follower, 'crst'), 'Connection stats reset.\n');
    assert.match(await send(follower, 'cons'), new RegExp(`recved=0,sent=0,sid=${hexOf(client)},`));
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
    const client = await clientOf(ensemble, [1]);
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
      const { code, output } = await home.end();
      assert.equal(code, ExitCode.adminPort);
      assert.match(output, /the metrics port \d+ on 127\.0\.0\.1 is in use/);
    } finally {
      home.remove();
      holder.close();
    }
  });
});
