/** Computes client waiting times: latencies, and gaps in which no write completed. */
import type { RunRecord, TimedRequest } from '../record.ts';
import { compareNames } from './format.ts';
import {
  clientSpans,
  eventsOf,
  lengthOf,
  type RunHistory,
  type Span,
  sortLongestFirst,
} from './spans.ts';

/** Shorter waits are normal latency and are not shown individually. */
export const WAIT_MS_MIN = 100;

export function clientNames({ events, requests }: RunRecord): string[] {
  const names = new Set([...eventsOf(events, 'client'), ...requests].map(({ client }) => client));
  return [...names].sort(compareNames);
}

export function isAnswered({ outcome }: TimedRequest): boolean {
  return outcome !== 'unknown';
}

export function spanOf({ atMs, tookMs }: TimedRequest): Span {
  return { atMs, endMs: atMs + tookMs };
}

/**
 * The spans in which a client waited for a response or a connection, in chronological order.
 * Consecutive unanswered requests and disconnections form one wait, up to the next response. If two
 * waits overlap, the shorter one is trimmed.
 */
export function clientWaits(record: RunRecord, name: string): Span[] {
  const slow = record.requests
    .filter((it) => it.client === name && (it.tookMs >= WAIT_MS_MIN || !isAnswered(it)))
    .map((request) => ({ ...spanOf(request), hasResponse: isAnswered(request) }));
  const offline = disconnectedSpans(record, name).map((span) => ({ ...span, hasResponse: false }));
  const waits: { atMs: number; endMs: number; hasResponse: boolean }[] = [];
  for (const { atMs, endMs, hasResponse } of [...slow, ...offline].sort(
    (a, b) => a.atMs - b.atMs,
  )) {
    const last = waits.at(-1);
    if (last === undefined || last.hasResponse || atMs > last.endMs + WAIT_MS_MIN) {
      const fromMs = trimOverlapping({ atMs, endMs }, waits);
      if (endMs > fromMs) waits.push({ atMs: fromMs, endMs, hasResponse });
    } else {
      last.endMs = Math.max(last.endMs, endMs);
      last.hasResponse = hasResponse;
    }
  }
  return waits
    .map(({ atMs, endMs }) => ({ atMs, endMs }))
    .filter((wait) => lengthOf(wait) >= WAIT_MS_MIN);
}

/** Where `span` overlaps a wait, trims the shorter of the two. Returns the new start of `span`. */
function trimOverlapping(span: Span, waits: { atMs: number; endMs: number }[]): number {
  for (let last = waits.at(-1); last !== undefined && last.endMs > span.atMs; last = waits.at(-1)) {
    if (lengthOf(last) >= lengthOf(span)) return last.endMs;
    if (last.atMs < span.atMs) last.endMs = span.atMs;
    else waits.pop();
  }
  return span.atMs;
}

function disconnectedSpans(history: RunHistory, name: string): Span[] {
  return clientSpans(history, name).filter(
    ({ state }) => state === 'disconnected' || state === 'expired',
  );
}

/**
 * The spans in which clients were waiting and no write completed, longest first. Idle time is not a
 * gap. `requests` must be in order of completion.
 */
export function writeGaps(
  requests: readonly TimedRequest[],
  history: RunHistory = { events: [], durationMs: 0 },
): Span[] {
  const gaps: Span[] = [];
  let endMs: number | undefined;
  let requestedMs = Number.POSITIVE_INFINITY;
  const writers = new Set(requests.filter(({ type }) => type === 'write').map((it) => it.client));
  for (const request of requests.filter(({ client }) => writers.has(client)).reverse()) {
    // Slow reads count, because a writer that is stuck in a read cannot send its next write.
    if (request.type === 'read' && isAnswered(request) && request.tookMs < WAIT_MS_MIN) continue;
    const endedMs = spanOf(request).endMs;
    if (request.type === 'write') endMs ??= endedMs;
    if (request.type === 'write' && isAnswered(request)) {
      gaps.push({ atMs: Math.max(endedMs, requestedMs), endMs: endMs ?? endedMs });
      endMs = endedMs;
    }
    requestedMs = Math.min(requestedMs, request.atMs);
  }
  if (endMs !== undefined) gaps.push({ atMs: requestedMs, endMs });
  const isLong = (span: Span): boolean => lengthOf(span) >= WAIT_MS_MIN;
  const waiting = mergeSpans([...writers].flatMap((name) => waitingSpans(requests, history, name)));
  const parts = gaps
    .filter(isLong)
    .flatMap((gap) =>
      waiting
        .filter(({ atMs, endMs }) => atMs < gap.endMs && endMs > gap.atMs)
        .map((it) => ({ atMs: Math.max(it.atMs, gap.atMs), endMs: Math.min(it.endMs, gap.endMs) })),
    );
  return sortLongestFirst(parts.filter(isLong));
}

/** After an unanswered request, a client is waiting until its next request or state change. */
function waitingSpans(
  requests: readonly TimedRequest[],
  history: RunHistory,
  name: string,
): Span[] {
  const clientRequests = requests.filter(({ client }) => client === name);
  const states = clientSpans(history, name);
  const spans = clientRequests.map((request, index) => {
    const { atMs, endMs } = spanOf(request);
    const next = clientRequests[index + 1];
    if (isAnswered(request) || next === undefined) return { atMs, endMs };
    const changeMs = states.find((state) => state.atMs >= endMs)?.atMs ?? next.atMs;
    return { atMs, endMs: Math.max(endMs, Math.min(next.atMs, changeMs)) };
  });
  return [...spans, ...disconnectedSpans(history, name)];
}

/** Merges spans that are at most `WAIT_MS_MIN` apart. */
function mergeSpans(spans: readonly Span[]): Span[] {
  const all: { atMs: number; endMs: number }[] = [];
  for (const { atMs, endMs } of spans.toSorted((a, b) => a.atMs - b.atMs)) {
    const last = all.at(-1);
    if (last === undefined || atMs > last.endMs + WAIT_MS_MIN) all.push({ atMs, endMs });
    else last.endMs = Math.max(last.endMs, endMs);
  }
  return all;
}

export interface Latencies {
  readonly answered: number;
  readonly unanswered: number;
  /** The percentiles cover answered requests, and are undefined if there are none. */
  readonly medianMs: number | undefined;
  readonly p99Ms: number | undefined;
  /** The maximum also covers unanswered requests. */
  readonly longestMs: number;
}

export function computeLatencies(requests: readonly TimedRequest[]): Latencies {
  const times = Float64Array.from(requests.filter(isAnswered), ({ tookMs }) => tookMs).sort();
  const percentile = (fraction: number): number | undefined =>
    times[Math.ceil(times.length * fraction) - 1];
  return {
    answered: times.length,
    unanswered: requests.length - times.length,
    medianMs: percentile(0.5),
    p99Ms: percentile(0.99),
    longestMs: requests.reduce((longest, { tookMs }) => Math.max(longest, tookMs), 0),
  };
}
