/** Finds the part of the manual that a topic names, or suggests other topics. */
import path from 'node:path';
import { suggestSpelling } from '../../../common/config/spelling.ts';
import { helpCommand } from '../../../common/formats/command-text.ts';
import { CommandError } from '../../management/command/command-error.ts';
import { anchorOf, listPages, readSections, type Section } from './manual.ts';

/**
 * Returns a page, or a section with its subsections. Also accepts a page's path, as in the runbook
 * URL of an alert, and punctuation that was copied with a topic. `commands` are only suggested.
 * Throws CommandError.
 */
export function findTopic(words: readonly string[], commands: readonly string[]): Section[] {
  const [, typed = '', heading = ''] = /^([^#\s]*)#?(.*)$/s.exec(words.join(' ').trim()) ?? [];
  const page = findPage(typed, commands);
  const sections = readSections(page);
  const anchor = anchorOf(heading.trim());
  const first = anchor === '' ? 0 : sections.findIndex((it) => anchorOf(it.heading) === anchor);
  const level = sections[first]?.level;
  if (level === undefined) {
    const topics = sections.map((it) => it.topic);
    throw suggest(`${page} has no section '${heading.trim()}'`, topics);
  }
  const end = sections.findIndex((it, index) => index > first && it.level <= level);
  return sections.slice(first, end < 0 ? undefined : end);
}

function findPage(typed: string, commands: readonly string[]): string {
  const name = typed.toLowerCase().replace(/^(?:.*\/)?docs\/|(?:\.md)?[/.,:;)\]]*$/g, '');
  const pages = listPages();
  const pagesNamed = (base: string | undefined): string[] =>
    pages.filter((it) => path.posix.basename(it) === base);
  const exact = pages.find((it) => it.toLowerCase() === name);
  const [page, ...others] = exact === undefined ? pagesNamed(name) : [exact];
  if (page !== undefined && others.length === 0) return page;
  if (page !== undefined) throw suggest(`several pages are named '${typed}'`, [page, ...others]);

  const base = path.posix.basename(name);
  const meant = suggestSpelling(base, [...commands, ...pages.map((it) => path.posix.basename(it))]);
  const topics = pages.flatMap(readSections).map((it) => it.topic);
  throw suggest(`unknown command or topic '${typed}'`, [
    ...commands.filter((it) => it === meant),
    ...pagesNamed(meant),
    ...pages.filter((it) => path.posix.dirname(it) === name),
    ...topics.filter((it) => it.endsWith(`#${base}`)),
  ]);
}

function suggest(problem: string, topics: readonly string[]): CommandError {
  const error = new CommandError(problem);
  const choices = topics.length > 0 ? topics : ['--list', '--search WORD'];
  error.lines = [`${problem}. Try:`, ...choices.map((it) => `  ${helpCommand(it)}`)];
  return error;
}
