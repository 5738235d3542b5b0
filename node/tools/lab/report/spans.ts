/** Converts the events of a run into time spans: board states, faults and leader terms. */
import type { RunEvent } from '../record.ts';

/** Boards are polled ten times a second, so changes this close together cannot be ordered. */
const POLLING_ERROR_MS = 250;

export interface Span {
  readonly atMs: number;
  readonly endMs: number;
}

export type EventOf<Type> = Extract<RunEvent, { readonly type: Type }>;
export type BoardSpan = EventOf<'board'> & Span;
export type ClientSpan = EventOf<'client'> & Span;
export type FaultSpan = EventOf<'fault'> & Span & { readonly isRepaired: boolean };

/** The events of a run, finished or still in progress. */
export interface RunHistory {
  readonly events: readonly RunEvent[];
  readonly durationMs: number;
}

export function eventsOf<Type extends RunEvent['type']>(
  events: readonly RunEvent[],
  type: Type,
): EventOf<Type>[] {
  return events.filter((event): event is EventOf<Type> => event.type === type);
}

export function boardSpans({ events, durationMs }: RunHistory, id: number): BoardSpan[] {
  const all = eventsOf(events, 'board');
  const own = all.filter(({ board }) => board === id);
  const otherLeaders = all.filter(({ board, state }) => board !== id && state === 'leading');
  // Polling can show a leader stepping down just after its successor starts. Remove that overlap.
  const adjustedEvents = own.map((event, index) => {
    const previous = own[index - 1];
    if (previous?.state !== 'leading' || ['leading', 'off'].includes(event.state)) return event;
    const earliestMs = Math.max(previous.atMs, event.atMs - POLLING_ERROR_MS);
    const successor = otherLeaders.find(({ atMs }) => earliestMs < atMs && atMs < event.atMs);
    return { ...event, atMs: successor?.atMs ?? event.atMs };
  });
  return toSpans(adjustedEvents, durationMs);
}

/** Spans end when the checks start, because the lab then stops the clients and servers. */
export function clientSpans({ events, durationMs }: RunHistory, name: string): ClientSpan[] {
  const judging = eventsOf(events, 'phase').find(({ phase }) => phase === 'judging');
  const endMs = judging?.atMs ?? durationMs;
  const own = eventsOf(events, 'client').filter((it) => it.client === name && it.atMs < endMs);
  return toSpans(own, endMs);
}

export function faultSpans({ events, durationMs }: RunHistory): FaultSpan[] {
  const repairs = new Map(eventsOf(events, 'repair').map(({ id, atMs }) => [id, atMs]));
  return eventsOf(events, 'fault').map((fault) => ({
    ...fault,
    endMs: repairs.get(fault.id) ?? durationMs,
    isRepaired: repairs.has(fault.id),
  }));
}

/** When no majority of the voters was online. */
export function majorityLosses({ events, durationMs }: RunHistory): (EventOf<'effect'> & Span)[] {
  const changes = eventsOf(events, 'effect').filter(({ effect }) => effect.startsWith('majority'));
  return toSpans(changes, durationMs).filter(({ effect }) => effect === 'majority lost');
}

/** When each board claimed to lead. Spans overlap if a partitioned leader is slow to step down. */
export function leaderSpans(history: RunHistory): BoardSpan[] {
  const spans: BoardSpan[] = [];
  for (const id of new Set(eventsOf(history.events, 'board').map(({ board }) => board))) {
    for (const span of boardSpans(history, id).filter(({ state }) => state === 'leading')) {
      const last = spans.at(-1);
      const isContinuation =
        last?.board === id && last.endMs === span.atMs && last.epoch === span.epoch;
      if (isContinuation) spans[spans.length - 1] = { ...last, endMs: span.endMs };
      else spans.push(span);
    }
  }
  return spans.sort((a, b) => a.atMs - b.atMs);
}

/** Packs chronologically sorted spans into as few rows as possible without overlap. */
export function packIntoRows<T extends Span>(spans: readonly T[]): T[][] {
  const rows: T[][] = [];
  for (const span of spans) {
    const freeRow = rows.find((row) => (row.at(-1)?.endMs ?? 0) <= span.atMs);
    if (freeRow === undefined) rows.push([span]);
    else freeRow.push(span);
  }
  return rows;
}

/** The longest part of `span` outside `covers`, which must be in chronological order. */
export function longestUncovered(span: Span, covers: readonly Span[]): Span {
  const parts = [span.atMs, ...covers.map(({ endMs }) => endMs)].map((fromMs, index) => ({
    atMs: Math.max(fromMs, span.atMs),
    endMs: Math.min(covers[index]?.atMs ?? span.endMs, span.endMs),
  }));
  return parts.reduce((a, b) => (lengthOf(b) > lengthOf(a) ? b : a));
}

export function sortLongestFirst<T extends Span>(spans: readonly T[]): T[] {
  return spans.toSorted((a, b) => lengthOf(b) - lengthOf(a));
}

export function lengthOf({ atMs, endMs }: Span): number {
  return endMs - atMs;
}

/** Each event lasts until the next, and the last one until `endMs`. */
export function toSpans<T extends { readonly atMs: number }>(
  events: readonly T[],
  endMs: number,
): (T & Span)[] {
  return events.map((event, index) => ({ ...event, endMs: events[index + 1]?.atMs ?? endMs }));
}
