/** Operations with `picket init`, `invite`, `join` and `leave`, which edit the files themselves. */
import type { ChildProcess } from 'node:child_process';
import { Violation } from '../../../node/lab/checkers/violation.ts';
import { SHORT_DELAYS } from './automatic-operations.ts';
import type { Board, CommandResult } from './board.ts';
import { repairAll, takeKeyStep } from './board-operations.ts';
import { restoreOn } from './data-operations.ts';
import { outsiders, without, withRole } from './member-operations.ts';
import {
  choice,
  expectSuccess,
  isQuorum,
  type Operation,
  type Site,
  stopAll,
  votersOf,
} from './site.ts';

/** From this number on, an interruption comes after the server's start, in steps of KILL_STEP_MS. */
const AT_START = 20;
const KILL_STEP_MS = 150;
export const JOIN_INTERRUPTIONS = AT_START + 12;

/** In a `star`, the founder invites all boards. In a `chain`, each board invites the next. */
export const foundJoined: Operation = (site) =>
  ['5of2', '5of3', '3of4', '3of5', '5of5'].flatMap((layout) =>
    ['star', 'chain'].map((shape) =>
      choice([layout, shape], async () => {
        const [votersMax = 0, size] = layout.split('of').map(Number);
        site.isJoined = true;
        site.votersMin = 1;
        site.votersMax = votersMax;
        for (const board of site.boards) board.flash();
        site.boards[0]?.flash({ ...SHORT_DELAYS, 'picket.voters': votersMax });
        await setUp(site, site.boards.slice(0, size), shape === 'chain');
      }),
    ),
  );

/** The board has whatever files and data its earlier use has left on it. */
export const join: Operation = (site) =>
  throughMembers(site, outsiders(site), async (board, inviter) => {
    await plugIn(site, board);
    await joinAsAdvised(site, board, inviter);
  });

export const joinAgain: Operation = (site) =>
  throughMembers(site, site.healthy, (board, inviter) => joinAsAdvised(site, board, inviter));

export const joinReplace: Operation = (site) =>
  throughMembers(
    site,
    site.memberBoards.filter((board) => site.canSpare(board)),
    async (board, inviter) => {
      const { sid } = board;
      // A later repair would start the new card as a standalone server.
      if (
        site.keyStep % 3 !== 0 ||
        site.running.some((it) => it.keyStep !== site.keyStep || it.blockedPort)
      )
        await removeObstacles(site);
      await plugIn(site, board);
      board.flash();
      expectSuccess(await completeJoin(site, board, inviter, '--replace'));
      if (board.sid !== sid) throw new Violation('command', `server ${sid} became ${board.sid}`);
    },
  );

/** Gives up after an interrupted join. */
export const joinUndo: Operation = (site) =>
  throughMembers(site, outsiders(site), async (board, inviter) => {
    await plugIn(site, board);
    board.flash();
    site.interruptAt ??= AT_START;
    await runJoin(site, board, inviter);
    await leaveAsAdvised(site, board);
  });

/** Also on a board whose server is stopped. */
export const leave: Operation = (site) =>
  site.memberBoards
    .filter((board) => isQuorum(without(site.members, board), site.healthy))
    .map((board) => choice([board.number], () => leaveAsAdvised(site, board)));

/** "Restoring a backup" in docs/joining.md. */
export const restoreInit: Operation = (site) => {
  const { backup, memberBoards } = site;
  if (backup === undefined) return [];
  return memberBoards.map((first) =>
    choice([first.number], async () => {
      await stopAll(site.boards);
      for (const board of memberBoards) {
        await plugIn(site, board);
        expectSuccess(await runLeave(site, board, '--local'));
      }
      // `picket init` makes a new key, and allows five voters.
      site.keyStep += 6 - (site.keyStep % 3);
      site.votersMax = 5;
      const boards = [...new Set([first, ...memberBoards])];
      await restoreOn(site, backup, [first], false, () => setUp(site, boards, false));
    }),
  );
};

async function setUp(site: Site, [first, ...rest]: Board[], isChain: boolean): Promise<void> {
  if (first === undefined) return;
  expectSuccess(await complete(() => runSetup(site, first, ['init', '--no-invite'])));
  first.adoptSetup(site.keyStep);
  site.members = new Map([[first, 'participant']]);
  let inviter = first;
  for (const board of rest) {
    await joinAsAdvised(site, board, inviter);
    if (isChain) inviter = board;
  }
}

