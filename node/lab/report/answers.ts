/**
 * The questions that everybody asks about a run, answered from its record. The report opens with
 * the answers, and the terminal closes with their headlines.
 */
import type { RunRecord } from '../record.ts';
import { eventsOf, faultSpans, leaderSpans, lengthOf, longestFirst, type Span } from './spans.ts';
import { isOwnStop, storyLine } from './story.ts';
import { clientNames, clientWaits, latenciesOf, WAIT_MS_MIN, writeGaps } from './waits.ts';
import { capitalised, counted, duration, moment, sentence, type Tone } from './words.ts';

export interface Answer {
  readonly question: string;
  readonly headline: string;
  readonly details: readonly string[];
  readonly tone: Tone;
}

/** A headline lists at most so many faults or leaders; more are counted. */
const FAULTS_NAMED_MAX = 2;
const LEADERS_NAMED_MAX = 3;
/** The lab asks the boards for their roles in turn, so a shorter overlap may not be real. */
const OVERLAP_MS_MIN = 500;

export function answersOf(record: RunRecord): Answer[] {
  if (record.kind === 'model') return [];
  return [whatFailed(record), whoLed(record), whatWasLost(record), whoWaited(record)];
}

export function period({ atMs, endMs }: Span): string {
  return `${moment(atMs)} to ${moment(endMs)}`;
}

function whatFailed(record: RunRecord): Answer {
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
      ? [...named].join('; ')
      : `${faults.length} faults (${labels})`;
  const stops = record.events.filter(isOwnStop);
  const times = stops.length > 1 ? `, ${stops.length} times` : '';
  const unasked = stops.length > 0 ? `; a peer stopped by itself${times}` : '';
  return {
    question: 'What failed?',
    headline: capitalised(headline || 'no fault was made') + unasked,
    details: [
      ...faults.map((fault) => `${period(fault)}: ${storyLine(fault)}`),
      ...stops.map((it) => `${moment(it.atMs)}: ${storyLine(it)}`),
      ...new Set(eventsOf(record.events, 'not tried').map(storyLine)),
    ],
    tone: 'plain',
  };
}

function whoLed(record: RunRecord): Answer {
  const spans = leaderSpans(record);
  const turns = spans.filter(({ board }, index) => board !== spans[index - 1]?.board);
  const details = spans.map((span) => {
    const epoch = span.epoch === undefined ? '' : `, epoch ${span.epoch}`;
    return `${period(span)}: board ${span.board}${epoch}`;
  });
  const overlapMs = Math.max(
    ...spans.map(({ atMs, endMs }, index) => Math.min(endMs, spans[index - 1]?.endMs ?? 0) - atMs),
  );
  if (overlapMs > 0) {
    details.push(
      'Where times overlap, two boards each took themselves for the leader. A leader can ' +
        'acknowledge a write only with a majority of the boards in its server list.',
    );
  }
  const named = turns.map(({ board }) => `board ${board}`).join(', then ') || 'nobody';
  const many = `${turns.length - 1} changes of leader, board ${turns.at(-1)?.board} last`;
  const both = overlapMs >= OVERLAP_MS_MIN ? `; two at once for ${duration(overlapMs)}` : '';
  const headline = capitalised(turns.length > LEADERS_NAMED_MAX ? many : named) + both;
  return { question: 'Who led when?', headline, details, tone: 'plain' };
}

function whatWasLost({ promises }: RunRecord): Answer {
  const question = 'Was anything lost?';
  const about = promises.filter(({ isAboutLoss }) => isAboutLoss);
  const others = promises
    .filter((it) => it.verdict === 'broken' && it.expected === 'held' && !about.includes(it))
    .map(({ promise }) => `Another promise broke: "${promise}".`);
  const worstFirst = [
    ['broken', 'Yes', 'bad'],
    ['not tried', 'This run cannot tell', 'open'],
    others.length > 0
      ? (['held', 'No, but something else went wrong', 'open'] as const)
      : (['held', 'No', 'good'] as const),
  ] as const;
  for (const [verdict, headline, tone] of worstFirst) {
    const found = about.filter((it) => it.verdict === verdict);
    const details = [...found.flatMap(({ evidence }) => evidence.map(sentence)), ...others];
    if (found.length > 0) return { question, headline, details, tone };
  }
  return { question, headline: 'This run did not check', details: others, tone: 'open' };
}

function whoWaited(record: RunRecord): Answer {
  const question = 'How long did clients wait?';
  const { requests } = record;
  if (requests.length === 0) {
    return { question, headline: 'No client made a request', details: [], tone: 'plain' };
  }
  const { unanswered, medianMs, longestMs } = latenciesOf(requests);
  const [wait] = longestFirst(
    clientNames(record).flatMap((name) => clientWaits(record, name).map((it) => ({ ...it, name }))),
  );
  const [gap] = writeGaps(requests);
  const details = [
    wait && `${wait.name} waited from ${period(wait)}`,
    gap && `all writes stood still for ${duration(lengthOf(gap))}, at ${moment(gap.atMs)}`,
    medianMs !== undefined && `half of all answers came within ${duration(medianMs)}`,
    unanswered > 0 && `${counted(unanswered, 'request')} got no answer; that is not a loss`,
  ].flatMap((text) => (text ? sentence(text) : []));
  const mostMs = Math.max(longestMs, ...[wait, gap].map((span) => (span ? lengthOf(span) : 0)));
  // One client at a dead board may wait long while all the others go on.
  const who = wait !== undefined && lengthOf(wait) >= mostMs - WAIT_MS_MIN ? ` (${wait.name})` : '';
  return { question, headline: `Up to ${duration(mostMs)}${who}`, details, tone: 'plain' };
}
