/** Metrics for the Zab core. Inspects each input and output before it is processed. */
import { type Clock, WallTime } from '../../core/clock.ts';
import { PendingQueue } from '../../core/pending-queue.ts';
import { PeerState } from '../../core/zab/election/vote.ts';
import type { Input } from '../../core/zab/inputs.ts';
import type { ZabMessage } from '../../core/zab/messages.ts';
import type { Output, Role } from '../../core/zab/outputs.ts';
import type { Zxid } from '../../core/zxid.ts';
import { txnTimeMs } from '../jute/txns.ts';
import { CommitMeter } from './commit-meter.ts';
import type { MetricsRegistry } from './metrics.ts';
import type { Summary } from './summary.ts';

type Append = Extract<Output, { readonly type: 'append' }>;

export class PeerMetrics {
  private readonly metrics: MetricsRegistry;
  private readonly wallTime: WallTime;
  private readonly commits: CommitMeter;
  /** Synchronizations in progress, by link; true for a SNAP. The ACK of NEWLEADER ends each. */
  private readonly syncs = new Map<number, boolean>();
  private readonly proposalTimes = new ProposalTimes();
  /** On the leader: the sid of the learner on each link. */
  private readonly sids = new Map<number, string>();
  /** Appends that are not yet durable, oldest first. */
  private readonly appends = new PendingQueue<Append>();
  private role: Role = 'looking';
  private sid = '';
  private isElecting = false;
  /** Monotonic timestamps of the current or last election. */
  private lookingSinceMs = 0;
  private electedAtMs = 0;

  constructor(metrics: MetricsRegistry, clock: Pick<Clock, 'monotonicMs' | 'wallMs'>) {
    this.metrics = metrics;
    this.wallTime = new WallTime(clock);
    this.commits = new CommitMeter(metrics, () => clock.monotonicMs());
  }

  onInput(input: Input, nowMs: number): void {
    switch (input.type) {
      case 'message':
        return this.onMessage(input.link, input.message, nowMs);
      case 'propose':
        for (const { zxid } of input.batch ?? [input])
          this.proposalTimes.recordProposal(zxid, nowMs);
        return;
      case 'durable':
        return this.onDurable(input.token, nowMs);
      case 'linkDown':
        return this.onLinkClosed(input.link);
      default:
    }
  }

  onOutput(output: Output, nowMs: number): void {
    switch (output.type) {
      case 'sendSnapshot':
        return this.onSyncStarted(output.link, true);
      case 'send':
        // A TRUNC also starts an incremental synchronization.
        if (output.message.type === 'diff' || output.message.type === 'trunc') {
          this.onSyncStarted(output.link, false);
        }
        return;
      case 'append':
        // Skip transactions received during synchronization, which predate the current role.
        if (this.role === 'leading' || this.role === 'following') this.appends.push(output);
        return;
      case 'apply':
        if (this.role !== 'looking') this.commits.begin(output.entries.length, nowMs);
        return;
      case 'role':
        if (output.role === 'leading') this.sid = String(output.leader);
        return this.onRoleChange(output.role, nowMs);
      case 'close':
        return this.onLinkClosed(output.link);
      default:
    }
  }

  /** Call after the outputs of each step. */
  afterStep(state: PeerState, nowMs: number): void {
    if (!this.isElecting || state === PeerState.looking) return;
    this.isElecting = false;
    this.electedAtMs = nowMs;
    this.metrics.summaries.election_time.record(Math.floor(nowMs - this.lookingSinceMs));
  }

  /**
   * A transaction was applied `delayMs` after the leader's timestamp. `isLocal` is true if the
   * request came from a client of this server, which has now been sent its reply.
   */
  onApplied(delayMs: number, isLeader: boolean, isLocal: boolean): void {
    // Clock skew between boards can make the delay negative.
    const propagationMs = Math.max(0, delayMs);
    const { counters, detailed } = this.metrics;
    detailed.propagation_latency.record(propagationMs);
    this.commits.onApplied(isLocal);
    if (!isLeader) {
      // A learner applies a transaction in the same step that receives its commit.
      detailed.commit_propagation_latency.record(propagationMs);
      return;
    }
    counters.commit_count += 1;
    detailed.quorum_ack_latency.record(propagationMs);
  }

