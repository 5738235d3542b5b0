/**
 * Renders results as an SVG bar chart for light and dark themes. Each figure has its own scale, so
 * bars are only comparable within a group.
 */
import { FIGURES, type FigureId } from './figures.ts';
import { measuredFigures, PICKET_KIND, type Results, valueFor } from './results.ts';
import { withUnit } from './table.ts';

const WIDTH = 760;
const BAR_X = 96;
/** Leaves space for the value after the longest bar. */
const BAR_WIDTH_MAX = 540;
const BAR_HEIGHT = 14;
const BAR_STEP = 18;
const TITLE_HEIGHT = 22;
const GROUP_GAP = 16;
const TOP = 12;

const STYLE = `
  text { font: 13px system-ui, sans-serif; fill: #1f2328; }
  .title { font-weight: 600; }
  .quiet { fill: #59636e; }
  rect { rx: 2px; }
  .ours { fill: #1a7f5a; }
  .other { fill: #b6bec8; }
  @media (prefers-color-scheme: dark) {
    text { fill: #e6edf3; }
    .quiet { fill: #9aa4af; }
    .ours { fill: #3fb98a; }
    .other { fill: #57606a; }
  }`;

export function renderSvg(results: Results): string {
  const parts: string[] = [];
  let y = TOP;
  for (const id of measuredFigures(results)) {
    const figure = FIGURES[id];
    if (!('isCharted' in figure)) continue;
    const group = renderGroup(results, id, y);
    parts.push(...group.parts);
    y = group.endY + GROUP_GAP;
  }
  const names = results.kinds.map(({ name }) => name).join(', ');
  return [
    `<svg xmlns="http://www.w3.org/2000/svg" width="${WIDTH}" height="${y}" role="img"`,
    ` viewBox="0 0 ${WIDTH} ${y}">`,
    `<title>${escapeXml(`${names}: benchmark results as a bar chart`)}</title>`,
    `<style>${STYLE}\n</style>`,
    ...parts,
    '</svg>',
    '',
  ].join('\n');
}

function renderGroup(results: Results, id: FigureId, y: number): { parts: string[]; endY: number } {
  const { title, isMoreBetter } = FIGURES[id];
  const bars = results.kinds.flatMap(({ name }) => {
    const value = valueFor(results, id, name);
    return value === undefined ? [] : [{ name, value }];
  });
  const longest = Math.max(...bars.map(({ value }) => value));
  const directionHint = isMoreBetter ? 'longer is better' : 'shorter is better';
  const heading =
    `<text x="0" y="${y + 13}"><tspan class="title">${escapeXml(title)}</tspan>` +
    `<tspan class="quiet" dx="8">${directionHint}</tspan></text>`;
  const lines = bars.flatMap(({ name, value }, index) => {
    const top = y + TITLE_HEIGHT + index * BAR_STEP;
    const width = Math.max(1, Math.round((value / longest) * BAR_WIDTH_MAX));
    const style = name === PICKET_KIND ? 'ours' : 'other';
    return [
      `<text x="0" y="${top + 11}" class="quiet">${escapeXml(name)}</text>`,
      `<rect class="${style}" x="${BAR_X}" y="${top}" width="${width}" height="${BAR_HEIGHT}"/>`,
      `<text x="${BAR_X + width + 6}" y="${top + 11}">${escapeXml(withUnit(value, id))}</text>`,
    ];
  });
  return { parts: [heading, ...lines], endY: y + TITLE_HEIGHT + bars.length * BAR_STEP };
}

function escapeXml(text: string): string {
  return text.replaceAll('&', '&amp;').replaceAll('<', '&lt;');
}
