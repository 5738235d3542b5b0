/** Renders exhibits as HTML: tables, line charts and sequence diagrams. */
import type { Curve, Exhibit, MessageStep, MessagesExhibit } from './exhibit.ts';
import { type Html, html, percent, table } from './html.ts';
import { timeAxis } from './time-axis.ts';

/** The horizontal resolution of a chart, finer than a screen can show. */
const CURVE_COLUMNS = 1000;

export function exhibitHtml(exhibit: Exhibit, durationMs: number): Html {
  switch (exhibit.type) {
    case 'table':
      return table(exhibit.columns, exhibit.rows);
    case 'curves':
      return curvesHtml(exhibit.curves, durationMs);
    case 'messages':
      return messagesHtml(exhibit);
  }
}

function curvesHtml(curves: readonly Curve[], durationMs: number): Html {
  const values = curves.flatMap(({ points }) => points.map(([, value]) => value));
  if (values.length === 0) return html`<p>Nothing was measured.</p>`;
  const least = values.reduce((a, b) => Math.min(a, b));
  const most = values.reduce((a, b) => Math.max(a, b));
  const depthOf = (value: number): number => (most > least ? (most - value) / (most - least) : 0.5);
  const paths = curves.map(({ points }, index) => {
    const columns = new Map(
      points.map(([atMs, value]) => [Math.round((atMs / durationMs) * CURVE_COLUMNS), value]),
    );
    const moves = [...columns].map(([x, value], at) => {
      const y = (depthOf(value) * 100).toFixed(1);
      return at === 0 ? `M${x} ${y}` : `H${x}V${y}`;
    });
    return html`<path class="curve${index % 3}" d="${moves.join('')}"/>`;
  });
  // Also label the first value, unless it would overlap another label.
  const first = values.slice(0, 1).filter((value) => Math.abs(depthOf(value) - 0.5) < 0.42);
  const labels = [...new Set([most, least, ...first])].map(
    (value) => html`<span style="top:${percent(depthOf(value))}">${value}</span>`,
  );
  return html`<div class="curves"><div class="values">${labels}</div>
      <svg viewBox="0 0 ${CURVE_COLUMNS} 100" preserveAspectRatio="none" role="img"
        aria-label="Values from ${least} to ${most} over time">${paths.toReversed()}</svg>
      <div></div>${timeAxis(durationMs)}
    </div>
    <ul class="legend">
      ${curves.map(({ name }, index) => html`<li><i class="curve${index % 3}"></i>${name}</li>`)}
    </ul>`;
}

function messagesHtml({ parties, steps }: MessagesExhibit): Html {
  return html`<div class="messages" style="--parties:${parties.length}">
    <div class="step">
      <div class="parties">${parties.map((name) => html`<b>${name}</b>`)}</div></div>
    ${steps.map((step) => stepHtml(step, parties))}
  </div>`;
}

function stepHtml(step: MessageStep, parties: readonly string[]): Html {
  const { from, to, label, remark, isStressed } = step;
  const left = percent((Math.min(from, to) + 0.5) / parties.length);
  const width = percent(Math.abs(to - from) / parties.length);
  const mark =
    from === to
      ? html`<span class="decision" style="left:${left}">${label}</span>`
      : html`<span class="arrow ${from < to ? 'right' : 'left'}" style="left:${left};width:${width}"
          title="${`${parties[from]} to ${parties[to]}`}"><span>${label}</span></span>`;
  return html`<div class="step${isStressed && ' stressed'}">
    <div class="lifelines">${mark}</div><p>${remark}</p></div>`;
}
