/** Reads the installed manual, and splits its Markdown into sections and blocks. */
import fs from 'node:fs';
import path from 'node:path';
import { packagePath } from '../../../common/system/package-path.ts';
import { CommandError } from '../../management/command/command-error.ts';

/** A heading with the text up to the next one. The first section of a page has its title. */
export interface Section {
  /** `PAGE#ANCHOR`, or `PAGE` for the first section. */
  readonly topic: string;
  readonly heading: string;
  readonly level: number;
  readonly markdown: string;
}

export const MANUAL_DIR = packagePath('docs');

/** A fenced block, a heading, a table, or a paragraph or list item. The manual has no others. */
export const BLOCK =
  /^ *```[\s\S]*?^ *```$|^#+ .*|^\|.*(?:\n\|.*)*|^.+(?:\n(?! *(?:- |\d+\. |```)|#+ |\|).+)*/gm;

/** Names such as `operate/backup`, sorted. Empty if the manual is missing. */
export function listPages(): string[] {
  if (!fs.existsSync(MANUAL_DIR)) return [];
  return fs
    .readdirSync(MANUAL_DIR, { recursive: true, encoding: 'utf8' })
    .filter((name) => name.endsWith('.md'))
    .map((name) => name.slice(0, -'.md'.length).replaceAll(path.sep, '/'))
    .sort();
}

/** `page` must come from `listPages`, so that user input never names a file. */
export function readSections(page: string): Section[] {
  const text = readPage(page).replace(/\r|^<!--.*-->\r?\n/gm, '');
  const headings = [...text.matchAll(BLOCK)].filter(([block]) => /^#+ /.test(block));
  return headings.map(({ 0: line, index }, position) => {
    const level = line.indexOf(' ');
    const heading = line.slice(level + 1);
    const topic = position === 0 ? page : `${page}#${anchorOf(heading)}`;
    return { topic, heading, level, markdown: text.slice(index, headings[position + 1]?.index) };
  });
}

/** As on GitHub, so that the manual's links are topics too. */
export function anchorOf(heading: string): string {
  return heading
    .toLowerCase()
    .replace(/[^\p{L}\p{N} _-]/gu, '')
    .replaceAll(' ', '-');
}

function readPage(page: string): string {
  try {
    return fs.readFileSync(path.join(MANUAL_DIR, `${page}.md`), 'utf8');
  } catch (error) {
    throw new CommandError(`cannot read the manual: ${error}`, undefined, 'Reinstall Picket');
  }
}
