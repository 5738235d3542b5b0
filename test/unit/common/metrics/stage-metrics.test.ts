/** Latency and queue metrics for each stage of the request pipeline. */
import assert from 'node:assert/strict';
import { describe, it } from 'node:test';
import { encodeTxn } from '../../../../node/common/jute/txns.ts';
import { JuteWriter } from '../../../../node/common/jute/writer.ts';
import { MetricsRegistry } from '../../../../node/common/metrics/metrics.ts';
import { Summary } from '../../../../node/common/metrics/summary.ts';
import { OpCode } from '../../../../node/core/request/op-code.ts';
import { NO_SESSION } from '../../../../node/core/session-id.ts';
import { DataTree } from '../../../../node/core/tree/data-tree.ts';
import type { Output } from '../../../../node/core/zab/outputs.ts';
import { QuorumLink } from '../../../../node/server/net/peer/quorum-link.ts';
import { PrepMetrics } from '../../../../node/server/proposals/prep-meter.ts';
import { ProposalWindow } from '../../../../node/server/proposals/proposal-window.ts';
import { PauseMonitor } from '../../../../node/server/runtime/pause-monitor.ts';
import type { Pending } from '../../../../node/server/sessions/pending-request.ts';
import { SessionQueue } from '../../../../node/server/sessions/session-queue.ts';
import {
  countAndSum,
  message,
  nonZeroCounters,
  role,
  setUp,
} from '../../../helpers/admin/metrics-fixture.ts';
import { FakeSocket } from '../../../helpers/clients/client-bench.ts';
import { VirtualClock } from '../../../helpers/sim/virtual-time.ts';
import { create, TreeDriver } from '../../../helpers/tree/tree-driver.ts';

/** A transaction with the leader timestamp `wallMs`. */
function createTxn({ wallMs }: { wallMs: number }): Uint8Array {
  const header = { session: NO_SESSION, cxid: 1, zxid: 1, timeMs: wallMs };
  return encodeTxn(new JuteWriter(), header, { type: OpCode.delete, path: '/a' });
}

function append(token: number, ...txns: (readonly [zxid: number, txn: Uint8Array])[]): Output {
  const records = txns.map(([zxid, txn]) => ({ type: 'txn', zxid, txn }) as const);
  return { type: 'append', records, committed: 0, token };
}

