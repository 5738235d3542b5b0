/** The time axis below the timeline and the line charts. */
import { type Html, html, percent } from './html.ts';

const STEPS_S = [0.1, 0.2, 0.5, 1, 2, 5, 10, 20, 30, 60, 120, 300, 600];
const TICKS_MAX = 6;
/** Minor ticks per major tick. They are visible only when the timeline is zoomed. */
const FINE_TICKS = 5;

export function renderTimeAxis(durationMs: number): Html {
  const seconds = durationMs / 1000;
  const minStepS = seconds / TICKS_MAX;
  const fineS = (STEPS_S.find((step) => step >= minStepS) ?? Math.ceil(minStepS)) / FINE_TICKS;
  const ticks = Array.from({ length: Math.ceil(seconds / fineS) }, (_, index) => {
    const fraction = (index * fineS) / seconds;
    // A label at the very end would be cut off.
    const kind = index % FINE_TICKS === 0 && fraction < 0.92 ? 'tick' : 'tick fine';
    const label = Number((index * fineS).toFixed(2));
    return html`<span class="${kind}" style="left:${percent(fraction)}">${label} s</span>`;
  });
  return html`<div class="axis">${ticks}</div>`;
}
