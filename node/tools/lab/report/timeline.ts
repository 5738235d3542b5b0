/** The report's timeline: faults, leaders, boards, clients and writes on one time axis. */

import { formatCount } from '../../../core/quantities.ts';
import type { BoardMetadata, RunRecord } from '../record.ts';
import { formatPeriod } from './answers.ts';
import { describeEvent, stateText } from './event-text.ts';
import { addBoardNames, BOARD_STATE_LABELS, formatElapsed } from './format.ts';
import { type Content, type Html, html, percent } from './html.ts';
import {
  boardSpans,
  clientSpans,
  eventsOf,
  faultSpans,
  leaderSpans,
  lengthOf,
  longestUncovered,
  majorityLosses,
  packIntoRows,
  type Span,
  sortLongestFirst,
  toSpans,
} from './spans.ts';
import { renderTimeAxis } from './time-axis.ts';
import { clientNames, clientWaits, isAnswered, spanOf } from './waits.ts';

interface Bar extends Span {
  /** A CSS class and `LEGEND` key. The extra class `underline` marks a board during a fault. */
  readonly kind: string;
  readonly label: string;
  /** Named before the label. */
  readonly subjects?: readonly BoardMetadata[];
  readonly tooltip: string;
}

interface Lane {
  readonly name: string;
  readonly note?: string;
  readonly bars: readonly Bar[];
}

const LEGEND: Readonly<Record<string, string>> = {
  fault: 'fault',
  breach: 'guarantee broken',
  ...BOARD_STATE_LABELS,
  silent: 'is starting or does not respond',
  connected: 'client is connected',
  waiting: 'client is waiting',
};

/** These two limits keep the report of a long run small. */
const WAITS_MAX = 200;
const COLUMNS_MAX = 300;
const COLUMN_MS_MIN = 100;

export function renderTimeline(record: RunRecord): Html {
  const summaryLanes = [
    noteLanes,
    faultLanes,
    majorityLanes,
    violationLanes,
    leaderLanes,
    voterLanes,
  ];
  const groups = [
    summaryLanes.flatMap((buildLanes) => buildLanes(record)),
    record.boards.map((board) => boardLane(record, board)),
    clientNames(record).map((name) => clientLane(record, name)),
  ];
  const kinds = new Set(groups.flat().flatMap(({ bars }) => bars.map(({ kind }) => kind)));
  const legend = Object.entries(LEGEND).filter(([kind]) => kinds.has(kind));
  const drawBar = (bar: Bar): Html =>
    renderBar({ ...bar, tooltip: addBoardNames(record, bar.tooltip) }, record.durationMs);
  const draw = ({ name, note, bars }: Lane): Html => renderLane(name, note, bars.map(drawBar));
  return html`<div class="card timeline">
    <fieldset><legend>Zoom</legend>
      <label><input type="radio" name="zoom" checked> 1×</label>
      <label><input type="radio" name="zoom" id="zoom4"> 4×</label>
      <label><input type="radio" name="zoom" id="zoom16"> 16×</label>
    </fieldset>
    <div class="scroll" tabindex="0"><div class="lanes">
      ${groups.map((lanes) => html`<div class="group">${lanes.map(draw)}</div>`)}
      ${writesLane(record)}
      ${renderLane('', undefined, renderTimeAxis(record.durationMs))}
    </div></div>
    <ul class="legend">
      ${legend.map(([kind, description]) => html`<li><i class="${kind}"></i>${description}</li>`)}
    </ul>
  </div>`;
}

function noteLanes({ events, durationMs }: RunRecord): Lane[] {
  // A note at the very end has no space for its text. The list of events shows it.
  const notes = eventsOf(events, 'note').filter(({ atMs }) => atMs < 0.9 * durationMs);
  const bars = toSpans(notes, durationMs).map((note) => {
    return { ...note, kind: 'note', label: note.text, tooltip: describeEvent(note) };
  });
  return stackLanes('Notes', bars);
}

function faultLanes(record: RunRecord): Lane[] {
  const bars = faultSpans(record).map((fault) => {
    const subjects = record.boards.filter(({ id }) => fault.boards.includes(id));
    return { ...fault, kind: 'fault', subjects, tooltip: describeEvent(fault) };
  });
  return stackLanes('Faults', bars);
}

function majorityLanes(record: RunRecord): Lane[] {
  const bars = majorityLosses(record).map((loss) => {
    return { ...loss, kind: 'fault', label: 'lost', tooltip: describeEvent(loss) };
  });
  return stackLanes('Majority', bars);
}

function violationLanes({ promises }: RunRecord): Lane[] {
  const bars = promises.flatMap(({ verdict, atMs, promise }) => {
    if (verdict !== 'broken' || atMs === undefined) return [];
    return { atMs, endMs: atMs, kind: 'breach', label: '', tooltip: `Broken: ${promise}` };
  });
  return bars.length > 0 ? [{ name: 'Broken', bars }] : [];
}

