/** Exports V8 heap and GC statistics under the JVM metric names that ZooKeeper dashboards use. */
import v8 from 'node:v8';
import { Gauge, type Registry, Summary } from 'prom-client';

/** Call after the default process metrics have been added to the registry. */
export function addHeapMetrics(processRegistry: Registry): void {
  const registers = [processRegistry];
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
  addCollections(processRegistry);
}

/** Derives GC times from the default process metrics, which already observe the collector. */
function addCollections(processRegistry: Registry): void {
  const watched = processRegistry.getSingleMetric('nodejs_gc_duration_seconds');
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
  processRegistry.registerMetric(family);
}

/** A histogram sample. `metricName` identifies it as a bucket, the sum or the count. */
interface HistogramSample {
  readonly metricName?: string;
  readonly labels: Partial<Record<string, string | number>>;
  readonly value: number;
}
