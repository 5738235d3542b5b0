/** Formats times, numbers and states consistently for the terminal and the HTML report. */

import { pluralize } from '../../../core/quantities.ts';
import type { BoardState, GuaranteeResult, RunMetadata, RunRecord } from '../record.ts';

export const BOARD_STATE_LABELS: Readonly<Record<BoardState, string>> = {
  leading: 'is the leader',
  following: 'is a follower',
  observing: 'is an observer',
  looking: 'has no leader',
  silent: 'does not respond',
  stopped: 'is stopped',
  off: 'has no power',
};

export const OUTCOME_LABELS: Readonly<Record<RunRecord['outcome'], string>> = {
  'as expected': 'As expected',
  broken: 'Broken',
  'not tried': 'Not tried',
  aborted: 'Aborted',
};

/** Selects a color. Color never carries information the text lacks. */
export type Tone = 'good' | 'bad' | 'warning' | 'plain';

export const OUTCOME_TONES: Readonly<Record<RunRecord['outcome'], Tone>> = {
  'as expected': 'good',
  broken: 'bad',
  'not tried': 'warning',
  aborted: 'warning',
};

export const VERDICT_TONES: Readonly<Record<GuaranteeResult['verdict'], Tone>> = {
  held: 'good',
  broken: 'bad',
  'not tried': 'warning',
};

const BOARD_ID = String.raw`\d+(?: \(the leader\))?`;
const BOARD_MENTION = new RegExp(
  String.raw`\bboard ${BOARD_ID}|\bboards ${BOARD_ID}(?:, ${BOARD_ID})*(?: and ${BOARD_ID})?`,
  'gi',
);

export function guaranteeText({ promise, expected }: GuaranteeResult): string {
  return `${capitalize(promise)}${expected === 'broken' ? ' (meant to break)' : ''}`;
}

export function setupText({ kind, boards }: RunMetadata): string {
  if (kind === 'model') return 'a model, without boards';
  if (boards.length === 0) return 'no board was used';
  if (kind === 'virtual' || kind === 'real') return pluralize(boards.length, `${kind} board`);
  return `${pluralize(boards.length, 'board')}, emulated by processes`;
}

/** "board 4 (board2)" for a real board, whose name may suggest another id; else "board 4". */
export function boardName(run: Pick<RunMetadata, 'boards'>, id: number): string {
  return addBoardNames(run, `board ${id}`);
}

/** Applies `boardName` to each board that a sentence mentions, also in "boards 1 and 2". */
export function addBoardNames({ boards }: Pick<RunMetadata, 'boards'>, text: string): string {
  return text.replace(BOARD_MENTION, (mention) =>
    mention.replace(/(\d+)( \(the leader\))?/g, (plain, id: string, role?: string) => {
      const name = boards.find((board) => board.id === Number(id))?.name;
      return name === undefined ? plain : `${id} (${name}${role ? ', the leader' : ''})`;
    }),
  );
}

export function formatRunTime(atMs: number): string {
  return `${(atMs / 1000).toFixed(1)} s`;
}

export function formatElapsed(ms: number): string {
  if (ms >= 999.5) return formatRunTime(ms);
  return `${ms.toFixed(ms < 9.95 ? 1 : 0)} ms`;
}

/** Sorts `client 2` before `client 10`. */
export function compareNames(a: string, b: string): number {
  return a.localeCompare(b, 'en', { numeric: true });
}

export function capitalize(text: string): string {
  return text.charAt(0).toUpperCase() + text.slice(1);
}

export function toSentence(text: string): string {
  return capitalize(/[.!?]$/.test(text) ? text : `${text}.`);
}

/** Splits at empty lines and unwraps the other line breaks of the scenario file. */
export function splitParagraphs(text: string): string[] {
  return text.split(/\n\s*\n/).map((paragraph) => paragraph.trim().replace(/\s*\n\s*/g, ' '));
}
