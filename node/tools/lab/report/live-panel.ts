/** The live status panel at the bottom of the terminal: boards, clients and the operator prompt. */

import { pluralize } from '../../../core/quantities.ts';
import type { BoardState, RunEvent, RunMetadata, RunStatus } from '../record.ts';
import { PHASE_LABELS, stateText } from './event-text.ts';
import { boardName, compareNames, formatElapsed, formatRunTime } from './format.ts';
import { type BoardSpan, boardSpans, eventsOf, faultSpans, type RunHistory } from './spans.ts';
import type { Style, StyledText, Terminal } from './terminal.ts';
import { WAIT_MS_MIN } from './waits.ts';

export interface PanelState {
  readonly metadata: RunMetadata;
  readonly events: readonly RunEvent[];
  readonly status: RunStatus;
  readonly prompt: string | null;
}

/** Each state has a distinct character, so the history strip is readable without color. */
const MARKS: Readonly<Record<BoardState, StyledText>> = {
  leading: ['█', 'leader'],
  following: ['─', 'good'],
  observing: ['-', 'good'],
  looking: ['?', 'warning'],
  silent: ['·', 'bad'],
  stopped: ['x', 'bad'],
  off: ['_', 'bad'],
};

const MARK_MS = 500;
const MARKS_MAX = 30;
/** The columns reserved for state and fault. The name and the history strip get the rest. */
const TEXT_COLUMNS = 41;

/** Never exceeds the screen height. Client lines are dropped first, the prompt last. */
export function panelLines(terminal: Terminal, state: PanelState): string[] {
  const { metadata, events, status, prompt } = state;
  const history = { events, durationMs: status.atMs };
  const phase = PHASE_LABELS[eventsOf(events, 'phase').at(-1)?.phase ?? 'starting'];
  const nameColumns = Math.max(
    0,
    ...metadata.boards.map(({ id }) => boardName(metadata, id).length),
  );
  const boards = [
    terminal.line([`${formatRunTime(status.atMs)}  `, 'strong'], [phase, 'faint']),
    ...metadata.boards.map(({ id }) =>
      boardLine(terminal, history, id, boardName(metadata, id).padEnd(nameColumns)),
    ),
  ];
  const promptRows = prompt === null ? [] : ['', ...promptLines(terminal, prompt)];
  const rows = Math.max(1, terminal.rows - 2);
  const clients = clientLines(terminal, status, rows - boards.length - promptRows.length - 1);
  return [...boards, ...(clients.length > 0 ? ['', ...clients] : []), ...promptRows].slice(-rows);
}

export function promptLines(terminal: Terminal, prompt: string): string[] {
  return terminal.paragraph([prompt, 'prompt'], ['>>> ', 'strong']);
}

function boardLine(terminal: Terminal, history: RunHistory, id: number, name: string): string {
  const spans = boardSpans(history, id);
  const last = spans.at(-1);
  const stateLabel = last === undefined ? 'is starting' : stateText(last);
  const faults = faultSpans(history)
    .filter(({ boards, isRepaired }) => !isRepaired && boards.includes(id))
    .map(({ label }) => label)
    .filter((label) => !stateLabel.includes(label));
  return terminal.line(
    [`${name}  `, 'strong'],
    ...renderStrip(
      spans,
      history.durationMs,
      Math.min(MARKS_MAX, terminal.columns - name.length - TEXT_COLUMNS),
    ),
    [stateLabel, last === undefined ? 'faint' : MARKS[last.state][1]],
    [faults.length > 0 ? ` (${faults.join(', ')})` : '', 'bad'],
  );
}

/** The board's recent states, with the newest on the right. */
function renderStrip(spans: readonly BoardSpan[], nowMs: number, length: number): StyledText[] {
  if (length <= 0) return [];
  const marks = Array.from({ length }, (_, index): StyledText => {
    const markMs = (Math.ceil(nowMs / MARK_MS) - (length - 1 - index)) * MARK_MS;
    const span = spans.findLast(({ atMs }) => atMs <= markMs);
    return span === undefined ? [' ', 'plain'] : MARKS[span.state];
  });
  return [...marks, [' ', 'plain']];
}

function clientLines(terminal: Terminal, { clients }: RunStatus, rows: number): string[] {
  if (rows <= 0) return [];
  const waitOf = (ms: number): number => (ms >= WAIT_MS_MIN ? ms : 0);
  const visibleClients =
    clients.length <= rows
      ? clients.toSorted((a, b) => compareNames(a.name, b.name))
      : clients.toSorted((a, b) => waitOf(b.waitingMs) - waitOf(a.waitingMs)).slice(0, rows - 1);
  const nameColumns = Math.max(...visibleClients.map(({ name }) => name.length)) + 2;
  const lines = visibleClients.map(({ name, board, answered, waitingMs }) => {
    const isWaiting = waitOf(waitingMs) > 0;
    const style: Style = isWaiting ? 'warning' : 'plain';
    const activity = isWaiting
      ? `waiting ${formatElapsed(waitingMs)}`
      : pluralize(answered, 'response');
    return terminal.line(
      [name.padEnd(nameColumns), 'plain'],
      [`${activity.padEnd(17)} `, style],
      [board === null ? 'no connection' : `on board ${board}`, 'faint'],
    );
  });
  const hiddenCount = clients.length - visibleClients.length;
  return hiddenCount === 0
    ? lines
    : [...lines, terminal.line([pluralize(hiddenCount, 'more client'), 'faint'])];
}
