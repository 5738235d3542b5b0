/** Output of mntr: one `zk_<key>` TAB value per line, with ZooKeeper's keys. */

import { collectGauges } from '../view/gauges.ts';
import type { MetricsView, ServerView, SummaryView } from '../view/view-types.ts';

type Line = readonly [name: string, text: string];

export function mntrText(view: ServerView): string {
  const lines = [...mntrStrings(view), ...mntrNumbers(view)];
  return lines.map(([name, text]) => `zk_${name}\t${text}\n`).join('');
}

/** The non-numeric values. */
export function* mntrStrings({ version, mode, conf: { quorum } }: ServerView): Generator<Line> {
  yield ['version', version];
  yield ['server_state', mode];
  if (quorum !== undefined && mode !== 'read-only') yield ['peer_state', quorum.peerState];
}

export function mntrNumbers(view: ServerView): Line[] {
  const values = [...collectGauges(view), ...metricValues(view.metrics)];
  return values.map(([name, value]) => [name, numberText(name, value)]);
}

/** Formats a double like Java, rounded to four decimals: 0.0, 2.5, 1.6667. */
export function formatDouble(value: number): string {
  const rounded = Math.round(value * 10_000) / 10_000;
  return Number.isInteger(rounded) ? rounded.toFixed(1) : String(rounded);
}

type Value = readonly [name: string, value: number];

function* metricValues(metrics: MetricsView): Generator<Value> {
  yield* metrics.counters;
  for (const [name, byKey] of [...metrics.gaugeSets, ...metrics.counterSets]) {
    for (const [key, value] of byKey) yield [`${key}_${name}`, value];
  }
  for (const [name, summary] of metrics.summaries) yield* summaryValues(name, summary);
  for (const [name, summary] of metrics.detailed) yield* detailedValues(name, summary);
  for (const [name, byKey] of metrics.sets) {
    for (const [key, summary] of byKey) yield* summaryValues(`${key}_${name}`, summary);
  }
  for (const [name, byKey] of metrics.detailedSets) {
    for (const [key, summary] of byKey) yield* detailedValues(`${key}_${name}`, summary);
  }
}

const PERCENTILES = [
  ['p50', 0.5],
  ['p95', 0.95],
  ['p99', 0.99],
  ['p999', 0.999],
] as const;

function* detailedValues(name: string, summary: SummaryView): Generator<Value> {
  yield* summaryValues(name, summary);
  for (const [prefix, q] of PERCENTILES) yield [`${prefix}_${name}`, summary.quantile(q)];
}

function* summaryValues(name: string, summary: SummaryView): Generator<Value> {
  yield [`avg_${name}`, summary.avg];
  yield [`min_${name}`, summary.min];
  yield [`max_${name}`, summary.max];
  yield [`cnt_${name}`, summary.count];
  yield [`sum_${name}`, summary.sum];
}

/** ZooKeeper prints averages and probabilities as doubles, and everything else as integers. */
function numberText(name: string, value: number): string {
  const isDouble = name.startsWith('avg_') || name === 'connection_drop_probability';
  return isDouble ? formatDouble(value) : String(Math.trunc(value));
}
