/** Renders figures as HTML: tables, line charts and sequence diagrams. */
import {
  arrowsOf,
  columnStyle,
  decisionStyle,
  type MessageStep,
  type SequenceDiagram,
} from '../../../core/elections/sequence-diagram.ts';
import type { Curve, Figure } from './figure.ts';
import { type Html, html, percent, table } from './html.ts';
import { renderTimeAxis } from './time-axis.ts';

/** The horizontal resolution of a chart, finer than a screen can show. */
const CURVE_COLUMNS = 1000;

export function renderFigure(figure: Figure, durationMs: number): Html {
  switch (figure.type) {
    case 'table':
      return table(figure.columns, figure.rows);
    case 'curves':
      return renderLineChart(figure.curves, durationMs);
    case 'messages':
      return renderSequenceDiagram(figure);
  }
}

function renderLineChart(curves: readonly Curve[], durationMs: number): Html {
  const values = curves.flatMap(({ points }) => points.map(([, value]) => value));
  if (values.length === 0) return html`<p>Nothing was measured.</p>`;
  const minValue = values.reduce((a, b) => Math.min(a, b));
  const maxValue = values.reduce((a, b) => Math.max(a, b));
  const fractionFromTop = (value: number): number =>
    maxValue > minValue ? (maxValue - value) / (maxValue - minValue) : 0.5;
  const paths = curves.map(({ points }, index) => {
    const columns = new Map(
      points.map(([atMs, value]) => [Math.round((atMs / durationMs) * CURVE_COLUMNS), value]),
    );
    const moves = [...columns].map(([x, value], at) => {
      const y = (fractionFromTop(value) * 100).toFixed(1);
      return at === 0 ? `M${x} ${y}` : `H${x}V${y}`;
    });
    return html`<path class="curve${index % 3}" d="${moves.join('')}"/>`;
  });
  // Label the maximum and the minimum, and also the first value unless it would overlap them.
  const first = values.slice(0, 1).filter((value) => Math.abs(fractionFromTop(value) - 0.5) < 0.42);
  const labels = [...new Set([maxValue, minValue, ...first])].map(
    (value) => html`<span style="top:${percent(fractionFromTop(value))}">${value}</span>`,
  );
  return html`<div class="curves"><div class="values">${labels}</div>
      <svg viewBox="0 0 ${CURVE_COLUMNS} 100" preserveAspectRatio="none" role="img"
        aria-label="Values from ${minValue} to ${maxValue} over time">${paths.toReversed()}</svg>
      <div></div>${renderTimeAxis(durationMs)}
    </div>
    <ul class="legend">
      ${curves.map(({ name }, index) => html`<li><i class="curve${index % 3}"></i>${name}</li>`)}
    </ul>`;
}

export function renderSequenceDiagram(diagram: SequenceDiagram): Html {
  const { parties, steps, absent = [] } = diagram;
  const headers = parties.map((name, index) => {
    const label = absent.find(({ party }) => party === index)?.label;
    return html`<b>${name}${label !== undefined && html`<small>${label}</small>`}</b>`;
  });
  return html`<div class="messages" style="--parties:${parties.length}">
    <div class="step"><div class="parties">${headers}</div></div>
    ${steps.map((step) => renderStep(step, diagram))}
  </div>`;
}

function renderStep(step: MessageStep, { parties, absent = [] }: SequenceDiagram): Html {
  const { from, to, receivers = [], label, remark, isStressed } = step;
  const marks = absent.map(
    ({ party }) => html`<span class="absent" style="${columnStyle(party, parties)}"></span>`,
  );
  const arrows = arrowsOf(step, parties).map(
    ({ direction, style, title }) => html`<span class="arrow ${direction}" style="${style}"
      title="${title}">${from !== to && html`<span>${label}</span>`}</span>`,
  );
  const decision = html`<span class="decision"
    style="${decisionStyle(step, parties)}">${label}</span>`;
  return html`<div class="step${isStressed && ' stressed'}">
    <div class="lifelines${receivers.length > 0 && ' sent'}">
      ${marks}${arrows}${from === to && decision}</div>
    <p>${remark}</p></div>`;
}
