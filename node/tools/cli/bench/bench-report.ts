/** The output of `picket bench`: one line per workload, or JSON. */
import type { LoadResult, LoadSettings } from './load-driver.ts';
import type { Workload } from './workloads.ts';

export interface Measurement {
  readonly workload: Workload;
  readonly result: LoadResult;
  /** Fraction of the time that the load generator was busy, 0 to 1. */
  readonly generatorBusy: number;
}

const PERCENTILES = [50, 99, 99.9] as const;
/** Above this utilization, the generator may be the bottleneck. */
const BUSY_LIMIT = 0.9;

export const TABLE_HEADER = [
  'load'.padEnd(8),
  'ops/s'.padStart(12),
  ...[...PERCENTILES.map((percent) => `p${percent}`), 'max'].map((name) => name.padStart(11)),
  '  errors',
].join('');

export function formatResultLine({ workload, result }: Measurement): string {
  const { latency, errors, perSecond } = result;
  const times = [...PERCENTILES.map((percent) => latency.percentileMs(percent)), latency.maxMs];
  const errorSummary = [...errors].map(([name, count]) => `${count} ${name}`).join(', ');
  return [
    workload.padEnd(8),
    Math.round(perSecond).toLocaleString('en').padStart(12),
    ...times.map((ms) => formatMilliseconds(ms).padStart(11)),
    `  ${errorSummary === '' ? 'none' : errorSummary}`,
  ].join('');
}

/** A caveat about the result, or null. */
export function findCaveat({ workload, result, generatorBusy }: Measurement): string | null {
  if (result.latency.count === 0) return `${workload}: no request succeeded`;
  if (generatorBusy < BUSY_LIMIT) return null;
  return (
    `${workload}: the load generator was busy ${Math.round(100 * generatorBusy)} % of the ` +
    'time; the servers may be faster. Run a second benchmark in parallel, preferably on ' +
    'another machine.'
  );
}

export function formatResultsJson(
  servers: readonly string[],
  settings: LoadSettings & { readonly dataBytes: number },
  measurements: readonly Measurement[],
): string {
  const results = measurements.map(({ workload, result, generatorBusy }) => {
    const { latency, errors, perSecond } = result;
    const latencyMs = Object.fromEntries([
      ...PERCENTILES.map((percent) => [`p${percent}`, latency.percentileMs(percent)]),
      ['max', latency.maxMs],
    ]);
    const { count: operations } = latency;
    const errorCounts = Object.fromEntries(errors);
    return { workload, perSecond, operations, latencyMs, errors: errorCounts, generatorBusy };
  });
  return JSON.stringify({ servers, ...settings, results }, null, 2);
}

function formatMilliseconds(ms: number): string {
  return `${ms.toFixed(ms < 10 ? 2 : 1)} ms`;
}
