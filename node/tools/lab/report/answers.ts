/**
 * Answers four standard questions about a run from its record. The HTML report opens with these
 * answers, and the terminal output ends with their headlines.
 */

import { pluralize } from '../../../core/quantities.ts';
import type { RunRecord } from '../record.ts';
import { describeEvent, isUnrequestedExit } from './event-text.ts';
import {
  addBoardNames,
  capitalize,
  formatElapsed,
  formatRunTime,
  type Tone,
  toSentence,
} from './format.ts';
import {
  type BoardSpan,
  eventsOf,
  type FaultSpan,
  faultSpans,
  leaderSpans,
  lengthOf,
  majorityLosses,
  type Span,
  sortLongestFirst,
} from './spans.ts';
import { clientNames, clientWaits, computeLatencies, writeGaps } from './waits.ts';

export interface SummaryAnswer {
  readonly question: string;
  readonly headline: string;
  readonly details: readonly string[];
  readonly tone: Tone;
}

/** Above these limits, a headline gives a count instead of listing faults or leaders. */
const FAULTS_NAMED_MAX = 2;
const LEADERS_NAMED_MAX = 3;
/** A shorter overlap of two leaders may be an artifact of polling each board separately. */
const OVERLAP_MS_MIN = 500;

export function buildSummaryAnswers(record: RunRecord): SummaryAnswer[] {
  if (record.kind === 'model') return [];
  return [faultAnswer, leaderAnswer, lossAnswer, waitAnswer].map((build) => {
    const { headline, details, ...answer } = build(record);
    const addNames = (text: string): string => addBoardNames(record, text);
    return { ...answer, headline: addNames(headline), details: details.map(addNames) };
  });
}

export function formatPeriod({ atMs, endMs }: Span): string {
  return `${formatRunTime(atMs)} to ${formatRunTime(endMs)}`;
}

function faultAnswer(record: RunRecord): SummaryAnswer {
  const faults = faultSpans(record);
  const describe = ({ boards, label }: FaultSpan): string => {
    if (boards.length === 0) return label;
    return `board${boards.length === 1 ? '' : 's'} ${boards.join(', ')}: ${label}`;
  };
  const descriptions = new Set(faults.map(describe));
  // No script lists the observed faults, so their boards are named even in a long list.
  const offline = [...new Set(faults.flatMap((it) => (it.isObserved ? it.boards : [])))];
  offline.sort((a, b) => a - b);
  const labelOf = (it: FaultSpan): string =>
    it.isObserved ? describe({ ...it, boards: offline }) : it.label;
  const labels = [...new Set(faults.map(labelOf))].join('; ');
  const losses = majorityLosses(record);
  const lossText = losses.length > 0 ? '; the majority was lost' : '';
  const headline =
    faults.length <= FAULTS_NAMED_MAX
      ? [...descriptions].join('; ') + (descriptions.size < faults.length ? ', twice' : '')
      : `${faults.length} faults (${labels})`;
  const exits = record.events.filter(isUnrequestedExit);
  const times = exits.length > 1 ? `, ${exits.length} times` : '';
  const exitsText = exits.length > 0 ? `; a server stopped by itself${times}` : '';
  return {
    question: 'What failed?',
    headline: capitalize(headline || 'no fault was injected') + exitsText + lossText,
    details: [
      ...[...faults, ...losses]
        .sort((a, b) => a.atMs - b.atMs)
        .map((span) => `${formatPeriod(span)}: ${describeEvent(span)}`),
      ...exits.map((it) => `${formatRunTime(it.atMs)}: ${describeEvent(it)}`),
      ...new Set(eventsOf(record.events, 'not tried').map(describeEvent)),
    ],
    tone: 'plain',
  };
}

function leaderAnswer(record: RunRecord): SummaryAnswer {
  const spans = leaderSpans(record);
  const terms = leaderSequence(spans.filter((span) => !isDeposed(span, spans)));
  const details = spans.map((span) => {
    const epoch = span.epoch === undefined ? '' : `, epoch ${span.epoch}`;
    const remark = isDeposed(span, spans) ? ', deposed but not yet aware of it' : '';
    return `${formatPeriod(span)}: board ${span.board}${epoch}${remark}`;
  });
  const overlapMs = spans.reduce(
    (longest, span, at) =>
      Math.max(longest, ...spans.slice(0, at).map((it) => overlapOf(it, span))),
    0,
  );
  if (overlapMs > 0) {
    details.push(
      'Where times overlap, two boards both considered themselves the leader. A leader can ' +
        'acknowledge a write only with a majority of the boards in its server list.',
    );
  }
  const descriptions = terms.join(', then ') || 'no leader';
  const changesText = `${terms.length - 1} leader changes, ending with ${terms.at(-1)}`;
  const overlapText =
    overlapMs >= OVERLAP_MS_MIN ? `; two leaders for ${formatElapsed(overlapMs)}` : '';
  const headline =
    capitalize(terms.length > LEADERS_NAMED_MAX ? changesText : descriptions) + overlapText;
  return { question: 'Who was the leader?', headline, details, tone: 'plain' };
}

