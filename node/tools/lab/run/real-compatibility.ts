/** Checks a scenario against real boards, which may differ from the layout in its file. */
import type { Board, BoardSpec } from '../boards/boards.ts';
import { Guarantee } from '../guarantees/catalog.ts';
import type { Scenario } from '../scenario/scenario.ts';
import { boardsText } from './fault-text.ts';

/** With fewer voters, a single failure breaks the quorum. */
const VOTERS_MIN = 3;
const QUORUM_GUARANTEES: readonly string[] = [Guarantee.writesContinue, Guarantee.newLeader];

/** The reason why the scenario cannot run on these real boards; null if it can. */
export function findIncompatibility(
  { workload, layout, guarantees }: Scenario,
  boards: readonly Pick<Board, 'sid' | 'isObserver'>[],
): string | null {
  const subject = `The workload ${workload.name}`;
  if (workload.localOnlyReason !== undefined)
    return `${subject} ${workload.localOnlyReason}, so it needs processes or virtual boards.`;
  if (guarantees.some(({ promise }) => promise === Guarantee.standby))
    return 'The lab does not track the voters of real boards; use processes or virtual boards.';
  const requirement = workload.checkBoards?.(boards);
  if (requirement)
    return `${subject} needs ${requirement}; you have ${boardsText(boards.map(({ sid }) => sid))}.`;
  const [voters, plannedVoters] = [countVoters(boards), countVoters(layout.boards)];
  const atRisk = guarantees.find(
    ({ promise, expected }) => expected === 'held' && QUORUM_GUARANTEES.includes(promise),
  );
  if (atRisk === undefined || voters >= Math.min(VOTERS_MIN, plannedVoters)) return null;
  return (
    `The scenario expects "${atRisk.promise}" for ${plannedVoters} voting boards. You have ` +
    `${voters}, so one failure breaks the quorum: add boards, or use a copy without that ` +
    'guarantee.'
  );
}

function countVoters(boards: readonly Pick<BoardSpec, 'isObserver'>[]): number {
  return boards.filter(({ isObserver }) => !isObserver).length;
}