async function joinAsAdvised(site: Site, board: Board, inviter: Board): Promise<void> {
  let result = await completeJoin(site, board, inviter);
  for (let count = 0; count < 2 && result.code !== 0; count += 1) {
    if (/key rotation|in the firewall/.test(result.text)) await removeObstacles(site);
    else if (/picket leave.*--local/.test(result.text) && !site.members.has(board)) {
      site.count('remedy: leave --local');
      expectSuccess(await runLeave(site, board, '--local'));
    } else break;
    result = await completeJoin(site, board, inviter);
  }
  expectSuccess(result);
}

async function completeJoin(
  site: Site,
  board: Board,
  inviter: Board,
  ...flags: string[]
): Promise<CommandResult> {
  const result = await complete(() => runJoin(site, board, inviter, ...flags));
  if (result.code !== 0) return result;
  board.adoptSetup(site.keyStep);
  const role = votersOf(site.members).length < 3 ? 'participant' : site.members.get(board);
  site.members = withRole(site.members, board, role ?? 'observer');
  return result;
}

/** Each attempt has its own invitation. Returns the result of `picket invite` if that refuses. */
async function runJoin(
  site: Site,
  board: Board,
  inviter: Board,
  ...flags: string[]
): Promise<CommandResult> {
  let joining: Promise<CommandResult> | undefined;
  const onOutput = (text: string, child: ChildProcess): void => {
    const invitation = / join (\S+\/\w+)/.exec(text)?.[1];
    if (invitation === undefined) return;
    joining = runSetup(site, board, ['join', invitation, ...flags]).finally(() =>
      child.kill('SIGINT'),
    );
  };
  const result = await inviter.picket(
    ['invite', '--config', inviter.files.config],
    undefined,
    onOutput,
  );
  return (await joining) ?? result;
}

/** Runs `init` or `join`, and starts the server when the command asks for it. */
async function runSetup(site: Site, board: Board, command: string[]): Promise<CommandResult> {
  const killAt = site.takeInterruption() ?? 0;
  const args = [
    ...command,
    '--config',
    board.files.config,
    '--address',
    board.host,
    '--wait',
    '30s',
  ];
  const result = await board.picket(args, killAt < AT_START ? killAt : undefined, (text, child) => {
    if (!text.includes('Start the server')) return;
    board.start();
    if (killAt >= AT_START)
      setTimeout(() => child.kill('SIGKILL'), (killAt - AT_START) * KILL_STEP_MS);
  });
  if (result.code === null) site.count(`interrupted: ${command[0]}`);
  return result;
}

async function leaveAsAdvised(site: Site, board: Board): Promise<void> {
  let result = await runLeave(site, board);
  if (result.text.includes('add --force')) {
    site.count('remedy: --force');
    result = await runLeave(site, board, '--force');
  }
  expectSuccess(result);
  await site.until(
    'command',
    () => `server ${board.sid} to stop`,
    () => !board.isRunning,
  );
  site.down.delete(board);
  site.members = without(site.members, board);
}

function runLeave(site: Site, board: Board, ...flags: string[]): Promise<CommandResult> {
  board.isLeaving = true;
  return complete(async () => {
    const args = ['leave', '--config', board.files.config, ...flags];
    const result = await board.picket(args, site.takeInterruption());
    if (result.code === null) site.count('interrupted: leave');
    return result;
  });
}

/** Repeats an interrupted command. */
async function complete(run: () => Promise<CommandResult>): Promise<CommandResult> {
  const result = await run();
  return result.code === null ? await run() : result;
}

async function removeObstacles(site: Site): Promise<void> {
  site.count('remedy: repair before a change');
  await repairAll(site);
  while (site.keyStep % 3 !== 0) await takeKeyStep(site);
}

/** Stops a board's server and opens its network. Its keys stay as they are. */
async function plugIn(site: Site, board: Board): Promise<void> {
  site.lost.get(board)?.intact.delete(board);
  site.lost.delete(board);
  site.down.delete(board);
  await board.stop('SIGKILL');
  await board.setCable(true);
  await board.block(undefined);
}

function throughMembers(
  site: Site,
  boards: Board[],
  run: (board: Board, inviter: Board) => Promise<void>,
) {
  return boards.flatMap((board) =>
    site.healthy
      .filter((inviter) => inviter !== board)
      .map((inviter) => choice([board.number, inviter.number], () => run(board, inviter))),
  );
}
