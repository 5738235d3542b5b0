/** `picket restore` and `picket recover` with `--manage-services`, while the clients go on. */
import { Violation } from '../../../node/tools/lab/checkers/violation.ts';
import type { Board, CommandResult } from './board.ts';
import { spareBoards } from './board-operations.ts';
import { loseOthers, recoveries } from './data-operations.ts';
import { confirmationIn, splitWords } from './remedies.ts';
import { hasJoinObstacle, removeObstacles } from './setup-operations.ts';
import { type Backup, choice, expectSuccess, type Operation, type Site, votersOf } from './site.ts';

/**
 * One board gets the backup, and the others the printed command: `together`, `paused` or
 * `withoutN`. With `same`, all get the backup at once.
 */
export const restoreManaged: Operation = (site) => {
  const { backup } = site;
  if (backup === undefined || votersOf(site.members).length < 2) return [];
  return site.healthy.flatMap((source) => {
    const skipped = spareBoards(site).filter((it) => it !== source);
    const ways = ['together', 'paused', 'same', ...skipped.map((it) => `without${it.number}`)];
    return ways.map((way) =>
      choice([source.number, way], () => restore(site, backup, source, way)),
    );
  });
};

export const recoverManaged: Operation = (site) => {
  // A damaged survivor needs `picket set-aside` first, which the step `recover` covers.
  if ([...site.down.keys()].some((it) => it.damageCount > 0)) return [];
  return recoveries(site, async (survivors, unplugs) => {
    const first = await loseOthers(site, survivors, unplugs, false);
    for (const board of new Set([first, ...survivors])) {
      const args = ['recover', '--manage-services'];
      const plan = await run(site, board, args);
      if (plan.code === 0 || /already joined/.test(plan.text)) continue;
      if (plan.text.includes('Stopping the server'))
        throw new Violation('command', `stopped a server for an unconfirmed plan: ${plan.text}`);
      if (board === first) {
        const lastZxid = /writes after zxid (\w+).* will be LOST/.exec(plan.text)?.[1];
        site.clients.discardAfter(Number(lastZxid ?? Number.POSITIVE_INFINITY));
      }
      const confirmed = [...args, ...confirmationIn(plan.text)];
      const result = await run(site, board, confirmed, site.takeInterruption());
      // An interruption may have come after the last change.
      if (!result.text.includes('nothing to recover')) expectSuccess(result);
    }
  });
};

async function restore(site: Site, backup: Backup, source: Board, way: string): Promise<void> {
  if (hasJoinObstacle(site)) await removeObstacles(site);
  site.lost.clear();
  site.images.clear();
  site.members = new Map(site.members);
  const others = site.running.filter((it) => it !== source && way !== `without${it.number}`);
  // Even interruptions hit the board with the backup, and odd ones the next.
  const at = site.takeInterruption();
  const victim = at === undefined || at % 2 === 0 ? source : others[0];
  const started = new Set<Board>();
  let joinArgs: string[] | undefined;
  const onOutput = (board: Board, text: string): void => {
    const printed = / (restore --manage-services .*--yes)/.exec(text)?.[1];
    if (printed !== undefined && board === source) joinArgs ??= splitWords(printed);
    if (!text.includes('Start the server')) return;
    if (started.size === 0) site.clients.discardAfter(backup.zxid, backup.discarded);
    started.add(board);
  };
  const runOn = (board: Board, args: readonly string[]) => {
    const killAt = board === victim && at !== undefined ? Math.ceil(at / 2) : undefined;
    return run(site, board, [...args, '--wait', '40s'], killAt, (it) => onOutput(board, it));
  };
  const args = ['restore', backup.file, '--manage-services', '--yes'];
  const results = [runOn(source, args)];
  if (way !== 'same')
    await site.until(
      'command',
      () => 'the command for the other boards',
      () => joinArgs !== undefined,
    );
  for (const board of others) {
    // With automatic voters, the pause lets a standby take the place of the stopped voter.
    if (way === 'paused') await pause(site);
    results.push(runOn(board, way === 'same' ? args : (joinArgs ?? [])));
  }
  for (const result of await Promise.all(results)) expectSuccess(result);
}

function pause(site: Site): Promise<void> {
  const endMs = performance.now() + 7000;
  return site.until(
    'command',
    () => 'the pause',
    () => performance.now() > endMs,
  );
}

/** Starts the server when the command asks for it. After an interruption, the board reboots. */
async function run(
  site: Site,
  board: Board,
  args: readonly string[],
  killAt?: number,
  onOutput?: (text: string) => void,
): Promise<CommandResult> {
  let starting = Promise.resolve();
  board.isLeaving = true;
  const result = await board.picket([...args, '--config', board.files.config], killAt, (text) => {
    onOutput?.(text);
    if (!text.includes('Start the server')) return;
    starting = board.stop().then(() => {
      board.start();
      board.isLeaving = true;
    });
  });
  await starting;
  board.isLeaving = false;
  if (result.code !== null) return result;
  site.count(`interrupted: ${args[0]}`);
  await board.stop('SIGKILL');
  await site.start(board);
  return await run(site, board, args, undefined, onOutput);
}
