/**
 * `picket help`: prints, lists and searches the manual. It starts no pager, which would offer a
 * root shell under sudo, and which minimal systems lack.
 */
import process from 'node:process';
import { helpCommand } from '../../../common/formats/command-text.ts';
import { ExitCode } from '../../../server/runtime/exit-codes.ts';
import { CommandError } from '../../management/command/command-error.ts';
import { print, runCommand } from '../../management/command/report.ts';
import { formatTable } from '../common/table-lines.ts';
import { listPages, MANUAL_DIR, readSections } from './manual.ts';
import { formatSection, plainText } from './terminal-text.ts';
import { findTopic } from './topics.ts';

export interface HelpOptions {
  readonly list?: true;
  readonly search?: readonly string[];
}

const WIDTH_DEFAULT = 80;
const WIDTH_MIN = 20;
const WIDTH_MAX = 100;
/** More would scroll the best results off a terminal of 24 lines. */
const RESULTS_MAX = 10;

export function runHelp(
  words: readonly string[],
  { list, search }: HelpOptions,
  commands: readonly string[],
): Promise<number> {
  return runCommand('help', () => {
    if (listPages().length === 0)
      throw new CommandError(`the manual is not in ${MANUAL_DIR}`, undefined, 'Reinstall Picket');
    const width = findWidth();
    if (list) printPages();
    else if (search) printResults(search.join(' '), width);
    else {
      const sections = findTopic(words, commands).map((it) => formatSection(it, width));
      process.stdout.write(`${sections.join('').trimEnd()}\n`);
    }
    return ExitCode.ok;
  });
}

/** With `| less`, only stderr is the terminal. A serial console reports 0 columns. */
function findWidth(): number {
  const { COLUMNS } = process.env;
  const columns = Number(COLUMNS) || process.stdout.columns || process.stderr.columns;
  return Math.max(WIDTH_MIN, Math.min(Math.floor(columns || WIDTH_DEFAULT), WIDTH_MAX));
}

function printPages(): void {
  const rows = listPages().map((page) => [page, readSections(page)[0]?.heading ?? '']);
  print(...formatTable(rows, ''), '', `To read a page: ${helpCommand('PAGE')} | less`);
}

/** Sections with the phrase in their heading come first, then those that have it most often. */
function printResults(query: string, width: number): void {
  const terms = query.toLowerCase().match(/\S+/g);
  if (terms === null) throw new CommandError('--search is empty: give a word');
  const phrase = terms.join(' ');
  const results = listPages()
    .flatMap(readSections)
    .flatMap((section) => {
      const text = plainText(section);
      const lower = text.toLowerCase();
      if (!terms.every((it) => lower.includes(it))) return [];
      const isHeading = Number(section.heading.toLowerCase().includes(phrase));
      const count = lower.split(phrase).length - 1;
      const at = lower.indexOf(count > 0 ? phrase : terms[0]);
      return { topic: section.topic, isHeading, count, text: excerpt(text, at, width - 2) };
    })
    .sort((a, b) => b.isHeading - a.isHeading || b.count - a.count);
  if (results.length === 0) {
    const remedy = `Try fewer or other words, or ${helpCommand('--list')}`;
    throw new CommandError(`no section contains '${query}'`, undefined, remedy);
  }
  const shown = process.stdout.isTTY ? results.slice(0, RESULTS_MAX) : results;
  print(...shown.flatMap(({ topic, text }) => [helpCommand(topic), `  ${text}`]));
  if (shown.length < results.length)
    print('', `${shown.length} of ${results.length} sections. For all, add: | less`);
}

/** At most `width` characters, from a word shortly before the index `at`. */
function excerpt(text: string, at: number, width: number): string {
  const start = text.lastIndexOf(' ', Math.max(0, at - width / 4)) + 1;
  const rest = (start > 0 ? '…' : '') + text.slice(start).trim();
  return rest.length <= width ? rest : `${rest.slice(0, width - 1)}…`;
}
