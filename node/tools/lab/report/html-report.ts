/**
 * Generates the report of a run as one self-contained HTML file without scripts. It assumes no
 * prior knowledge: the scenario's introduction (`lesson`) and figures come first, then the summary,
 * the evidence and a glossary.
 */

import { formatCount, pluralize } from '../../../core/quantities.ts';
import type { GuaranteeResult, RunEvent, RunRecord, TimedRequest } from '../record.ts';
import { buildSummaryAnswers, formatPeriod, type SummaryAnswer } from './answers.ts';
import { renderElections } from './elections-html.ts';
import { describeEvent, isKeyEvent, toneOf } from './event-text.ts';
import { renderFigure } from './figure-html.ts';
import {
  addBoardNames,
  formatElapsed,
  formatRunTime,
  guaranteeText,
  OUTCOME_LABELS,
  OUTCOME_TONES,
  setupText,
  splitParagraphs,
  toSentence,
  VERDICT_TONES,
} from './format.ts';
import { type Content, type Html, html, table } from './html.ts';
import { eventsOf, faultSpans, lengthOf } from './spans.ts';
import { STYLE } from './style.ts';
import { renderTimeline } from './timeline.ts';
import { clientNames, computeLatencies, WAIT_MS_MIN, writeGaps } from './waits.ts';

/** Longer lists are collapsed. */
const LINES_MAX = 4;
const GAPS_MAX = 10;

const TERMS: Readonly<Record<string, string>> = {
  Board: 'One computer in the cluster. It runs a Picket server, which stores a copy of all data.',
  Leader: 'The board that orders all writes. If it fails, the others elect a new leader.',
  Epoch: 'The term of one leader. Each new leader starts an epoch with a higher number.',
  Quorum: 'A majority of the voting boards, required for every decision. Observers do not vote.',
  Client: 'A program that reads and writes through one board, or another if that one fails.',
  Acknowledged: 'Confirmed to the client as stored. An acknowledged write must never be lost.',
  'Znode, zxid':
    'A znode is one node in the data tree. A zxid identifies a write by epoch and counter.',
  Journal: 'The log of all writes, which each board stores on its disk.',
  'Not tried':
    'The run could not test the guarantee, so it makes no claim that the guarantee holds.',
};

export function renderHtmlReport(record: RunRecord): string {
  const { scenario, outcome, durationMs } = record;
  const hasBoards = record.boards.length > 0 && durationMs > 0;
  const exhibits = record.exhibits.map((figure) =>
    section(figure.title, figure.caption, card(renderFigure(figure, durationMs))),
  );
  const timeline =
    hasBoards && section('Timeline', 'Seconds since the start.', renderTimeline(record));
  // Without figures, the timeline takes their place directly below the introduction.
  const hasExhibits = exhibits.length > 0;
  return html`<!doctype html>
    <html lang="en"><head><meta charset="utf-8">
    <meta http-equiv="Content-Security-Policy"
      content="default-src 'none';style-src 'unsafe-inline'">
    <meta name="viewport" content="width=device-width, initial-scale=1">
    <title>${scenario.title}: ${outcome} · Picket lab</title>
    <style>${STYLE}</style></head><body><main>
    ${renderHeader(record)}
    ${hasExhibits ? exhibits : timeline}
    <div class="answers">${buildSummaryAnswers(record).map(renderAnswer)}</div>
    ${hasExhibits && timeline}
    ${selfCareSection(record)}
    ${guaranteesSection(record)}
    ${eventsSection(record)}
    ${electionsSection(record)}
    ${latencySection(record)}
    ${gapsSection(record)}
    ${repeatSection(record)}
    ${hasBoards && termsSection()}
    </main></body></html>
  `.markup;
}

function renderHeader(record: RunRecord): Html {
  const { scenario, outcome, summary, startedAt } = record;
  const date = `${startedAt.slice(0, 16).replace('T', ' ')} UTC`;
  return html`<header>
    <p class="soft"><b>Picket lab</b> · ${setupText(record)} · ${formatElapsed(record.durationMs)} ·
      ${date}</p>
    <h1>${scenario.title}</h1>
    ${splitParagraphs(scenario.lesson).map((text) => html`<p class="lesson">${text}</p>`)}
    <p class="outcome ${OUTCOME_TONES[outcome]}"><b>${OUTCOME_LABELS[outcome]}</b>
      <span>${addBoardNames(record, toSentence(summary))}</span></p>
  </header>`;
}

function renderAnswer({ question, headline, details, tone }: SummaryAnswer): Html {
  return html`<section class="card ${tone}" aria-label="${question}">
    <h2>${question}</h2>
    <p class="headline">${addNoBreakSpaces(headline)}</p>${renderLines(details)}</section>`;
}

function selfCareSection({ events }: RunRecord): Content {
  const rows = eventsOf(events, 'log').map((it) => [formatRunTime(it.atMs), describeEvent(it)]);
  const caption = 'What the servers did by themselves, and why, from their logs.';
  const body = card(table(['When', 'Message'], rows));
  return rows.length > 0 && section('Data repairs and voter changes', caption, body);
}

