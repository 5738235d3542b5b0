/** The terminal summary at the end of a run: verdicts, headlines and the outcome. */
import type { GuaranteeResult, RunRecord } from '../record.ts';
import { summaryAnswersOf } from './answers.ts';
import { guaranteeText, OUTCOME_TONES, toSentence, VERDICT_TONES } from './format.ts';
import type { Terminal } from './terminal.ts';

const EVIDENCE_MAX = 3;
const VERDICT_COLUMNS = 11;
const QUESTION_COLUMNS = 28;

export function summaryLines(terminal: Terminal, record: RunRecord): string[] {
  const isWide = terminal.columns >= 2 * QUESTION_COLUMNS;
  const answers = summaryAnswersOf(record).flatMap(({ question, headline, tone }) =>
    isWide
      ? terminal.paragraph([headline, tone], [question.padEnd(QUESTION_COLUMNS), 'strong'])
      : terminal.paragraph([`${question} ${headline}`, tone]),
  );
  const promises = folded(record.promises).flatMap((promise) => guaranteeLines(terminal, promise));
  const shown = titlesOf(terminal, record);
  return [
    ...[promises, answers, shown].flatMap((lines) => (lines.length > 0 ? [...lines, ''] : [])),
    ...terminal.paragraph([toSentence(record.summary), OUTCOME_TONES[record.outcome]]),
  ];
}

/**
 * Merges the guarantees into one entry if all were skipped for the same reason. A full list would
 * scroll earlier output away, such as the reminder to plug a board back in.
 */
function folded(promises: readonly GuaranteeResult[]): readonly GuaranteeResult[] {
  const [first] = promises;
  if (first === undefined || promises.length === 1) return promises;
  const isAlike = promises.every(
    ({ verdict, evidence }) => verdict === 'not tried' && evidence.join() === first.evidence.join(),
  );
  return isAlike ? [{ ...first, promise: 'all guarantees', expected: 'held' }] : promises;
}

function guaranteeLines(terminal: Terminal, promise: GuaranteeResult): string[] {
  const { verdict, isAboutLoss } = promise;
  // Omit most evidence for guarantees that held, so that the summary fits on one screen.
  const evidence = verdict === 'held' && !isAboutLoss ? [] : promise.evidence;
  const shown = evidence.slice(0, EVIDENCE_MAX);
  if (evidence.length > shown.length) shown.push('see the report for more');
  return [
    ...terminal.paragraph(
      [guaranteeText(promise), 'plain'],
      [verdict.padEnd(VERDICT_COLUMNS), VERDICT_TONES[verdict]],
    ),
    ...shown.flatMap((line) =>
      terminal.paragraph([toSentence(line), 'faint'], [' '.repeat(VERDICT_COLUMNS + 2), 'plain']),
    ),
  ];
}

function titlesOf(terminal: Terminal, { exhibits }: RunRecord): string[] {
  if (exhibits.length === 0) return [];
  const titles = exhibits.map(({ title }) => `"${title}"`).join(', ');
  return terminal.paragraph([`The report also shows ${titles}.`, 'plain']);
}
