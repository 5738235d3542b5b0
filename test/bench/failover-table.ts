/** Formats failover results as a table of medians, extremes and ratios. */
import type { Gap } from './failover-gap.ts';
import type { LeaderFailure } from './failover-round.ts';
import { medianOf } from './results.ts';

/** All rounds of one failure type on one kind of server. */
export interface Series {
  readonly server: string;
  readonly end: LeaderFailure;
  readonly gaps: readonly Gap[];
}

const HEADINGS = ['failure', 'server', 'median', 'min', 'max', 'one writer', 'before', 'errors'];

/** Times are in milliseconds. The ratio compares the median with that of `baseline`. */
export function formatTable(allSeries: readonly Series[], baseline: string): string {
  const rows = allSeries.map((series) => {
    const anyMs = sorted(series.gaps.map((gap) => gap.anyMs));
    const worstMs = sorted(series.gaps.map((gap) => gap.worstMs));
    const errors = series.gaps.reduce((sum, gap) => sum + gap.errors, 0);
    const beforeMs = sorted(series.gaps.map((gap) => gap.beforeMs));
    const times = [medianOf(anyMs), anyMs[0], anyMs.at(-1), medianOf(worstMs), medianOf(beforeMs)];
    const cells = times.map((ms) => (ms ?? Number.NaN).toFixed(1));
    const other = allSeries.find(({ server, end }) => server === baseline && end === series.end);
    return [series.end, series.server, ...cells, `${errors}`, ratio(series, other)];
  });
  return [[...HEADINGS, `of ${baseline}`], ...rows].map(formatRow).join('\n');
}

function ratio(series: Series, other: Series | undefined): string {
  if (other === undefined || other === series) return '';
  const [own, baseline] = [series, other].map(({ gaps }) =>
    medianOf(sorted(gaps.map((gap) => gap.anyMs))),
  );
  return own === undefined || baseline === undefined ? '' : `1/${(baseline / own).toFixed(1)}`;
}

function sorted(values: readonly number[]): number[] {
  return [...values].sort((a, b) => a - b);
}

function formatRow(cells: readonly string[]): string {
  return cells
    .map((cell, column) => (column < 2 ? cell.padEnd(15) : cell.padStart(12)))
    .join('')
    .trimEnd();
}