describe('a proposal', () => {
  it("is timed on a learner from the leader's timestamp", () => {
    const { metrics, clock, advance, peerMetrics } = setUp();
    const txn = createTxn({ wallMs: clock.wallMs() });
    // Transactions received during synchronization are old and are not timed.
    peerMetrics.onInput(message({ type: 'proposal', zxid: 1, txn }), clock.nowMs());
    peerMetrics.onOutput(append(1, [1, txn]), 0);
    peerMetrics.onInput({ type: 'durable', token: 1 }, clock.nowMs());
    peerMetrics.onOutput(role('following'), 0);
    advance(7);
    peerMetrics.onInput(message({ type: 'proposal', zxid: 2, txn }), clock.nowMs());
    peerMetrics.onOutput(append(2, [2, txn]), clock.nowMs());
    advance(5);
    peerMetrics.onOutput(append(3, [3, txn]), clock.nowMs());
    peerMetrics.onOutput(append(4, [4, txn]), clock.nowMs());
    peerMetrics.onInput({ type: 'durable', token: 2 }, clock.nowMs());
    const { proposal_latency, proposal_ack_creation_latency } = metrics.detailed;
    assert.deepEqual(countAndSum(proposal_latency), [1, 7]);
    assert.deepEqual(countAndSum(proposal_ack_creation_latency), [1, 12]);
    advance(8);
    peerMetrics.onInput({ type: 'durable', token: 4 }, clock.nowMs());
    assert.deepEqual(countAndSum(proposal_ack_creation_latency), [3, 12 + 2 * 20]);
    peerMetrics.onApplied(25, false, false);
    assert.deepEqual(countAndSum(metrics.detailed.commit_propagation_latency), [1, 25]);
    assert.deepEqual([...metrics.peers.ack_latency.byKey.keys()], []);
  });

  it('is timed on the leader until each peer has acknowledged it', () => {
    const { metrics, clock, advance, peerMetrics } = setUp();
    const txn = createTxn({ wallMs: clock.wallMs() });
    const info = {
      isObserver: false,
      acceptedEpoch: 0,
      protocolVersion: 0x10000,
      configVersion: 0,
    };
    peerMetrics.onInput(message({ type: 'learnerInfo', sid: 3, ...info }), clock.nowMs());
    peerMetrics.onOutput(role('leading'), 0);
    peerMetrics.onInput({ type: 'propose', zxid: 5, txn }, clock.nowMs());
    peerMetrics.onOutput(append(1, [5, txn]), 0);
    advance(4);
    peerMetrics.onInput(message({ type: 'ack', zxid: 5 }), clock.nowMs());
    advance(2);
    peerMetrics.onInput({ type: 'durable', token: 1 }, clock.nowMs());
    // Ignored: this leader proposed neither zxid, although each maps to a ring buffer slot.
    peerMetrics.onInput(message({ type: 'ack', zxid: 5 + 4096 }), clock.nowMs());
    peerMetrics.onInput(message({ type: 'ack', zxid: 2 ** 32 }), clock.nowMs());
    const { byKey } = metrics.peers.ack_latency;
    assert.deepEqual(
      [...byKey].map(([sid, summary]) => [sid, ...countAndSum(summary)]),
      [
        ['3', 1, 4],
        ['1', 1, 6],
      ],
    );
    peerMetrics.onInput({ type: 'linkDown', link: 1, reason: '' }, clock.nowMs());
    peerMetrics.onInput(message({ type: 'ack', zxid: 5 }), clock.nowMs());
    assert.equal(byKey.get('3')?.count, 1);
  });

  it('counts concurrent learner synchronizations', () => {
    const { metrics, clock, peerMetrics } = setUp();
    const { inflight_diff_count, inflight_snap_count } = metrics.summaries;
    const sendDiff = (link: number) =>
      peerMetrics.onOutput({ type: 'send', link, message: { type: 'diff', zxid: 1 } }, 0);
    sendDiff(1);
    peerMetrics.onOutput({ type: 'sendSnapshot', link: 2 }, 0);
    sendDiff(3);
    assert.deepEqual(countAndSum(inflight_diff_count), [2, 1 + 2]);
    assert.deepEqual(countAndSum(inflight_snap_count), [1, 1]);
    peerMetrics.onInput(message({ type: 'ack', zxid: 2 ** 32 }), clock.nowMs());
    peerMetrics.onOutput({ type: 'close', link: 3, reason: '' }, 0);
    sendDiff(4);
    assert.deepEqual(countAndSum(inflight_diff_count), [3, 1 + 2 + 1]);
    assert.deepEqual(nonZeroCounters(metrics), { diff_count: 3, snap_count: 1 });
  });

  it('is only sampled in a burst, unless it may be slow', () => {
    const { metrics, clock, advance } = setUp();
    const meter = new PrepMetrics(metrics, clock, { pendingChanges: 0 });
    const isTimed = (wallMs: number, mayBeSlow = false): boolean => {
      const startMs = meter.start(wallMs, mayBeSlow);
      advance(1);
      meter.recordProposed(meter.recordBuilt(startMs, false));
      return startMs !== null;
    };
    const burst = (wallMs: number) => Array.from({ length: 20 }, () => isTimed(wallMs));
    for (const wallMs of [1, 2]) assert.equal(burst(wallMs).filter(Boolean).length, 10);
    assert.ok(isTimed(2, true));
    assert.deepEqual(countAndSum(metrics.summaries.prep_process_time), [41, 41]);
  });

  it('is timed in the queue and during preparation', () => {
    const { metrics, clock, advance } = setUp();
    const preparer = { pendingChanges: 0 };
    const meter = new PrepMetrics(metrics, clock, preparer);
    const window = new ProposalWindow({ proposalBytesMax: 10, unproposedBytesMax: 100 }, meter);
    assert.equal(window.admit(null, 10, assert.fail), true);
    window.recordProposed(1, 10);
    assert.equal(
      window.admit(null, 1, () => undefined),
      false,
    );
    assert.equal(
      window.admit(null, 1, () => undefined),
      false,
    );
    advance(30);
    window.recordApplied(1);
    window.next();
    const { summaries, detailed, counters } = metrics;
    assert.equal(counters.prep_processor_request_queued, 3);
    assert.deepEqual(countAndSum(summaries.prep_processor_queue_size), [3, 0 + 0 + 1]);
    assert.deepEqual(countAndSum(detailed.prep_processor_queue_time_ms), [2, 0 + 30]);
    let startMs = meter.nowMs();
    advance(3);
    preparer.pendingChanges = 2;
    const preparedMs = meter.recordBuilt(startMs, false);
    advance(2);
    meter.recordProposed(preparedMs);
    startMs = meter.nowMs();
    advance(5);
    meter.recordBuilt(startMs, true);
    preparer.pendingChanges = 0;
    meter.recordApplied();
    assert.deepEqual(countAndSum(summaries.prep_process_time), [2, 3 + 5]);
    assert.deepEqual(countAndSum(summaries.proposal_process_time), [1, 2]);
    assert.deepEqual(countAndSum(detailed.close_session_prep_time), [1, 5]);
    assert.deepEqual(
      [counters.outstanding_changes_queued, counters.outstanding_changes_removed],
      [2, 2],
    );
  });
});

