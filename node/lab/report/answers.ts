/**
 * Answers four standard questions about a run from its record. The HTML report opens with these
 * answers, and the terminal output ends with their headlines.
 */
import type { RunRecord } from '../record.ts';
import { describeEvent, isUnrequestedExit } from './event-text.ts';
import {
  capitalize,
  counted,
  formatElapsed,
  formatRunTime,
  type Tone,
  toSentence,
} from './format.ts';
import {
  type BoardSpan,
  eventsOf,
  faultSpans,
  leaderSpans,
  lengthOf,
  longestFirst,
  type Span,
} from './spans.ts';
import { clientNames, clientWaits, latenciesOf, writeGaps } from './waits.ts';

export interface SummaryAnswer {
  readonly question: string;
  readonly headline: string;
  readonly details: readonly string[];
  readonly tone: Tone;
}

/** Above these limits, a headline gives a count instead of listing faults or leaders. */
const FAULTS_NAMED_MAX = 2;
const LEADERS_NAMED_MAX = 3;
/** The lab polls each board separately, so a shorter overlap may be a sampling artifact. */
const OVERLAP_MS_MIN = 500;

export function summaryAnswersOf(record: RunRecord): SummaryAnswer[] {
  if (record.kind === 'model') return [];
  return [faultAnswer(record), leaderAnswer(record), lossAnswer(record), waitAnswer(record)];
}

export function period({ atMs, endMs }: Span): string {
  return `${formatRunTime(atMs)} to ${formatRunTime(endMs)}`;
}

function faultAnswer(record: RunRecord): SummaryAnswer {
  const faults = faultSpans(record);
  const named = new Set(
    faults.map(({ boards, label }) => {
      if (boards.length === 0) return label;
      return `board${boards.length === 1 ? '' : 's'} ${boards.join(', ')}: ${label}`;
    }),
  );
  const labels = [...new Set(faults.map(({ label }) => label))].join('; ');
  const headline =
    faults.length <= FAULTS_NAMED_MAX
      ? [...named].join('; ') + (named.size < faults.length ? ', twice' : '')
      : `${faults.length} faults (${labels})`;
  const stops = record.events.filter(isUnrequestedExit);
  const times = stops.length > 1 ? `, ${stops.length} times` : '';
  const unasked = stops.length > 0 ? `; a server stopped by itself${times}` : '';
  return {
    question: 'What failed?',
    headline: capitalize(headline || 'no fault was injected') + unasked,
    details: [
      ...faults.map((fault) => `${period(fault)}: ${describeEvent(fault)}`),
      ...stops.map((it) => `${formatRunTime(it.atMs)}: ${describeEvent(it)}`),
      ...new Set(eventsOf(record.events, 'not tried').map(describeEvent)),
    ],
    tone: 'plain',
  };
}

function leaderAnswer(record: RunRecord): SummaryAnswer {
  const spans = leaderSpans(record);
  const turns = leaderSequence(spans.filter((span) => !isDeposed(span, spans)));
  const details = spans.map((span) => {
    const epoch = span.epoch === undefined ? '' : `, epoch ${span.epoch}`;
    const remark = isDeposed(span, spans) ? ', deposed but not yet aware of it' : '';
    return `${period(span)}: board ${span.board}${epoch}${remark}`;
  });
  const overlapMs = spans.reduce(
    (most, span, at) => Math.max(most, ...spans.slice(0, at).map((it) => overlapOf(it, span))),
    0,
  );
  if (overlapMs > 0) {
    details.push(
      'Where times overlap, two boards both considered themselves the leader. A leader can ' +
        'acknowledge a write only with a majority of the boards in its server list.',
    );
  }
  const named = turns.join(', then ') || 'no leader';
  const many = `${turns.length - 1} leader changes, ending with ${turns.at(-1)}`;
  const both = overlapMs >= OVERLAP_MS_MIN ? `; two leaders for ${formatElapsed(overlapMs)}` : '';
  const headline = capitalize(turns.length > LEADERS_NAMED_MAX ? many : named) + both;
  return { question: 'Who was the leader?', headline, details, tone: 'plain' };
}

/** A frozen leader resumes in its old epoch and acts as leader until it notices its successor. */
function isDeposed(span: BoardSpan, spans: readonly BoardSpan[]): boolean {
  const before = spans.findLast(({ board, atMs }) => board === span.board && atMs < span.atMs);
  if (before === undefined || (span.epoch ?? before.epoch) !== before.epoch) return false;
  return spans.some((it) => before.atMs < it.atMs && it.atMs < span.atMs && span.endMs <= it.endMs);
}

/** The sequence of leaders. Concurrent leaders of a split ensemble share one entry. */
function leaderSequence(spans: readonly BoardSpan[]): string[] {
  const turns: BoardSpan[][] = [];
  for (const span of spans) {
    const last = turns.at(-1);
    const isBeside = (other: Span): boolean =>
      span.endMs <= other.endMs ||
      (span.atMs - other.atMs < OVERLAP_MS_MIN && overlapOf(span, other) >= OVERLAP_MS_MIN);
    if (last?.some(isBeside)) last.push(span);
    else turns.push([span]);
  }
  const names = turns.map((turn) => {
    const boards = [...new Set(turn.map(({ board }) => board))];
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
  const about = promises.filter(({ isAboutLoss }) => isAboutLoss);
  const others = promises
    .filter((it) => it.verdict === 'broken' && it.expected === 'held' && !about.includes(it))
    .map(({ promise }) => `Another guarantee broke: "${promise}".`);
  const worstFirst = [
    ['broken', 'Yes', 'bad'],
    ['not tried', 'This run is inconclusive', 'open'],
    others.length > 0
      ? (['held', 'No, but something else went wrong', 'open'] as const)
      : (['held', 'No', 'good'] as const),
  ] as const;
  for (const [verdict, headline, tone] of worstFirst) {
    const found = about.filter((it) => it.verdict === verdict);
    const details = [...found.flatMap(({ evidence }) => evidence.map(toSentence)), ...others];
    if (found.length > 0) return { question, headline, details, tone };
  }
  return { question, headline: 'This run did not check', details: others, tone: 'open' };
}

function waitAnswer(record: RunRecord): SummaryAnswer {
  const question = 'How long did clients wait?';
  const { requests } = record;
  if (requests.length === 0) {
    return { question, headline: 'No client made a request', details: [], tone: 'plain' };
  }
  const { unanswered, medianMs, longestMs } = latenciesOf(requests);
  const [wait] = longestFirst(
    clientNames(record).flatMap((name) => clientWaits(record, name).map((it) => ({ ...it, name }))),
  );
  const [gap] = writeGaps(requests, record);
  const details = [
    wait && `${wait.name} waited from ${period(wait)}`,
    gap && `all writes stalled for ${formatElapsed(lengthOf(gap))}, at ${formatRunTime(gap.atMs)}`,
    medianMs !== undefined && `the median latency was ${formatElapsed(medianMs)}`,
    unanswered > 0 && `${counted(unanswered, 'request')} got no response; that is not data loss`,
  ].flatMap((text) => (text ? toSentence(text) : []));
  // Name the client: one on a dead board may wait a long time while all others continue.
  const most = wait ? `${formatElapsed(lengthOf(wait))} (${wait.name})` : formatElapsed(longestMs);
  return { question, headline: `Up to ${most}`, details, tone: 'plain' };
}
