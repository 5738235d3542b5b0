/**
 * The report of a run: one HTML file that has no script and loads nothing. It is written for a
 * reader who has nothing else, so answers come first, evidence next, and its terms are explained.
 */
import type { JudgedPromise, RunEvent, RunRecord, TimedRequest } from '../record.ts';
import { type Answer, answersOf, period } from './answers.ts';
import { exhibitHtml } from './exhibit-html.ts';
import { type Content, type Html, html, table } from './html.ts';
import { faultSpans, lengthOf } from './spans.ts';
import { isHeadline, storyLine, toneOf } from './story.ts';
import { STYLE } from './style.ts';
import { timeline } from './timeline.ts';
import { clientNames, latenciesOf, WAIT_MS_MIN, writeGaps } from './waits.ts';
import {
  counted,
  duration,
  figure,
  moment,
  OUTCOME_TONES,
  OUTCOME_WORDS,
  paragraphsOf,
  promiseText,
  sentence,
  settingText,
  VERDICT_TONES,
} from './words.ts';

/** Further lines of a list are folded away. */
const LINES_MAX = 4;
const GAPS_MAX = 10;

const TERMS: Readonly<Record<string, string>> = {
  Board: 'One computer of the cluster. Its peer, the Picket server, keeps a copy of all data.',
  Leader:
    'The board that puts writes in order. The others follow it, and elect another if it fails.',
  Epoch: 'The term of one leader. Each new leader begins an epoch with a higher number.',
  Quorum: 'Enough boards to decide: more than half of those that vote. Observers do not vote.',
  Client: 'A program that reads and writes through one board. Its session moves on if that fails.',
  Acknowledged: 'The client was told that its write is stored. Such a write must never be lost.',
  'Znode, zxid': 'A znode is one entry of the data. A zxid numbers a write: epoch, then counter.',
  Journal: 'The list of all writes that a board keeps on its memory card.',
  'Not tried': 'The run could not put the promise to its test, and does not claim that it holds.',
};

export function htmlReport(record: RunRecord): string {
  const { scenario, outcome, durationMs } = record;
  const hasBoards = record.boards.length > 0 && durationMs > 0;
  const exhibits = record.exhibits.map((exhibit) =>
    section(exhibit.title, exhibit.caption, card(exhibitHtml(exhibit, durationMs))),
  );
  return html`<!doctype html>
    <html lang="en"><head><meta charset="utf-8">
    <meta http-equiv="Content-Security-Policy"
      content="default-src 'none';style-src 'unsafe-inline'">
    <meta name="viewport" content="width=device-width, initial-scale=1">
    <title>${scenario.title}: ${outcome} · Picket lab</title>
    <style>${STYLE}</style></head><body><main>
    ${header(record)}
    <div class="answers">${answersOf(record).map(answerHtml)}</div>
    ${hasBoards && section('Timeline', 'Seconds since the start of the run.', timeline(record))}
    ${promisesSection(record)}
    ${exhibits}
    ${storySection(record)}
    ${latencySection(record)}
    ${gapsSection(record)}
    ${repeatSection(record)}
    ${hasBoards && termsSection()}
    </main></body></html>
  `.markup;
}

function header(record: RunRecord): Html {
  const { scenario, outcome, summary, startedAt } = record;
  const date = `${startedAt.slice(0, 16).replace('T', ' ')} UTC`;
  return html`<header>
    <p class="soft"><b>Picket lab</b> · ${settingText(record)} · ${duration(record.durationMs)} ·
      ${date}</p>
    <h1>${scenario.title}</h1>
    ${paragraphsOf(scenario.lesson).map((text) => html`<p class="lesson">${text}</p>`)}
    <p class="outcome ${OUTCOME_TONES[outcome]}"><b>${OUTCOME_WORDS[outcome]}</b>
      <span>${sentence(summary)}</span></p>
  </header>`;
}

function answerHtml({ question, headline, details, tone }: Answer): Html {
  return html`<section class="card ${tone}" aria-label="${question}">
    <h2>${question}</h2><p class="headline">${unbroken(headline)}</p>${lines(details)}</section>`;
}

function promisesSection({ promises }: RunRecord): Content {
  const isSurprise = (it: JudgedPromise): boolean =>
    it.verdict === 'broken' && it.expected === 'held';
  const items = promises
    .toSorted((a, b) => Number(isSurprise(b)) - Number(isSurprise(a)))
    .map((promise) => {
      const { verdict, evidence, atMs } = promise;
      const when = atMs !== undefined && html`<small>at ${moment(atMs)}</small>`;
      return html`<article class="promise ${VERDICT_TONES[verdict]}">
        <div><b class="verdict">${verdict}</b>${when}</div>
        <div><h3>${promiseText(promise)}</h3>${lines(evidence.map(sentence))}</div></article>`;
    });
  const caption = 'What the scenario puts to the test, and the evidence for each verdict.';
  return items.length > 0 && section('Promises', caption, card(items));
}

