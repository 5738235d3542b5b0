/** Backup, restore, recovery from a lost majority, and the return of the lost boards. */
import { epochOf } from '../../../node/core/zxid.ts';
import { Violation } from '../../../node/tools/lab/checkers/violation.ts';
import type { Board } from './board.ts';
import { spareBoards } from './board-operations.ts';
import { awaitStatus } from './checks.ts';
import { confirmationIn, runAsAdvised } from './remedies.ts';
import {
  type Backup,
  type Choice,
  choice,
  expectSuccess,
  type FormerEnsemble,
  isQuorum,
  linesOf,
  type Operation,
  type Site,
  stopAll,
  votersOf,
} from './site.ts';

export const backup: Operation = (site) =>
  site.healthy.map((board) =>
    choice([board.number], async () => {
      const flags = ['--config', board.files.config, '--allow-same-disk', '--wait', '20', '--json'];
      const text = await runAsAdvised(site, board, ['backup', site.env.run.dir, ...flags]);
      const { file, zxid } = JSON.parse(text.slice(0, text.lastIndexOf('}') + 1));
      site.backup = { file, zxid: Number(zxid), discarded: site.clients.discarded };
    }),
  );

/** Restores the last backup. Boards that are down are left out, and so may be one more. */
export const restore: Operation = (site) => {
  const { backup: last, running } = site;
  if (last === undefined) return [];
  return [
    choice(['all'], () => restoreOn(site, last, running, false)),
    choice(['wiped'], () => restoreOn(site, last, running, true)),
    ...spareBoards(site).map((skipped) => {
      const boards = running.filter((board) => board !== skipped);
      return choice([`without${skipped.number}`], () => restoreOn(site, last, boards, false));
    }),
  ];
};

/** Loses all but one or two boards. A survivor that was down lacks the latest writes. */
export const recover: Operation = (site) =>
  recoveries(site, (survivors, unplugs) => recoverFrom(site, survivors, unplugs));

export function recoveries(
  site: Site,
  run: (survivors: readonly Board[], unplugs: boolean) => Promise<void>,
): Choice[] {
  if (votersOf(site.members).length < 2) return [];
  const candidates = site.memberBoards.filter(
    (board) =>
      (site.down.get(board) ?? site.members) === site.members &&
      board.blockedPort === undefined &&
      board.refusal === undefined &&
      site.hasKey(board),
  );
  return candidates
    .flatMap((one, index) => [[one], ...candidates.slice(index + 1).map((other) => [one, other])])
    .filter((survivors) => !isQuorum(site.members, survivors))
    .filter((survivors) => survivors.some((it) => !site.down.has(it) || it.damageCount === 0))
    .flatMap((survivors) =>
      // Unplugged boards are the rarer case, because the command waits several seconds for them.
      ['killed', 'killed', 'unplugged'].map((how) =>
        choice([survivors.map(({ number }) => number).join('+'), how], () =>
          run(survivors, how === 'unplugged'),
        ),
      ),
    );
}

/** The lost boards that can reach a survivor start one after the other, and stay on. */
export const bringBack: Operation = (site) => {
  const returning = [...site.lost].filter(([board, former]) => canReturn(site, board, former));
  const run = async (): Promise<void> => {
    for (const [board, former] of returning) {
      former.intact.delete(board);
      await board.setCable(true);
      await site.start(board);
      await awaitStatus(
        site,
        board,
        /a recovery has replaced.*picket\S* (set-aside|recover|leave)/,
      );
    }
  };
  return returning.length === 0 ? [] : [choice([], run)];
};

/** Lost boards form their old quorum while the survivors are unplugged. Both sides must say so. */
export const splitBrain: Operation = (site) =>
  [...new Set(site.lost.values())].slice(-1).flatMap((former) => {
    const boards = [...former.intact].filter((board) => canReturn(site, board, former));
    const [first] = boards;
    if (first === undefined || !isQuorum(former.members, boards)) return [];
    return choice([], async () => {
      for (const board of site.running) await board.setCable(false);
      for (const board of boards) {
        site.clients.avoided.add(board);
        await board.setCable(true);
      }
      await site.start(...boards);
      await awaitStatus(site, first, /Leader: server/);
      for (const board of site.running) await board.setCable(true);
      for (const board of [first, site.console]) await awaitStatus(site, board, /split brain/);
      await stopAll(boards);
      former.intact.clear();
      site.clients.avoided.clear();
    });
  });

