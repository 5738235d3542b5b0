/** Metrics derived from the core's inputs and outputs, the tree and its watches. */
import assert from 'node:assert/strict';
import { describe, it } from 'node:test';
import { MetricsRegistry } from '../../../../node/common/metrics/metrics.ts';
import { DataTree } from '../../../../node/core/tree/data-tree.ts';
import { PeerState } from '../../../../node/core/zab/election/vote.ts';
import { PortStats } from '../../../../node/server/net/client/connection-stats.ts';
import { Replica } from '../../../../node/storage/replica/replica.ts';
import { message, nonZeroCounters, role, setUp } from '../../../helpers/admin/metrics-fixture.ts';
import { create, remove, setData, TreeDriver } from '../../../helpers/tree/tree-driver.ts';

describe('peer metrics', () => {
  it('time the election, the synchronization and the total unavailability', () => {
    const { metrics, peerMetrics } = setUp();
    peerMetrics.onOutput(role('looking'), 1000);
    peerMetrics.afterStep(PeerState.looking, 1000);
    peerMetrics.afterStep(PeerState.looking, 1100);
    peerMetrics.afterStep(PeerState.following, 1200.7);
    peerMetrics.afterStep(PeerState.following, 1300);
    peerMetrics.onOutput(role('following'), 1350);
    const { election_time, unavailable_time, follower_sync_time } = metrics.summaries;
    assert.deepEqual([election_time.count, election_time.sum], [1, 200]);
    assert.deepEqual([unavailable_time.count, unavailable_time.sum], [1, 350]);
    assert.deepEqual([follower_sync_time.count, follower_sync_time.sum], [1, 149]);
    assert.equal(metrics.summaries.leader_unavailable_time.count, 0);
    assert.deepEqual(nonZeroCounters(metrics), { looking_count: 1 });
  });

  it('record unavailability and synchronization time by role', () => {
    const { metrics, peerMetrics } = setUp();
    for (const name of ['leading', 'observing'] as const) {
      peerMetrics.onOutput(role('looking'), 0);
      peerMetrics.afterStep(name === 'leading' ? PeerState.leading : PeerState.observing, 10);
      peerMetrics.onOutput(role(name), 30);
    }
    assert.equal(metrics.summaries.leader_unavailable_time.sum, 30);
    assert.equal(metrics.summaries.observer_sync_time.sum, 20);
    assert.equal(metrics.summaries.follower_sync_time.count, 0);
    assert.equal(metrics.summaries.unavailable_time.count, 2);
    assert.equal(metrics.counters.looking_count, 2);
  });

  it('count synchronizations by type, and the messages that a learner received', () => {
    const { metrics, peerMetrics } = setUp();
    peerMetrics.onOutput({ type: 'sendSnapshot', link: 1 }, 0);
    peerMetrics.onOutput({ type: 'send', link: 1, message: { type: 'diff', zxid: 1 } }, 0);
    peerMetrics.onOutput({ type: 'send', link: 1, message: { type: 'trunc', zxid: 1 } }, 0);
    peerMetrics.onOutput({ type: 'send', link: 1, message: { type: 'upToDate' } }, 0);
    peerMetrics.onInput(message({ type: 'proposal', zxid: 1, txn: new Uint8Array(1) }), 0);
    peerMetrics.onInput(message({ type: 'commit', zxid: 1 }), 0);
    peerMetrics.onInput(message({ type: 'inform', zxid: 2, txn: new Uint8Array(1) }), 0);
    peerMetrics.onInput({ type: 'tick' }, 0);
    assert.deepEqual(nonZeroCounters(metrics), {
      snap_count: 1,
      diff_count: 2,
      learner_proposal_received_count: 1,
      learner_commit_received_count: 2,
    });
  });

  it('clamp a negative delay to zero', () => {
    const { metrics, peerMetrics } = setUp();
    peerMetrics.onApplied(-50, false, false);
    peerMetrics.onApplied(30, true, false);
    const { propagation_latency, quorum_ack_latency } = metrics.detailed;
    assert.deepEqual([propagation_latency.count, propagation_latency.sum], [2, 30]);
    assert.deepEqual([quorum_ack_latency.count, quorum_ack_latency.sum], [1, 30]);
    assert.deepEqual(nonZeroCounters(metrics), { commit_count: 1 });
  });

  it('are all reset together', () => {
    const { metrics, peerMetrics } = setUp();
    peerMetrics.onOutput(role('looking'), 0);
    peerMetrics.onApplied(1, true, false);
    metrics.recordRead('/a', 1);
    metrics.reset();
    assert.deepEqual(metrics, new MetricsRegistry());
  });
});

describe('port metrics', () => {
  it('are all reset together', () => {
    const stats = new PortStats();
    stats.received = 1;
    stats.sent = 2;
    stats.bytesReceived = 3;
    stats.refused = 4;
    for (const ending of Object.keys(stats.closeCounts))
      Object.assign(stats.closeCounts, { [ending]: 5 });
    stats.reset();
    assert.deepEqual(stats, new PortStats());
  });
});

describe('tree metrics', () => {
  it('count bytes per namespace as ZooKeeper does', () => {
    const metrics = new MetricsRegistry();
    metrics.recordRead('/app', 1);
    metrics.recordRead('/app/e1', 0);
    metrics.recordRead('/', 1000);
    const { read_per_namespace } = metrics.namespaces;
    assert.deepEqual([...read_per_namespace.byKey.keys()], ['app']);
    assert.equal(read_per_namespace.byKey.get('app')?.sum, 4 + 1 + 68 + 7 + 68);
  });

  it('distinguish namespaces that begin alike', () => {
    const metrics = new MetricsRegistry();
    for (const path of ['/app/a', '/apple', '/app', '/ap/p', '/app/b'])
      metrics.recordWrite(path, 0);
    const { byKey } = metrics.namespaces.write_per_namespace;
    const counts = Array.from(byKey, ([name, { count }]) => `${name} ${count}`);
    assert.deepEqual(counts, ['app 3', 'apple 1', 'ap 1']);
  });

  it('count changes and fired watches', () => {
    const driver = new TreeDriver();
    const metrics = new MetricsRegistry();
    const replica = new Replica(driver.tree, null, metrics);
    const watcher = { deliver: () => undefined };
    replica.watches.addData('/a', watcher);
    driver.write(create('/a'));
    replica.watches.addData('/a', watcher);
    replica.watches.addData('/a', { deliver: () => undefined });
    driver.write(setData('/a', 'four'));
    replica.watches.addChild('/', watcher);
    driver.write(remove('/a'));
    const { summaries } = metrics;
    assert.equal(summaries.node_created_watch_count.sum, 1);
    assert.deepEqual(
      [summaries.node_changed_watch_count.count, summaries.node_changed_watch_count.sum],
      [1, 2],
    );
    assert.equal(summaries.node_children_watch_count.sum, 1);
    assert.equal(summaries.node_deleted_watch_count.count, 0);
    const written = metrics.namespaces.write_per_namespace.byKey.get('a');
    assert.deepEqual([written?.count, written?.min], [3, 2]);
  });

  it('keep counting after a snapshot replaces the tree', () => {
    const metrics = new MetricsRegistry();
    const replica = new Replica(new DataTree(), null, metrics);
    const driver = new TreeDriver();
    replica.replace(driver.tree);
    replica.watches.addData('/a', { deliver: () => undefined });
    driver.write(create('/a'));
    assert.equal(metrics.summaries.node_created_watch_count.sum, 1);
    assert.equal(metrics.namespaces.write_per_namespace.byKey.get('a')?.count, 1);
  });
});
