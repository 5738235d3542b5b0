/** Derives the verdict on each guarantee, and the outcome of the run, from the findings. */

import { pluralize } from '../../../core/quantities.ts';
import type { Finding, GuaranteeResult, RunRecord } from '../record.ts';
import type { Scenario } from '../scenario/scenario.ts';
import type { WorkloadResult } from '../workload.ts';
import { untestedFinding } from './findings.ts';

export interface RunFindings extends Partial<WorkloadResult> {
  /** The reason why the scenario could not be executed as written. */
  readonly abortReason?: string | undefined;
  readonly isAborted?: boolean;
  /** The steps were executed, but a board that they did not touch was missing at the end. */
  readonly isIncomplete?: boolean;
  /** Sentences that follow the outcome in the summary. */
  readonly remarks?: readonly string[];
}

type Conclusion = Pick<RunRecord, 'promises' | 'outcome' | 'summary'>;

export function conclude(scenario: Pick<Scenario, 'guarantees'>, run: RunFindings): Conclusion {
  const conclusion = judge(scenario, run);
  return { ...conclusion, summary: [conclusion.summary, ...(run.remarks ?? [])].join(' ') };
}

function judge(
  scenario: Pick<Scenario, 'guarantees'>,
  { findings = {}, abortReason, isAborted, isIncomplete }: RunFindings,
): Conclusion {
  const results = scenario.guarantees.map((guarantee): GuaranteeResult => {
    const finding: Finding =
      findings[guarantee.promise] ?? untestedFinding('the run stopped before this check');
    // If steps were skipped, a violation still counts, but a guarantee that held is unproven.
    const isUnproven = abortReason !== undefined && finding.verdict === 'held';
    return {
      ...guarantee,
      ...finding,
      ...(isUnproven ? untestedFinding('not all steps were executed') : {}),
    };
  });
  const selectGuarantees = (
    expected: GuaranteeResult['expected'],
    ...verdicts: Finding['verdict'][]
  ): string[] =>
    results
      .filter((it) => it.expected === expected && verdicts.includes(it.verdict))
      .map(({ promise }) => `"${promise}"`);
  const [failed, notDemonstrated] = [
    selectGuarantees('held', 'broken'),
    selectGuarantees('broken', 'held', 'not tried'),
  ];
  if (failed.length > 0)
    return {
      promises: results,
      outcome: 'broken',
      summary: `${pluralize(failed.length, 'guarantee')} broke: ${failed.join(', ')}.`,
    };
  if (abortReason !== undefined)
    return {
      promises: results,
      outcome: isAborted ? 'aborted' : 'not tried',
      summary: abortReason,
    };
  const names = notDemonstrated.join(', ');
  if (notDemonstrated.length > 0)
    return {
      promises: results,
      outcome: 'not tried',
      summary: `The scenario is meant to break ${names}, but this run did not.`,
    };
  const heldCount = selectGuarantees('held', 'held').length;
  const demonstratedCount = selectGuarantees('broken', 'broken').length;
  const untestedCount = selectGuarantees('held', 'not tried').length;
  if (heldCount + demonstratedCount === 0)
    return { promises: results, outcome: 'not tried', summary: 'No guarantee was tested.' };
  const parts = [`${pluralize(heldCount, 'guarantee')} held`];
  if (demonstratedCount > 0) parts.push(`${demonstratedCount} broke as intended`);
  if (untestedCount > 0) parts.push(`${untestedCount} could not be tested`);
  const outcome = isIncomplete ? 'not tried' : 'as expected';
  return { promises: results, outcome, summary: `${parts.join(', ')}.` };
}
