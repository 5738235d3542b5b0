/** The final checks of a run. The journals determine what was committed. */
import type { Zxid } from '../../../../node/core/zxid.ts';
import type { Journal } from '../../../../node/lab/boards/boards.ts';
import { checkAppliedOnce, checkNothingLost } from '../../../../node/lab/checkers/durability.ts';
import { checkJournalsAgree, findCommitted } from '../../../../node/lab/checkers/journals.ts';
import { Violation } from '../../../../node/lab/checkers/violation.ts';
import type { ClientHistory } from '../../../../node/lab/clients/history.ts';
import type { NemesisContext } from './lab-nemesis.ts';

/**
 * Kills the servers and resolves to the number of committed transactions, or rejects with a
 * Violation. `last` is the zxid that all servers have applied, so everything up to it is committed.
 */
export async function verifyRun(
  context: NemesisContext,
  history: ClientHistory,
  last: Zxid,
): Promise<number> {
  const journals = new Map<number, Journal>();
  for (const [sid, journal] of await context.lab.journals()) {
    if ('reason' in journal) throw new Error(journal.reason);
    journals.set(sid, journal.value);
  }
  for (const problem of context.boards.flatMap((board) => board.problems)) {
    throw new Violation('ends', problem);
  }
  for (const problem of history.problems) throw new Violation('replies', problem);
  checkJournalsAgree(journals, last);
  const committed = findCommitted(journals.values(), last);
  if (committed === null) throw new Error('no journal contains all transactions');
  checkAppliedOnce(history.operations, committed);
  checkNothingLost(history.operations, committed);
  return committed.length;
}
