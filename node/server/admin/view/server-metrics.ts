/** Collects the counters and summaries that mntr and Prometheus export. */

import { addByKey, type SummarySet } from '../../../common/metrics/summary.ts';
import type { Quotas } from '../../../core/tree/quota.ts';
import type { ClientPort } from '../../net/client/client-port.ts';
import { droppedLogLines } from '../../runtime/logger.ts';
import type { PeerRuntime } from '../../runtime/peer-runtime.ts';
import type { MetricsView, SummarySetView, ValueSetView } from './view-types.ts';

interface MetricsSource extends Pick<PeerRuntime, 'metrics'> {
  readonly clientPort: Pick<ClientPort, 'stats'>;
}

export function metricsView(runtime: MetricsSource, quotas: Pick<Quotas, 'entries'>): MetricsView {
  const { metrics } = runtime;
  return {
    counters: collectCounters(runtime),
    counterSets: [['quota_exceeded_error_per_namespace', metrics.quotaErrors]],
    gaugeSets: collectQuotaGauges(quotas),
    summaries: Object.entries(metrics.summaries),
    detailed: Object.entries(metrics.detailed),
    sets: toSetViews(metrics.namespaces),
    detailedSets: toSetViews(metrics.peers),
  };
}

function toSetViews(sets: Readonly<Record<string, SummarySet>>): readonly SummarySetView[] {
  return Object.entries(sets).map(([name, { byKey }]) => [name, byKey]);
}

/** Sums the quotas below each top-level znode. As in ZooKeeper, a missing limit counts as -1. */
function* collectQuotaGauges(quotas: Pick<Quotas, 'entries'>): Generator<ValueSetView> {
  const entries = [...quotas.entries()];
  for (const unit of ['count', 'bytes'] as const) {
    const [allowed, used] = [new Map<string, number>(), new Map<string, number>()];
    for (const { path, limits, usage } of entries) {
      const [, namespace = ''] = path.split('/', 2);
      const hardLimit = unit === 'count' ? limits.countHardLimit : limits.byteHardLimit;
      addByKey(allowed, namespace, hardLimit > -1 ? hardLimit : limits[unit]);
      addByKey(used, namespace, usage[unit]);
    }
    yield [`quota_${unit}_limit_per_namespace`, allowed];
    yield [`quota_${unit}_usage_per_namespace`, used];
  }
}

function* collectCounters({ metrics, clientPort }: MetricsSource): Generator<[string, number]> {
  yield* Object.entries(metrics.counters);
  const { stats } = clientPort;
  yield ['bytes_received_count', stats.bytesReceived];
  yield ['connection_rejected', stats.refused + stats.closeCounts.throttled];
  yield ['connection_drop_count', stats.closeCounts.client];
  yield ['sessionless_connections_expired', stats.closeCounts.noSession];
  yield ['unsuccessful_handshake', stats.failedHandshakes];
  yield ['tls_handshake_exceeded', stats.excessHandshakes];
  yield ['dropped_log_lines', droppedLogLines()];
  for (const name of ALWAYS_ZERO) yield [name, 0];
}

/**
 * Dashboards expect these metrics, but they are always zero: Picket has no response cache or
 * dead-watcher thread, and halts on an unrecoverable error. docs/reference/metrics.md lists the
 * ZooKeeper metrics that are omitted.
 */
const ALWAYS_ZERO = [
  ...['response_packet_cache_hits', 'response_packet_cache_misses'],
  'response_packet_get_children_cache_hits',
  'response_packet_get_children_cache_misses',
  ...['dead_watchers_queued', 'dead_watchers_cleared', 'add_dead_watcher_stall_time'],
  ...['unrecoverable_error_count', 'quit_leading_due_to_disloyal_voter'],
];
