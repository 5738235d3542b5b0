/** Derives the verdict on each guarantee, and the outcome of the run, from the findings. */
import type { Finding, GuaranteeResult, RunRecord } from '../record.ts';
import { counted } from '../report/format.ts';
import type { Scenario } from '../scenario/scenario.ts';
import type { WorkloadResult } from '../workload.ts';
import { notTried } from './findings.ts';

export interface RunFindings extends Partial<WorkloadResult> {
  /** The reason why the scenario could not be executed as written. */
  readonly abortReason?: string | undefined;
  readonly isAborted?: boolean;
}

export function conclude(
  scenario: Pick<Scenario, 'guarantees'>,
  { findings = {}, abortReason, isAborted }: RunFindings,
): Pick<RunRecord, 'promises' | 'outcome' | 'summary'> {
  const promises = scenario.guarantees.map((named): GuaranteeResult => {
    const found: Finding = findings[named.promise] ?? notTried('the run stopped before this check');
    // If steps were skipped, a violation still counts, but a guarantee that held is unproven.
    const isUnproven = abortReason !== undefined && found.verdict === 'held';
    return { ...named, ...found, ...(isUnproven ? notTried('not all steps were executed') : {}) };
  });
  const those = (
    expected: GuaranteeResult['expected'],
    ...verdicts: Finding['verdict'][]
  ): string[] =>
    promises
      .filter((it) => it.expected === expected && verdicts.includes(it.verdict))
      .map(({ promise }) => `"${promise}"`);
  const [failed, unshown] = [those('held', 'broken'), those('broken', 'held', 'not tried')];
  if (failed.length > 0)
    return {
      promises,
      outcome: 'broken',
      summary: `${counted(failed.length, 'guarantee')} broke: ${failed.join(', ')}.`,
    };
  if (abortReason !== undefined)
    return { promises, outcome: isAborted ? 'aborted' : 'not tried', summary: abortReason };
  if (unshown.length > 0)
    return {
      promises,
      outcome: 'not tried',
      summary: `The scenario is meant to break ${unshown.join(', ')}, but this run did not.`,
    };
  const kept = those('held', 'held').length;
  const shown = those('broken', 'broken').length;
  const open = those('held', 'not tried').length;
  if (kept + shown === 0)
    return { promises, outcome: 'not tried', summary: 'No guarantee was tested.' };
  const parts = [`${counted(kept, 'guarantee')} held`];
  if (shown > 0) parts.push(`${shown} broke as intended`);
  if (open > 0) parts.push(`${open} could not be tested`);
  return { promises, outcome: 'as expected', summary: `${parts.join(', ')}.` };
}
