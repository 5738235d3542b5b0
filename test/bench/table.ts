/** Formats results as a text or Markdown table. */
import { FIGURES, type FigureId } from './figures.ts';
import { advantageOf, BASELINE, measuredFigures, OURS, type Results, valueFor } from './results.ts';

export function asText(results: Results): string {
  const rows = rowsOf(results);
  const widths = (rows[0] ?? []).map((_, column) =>
    Math.max(...rows.map((row) => [...(row[column] ?? '')].length)),
  );
  const lines = rows.map((row) =>
    row
      .map((cell, column) => {
        const width = widths[column] ?? 0;
        return column === 0 ? cell.padEnd(width) : cell.padStart(width + 3);
      })
      .join('')
      .trimEnd(),
  );
  return [...lines, '', aboutOf(results), ...results.problems].join('\n');
}

export function asMarkdown(results: Results): string {
  const [heading = [], ...rows] = rowsOf(results);
  const line = (cells: readonly string[]): string => `| ${cells.join(' | ')} |`;
  const rule = heading.map((_, column) => (column === 0 ? '---' : '--:'));
  return [line(heading), `|${rule.join('|')}|`, ...rows.map(line), '', aboutOf(results)].join('\n');
}

/** Rounds to three significant digits, but never rounds the integer part. */
export function shown(value: number): string {
  const digits = Math.max(0, 2 - Math.floor(Math.log10(Math.max(Math.abs(value), 0.01))));
  return value.toLocaleString('en', { maximumFractionDigits: digits });
}

export function withUnit(value: number, figure: FigureId): string {
  const { unit } = FIGURES[figure];
  return unit === '' || unit === '/s' ? `${shown(value)}${unit}` : `${shown(value)} ${unit}`;
}

export function aboutOf({ machine, rounds, seconds }: Results): string {
  const medians = rounds === 1 ? 'One round' : `Medians of ${rounds} rounds`;
  return (
    `${medians}, ${seconds} s per workload; three servers of each kind and the load on one ` +
    `machine: ${machine}.`
  );
}

function rowsOf(results: Results): string[][] {
  const { kinds } = results;
  const isCompared = kinds.some(({ name }) => name === BASELINE);
  const versions = kinds.map(({ name, version }) => `${name} ${version}`);
  const heading = ['', ...versions, ...(isCompared ? [`${OURS} vs. ${BASELINE}`] : [])];
  const rows = measuredFigures(results).map((id) => {
    const values = kinds.map(({ name }) => {
      const value = valueFor(results, id, name);
      return value === undefined ? '–' : withUnit(value, id);
    });
    const advantage = isCompared ? [comparison(advantageOf(results, id))] : [];
    return [FIGURES[id].title, ...values, ...advantage];
  });
  return [heading, ...rows];
}

function comparison(times: number | undefined): string {
  if (times === undefined) return '–';
  return times >= 1 ? `${shown(times)} × better` : `${shown(1 / times)} × worse`;
}
