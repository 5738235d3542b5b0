/** Exports V8 heap and GC statistics under the JVM metric names that ZooKeeper dashboards use. */
import v8 from 'node:v8';
import { Gauge, type Registry, Summary } from 'prom-client';

/** Call after the default process metrics have been added to the registry. */
export function addHeapMetrics(processRegistry: Registry): void {
  const registers = [processRegistry];
  const addGauge = (name: string, label: 'area' | 'pool', values: () => Map<string, number>) => {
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
  const heap = (value: number) => new Map([['heap', value]]);
  addGauge('jvm_memory_bytes_used', 'area', () => heap(v8.getHeapStatistics().used_heap_size));
  addGauge('jvm_memory_bytes_max', 'area', () => heap(v8.getHeapStatistics().heap_size_limit));
  addGauge('jvm_memory_pool_bytes_used', 'pool', () => {
    const spaces = v8.getHeapSpaceStatistics();
    return new Map(spaces.map((space) => [space.space_name, space.space_used_size]));
  });
  addGcMetrics(processRegistry);
}

/** Derives GC times from the default process metrics, which already observe the collector. */
function addGcMetrics(processRegistry: Registry): void {
  const gcHistogram = processRegistry.getSingleMetric('nodejs_gc_duration_seconds');
  if (gcHistogram === undefined) return;
  const name = 'jvm_gc_collection_seconds';
  const family = new Summary({ name, help: name, labelNames: ['gc'], registers: [] });
  const metadata = family.get();
  family.get = async () => {
    const values: readonly HistogramSample[] = (await gcHistogram.get()).values;
    const samples = [];
    for (const { metricName = '', labels, value } of values) {
      const suffix = /_(?:sum|count)$/.exec(metricName)?.[0];
      if (suffix === undefined) continue;
      const { kind = '' } = labels;
      samples.push({ metricName: `${name}${suffix}`, labels: { gc: kind }, value });
    }
    return { ...(await metadata), values: samples };
  };
  processRegistry.registerMetric(family);
}

/** A histogram sample. `metricName` identifies it as a bucket, the sum or the count. */
interface HistogramSample {
  readonly metricName?: string;
  readonly labels: Partial<Record<string, string | number>>;
  readonly value: number;
}