function leaderLanes(record: RunRecord): Lane[] {
  const bars = leaderSpans(record).map((span) => {
    const subjects = record.boards.filter(({ id }) => id === span.board);
    return { ...span, kind: 'leading', label: '', subjects, tooltip: describeEvent(span) };
  });
  return stackLanes('Leader', bars);
}

function voterLanes({ events, durationMs }: RunRecord): Lane[] {
  const bars = toSpans(eventsOf(events, 'voters'), durationMs).map((span) => {
    return {
      ...span,
      kind: 'following',
      label: span.voters.join(' '),
      tooltip: describeEvent(span),
    };
  });
  return stackLanes('Voters', bars);
}

function stackLanes(name: string, all: readonly Bar[]): Lane[] {
  return packIntoRows(all).map((bars, row) => ({ name: row === 0 ? name : '', bars }));
}

function boardLane(record: RunRecord, { id, name, rack, supply }: BoardMetadata): Lane {
  const bars = boardSpans(record, id).map((span) => {
    return { ...span, kind: span.state, label: stateText(span), tooltip: describeEvent(span) };
  });
  const affected = faultSpans(record)
    .filter(({ boards }) => boards.includes(id))
    .map((fault) => ({
      ...fault,
      kind: 'fault underline',
      label: '',
      tooltip: describeEvent(fault),
    }));
  const note = [name, rack && `rack ${rack}`, supply && `supply ${supply}`]
    .filter(Boolean)
    .join(', ');
  return { name: `Board ${id}`, note, bars: [...bars, ...affected] };
}

function clientLane(record: RunRecord, name: string): Lane {
  const waits = clientWaits(record, name);
  const connections = clientSpans(record, name)
    .filter(({ state }) => state === 'connected')
    .flatMap((span) => {
      const bar = { ...span, kind: 'connected', label: '', tooltip: describeEvent(span) };
      const label = `on board ${span.board ?? '?'}`;
      return [bar, { ...bar, ...longestUncovered(span, waits), kind: 'label', label }];
    });
  const waiting = sortLongestFirst(waits)
    .slice(0, WAITS_MAX)
    .map((wait) => {
      const label = formatElapsed(lengthOf(wait));
      return { ...wait, kind: 'waiting', label, tooltip: `${name} waits for ${label}.` };
    });
  return { name, bars: [...connections, ...waiting] };
}

function writesLane({ requests, durationMs }: RunRecord): Content {
  const columnMs = Math.max(COLUMN_MS_MIN, durationMs / COLUMNS_MAX);
  const counts = new Map<number, number>();
  for (const request of requests) {
    if (request.type !== 'write' || !isAnswered(request)) continue;
    const column = Math.floor(spanOf(request).endMs / columnMs);
    counts.set(column, (counts.get(column) ?? 0) + 1);
  }
  if (counts.size === 0) return false;
  const maxCount = Math.max(...counts.values());
  const path = [...counts].map(([column, count]) => `M${column} 0v-${count}h1V0z`).join('');
  const chart = html`<svg class="writes" role="img" aria-label="Completed writes over time"
    viewBox="0 -${maxCount} ${durationMs / columnMs} ${maxCount}" preserveAspectRatio="none">
    <path d="${path}"/></svg>`;
  return renderLane(
    'Writes',
    `up to ${formatCount(Math.round((maxCount * 1000) / columnMs))}/s`,
    chart,
  );
}

function renderLane(name: string, note: string | undefined, track: Content): Html {
  return html`<div class="lane"><div class="name">${name}<small>${note ?? ''}</small></div>
    <div class="track">${track}</div></div>`;
}

function renderBar(bar: Bar, durationMs: number): Html {
  const [left, width] = [bar.atMs, lengthOf(bar)].map((ms) => percent(ms / durationMs));
  return html`<div class="bar ${bar.kind}" style="${`left:${left};width:${width}`}"
    title="${formatPeriod(bar)}: ${bar.tooltip}">${renderLabel(bar)}</div>`;
}

/** Split into parts, so that a narrow bar still shows the boards' ids. */
function renderLabel({ label, subjects = [] }: Bar): Html {
  if (subjects.length === 0) return html`<span>${label}</span>`;
  const noun = subjects.length === 1 ? 'board' : 'boards';
  const names = subjects.flatMap(({ name }) => name ?? []).join(', ');
  const parts = [
    html`<i class="${noun}">${noun} </i>${subjects.map(({ id }) => id).join(', ')}`,
    ...(names === '' ? [] : [` (${names})`]),
    ...(label === '' ? [] : [`: ${label}`]),
  ];
  return html`${parts.map((part) => html`<span>${part}</span>`)}`;
}
