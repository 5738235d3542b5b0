/** The time axis below the timeline and the line charts. */
import { type Html, html, percent } from './html.ts';

const STEPS_S = [0.1, 0.2, 0.5, 1, 2, 5, 10, 20, 30, 60, 120, 300, 600];
const TICKS_MAX = 6;
/** Minor ticks per major tick. They are visible only when the timeline is zoomed. */
const MINOR_TICKS = 5;

export function renderTimeAxis(durationMs: number): Html {
  const seconds = durationMs / 1000;
  const minStepS = seconds / TICKS_MAX;
  const minorStepS =
    (STEPS_S.find((step) => step >= minStepS) ?? Math.ceil(minStepS)) / MINOR_TICKS;
  const ticks = Array.from({ length: Math.ceil(seconds / minorStepS) }, (_, index) => {
    const fraction = (index * minorStepS) / seconds;
    // A label at the very end would be cut off.
    const kind = index % MINOR_TICKS === 0 && fraction < 0.92 ? 'tick' : 'tick fine';
    const label = Number((index * minorStepS).toFixed(2));
    return html`<span class="${kind}" style="left:${percent(fraction)}">${label} s</span>`;
  });
  return html`<div class="axis">${ticks}</div>`;
}