describe('a batch of commits', () => {
  it('is timed transaction by transaction', () => {
    const { metrics, clock, advance, peerMetrics } = setUp();
    const entry = { zxid: 1, txn: new Uint8Array(1) };
    // A batch applied during synchronization is not timed.
    peerMetrics.onOutput({ type: 'apply', entries: [entry] }, 0);
    peerMetrics.onOutput(role('following'), 0);
    const arrivedMs = clock.monotonicMs();
    advance(2);
    peerMetrics.onOutput({ type: 'apply', entries: [entry, entry] }, arrivedMs);
    metrics.queues.drained = 1;
    metrics.queues.drainedReads = 4;
    advance(10);
    peerMetrics.onApplied(0, false, true);
    advance(30);
    peerMetrics.onApplied(0, false, false);
    const { summaries, detailed, counters } = metrics;
    assert.equal(counters.request_commit_queued, 2);
    assert.deepEqual(countAndSum(summaries.commit_commit_proc_req_queued), [1, 2]);
    assert.deepEqual(countAndSum(detailed.local_write_committed_time_ms), [1, 2]);
    assert.deepEqual(countAndSum(detailed.server_write_committed_time_ms), [1, 12]);
    assert.deepEqual(countAndSum(detailed.write_final_proc_time_ms), [2, 10 + 30]);
    assert.deepEqual(countAndSum(summaries.write_batch_time_in_commit_processor), [1, 40]);
    assert.deepEqual(countAndSum(summaries.commit_process_time), [1, 42]);
    assert.deepEqual(countAndSum(summaries.write_commit_proc_issued), [1, 2]);
    assert.deepEqual(countAndSum(summaries.session_queues_drained), [1, 1]);
    assert.deepEqual(countAndSum(summaries.reads_issued_from_session_queue), [1, 4]);
    assert.equal(metrics.queues.drained + metrics.queues.drainedReads, 0);
  });
});