function storySection({ events }: RunRecord): Html {
  const item = (event: RunEvent): Html => html`<li class="${toneOf(event)}">
    <span class="soft">${moment(event.atMs)}</span><span>${storyLine(event)}</span></li>`;
  const story = html`<ol class="story">${events.filter(isHeadline).map(item)}</ol>
    <details><summary>All ${counted(events.length, 'event')}</summary>
    <ol class="story">${events.map(item)}</ol></details>`;
  return section('What happened', 'Faults, repairs and leaders, in order.', card(story));
}

function latencySection(record: RunRecord): Content {
  const row = (name: Content, isIn: (request: TimedRequest) => boolean): Content[][] => {
    const requests = record.requests.filter(isIn);
    if (requests.length === 0) return [];
    const { answered, unanswered, medianMs, p99Ms, longestMs } = latenciesOf(requests);
    const times = [medianMs, p99Ms, longestMs].map((ms) => (ms === undefined ? '–' : duration(ms)));
    return [[name, ...times, figure(answered), figure(unanswered)]];
  };
  const rows = [
    ...row(html`<b>all writes</b>`, ({ type }) => type === 'write'),
    ...row(html`<b>all reads</b>`, ({ type }) => type === 'read'),
    ...clientNames(record).flatMap((name) => row(name, ({ client }) => client === name)),
  ];
  const columns = ['Requests', 'Half within', '99 % within', 'Longest', 'Answered', 'No answer'];
  const caption =
    'The time from a request to its answer. A refusal, such as "the znode exists", is an answer ' +
    'too, but no acknowledged write. A write that got no answer may have happened or not.';
  const figures = html`<div class="card figures">${table(columns, rows)}</div>`;
  return rows.length > 0 && section('Latencies', caption, figures);
}

function gapsSection(record: RunRecord): Content {
  const gaps = writeGaps(record.requests, record);
  const faults = faultSpans(record);
  const rows = gaps.slice(0, GAPS_MAX).map((gap) => {
    const during = faults.filter(({ atMs, endMs }) => atMs <= gap.endMs && endMs >= gap.atMs);
    return [duration(lengthOf(gap)), period(gap), during.map(storyLine).join(' ') || 'none'];
  });
  const caption =
    `Times of ${duration(WAIT_MS_MIN)} or more in which clients waited and no write was answered` +
    (gaps.length > GAPS_MAX ? `: the ${GAPS_MAX} longest of ${gaps.length}.` : '.');
  const columns = ['Length', 'When', 'Faults at that time'];
  return rows.length > 0 && section('Gaps', caption, card(table(columns, rows)));
}

function repeatSection({ command, version, scenario }: RunRecord): Html {
  const caption = `With Picket ${version}. The seed repeats the plan; timing differs in each run.`;
  const body = html`<pre class="command">${command}</pre>
    <details><summary>The scenario file</summary><pre>${scenario.text}</pre></details>`;
  return section('Repeat this run', caption, card(body));
}

function termsSection(): Html {
  const terms = Object.entries(TERMS).map(
    ([term, meaning]) => html`<div><dt>${term}</dt><dd>${meaning}</dd></div>`,
  );
  const caption =
    'Picket keeps the same data on several computers, so that some of them may fail. The lab ' +
    'makes them fail on purpose.';
  return section('Terms', caption, html`<dl>${terms}</dl>`);
}

function section(title: string, caption: string, body: Content): Html {
  return html`<section aria-label="${title}">
    <h2>${title}</h2><p class="soft">${caption}</p>${body}</section>`;
}

/** A line must not break between a number and its board or unit. */
function unbroken(text: string): string {
  return text.replace(/(?<=board) (?=\d)|(?<=\d) (?=m?s\b)/gi, '\u00a0');
}

function card(body: Content): Html {
  return html`<div class="card">${body}</div>`;
}

function lines(texts: readonly string[]): Html {
  const list = (some: readonly string[]): Html =>
    html`<ul class="lines">${some.map((text) => html`<li>${unbroken(text)}</li>`)}</ul>`;
  if (texts.length <= LINES_MAX) return list(texts);
  const rest = texts.slice(LINES_MAX - 1);
  return html`${list(texts.slice(0, LINES_MAX - 1))}
    <details><summary>${rest.length} more</summary>${list(rest)}</details>`;
}
