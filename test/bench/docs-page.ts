/** Updates the results in the manual, between two marker comments. */
import type { Results } from './results.ts';
import { formatMarkdown } from './table.ts';

export const PAGE = 'docs/benchmarks.md';
const BEGIN = '<!-- npm run bench -- --docs -->';
const END = '<!-- end -->';

/** Returns `page` with the table and chart replaced. `chart` is relative to the page. */
export function updatePage(page: string, results: Results, chart: string): string {
  const from = page.indexOf(BEGIN);
  const to = page.indexOf(END, from);
  if (from === -1 || to === -1) throw new Error(`${PAGE} lacks the markers ${BEGIN} … ${END}`);
  const names = results.kinds.map(({ name }) => name).join(', ');
  const picture = `![${names}: benchmark results as a bar chart](${chart})`;
  const body = `${BEGIN}\n\n${formatMarkdown(results)}\n\n${picture}\n\n`;
  return `${page.slice(0, from)}${body}${page.slice(to)}`;
}
