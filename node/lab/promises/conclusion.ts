/** From the findings of a run to the verdict on each promise of its scenario, and on the whole. */
import type { Finding, JudgedPromise, RunRecord } from '../record.ts';
import { counted } from '../report/words.ts';
import type { Scenario } from '../scenario/scenario.ts';
import type { WorkloadResult } from '../workload.ts';
import { notTried } from './findings.ts';

export interface Judgement extends Partial<WorkloadResult> {
  /** Why the scenario was not carried out as it is written. */
  readonly obstacle?: string | undefined;
  readonly isAborted?: boolean;
}

export function conclude(
  scenario: Pick<Scenario, 'promises'>,
  { findings = {}, obstacle, isAborted }: Judgement,
): Pick<RunRecord, 'promises' | 'outcome' | 'summary'> {
  const promises = scenario.promises.map((named): JudgedPromise => {
    const found: Finding = findings[named.promise] ?? notTried('the run did not get this far');
    // What broke is broken. What held has not met all the faults that it was promised against.
    const isUnproven = obstacle !== undefined && found.verdict === 'held';
    return {
      ...named,
      ...found,
      ...(isUnproven ? notTried('not all steps were carried out') : {}),
    };
  });
  const those = (
    expected: JudgedPromise['expected'],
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
      summary: `${counted(failed.length, 'promise')} broke: ${failed.join(', ')}.`,
    };
  if (obstacle !== undefined)
    return { promises, outcome: isAborted ? 'aborted' : 'not tried', summary: obstacle };
  if (unshown.length > 0)
    return {
      promises,
      outcome: 'not tried',
      summary: `This run did not break ${unshown.join(', ')}, as the scenario means to.`,
    };
  const [kept, shown, open] = [
    those('held', 'held').length,
    those('broken', 'broken').length,
    those('held', 'not tried').length,
  ];
  if (kept + shown === 0)
    return { promises, outcome: 'not tried', summary: 'No promise was put to the test.' };
  const parts = [`${counted(kept, 'promise')} held`];
  if (shown > 0) parts.push(`${shown} broke as the lesson says`);
  if (open > 0) parts.push(`${open} could not be tried`);
  return { promises, outcome: 'as expected', summary: `${parts.join(', ')}.` };
}
