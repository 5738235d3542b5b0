/** Checks a scenario against real boards, which may differ from the layout in its file. */
import type { Board, BoardPlan } from '../boards/boards.ts';
import { Guarantee } from '../guarantees/catalog.ts';
import type { Scenario } from '../scenario/scenario.ts';
import { boardsText } from './fault-text.ts';

/** With fewer voters, a single failure breaks the quorum. */
const VOTERS_MIN = 3;
const NEED_A_MAJORITY: readonly string[] = [Guarantee.writesContinue, Guarantee.newLeader];

/** The reason why the scenario cannot run on these real boards; null if it can. */
export function incompatibilityOf(
  { workload, layout, guarantees: promises }: Scenario,
  boards: readonly Pick<Board, 'sid' | 'isObserver'>[],
): string | null {
  const subject = `The workload ${workload.name}`;
  if (workload.localOnly !== undefined)
    return `${subject} ${workload.localOnly}, so it needs processes or virtual boards.`;
  const needed = workload.needs?.(boards);
  if (needed)
    return `${subject} needs ${needed}; you have ${boardsText(boards.map(({ sid }) => sid))}.`;
  const [voters, planned] = [countVoters(boards), countVoters(layout.boards)];
  const atRisk = promises.find(
    ({ promise, expected }) => expected === 'held' && NEED_A_MAJORITY.includes(promise),
  );
  if (atRisk === undefined || voters >= Math.min(VOTERS_MIN, planned)) return null;
  return (
    `The scenario expects "${atRisk.promise}" for ${planned} voting boards. You have ` +
    `${voters}, so one failure breaks the quorum: add boards, or use a copy without that ` +
    'guarantee.'
  );
}

function countVoters(boards: readonly Pick<BoardPlan, 'isObserver'>[]): number {
  return boards.filter(({ isObserver }) => !isObserver).length;
}
