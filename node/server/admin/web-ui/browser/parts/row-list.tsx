/** A long list of links or buttons. It is a single tab stop; arrow keys move within it. */
import type { ComponentChildren, VNode } from 'preact';

export function RowList({ children }: { readonly children: ComponentChildren }): VNode {
  return (
    <ul class="rows" onKeyDown={(event) => moveFocus(event, event.currentTarget)}>
      {children}
    </ul>
  );
}

function moveFocus(event: KeyboardEvent, list: HTMLElement): void {
  const rows = [...list.querySelectorAll<HTMLElement>('a, button')];
  const current = rows.findIndex((row) => row.matches(':focus'));
  const target = { ArrowDown: current + 1, ArrowUp: current - 1, Home: 0, End: rows.length - 1 }[
    event.key
  ];
  if (target === undefined) return;
  event.preventDefault();
  rows[target]?.focus();
}
