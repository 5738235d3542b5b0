/**
 * The numbers of V8 under the names of those JVM metrics that dashboards and alerts for ZooKeeper
 * ask for: the heap and its limit, its spaces, and the time for collecting garbage.
 */
import v8 from 'node:v8';
import { Gauge, type Registry, Summary } from 'prom-client';

/** Adds them to the registry of the process, behind its own metrics. */
export function addHeapMetrics(ofProcess: Registry): void {
  const registers = [ofProcess];
  const gauge = (name: string, label: 'area' | 'pool', values: () => Map<string, number>): void => {
    new Gauge({
      name,
      help: name,
      labelNames: [label],
      registers,
      collect() {
        for (const [key, value] of values()) this.set({ [label]: key }, value);
      },
    });
  };
  const ofHeap = (value: number) => new Map([['heap', value]]);
  gauge('jvm_memory_bytes_used', 'area', () => ofHeap(v8.getHeapStatistics().used_heap_size));
  gauge('jvm_memory_bytes_max', 'area', () => ofHeap(v8.getHeapStatistics().heap_size_limit));
  gauge('jvm_memory_pool_bytes_used', 'pool', () => {
    const spaces = v8.getHeapSpaceStatistics();
    return new Map(spaces.map((space) => [space.space_name, space.space_used_size]));
  });
  addCollections(ofProcess);
}

/** Takes the times from the process's own metrics, which watch the collector already. */
function addCollections(ofProcess: Registry): void {
  const watched = ofProcess.getSingleMetric('nodejs_gc_duration_seconds');
  if (watched === undefined) return;
  const name = 'jvm_gc_collection_seconds';
  const family = new Summary({ name, help: name, labelNames: ['gc'], registers: [] });
  const shape = family.get();
  family.get = async () => {
    const values: readonly HistogramSample[] = (await watched.get()).values;
    const samples = [];
    for (const { metricName = '', labels, value } of values) {
      const end = /_(?:sum|count)$/.exec(metricName)?.[0];
      if (end === undefined) continue;
      const { kind = '' } = labels;
      samples.push({ metricName: `${name}${end}`, labels: { gc: kind }, value });
    }
    return { ...(await shape), values: samples };
  };
  ofProcess.registerMetric(family);
}

/** A sample of a histogram; `metricName` tells whether it is a bucket, the sum or the count. */
interface HistogramSample {
  readonly metricName?: string;
  readonly labels: Partial<Record<string, string | number>>;
  readonly value: number;
}
