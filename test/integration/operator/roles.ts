/** Checks the changes that `picket.voters` makes, and keeps the operator informed of them. */
import { Violation } from '../../../node/tools/lab/checkers/violation.ts';
import { linesOf, type Members, type Site, votersOf } from './site.ts';

/** Longer than a restart, so that most steps start and end with the same roles. */
export const VOTER_DELAY_MS = 4000;

/** Waits until the votes are where they belong. The boards' files keep the old roles. */
export async function awaitRoles(site: Site): Promise<void> {
  if (site.votersMax === 0) return;
  let state = '';
  let sinceMs = 0;
  await site.until(
    'voters',
    () => `${expectedVoterCount(site)} running voters, and no further change: ${state}`,
    async () => {
      const view = await site.console.view();
      if (!view?.automaticVoters) return false;
      const roles = site.memberBoards.flatMap((board) =>
        view.boards
          .filter(({ sid }) => sid === board.sid)
          .map(({ isObserver }) => [board, isObserver ? 'observer' : 'participant'] as const),
      );
      if (roles.length !== view.boards.length || roles.length !== site.members.size)
        throw new Violation('voters', `the members are now ${view.boards.map(({ sid }) => sid)}`);
      adoptRoles(site, new Map(roles));
      const voters = votersOf(site.members);
      const latest = `voters ${voters.map(({ sid }) => sid)}; ${view.automaticVoters.waitsFor}`;
      if (latest !== state) [state, sinceMs] = [latest, performance.now()];
      if (voters.filter((it) => it.isRunning).length < expectedVoterCount(site)) return false;
      if (voters.length > site.votersMax) return false;
      const isIdeal = voters.length === site.votersMax && !voters.some((it) => site.hasFault(it));
      return isIdeal || performance.now() - sinceMs > 1.5 * VOTER_DELAY_MS;
    },
  );
}

function expectedVoterCount({ members, healthy, votersMax }: Site): number {
  // One voter cannot become three in one step.
  if (votersOf(members).length === 1 || healthy.length < 3) return 0;
  return healthy.length >= votersMax ? votersMax : 3;
}

function adoptRoles(site: Site, next: Members): void {
  const [before, after] = [site.members, next].map((it) => linesOf(it).join());
  if (before === after) return;
  if (votersOf(next).length < 3)
    throw new Violation('voters', `the members changed from ${before} to ${after}`);
  site.env.log(`the voters are now ${votersOf(next).map(({ sid }) => sid)}`);
  site.count('checked: voter changes');
  site.members = next;
}
