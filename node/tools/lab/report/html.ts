/** A template tag for HTML that escapes every interpolated value except nested `html` results. */
import { printableLines } from '../../../core/printable.ts';

export interface Html {
  readonly markup: string;
}

/** `false` renders as nothing, so that `condition && html…` can be interpolated. */
export type Content = Html | string | number | false | readonly Content[];

export function html(literals: TemplateStringsArray, ...contents: readonly Content[]): Html {
  const raw = literals.map((literal) => literal.replace(/\n +/g, '\n'));
  return { markup: String.raw({ raw }, ...contents.map(toMarkup)) };
}

function toMarkup(content: Content): string {
  if (content === false) return '';
  if (typeof content !== 'object') {
    return printableLines(String(content)).replace(
      /[&<>"']/g,
      (char) => `&#${char.charCodeAt(0)};`,
    );
  }
  return 'markup' in content ? content.markup : content.map(toMarkup).join('');
}

export function table(columns: readonly string[], rows: readonly (readonly Content[])[]): Html {
  return html`<div class="table" tabindex="0"><table>
    <thead><tr>${columns.map((column) => html`<th scope="col">${column}</th>`)}</tr></thead>
    <tbody>${rows.map((row) => html`<tr>${row.map((cell) => html`<td>${cell}</td>`)}</tr>`)}</tbody>
  </table></div>`;
}

/** A CSS percentage. Charts use relative positions so that they fit any screen width. */
export function percent(fraction: number): string {
  return `${Number((Math.min(1, Math.max(0, fraction)) * 100).toFixed(2))}%`;
}
