/** Formats the manual's Markdown for a terminal. Commands stay on one line, to be pasted. */
import fs from 'node:fs';
import path from 'node:path';
import { helpCommand } from '../../../common/formats/command-text.ts';
import { formatTable } from '../common/table-lines.ts';
import { BLOCK, MANUAL_DIR, type Section } from './manual.ts';

/** The Debian package has pictures and examples only here. */
const DEBIAN_MANUAL_DIR = '/usr/share/doc/picket/docs';
const NO_BREAK_SPACE = '\u00a0';
/** A code span, a link or picture, or emphasis. */
const INLINE =
  /(`+).+?\1|(!?)\[((?:`[^`]*`|[^[\]])*)\]\(([^)\s]+)\)|(\*\*?)(\S(?:.*?\S)??)\5(?!\*)/g;

export function formatSection({ topic, markdown }: Section, width: number): string {
  const page = topic.replace(/#.*/, '');
  return markdown
    .replace(BLOCK, (block) => formatBlock(block, page, width).join('\n'))
    .replaceAll(NO_BREAK_SPACE, ' ');
}

/** The words of a section on one line, without markup and the targets of links. */
export function plainText({ markdown }: Section): string {
  return markdown
    .replace(/^#+ |^ *```.*|^\|[-:| ]+$|\]\([^)\s]+\)/gm, (it) => (it.startsWith(']') ? ']' : ''))
    .replace(/!?\[([^[\]]*)\]|`|\*\*/g, '$1')
    .replace(/\s+/g, ' ');
}

function formatBlock(block: string, page: string, width: number): string[] {
  const lines = block.split('\n');
  const [marker = ''] = /^ *(?:- |\d+\. )?/.exec(block) ?? [];
  const text = block.slice(marker.length);
  if (text.startsWith('```')) {
    // Indentation would be pasted too, and break Python, YAML and here-documents.
    const rule = '-'.repeat(width);
    return [rule, ...lines.slice(1, -1).map((it) => it.slice(marker.length)), rule];
  }
  if (!text.startsWith('|')) return wrap(formatInline(text, page), width, marker);
  const [header = [], , ...rows] = lines.map((line) => {
    const cells = line.split(/(?<!\\)\|/).slice(1, -1);
    return cells.map((it) => formatInline(it.trim().replaceAll('\\|', '|'), page));
  });
  return formatRows(header, rows, width);
}

/** A table that is too wide becomes a list, with one line for each cell. */
function formatRows(header: string[], rows: string[][], width: number): string[] {
  const table = formatTable([header, header.map((it) => '-'.repeat(it.length)), ...rows]);
  if (table.every((it) => it.length <= width)) return table;
  return rows.flatMap((cells, row) => [
    ...(row === 0 ? [] : ['']),
    ...cells.flatMap((cell, column) => {
      const label = header[column] ? `${header[column]}: ` : '';
      return cell === '' ? [] : wrap(label + cell, width, column === 0 ? '- ' : '  ', '    ');
    }),
  ]);
}

function formatInline(markdown: string, page: string): string {
  const unbroken = (text: string): string => text.replaceAll(' ', NO_BREAK_SPACE);
  return markdown
    .replace(/\n */g, ' ')
    .replace(INLINE, (all, code, picture, label, target, _stars, emphasized) => {
      if (code) return unbroken(all);
      if (emphasized) return formatInline(emphasized, page);
      const place = unbroken(`[${locate(target, page)}]`);
      return `${picture && 'Picture: '}${formatInline(label, page)} ${place}`;
    });
}

/** The command that prints a link's target, or else the path of its file. */
function locate(target: string, page: string): string {
  if (target.startsWith('#')) return helpCommand(page + target);
  const name = path.posix.join(page, '..', target);
  if (/^\w.*\.md(?:#|$)/.test(name)) return helpCommand(name.replace('.md', ''));
  const file = path.join(MANUAL_DIR, name);
  return fs.existsSync(file) ? file : path.join(DEBIAN_MANUAL_DIR, name);
}

/** `start` begins the first line, and `indent` the others. The terminal folds a longer word. */
function wrap(text: string, width: number, start: string, indent = ' '.repeat(start.length)) {
  const [first, ...words] = text.split(/ +/);
  const lines: string[] = [];
  let line = `${start}${first}`;
  for (const word of words) {
    const fits = line.length + 1 + word.length <= width;
    if (!fits) lines.push(line);
    line = fits ? `${line} ${word}` : indent + word;
  }
  return [...lines, line];
}
