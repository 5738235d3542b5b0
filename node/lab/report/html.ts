/**
 * Builds HTML in which text stays text: whatever is put into the `html` template is escaped, unless
 * the template has made it.
 */
import { printableLines } from '../../core/printable.ts';

export interface Html {
  readonly markup: string;
}

/** `false` stands for nothing, so that `condition && html…` can be put in. */
export type Content = Html | string | number | false | readonly Content[];

export function html(literals: TemplateStringsArray, ...contents: readonly Content[]): Html {
  const raw = literals.map((literal) => literal.replace(/\n +/g, '\n'));
  return { markup: String.raw({ raw }, ...contents.map(markupOf)) };
}

function markupOf(content: Content): string {
  if (content === false) return '';
  if (typeof content !== 'object') {
    return printableLines(String(content)).replace(
      /[&<>"']/g,
      (char) => `&#${char.charCodeAt(0)};`,
    );
  }
  return 'markup' in content ? content.markup : content.map(markupOf).join('');
}

export function table(columns: readonly string[], rows: readonly (readonly Content[])[]): Html {
  return html`<div class="table" tabindex="0"><table>
    <thead><tr>${columns.map((column) => html`<th scope="col">${column}</th>`)}</tr></thead>
    <tbody>${rows.map((row) => html`<tr>${row.map((cell) => html`<td>${cell}</td>`)}</tr>`)}</tbody>
  </table></div>`;
}

/** A position or length in a drawing. Drawings use shares, so they fit a screen of any width. */
export function percent(share: number): string {
  return `${Number((Math.min(1, Math.max(0, share)) * 100).toFixed(2))}%`;
}
