/**
 * Parses the manual's headings, links, tables and fenced blocks, so that tests can compare the
 * reference tables with the product and run the commands.
 */
import { filesIn, readFile, type SourceFile } from './source-files.ts';

export interface Block {
  /** The first line of the block, such as `docs/operate/backup.md:12`. */
  readonly place: string;
  readonly language: string;
  /** The text after the language: the boards to run on, or the reason not to run. */
  readonly note: string;
  readonly text: string;
}

const FENCED = /^ *```[\s\S]*?^ *```$/gm;

/** Each group of pages sets up its own ensemble; all other pages assume a running one. */
export const SETTING_UP = [
  ['README.md'],
  ['docs/setups/reconfiguration.md'],
  ['docs/setups/migration.md'],
];

/** Pages and sections whose commands need systemd and dpkg; test/provisioning runs them. */
export const ON_SYSTEMD = [
  'docs/start/first-hour.md',
  'docs/use/shell-scripts.md#a-highly-available-service',
  'docs/use/mqtt-failover.md',
  'docs/start/install.md',
  'docs/start/unattended.md',
];

/** The manual and the top-level documents, except the changelog. */
export function pages(): SourceFile[] {
  const top = ['README.md', 'ARCHITECTURE.md', 'PROTOCOL.md', 'CONTRIBUTING.md', 'SECURITY.md'];
  return [...top.map(readFile), ...filesIn('docs', '.md')];
}

/** `PAGE` or `PAGE#ANCHOR`. A section includes its subsections, and keeps its line numbers. */
export function readPage(link: string): SourceFile {
  const [name = '', anchor] = link.split('#');
  const page = readFile(name);
  if (anchor === undefined) return page;
  const lines = page.text.replace(FENCED, (it) => it.replace(/.+/g, '')).split('\n');
  const levelOf = (line = ''): number => /^#+(?= )/.exec(line)?.[0].length ?? Infinity;
  const first = lines.findIndex((it) => headingsOf(it).map(anchorOf).includes(anchor));
  if (first < 0) throw new Error(`${link} does not exist`);
  const end = lines.findIndex((it, index) => index > first && levelOf(it) <= levelOf(lines[first]));
  const section = page.text.split('\n').slice(first, end < 0 ? undefined : end);
  return { name, text: `${'\n'.repeat(first)}${section.join('\n')}\n` };
}

/** The blocks of a page that can run without systemd. */
export function portableBlocksOf(page: SourceFile): Block[] {
  const parts = ON_SYSTEMD.filter((it) => it.split('#')[0] === page.name).map(readPage);
  const places = parts.flatMap(blocksOf).map(({ place }) => place);
  return blocksOf(page).filter(({ place }) => !places.includes(place));
}

export function blocksOf({ name, text }: SourceFile): Block[] {
  const fences = text.matchAll(/^( *)```(\w*) *(.*)\n([\s\S]*?)^ *```$/gm);
  return Array.from(
    fences,
    ({ index, 1: indent = '', 2: language = '', 3: note = '', 4: body }) => {
      const line = text.slice(0, index).split('\n').length;
      const lines = (body ?? '').split('\n').map((it) => it.slice(indent.length));
      return { place: `${name}:${line}`, language, note, text: lines.join('\n') };
    },
  );
}

/** The page's programs in these languages, each with the `text` block that follows it, if any. */
export function programsOf(page: SourceFile, ...languages: string[]): [Block, Block | undefined][] {
  const blocks = blocksOf(page);
  return blocks.flatMap((block, index) => {
    const next = blocks[index + 1];
    if (!languages.includes(block.language)) return [];
    return [[block, next?.language === 'text' ? next : undefined]];
  });
}

/** The server ids of the boards that a block runs on. */
export function boardsOf({ note }: Block): number[] {
  const named = Array.from(note.matchAll(/board(\d)/g), ([, sid]) => Number(sid));
  return named.length === 0 ? [1] : named;
}

/** … matches anything within a line, or any number of lines if it is alone on its line. */
export function patternOf(text: string): RegExp {
  const lines = text.trimEnd().split('\n');
  const patterns = lines.map((line) => {
    if (line === '…') return '(?:.*\\n)*?';
    const parts = line.split('…').map((part) => part.replace(/[\\^$.*+?()[\]{}|]/g, '\\$&'));
    return `${parts.join('.*')}\\n`;
  });
  return new RegExp(`^${patterns.join('')}`, 'm');
}

/** Removes fenced blocks, whose contents could look like headings or links. */
export function proseOf(text: string): string {
  return text.replace(FENCED, '');
}

/** Link and image targets, as written. */
export function linksOf(text: string): string[] {
  const links = proseOf(text).matchAll(/\]\(([^)\s]+)\)/g);
  return Array.from(links, ([, target = '']) => target);
}

export function headingsOf(text: string): string[] {
  return Array.from(proseOf(text).matchAll(/^#+ (.+)$/gm), ([, heading = '']) => heading);
}

/** GitHub's anchor for a heading: lower case, no punctuation, hyphens for spaces. */
export function anchorOf(heading: string): string {
  return heading
    .toLowerCase()
    .replace(/[^\p{L}\p{N}\s_-]/gu, '')
    .replaceAll(' ', '-');
}

/** The rows of every table whose first header is `firstColumn`, ignoring case. */
export function rowsOf(text: string, firstColumn: string): string[][] {
  const tables = text.matchAll(/^(\|.*\|)\n\|[-:| ]+\|\n((?:\|.*\|\n)*)/gm);
  const rows: string[][] = [];
  for (const [, head = '', body = ''] of tables) {
    if (cellsOf(head)[0]?.toLowerCase() !== firstColumn.toLowerCase()) continue;
    rows.push(...body.trimEnd().split('\n').map(cellsOf));
  }
  return rows;
}

function cellsOf(line: string): string[] {
  const cells = line.split(/(?<!\\)\|/).slice(1, -1);
  return cells.map((cell) => cell.trim());
}

/** The inline code spans in a cell. */
export function codesIn(cell = ''): string[] {
  return Array.from(cell.matchAll(/`([^`]+)`/g), ([, code = '']) => code);
}
