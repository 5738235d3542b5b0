/** Draws one chart with uPlot. The entry point of a separate script: see `load-plot.ts`. */
import uPlot from 'uplot';
import type { Series } from '../../api-types.ts';
import { labelsNeedSeconds, timeTicks } from './time-axis.ts';

export interface PlotOptions {
  /** A CSS variable for each line. */
  readonly colors: readonly string[];
  /** Stacks the lines, so that the top edge is their total. */
  readonly isStacked: boolean;
  readonly startsAtZero: boolean;
  readonly isCount: boolean;
  readonly formatTime: (timeMs: number, hasSeconds: boolean) => string;
  /** The pointer has moved to a sample, or left the chart. */
  readonly onCursor: (timeMs: number | null) => void;
}

export interface Plot {
  draw(range: readonly [number, number], timesMs: readonly number[], lines: Series[]): void;
  showCursor(timeMs: number | null): void;
  destroy(): void;
}

const FONT = '11px system-ui, sans-serif';
const TICK_SPACE_PX = 80;
const WHOLE_STEPS = [1, 10, 100, 1000, 10_000].flatMap((it) => [it, 2 * it, 5 * it]);

export function createPlot(element: HTMLElement, options: PlotOptions): Plot {
  const { isStacked, startsAtZero, isCount, formatTime, onCursor } = options;
  // Draw the lines in reverse order. In a stack, the line of a server without values coincides with
  // the line below it, and must not cover that line.
  const colors = [...options.colors].reverse();
  const style = getComputedStyle(element);
  // A function, so that a redraw picks up the current color scheme.
  const color =
    (name: string, alpha = '') =>
    (): string =>
      style.getPropertyValue(name) + alpha;
  const size = () => ({ width: element.clientWidth, height: element.clientHeight });
  const axis = { font: FONT, stroke: color('--quiet'), ticks: { show: false }, gap: 4 };
  let timeRange: uPlot.Range.MinMax = [0, 1];
  const plot = new uPlot(
    {
      ...size(),
      padding: [6, 4, 0, 0],
      legend: { show: false },
      cursor: { y: false, drag: { x: false }, points: { show: false } },
      scales: {
        x: { time: false, range: () => timeRange },
        y: {
          range: (_, min, max) =>
            startsAtZero ? [0, 1.2 * max || 1] : [Math.floor(min - 2), Math.ceil(max + 2)],
        },
      },
      axes: [
        {
          ...axis,
          size: 18,
          grid: { show: false },
          splits: (_, __, min, max) => timeTicks(min, max, size().width / TICK_SPACE_PX - 1),
          values: (_, ticks) => ticks.map((ms) => formatTime(ms, labelsNeedSeconds(ticks))),
        },
        {
          ...axis,
          size: 34,
          space: 22,
          ...(isCount && { incrs: WHOLE_STEPS }),
          grid: { stroke: color('--line'), width: 1 },
          values: (_, ticks) => ticks.map((it) => (it < 1000 ? String(it) : `${it / 1000}k`)),
        },
      ],
      bands: isStacked ? colors.slice(1).map((_, i) => ({ series: [i + 1, i + 2] })) : [],
      series: [
        {},
        ...colors.map((name) => ({
          stroke: color(name),
          ...((isStacked || colors.length === 1) && { fill: color(name, '30') }),
          width: 1.75,
          points: { show: false, size: 4, fill: color(name), filter: isolatedPoints },
        })),
      ],
    },
    [[], ...colors.map(() => [])],
    element,
  );
  // Use pointer events, because uPlot's cursor events also fire on new data, which would reset a
  // sample that was selected with the keyboard.
  plot.over.onpointermove = ({ offsetX }) => onCursor(plot.data[0][plot.posToIdx(offsetX)] ?? null);
  plot.over.onpointerleave = () => onCursor(null);
  const observer = new ResizeObserver(() => plot.setSize(size()));
  observer.observe(element);
  const scheme = matchMedia('(prefers-color-scheme: dark)');
  scheme.onchange = () => plot.redraw(false);
  return {
    draw(range, timesMs, lines) {
      timeRange = [...range];
      const rows = isStacked ? stack(lines) : lines.map((values) => [...values]);
      plot.setData([[...timesMs], ...rows.reverse()]);
    },
    showCursor(timeMs) {
      plot.setCursor({ left: timeMs === null ? -10 : plot.valToPos(timeMs, 'x'), top: 0 });
    },
    destroy() {
      observer.disconnect();
      scheme.onchange = null;
      plot.destroy();
    },
  };
}

function stack(lines: readonly Series[]): (number | null)[][] {
  const hasValue = (i: number): boolean => lines.some((values) => values[i] !== null);
  let below: Series = [];
  return lines.map((values) => {
    const totals = values.map((value, i) => (hasValue(i) ? (below[i] ?? 0) + (value ?? 0) : null));
    below = totals;
    return totals;
  });
}

/**
 * The indexes of values between two gaps, such as the latency of occasional writes. No line passes
 * through them, so they are drawn as points.
 */
function isolatedPoints({ data }: uPlot, line: number): number[] {
  const values = data[line] ?? [];
  const isSet = (i: number): boolean => typeof values[i] === 'number';
  return Array.from(values, (_, i) => i).filter((i) => isSet(i) && !isSet(i - 1) && !isSet(i + 1));
}
