/** The place in the manual where the last published results stand, between two comments. */
import type { Results } from './results.ts';
import { asMarkdown } from './table.ts';

export const PAGE = 'docs/benchmarks.md';
const BEGIN = '<!-- npm run bench -- --docs -->';
const END = '<!-- end -->';

/** The text with table and chart in place of those before. `chart` is a path from the page. */
export function filledIn(page: string, results: Results, chart: string): string {
  const from = page.indexOf(BEGIN);
  const to = page.indexOf(END, from);
  if (from === -1 || to === -1) throw new Error(`${PAGE} has no place for it: ${BEGIN} … ${END}`);
  const names = results.kinds.map(({ name }) => name).join(', ');
  const picture = `![${names}: the same as bars](${chart})`;
  const body = `${BEGIN}\n\n${asMarkdown(results)}\n\n${picture}\n\n`;
  return `${page.slice(0, from)}${body}${page.slice(to)}`;
}
