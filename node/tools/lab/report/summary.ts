/**
 * The terminal summary at the end of a run: the verdict on each guarantee, short answers to the
 * report's questions (see answers.ts), and the outcome.
 */
import type { GuaranteeResult, RunRecord } from '../record.ts';
import { buildSummaryAnswers } from './answers.ts';
import {
  addBoardNames,
  guaranteeText,
  OUTCOME_TONES,
  toSentence,
  VERDICT_TONES,
} from './format.ts';
import type { Terminal } from './terminal.ts';

const EVIDENCE_MAX = 3;
const VERDICT_COLUMNS = 11;
const QUESTION_COLUMNS = 28;

export function summaryLines(terminal: Terminal, record: RunRecord): string[] {
  const isWide = terminal.columns >= 2 * QUESTION_COLUMNS;
  const answers = buildSummaryAnswers(record).flatMap(({ question, headline, tone }) =>
    isWide
      ? terminal.paragraph([headline, tone], [question.padEnd(QUESTION_COLUMNS), 'strong'])
      : terminal.paragraph([`${question} ${headline}`, tone]),
  );
  const guarantees = mergeSkipped(record.promises).flatMap((guarantee) =>
    guaranteeLines(terminal, {
      ...guarantee,
      evidence: guarantee.evidence.map((line) => addBoardNames(record, line)),
    }),
  );
  const figureLines = figureTitleLines(terminal, record);
  return [
    ...[guarantees, answers, figureLines].flatMap((lines) =>
      lines.length > 0 ? [...lines, ''] : [],
    ),
    ...terminal.paragraph([
      addBoardNames(record, toSentence(record.summary)),
      OUTCOME_TONES[record.outcome],
    ]),
  ];
}

/**
 * Merges the guarantees into one entry if all were skipped for the same reason. A full list would
 * scroll earlier output away, such as the reminder to plug a board back in.
 */
function mergeSkipped(guarantees: readonly GuaranteeResult[]): readonly GuaranteeResult[] {
  const [first] = guarantees;
  if (first === undefined || guarantees.length === 1) return guarantees;
  const haveSameReason = guarantees.every(
    ({ verdict, evidence }) => verdict === 'not tried' && evidence.join() === first.evidence.join(),
  );
  return haveSameReason ? [{ ...first, promise: 'all guarantees', expected: 'held' }] : guarantees;
}

function guaranteeLines(terminal: Terminal, guarantee: GuaranteeResult): string[] {
  const { verdict, isAboutLoss } = guarantee;
  // Omit most evidence for guarantees that held, so that the summary fits on one screen.
  const evidence = verdict === 'held' && !isAboutLoss ? [] : guarantee.evidence;
  const visibleLines = evidence.slice(0, EVIDENCE_MAX);
  if (evidence.length > visibleLines.length) visibleLines.push('see the report for more');
  return [
    ...terminal.paragraph(
      [guaranteeText(guarantee), 'plain'],
      [verdict.padEnd(VERDICT_COLUMNS), VERDICT_TONES[verdict]],
    ),
    ...visibleLines.flatMap((line) =>
      terminal.paragraph([toSentence(line), 'faint'], [' '.repeat(VERDICT_COLUMNS + 2), 'plain']),
    ),
  ];
}

function figureTitleLines(terminal: Terminal, { exhibits }: RunRecord): string[] {
  if (exhibits.length === 0) return [];
  const titles = exhibits.map(({ title }) => `"${title}"`).join(', ');
  return terminal.paragraph([`The report also shows ${titles}.`, 'plain']);
}
