/**
 * Formats text for a terminal or a pipe: escapes control characters, fits lines to the width, and
 * adds color unless it is disabled (NO_COLOR, TERM).
 */
import process from 'node:process';
import { printable } from '../../../core/printable.ts';
import { splitParagraphs, type Tone } from './format.ts';

export type Screen = Partial<Pick<NodeJS.WriteStream, 'isTTY' | 'columns' | 'rows'>> & {
  write(text: string): unknown;
  hasColors?(): boolean;
};

export type Style = Tone | 'strong' | 'faint' | 'leader' | 'prompt';
export type StyledText = readonly [text: string, style: Style];

const CODES: Readonly<Record<Exclude<Style, 'plain'>, string>> = {
  good: '32',
  bad: '1;31',
  warning: '33',
  strong: '1',
  faint: '2',
  leader: '1;36',
  prompt: '1;7',
};

/** Longer lines are hard to read. */
const COLUMNS_MAX = 100;

export class Terminal {
  readonly canRedraw: boolean;
  private readonly screen: Screen;

  constructor(screen: Screen) {
    const { TERM } = process.env;
    this.screen = screen;
    this.canRedraw = screen.isTTY === true && TERM !== 'dumb';
  }

  /** Excludes the last column, because writing to it makes some terminals wrap. */
  get columns(): number {
    return Math.min(COLUMNS_MAX, (this.screen.columns || 80) - 1);
  }

  get rows(): number {
    return this.screen.rows || 24;
  }

  /** One line, truncated to the screen width. */
  line(...pieces: readonly StyledText[]): string {
    let columnsLeft = this.columns;
    const styledParts = pieces.map(([text, style]) => {
      const chars = [...printable(text)].slice(0, columnsLeft);
      columnsLeft -= chars.length;
      return this.applyStyle(chars.join(''), style);
    });
    return styledParts.join('').trimEnd();
  }

  /** Word-wraps text after a margin. On a pipe, the text stays on one line for `grep`. */
  paragraph(
    [text, style]: StyledText,
    [margin, marginStyle]: StyledText = ['', 'plain'],
  ): string[] {
    const width = this.screen.isTTY ? this.columns - margin.length : Number.POSITIVE_INFINITY;
    const lines: string[] = [];
    for (const word of printable(text).split(' ')) {
      const extendedLine = `${lines.at(-1)} ${word}`;
      if (lines.length > 0 && extendedLine.length <= width) lines[lines.length - 1] = extendedLine;
      else lines.push(word);
    }
    return lines.map((line, index) => {
      const prefix = index === 0 ? this.applyStyle(margin, marginStyle) : ' '.repeat(margin.length);
      return prefix + this.applyStyle(line, style);
    });
  }

  /** Paragraphs, each followed by an empty line. */
  prose(text: string): string[] {
    return splitParagraphs(text).flatMap((it) => [...this.paragraph([it, 'plain']), '']);
  }

  private applyStyle(text: string, style: Style): string {
    if (style === 'plain' || text === '' || !this.screen.hasColors?.()) return text;
    return `\x1b[${CODES[style]}m${text}\x1b[0m`;
  }
}