describe('the queue of a session', () => {
  const tree = new DataTree();
  const write: Pending = {
    ...{ kind: 'write', xid: 1, cxid: 1, opCode: OpCode.create, body: Buffer.alloc(1), ids: [] },
    startMs: 0,
  };
  const read: Pending = { kind: 'ping', xid: 2, startMs: 0 };

  it('counts queued requests, per session and in total', () => {
    const metrics = new MetricsRegistry();
    const { queues, summaries } = metrics;
    const [one, other] = [new SessionQueue({ metrics, tree }), new SessionQueue({ metrics, tree })];
    one.push(read);
    one.shift();
    assert.equal(summaries.requests_in_session_queue.count, 0);
    for (const item of [write, read, read]) one.push(item);
    other.push(write);
    assert.deepEqual([queues.writes, queues.reads, queues.sessions], [2, 2, 2]);
    assert.deepEqual(countAndSum(summaries.requests_in_session_queue), [4, 1 + 2 + 3 + 1]);
    one.recordCommit();
    one.recordWrite(9);
    assert.deepEqual(countAndSum(summaries.pending_session_queue_size), [1, 2]);
    assert.deepEqual(countAndSum(summaries.requests_in_session_queue), [5, 7 + 3]);
    assert.deepEqual(countAndSum(metrics.detailed.write_commitproc_time_ms), [1, 9]);
    for (let left = 3; left > 0; left -= 1) one.shift();
    one.recordDrain(2, true);
    assert.deepEqual([queues.writes, queues.reads, queues.sessions], [1, 0, 1]);
    assert.deepEqual([queues.drained, queues.drainedReads], [1, 2]);
    assert.deepEqual(countAndSum(summaries.reads_after_write_in_session_queue), [1, 2]);
    one.recordDrain(1, false);
    assert.deepEqual(countAndSum(summaries.read_commit_proc_issued), [1, 1]);
  });

  it('weights a queued read by the size of its reply', () => {
    const driver = new TreeDriver();
    const queue = new SessionQueue({ metrics: new MetricsRegistry(), tree: driver.tree });
    const readRequest = (path: string): Pending => {
      const request = { type: OpCode.getData, path, watch: false } as const;
      return { kind: 'read', xid: 3, request, startMs: 0 };
    };
    driver.propose({ ...create('/big'), data: new Uint8Array(100 * 512) });
    driver.commit();
    queue.push(readRequest('/big'));
    assert.equal(queue.weight, 1, 'a read that does not wait has weight 1');
    queue.shift();
    // The read of the missing znode is weighted by the queued write, which could create it.
    for (const item of [
      { ...write, body: Buffer.alloc(512) },
      readRequest('/big'),
      readRequest('/new'),
    ]) {
      queue.push(item);
    }
    assert.equal(queue.weight, 1 + 101 + 2);
    queue.shift();
    queue.shift();
    assert.equal(queue.weight, 2);
    queue.shift();
    assert.equal(queue.weight, 0);
  });

  it('is removed from all totals when its client disconnects', () => {
    const metrics = new MetricsRegistry();
    const { queues } = metrics;
    const queue = new SessionQueue({ metrics, tree });
    for (const item of [write, read]) queue.push(item);
    queue.onDisconnected();
    queue.onDisconnected();
    assert.deepEqual([queues.writes, queues.reads, queues.sessions], [0, 0, 0]);
    queue.shift();
    assert.deepEqual([queues.writes, queues.reads, queues.sessions], [0, 0, 0]);
    queue.push(write);
    assert.deepEqual([queues.writes, queues.reads, queues.sessions], [0, 0, 0]);
  });
});

describe('the pause monitor', () => {
  it('records how late its timer fires, until it is stopped', () => {
    const clock = new VirtualClock();
    const pauses = new Summary();
    let lateMs = 0;
    const monitor = new PauseMonitor({
      nowMs: () => clock.nowMs() + lateMs,
      after: (delayMs, action) => clock.after(delayMs, action),
      afterIteration: (action) => clock.afterIteration(action),
    });
    monitor.start((ms) => pauses.record(ms));
    clock.time.runFor(500);
    assert.deepEqual(countAndSum(pauses), [1, 0]);
    lateMs = 120;
    clock.time.runFor(500);
    assert.deepEqual(countAndSum(pauses), [2, 120]);
    monitor.stop();
    clock.time.runFor(5000);
    assert.equal(pauses.count, 2);
  });
});

/** A socket that does not finish closing until `closed` is called. */
class SlowSocket extends FakeSocket {
  override destroy(): void {
    this.destroyed = true;
  }

  closed(): void {
    this.destroyed = true;
    this.emit('close');
  }
}

const unexpected = (): never => assert.fail();

describe('closing a link', () => {
  it('is timed by the side that closes it', () => {
    const clock = new VirtualClock();
    const closeTimes: number[] = [];
    const open = (): [SlowSocket, QuorumLink] => {
      const socket = new SlowSocket();
      const limits = { outboundBytesMax: 1, packetBytesMax: 1 };
      const stream = { from: 'learner', packetBytesMax: 1, newImage: unexpected } as const;
      const link = new QuorumLink(1, socket, stream, limits, {
        onMessage: unexpected,
        onFail: () => undefined,
        onDown: () => undefined,
        onActive: unexpected,
        onDirty: unexpected,
        onClosed: (closingMs) => closeTimes.push(closingMs),
        afterIteration: unexpected,
        nowMs: () => clock.nowMs(),
      });
      return [socket, link];
    };
    const [closedSocket, closed] = open();
    closed.close();
    clock.time.runFor(3);
    closedSocket.closed();
    const [failedSocket, failed] = open();
    failed.fail('too much');
    clock.time.runFor(4);
    failedSocket.closed();
    const [remoteSocket] = open();
    remoteSocket.closed();
    assert.deepEqual(closeTimes, [3, 4]);
  });
});
