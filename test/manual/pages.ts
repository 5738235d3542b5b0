/**
 * The pages of the manual as the tests see them: headings, links, tables and fenced blocks. What a
 * reader can look up is checked against the product, and what a reader can paste is run.
 */
import { filesIn, readFile, type SourceFile } from '../tidy/source-files.ts';

export interface Block {
  /** `docs/backup.md:12`, the line on which the block begins. */
  readonly place: string;
  readonly language: string;
  /** What follows the language: the boards on which commands run, or why they do not. */
  readonly note: string;
  readonly text: string;
}

/** Pages that set up an ensemble; all others are about one that works. */
export const SETTING_UP = ['README.md', 'docs/ensemble.md', 'docs/migration.md'];

/** Pages whose commands need systemd and dpkg: the trials in test/provisioning run them. */
export const ON_SYSTEMD = ['docs/package.md'];

/** Everything that people read, but for the changelog. */
export function pages(): SourceFile[] {
  const top = ['README.md', 'ARCHITECTURE.md', 'CONTRIBUTING.md'].map(readFile);
  return [...top, ...filesIn('docs', '.md')];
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

/** The numbers of the boards on which the commands of a block are typed. */
export function boardsOf({ note }: Block): number[] {
  const named = Array.from(note.matchAll(/board(\d)/g), ([, sid]) => Number(sid));
  return named.length === 0 ? [1] : named;
}

/** … stands for anything in its line, and alone in a line for any lines. */
export function patternOf(text: string): RegExp {
  const lines = text.trimEnd().split('\n');
  const patterns = lines.map((line) => {
    if (line === '…') return '(?:.*\\n)*?';
    const parts = line.split('…').map((part) => part.replace(/[\\^$.*+?()[\]{}|]/g, '\\$&'));
    return `${parts.join('.*')}\\n`;
  });
  return new RegExp(`^${patterns.join('')}`, 'm');
}

/** The text without its blocks: a # in one of them is no heading, and [a](b) no link. */
export function proseOf(text: string): string {
  return text.replace(/^ *```[\s\S]*?^ *```$/gm, '');
}

/** Targets as written, those of pictures too. */
export function linksOf(text: string): string[] {
  const links = proseOf(text).matchAll(/\]\(([^)\s]+)\)/g);
  return Array.from(links, ([, target = '']) => target);
}

export function headingsOf(text: string): string[] {
  return Array.from(proseOf(text).matchAll(/^#+ (.+)$/gm), ([, heading = '']) => heading);
}

/** As GitHub makes it: lower case, without punctuation, - for each space. */
export function anchorOf(heading: string): string {
  return heading
    .toLowerCase()
    .replace(/[^\p{L}\p{N}\s_-]/gu, '')
    .replaceAll(' ', '-');
}

/** The rows of every table whose first column has this heading, as cells. */
export function rowsOf(text: string, firstColumn: string): string[][] {
  const tables = text.matchAll(/^(\|.*\|)\n\|[-:| ]+\|\n((?:\|.*\|\n)*)/gm);
  const rows: string[][] = [];
  for (const [, head = '', body = ''] of tables) {
    if (cellsOf(head)[0] === firstColumn) rows.push(...body.trimEnd().split('\n').map(cellsOf));
  }
  return rows;
}

function cellsOf(line: string): string[] {
  const cells = line.split(/(?<!\\)\|/).slice(1, -1);
  return cells.map((cell) => cell.trim());
}

/** What stands in `code` in a cell. */
export function codesIn(cell = ''): string[] {
  return Array.from(cell.matchAll(/`([^`]+)`/g), ([, code = '']) => code);
}