/** Whether `span` belongs to a leader that was replaced while it hung, and then resumed. */
function isDeposed(span: BoardSpan, spans: readonly BoardSpan[]): boolean {
  const previous = spans.findLast(({ board, atMs }) => board === span.board && atMs < span.atMs);
  if (previous === undefined || (span.epoch ?? previous.epoch) !== previous.epoch) return false;
  return spans.some(
    (it) => previous.atMs < it.atMs && it.atMs < span.atMs && span.endMs <= it.endMs,
  );
}

/** The sequence of leaders. Concurrent leaders of a split ensemble share one entry. */
function leaderSequence(spans: readonly BoardSpan[]): string[] {
  const terms: BoardSpan[][] = [];
  for (const span of spans) {
    const last = terms.at(-1);
    const isConcurrent = (other: Span): boolean =>
      span.endMs <= other.endMs ||
      (span.atMs - other.atMs < OVERLAP_MS_MIN && overlapOf(span, other) >= OVERLAP_MS_MIN);
    if (last?.some(isConcurrent)) last.push(span);
    else terms.push([span]);
  }
  const names = terms.map((term) => {
    const boards = [...new Set(term.map(({ board }) => board))];
    const final = boards.pop();
    return boards.length === 0 ? `board ${final}` : `boards ${boards.join(', ')} and ${final}`;
  });
  return names.filter((name, index) => name !== names[index - 1]);
}

function overlapOf(a: Span, b: Span): number {
  return Math.min(a.endMs, b.endMs) - Math.max(a.atMs, b.atMs);
}

function lossAnswer({ promises }: RunRecord): SummaryAnswer {
  const question = 'Was anything lost?';
  const lossResults = promises.filter(({ isAboutLoss }) => isAboutLoss);
  const otherViolations = promises
    .filter((it) => it.verdict === 'broken' && it.expected === 'held' && !lossResults.includes(it))
    .filter(({ isMajorityLost }) => !isMajorityLost)
    .map(({ promise }) => `Another guarantee broke: "${promise}".`);
  const worstFirst = [
    ['broken', 'Yes', 'bad'],
    ['not tried', 'This run is inconclusive', 'warning'],
    otherViolations.length > 0
      ? (['held', 'No, but something else went wrong', 'warning'] as const)
      : (['held', 'No', 'good'] as const),
  ] as const;
  for (const [verdict, headline, tone] of worstFirst) {
    const matches = lossResults.filter((it) => it.verdict === verdict);
    const details = [
      ...matches.flatMap(({ evidence }) => evidence.map(toSentence)),
      ...otherViolations,
    ];
    if (matches.length > 0) return { question, headline, details, tone };
  }
  return {
    question,
    headline: 'This run did not check',
    details: otherViolations,
    tone: 'warning',
  };
}

function waitAnswer(record: RunRecord): SummaryAnswer {
  const question = 'How long did clients wait?';
  const { requests } = record;
  if (requests.length === 0) {
    return { question, headline: 'No client made a request', details: [], tone: 'plain' };
  }
  const { unanswered, medianMs, longestMs } = computeLatencies(requests);
  const [wait] = sortLongestFirst(
    clientNames(record).flatMap((name) => clientWaits(record, name).map((it) => ({ ...it, name }))),
  );
  const [gap] = writeGaps(requests, record);
  const details = [
    wait && `${wait.name} waited from ${formatPeriod(wait)}`,
    gap && `all writes stalled for ${formatElapsed(lengthOf(gap))}, at ${formatRunTime(gap.atMs)}`,
    medianMs !== undefined && `the median latency was ${formatElapsed(medianMs)}`,
    unanswered > 0 && `${pluralize(unanswered, 'request')} got no response; that is not data loss`,
  ].flatMap((text) => (text ? toSentence(text) : []));
  // Name the client, because clients of other boards may have waited much less.
  const longest = wait
    ? `${formatElapsed(lengthOf(wait))} (${wait.name})`
    : formatElapsed(longestMs);
  return { question, headline: `Up to ${longest}`, details, tone: 'plain' };
}