function guaranteesSection(record: RunRecord): Content {
  const isUnexpected = (it: GuaranteeResult): boolean =>
    it.verdict === 'broken' && it.expected === 'held';
  const items = record.promises
    .toSorted((a, b) => Number(isUnexpected(b)) - Number(isUnexpected(a)))
    .map((guarantee) => {
      const { verdict, evidence, atMs } = guarantee;
      const lines = evidence.map((line) => addBoardNames(record, toSentence(line)));
      const when = atMs !== undefined && html`<small>at ${formatRunTime(atMs)}</small>`;
      return html`<article class="promise ${VERDICT_TONES[verdict]}">
        <div><b class="verdict">${verdict}</b>${when}</div>
      <div><h3>${guaranteeText(guarantee)}</h3>${renderLines(lines)}</div>
      </article>`;
    });
  const caption = 'The guarantees that the scenario tests, with the evidence for each verdict.';
  return items.length > 0 && section('Guarantees', caption, card(items));
}

function eventsSection(record: RunRecord): Html {
  const { events } = record;
  const describe = (event: RunEvent): string => addBoardNames(record, describeEvent(event));
  const item = (event: RunEvent): Html => html`<li class="${toneOf(event)}">
    <span class="soft">${formatRunTime(event.atMs)}</span><span>${describe(event)}</span>
  </li>`;
  const eventList = html`<ol class="story">${events.filter(isKeyEvent).map(item)}</ol>
    <details><summary>All ${pluralize(events.length, 'event')}</summary>
    <ol class="story">${events.map(item)}</ol></details>`;
  return section('What happened', 'Faults, repairs and leader changes, in order.', card(eventList));
}

function electionsSection({ elections }: RunRecord): Content {
  const caption = "Who became the leader, and why, from the servers' own records.";
  return elections.length > 0 && section('Elections', caption, card(renderElections(elections)));
}

function latencySection(record: RunRecord): Content {
  const row = (name: Content, predicate: (request: TimedRequest) => boolean): Content[][] => {
    const requests = record.requests.filter(predicate);
    if (requests.length === 0) return [];
    const { answered, unanswered, medianMs, p99Ms, longestMs } = computeLatencies(requests);
    const times = [medianMs, p99Ms, longestMs].map((ms) =>
      ms === undefined ? '–' : formatElapsed(ms),
    );
    return [[name, ...times, formatCount(answered), formatCount(unanswered)]];
  };
  const rows = [
    ...row(html`<b>all writes</b>`, ({ type }) => type === 'write'),
    ...row(html`<b>all reads</b>`, ({ type }) => type === 'read'),
    ...clientNames(record).flatMap((name) => row(name, ({ client }) => client === name)),
  ];
  const columns = ['Requests', 'Median', 'p99', 'Maximum', 'Completed', 'No response'];
  const caption =
    'The time from request to response. Error responses, such as "the znode exists", are ' +
    'included but are not acknowledged writes. A write without a response may or may not have ' +
    'been applied.';
  const figures = html`<div class="card figures">${table(columns, rows)}</div>`;
  return rows.length > 0 && section('Latencies', caption, figures);
}

function gapsSection(record: RunRecord): Content {
  const gaps = writeGaps(record.requests, record);
  const faults = faultSpans(record);
  const rows = gaps.slice(0, GAPS_MAX).map((gap) => {
    const activeFaults = faults.filter(({ atMs, endMs }) => atMs <= gap.endMs && endMs >= gap.atMs);
    return [
      formatElapsed(lengthOf(gap)),
      formatPeriod(gap),
      addBoardNames(record, activeFaults.map(describeEvent).join(' ')) || 'none',
    ];
  });
  const caption =
    `Periods of ${formatElapsed(WAIT_MS_MIN)} or more in which clients waited and no ` +
    'write completed' +
    (gaps.length > GAPS_MAX ? `: the ${GAPS_MAX} longest of ${gaps.length}.` : '.');
  const columns = ['Length', 'When', 'Active faults'];
  return rows.length > 0 && section('Gaps', caption, card(table(columns, rows)));
}

function repeatSection({ command, version, scenario }: RunRecord): Html {
  const caption = `Picket ${version}. The seed reproduces the plan, but not the exact timing.`;
  const body = html`<pre class="command">${command}</pre>
    <details><summary>The scenario file</summary><pre>${scenario.text}</pre></details>`;
  return section('Repeat this run', caption, card(body));
}

function termsSection(): Html {
  const terms = Object.entries(TERMS).map(
    ([term, meaning]) => html`<div><dt>${term}</dt><dd>${meaning}</dd></div>`,
  );
  const caption =
    'Picket replicates data across several computers so that some of them can fail. The lab ' +
    'causes such failures on purpose.';
  return section('Terms', caption, html`<dl>${terms}</dl>`);
}

function section(title: string, caption: string, body: Content): Html {
  return html`<section aria-label="${title}">
    <h2>${title}</h2><p class="soft">${caption}</p>${body}</section>`;
}

/** Prevents line breaks between "board" and its number, and between a number and its unit. */
function addNoBreakSpaces(text: string): string {
  return text.replace(/(?<=board) (?=\d)|(?<=\d) (?=m?s\b)/gi, '\u00a0');
}

function card(body: Content): Html {
  return html`<div class="card">${body}</div>`;
}

function renderLines(texts: readonly string[]): Html {
  const list = (items: readonly string[]): Html =>
    html`<ul class="lines">${items.map((text) => html`<li>${addNoBreakSpaces(text)}</li>`)}</ul>`;
  if (texts.length <= LINES_MAX) return list(texts);
  const rest = texts.slice(LINES_MAX - 1);
  return html`${list(texts.slice(0, LINES_MAX - 1))}
    <details><summary>${rest.length} more</summary>${list(rest)}</details>`;
}
