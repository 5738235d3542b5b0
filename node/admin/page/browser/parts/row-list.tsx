/** A long list of links or buttons. It is a single tab stop; arrow keys move within it. */
import type { ComponentChildren, VNode } from 'preact';

export function RowList({ children }: { readonly children: ComponentChildren }): VNode {
  return (
    <ul class="rows" onKeyDown={(event) => move(event, event.currentTarget)}>
      {children}
    </ul>
  );
}

function move(event: KeyboardEvent, list: HTMLElement): void {
  const rows = [...list.querySelectorAll<HTMLElement>('a, button')];
  const at = rows.findIndex((row) => row.matches(':focus'));
  const to = { ArrowDown: at + 1, ArrowUp: at - 1, Home: 0, End: rows.length - 1 }[event.key];
  if (to === undefined) return;
  event.preventDefault();
  rows[to]?.focus();
}
