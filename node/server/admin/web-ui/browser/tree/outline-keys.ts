/** Keyboard navigation for the expandable tree, as in the WAI-ARIA tree view pattern. */

/** Type-ahead: letters typed less than this time apart form one prefix of the row to jump to. */
const TYPE_AHEAD_MS = 700;
let typed = { text: '', atMs: 0 };

export function handleTreeKey(event: KeyboardEvent): void {
  const { key, target: row, altKey, ctrlKey, metaKey } = event;
  if (!(row instanceof HTMLElement) || altKey || ctrlKey || metaKey) return;
  const rows = [...(row.closest('[role=tree]')?.children ?? [])];
  const index = rows.indexOf(row);
  const state = row.getAttribute('aria-expanded');
  const toggle = (): undefined => void row.querySelector<HTMLElement>('.twisty')?.click();
  const actions: Readonly<Record<string, () => Element | undefined>> = {
    ArrowDown: () => rows[index + 1],
    ArrowUp: () => rows[index - 1],
    Home: () => rows[0],
    End: () => rows.at(-1),
    ArrowRight: () => {
      if (state === 'false') return toggle();
      return parentRowOf(rows[index + 1]) === row ? rows[index + 1] : undefined;
    },
    ArrowLeft: () => (state === 'true' ? toggle() : parentRowOf(row)),
    ' ': () => void row.click(),
  };
  const action = actions[key] ?? (key.length === 1 ? () => findTyped(event, rows, index) : null);
  if (action === null) return;
  event.preventDefault();
  const next = action();
  if (next instanceof HTMLElement) next.focus();
}

export function parentRowOf(row: Element | null | undefined): HTMLElement | undefined {
  const levelOf = (it: Element | null | undefined): number =>
    Number(it?.getAttribute('aria-level'));
  let above = row?.previousElementSibling;
  while (above && levelOf(above) >= levelOf(row)) above = above.previousElementSibling;
  return above instanceof HTMLElement ? above : undefined;
}

function findTyped(event: KeyboardEvent, rows: Element[], index: number): Element | undefined {
  const isContinued = event.timeStamp - typed.atMs < TYPE_AHEAD_MS;
  const text = (isContinued ? typed.text : '') + event.key.toLowerCase();
  typed = { text, atMs: event.timeStamp };
  const start = isContinued ? index : index + 1;
  return [...rows.slice(start), ...rows.slice(0, start)].find((row) =>
    row.getAttribute('aria-label')?.toLowerCase().startsWith(text),
  );
}