  private onMessage(link: number, message: ZabMessage, nowMs: number): void {
    const { counters, detailed } = this.metrics;
    switch (message.type) {
      case 'learnerInfo':
        this.sids.set(link, String(message.sid));
        break;
      case 'ack':
        if (this.syncs.size > 0) this.syncs.delete(link);
        this.recordAck(message.zxid, this.sids.get(link), nowMs);
        break;
      case 'proposal':
        counters.learner_proposal_received_count += message.batch?.length ?? 1;
        if (this.role !== 'following') break;
        for (const { txn } of message.batch ?? [message]) {
          recordSince(txn, this.wallTime.at(nowMs), detailed.proposal_latency);
        }
        break;
      case 'commit':
      case 'inform':
        counters.learner_commit_received_count += 1;
        break;
      case 'revalidate':
        counters.revalidate_count += 1;
        break;
      default:
    }
  }

  private onDurable(token: number, nowMs: number): void {
    const { proposal_ack_creation_latency } = this.metrics.detailed;
    const wallMs = this.wallTime.at(nowMs);
    for (;;) {
      const { head } = this.appends;
      if (head === undefined || head.token > token) return;
      this.appends.shift();
      for (const record of head.records) {
        if (record.type !== 'txn') continue;
        recordSince(record.txn, wallMs, proposal_ack_creation_latency);
        if (this.role === 'leading') this.recordAck(record.zxid, this.sid, nowMs);
      }
    }
  }

  private recordAck(zxid: Zxid, sid: string | undefined, nowMs: number): void {
    const timeMs = this.proposalTimes.timeOf(zxid);
    if (timeMs === null || sid === undefined) return;
    this.metrics.peers.ack_latency.record(sid, Math.max(0, nowMs - timeMs));
  }

  private onSyncStarted(link: number, isSnapshot: boolean): void {
    const { counters, summaries } = this.metrics;
    this.syncs.set(link, isSnapshot);
    const inFlight = [...this.syncs.values()].filter((it) => it === isSnapshot).length;
    counters[isSnapshot ? 'snap_count' : 'diff_count'] += 1;
    summaries[isSnapshot ? 'inflight_snap_count' : 'inflight_diff_count'].record(inFlight);
  }

  private onLinkClosed(link: number): void {
    this.sids.delete(link);
    this.syncs.delete(link);
  }

  private onRoleChange(role: Role, nowMs: number): void {
    const { counters, summaries } = this.metrics;
    this.role = role;
    if (role === 'looking') {
      counters.looking_count += 1;
      this.isElecting = true;
      this.lookingSinceMs = nowMs;
      return;
    }
    const unavailableMs = Math.floor(nowMs - this.lookingSinceMs);
    const syncMs = Math.floor(nowMs - this.electedAtMs);
    summaries.unavailable_time.record(unavailableMs);
    if (role === 'leading') summaries.leader_unavailable_time.record(unavailableMs);
    if (role === 'following') summaries.follower_sync_time.record(syncMs);
    if (role === 'observing') summaries.observer_sync_time.record(syncMs);
  }
}

/** Records the time since the leader's timestamp, subject to clock skew. */
function recordSince(txn: Uint8Array, wallMs: number, summary: Summary): void {
  const timeMs = txnTimeMs(txn);
  if (timeMs !== null) summary.record(Math.max(0, wallMs - timeMs));
}

const RING_SIZE = 4096;

/** Maps an ACK's zxid to the time of its proposal. Uses ring buffers to avoid allocation. */
class ProposalTimes {
  private readonly zxids = new Float64Array(RING_SIZE);
  private readonly timesMs = new Float64Array(RING_SIZE);

  recordProposal(zxid: Zxid, timeMs: number): void {
    const slot = slotOf(zxid);
    this.zxids[slot] = zxid;
    this.timesMs[slot] = timeMs;
  }

  /** When the zxid was proposed; null if unknown or evicted. */
  timeOf(zxid: Zxid): number | null {
    const slot = slotOf(zxid);
    return zxid > 0 && this.zxids[slot] === zxid ? (this.timesMs[slot] ?? null) : null;
  }
}

/** Computes `zxid % RING_SIZE` on the low 32 bits, which is faster. RING_SIZE divides 2^32. */
function slotOf(zxid: Zxid): number {
  return (zxid >>> 0) % RING_SIZE;
}