/** `setUp` starts the servers afterward. */
export async function restoreOn(
  site: Site,
  { file, zxid, discarded }: Backup,
  boards: readonly Board[],
  isWiped: boolean,
  setUp = () => site.start(...site.running),
): Promise<void> {
  const { clients } = site;
  await stopAll(site.boards);
  await awaitLockLoss(site);
  const epoch = epochOf(
    Math.max(...clients.holds.map(({ token }) => token), ...clients.writes.map((it) => it.zxid)),
  );
  const isReplacedSinceBackup = clients.discarded !== discarded;
  // The restored ensemble is no successor of the lost boards', so they return only as new members.
  site.lost.clear();
  site.images.clear();
  site.members = new Map(site.members);
  const keepsFiles = site.isJoined || haveUsableFiles(site, boards);
  for (const board of boards) {
    if (isWiped) board.wipe();
    if (!keepsFiles) board.setServerLines(linesOf(site.members));
    const args = ['restore', file, '--config', board.files.config, '--yes'];
    // A single voter would serve if it started between two attempts.
    clients.avoided.add(board);
    if (site.isJoined && board.serverLines.length > 1) {
      const refusal = await board.picket(args);
      if (!/same lines.*--new-ensemble/s.test(refusal.text))
        throw new Violation('command', `the restore trusts a joined board's file: ${refusal.text}`);
      board.setServerLines(linesOf(site.members));
      args.push('--new-ensemble');
    }
    const text = await runAsAdvised(site, board, args);
    if (isReplacedSinceBackup && text.includes('--min-epoch')) {
      site.count('remedy: --min-epoch');
      expectSuccess(await board.picket([...args, '--min-epoch', `${epoch + 1}`]));
    }
  }
  clients.discardAfter(zxid, discarded);
  clients.avoided.clear();
  await setUp();
}

/** Whether all members are restored from equal files, in which at most the roles are outdated. */
function haveUsableFiles(site: Site, boards: readonly Board[]): boolean {
  const lines = site.console.serverLines;
  return (
    site.votersMax > 0 &&
    boards.filter((board) => !site.hasFault(board)).length === site.members.size &&
    boards.every((board) => board.serverLines.join() === lines.join()) &&
    lines.filter((line) => line.endsWith('participant')).length === 3 &&
    site.comparable(lines) === site.comparable(linesOf(site.members))
  );
}

/** Returns the survivor to recover first. */
export async function loseOthers(
  site: Site,
  survivors: readonly Board[],
  unplugs: boolean,
  awaitsClients: boolean,
): Promise<Board> {
  const { members, memberBoards, healthy } = site;
  const lost = memberBoards.filter((board) => !survivors.includes(board));
  const informed = lost.filter((board) => healthy.includes(board));
  const hosts = memberBoards.map(({ host }) => host);
  const former = { members, hosts, informed, intact: new Set(informed) };
  const others = site.boards.filter((board) => !survivors.includes(board));
  await stopAll(others, 'SIGKILL');
  if (unplugs) for (const board of others) await board.setCable(false);
  for (const board of lost) site.lost.set(board, former);
  site.down.clear();
  site.images.clear();
  await site.start(...survivors);
  if (awaitsClients) await awaitLockLoss(site);

  const first = await findFirstSurvivor(site, survivors);
  site.members = new Map([...members].filter(([it]) => survivors.includes(it))).set(
    first,
    'participant',
  );
  return first;
}

async function recoverFrom(
  site: Site,
  survivors: readonly Board[],
  unplugs: boolean,
): Promise<void> {
  const first = await loseOthers(site, survivors, unplugs, true);
  for (const board of new Set([first, ...survivors])) {
    await board.stop();
    const args = ['recover', board.files.config];
    let plan = await board.picket(args);
    if (board !== first && /(damaged|repair).*picket set-aside/s.test(plan.text)) {
      site.count('remedy: set-aside');
      await runAsAdvised(site, board, ['set-aside', board.files.config]);
      plan = await board.picket(args);
    }
    if (board === first) {
      const lastZxid = /writes after zxid (\w+).* will be LOST/.exec(plan.text)?.[1];
      site.clients.discardAfter(Number(lastZxid ?? Number.POSITIVE_INFINITY));
    }
    await runAsAdvised(site, board, [...args, ...confirmationIn(plan.text)]);
    await site.start(board);
  }
}

/** Asks `picket recover` on the running survivors. It refuses until they miss their leader. */
async function findFirstSurvivor(site: Site, survivors: readonly Board[]): Promise<Board> {
  let text = '';
  for (const board of survivors) await awaitStatus(site, board, /^Unhealthy/);
  for (const board of survivors) {
    text += (await board.picket(['recover', board.files.config])).text;
    if (text.includes('is the next to be recovered')) return board;
  }
  throw new Violation('advice', `picket recover accepts no survivor: ${text}`);
}

function canReturn(site: Site, board: Board, { hosts, informed }: FormerEnsemble): boolean {
  const knowsSurvivor = site.healthy.some(({ host }) => hosts.includes(host));
  return !board.isRunning && informed.includes(board) && site.hasKey(board) && knowsSurvivor;
}

function awaitLockLoss(site: Site): Promise<void> {
  return site.until(
    'lock',
    () => 'the holder to give up the lock',
    () => !site.clients.isLockHeld,
  );
}
