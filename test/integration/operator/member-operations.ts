/** Changes of members, roles and addresses. A `stale` change leaves the boards' files outdated. */

import { ExitCode } from '../../../node/server/runtime/exit-codes.ts';
import { Violation } from '../../../node/tools/lab/checkers/violation.ts';
import type { Board, CommandResult } from './board.ts';
import { reconnect, repairAll, restartBoard } from './board-operations.ts';
import { withClient } from './clients.ts';
import { bringIntoService, runMembers, splitWords, storeAddress } from './remedies.ts';
import {
  type Choice,
  choice,
  expectSuccess,
  isQuorum,
  lineOf,
  linesOf,
  type Members,
  type Operation,
  type Role,
  type Site,
  stopAll,
  votersOf,
} from './site.ts';

export const add: Operation = (site) =>
  outsiders(site).flatMap((board) =>
    (['participant', 'participant', 'observer'] as const).flatMap((role) =>
      change(site, [board.number, role], withRole(site.members, board, role), [
        'add',
        lineOf(board, role),
      ]),
    ),
  );

export const remove: Operation = (site) =>
  site.memberBoards.flatMap((board) =>
    change(site, [board.number], without(site.members, board), ['remove', `${board.sid}`]),
  );

export const replace: Operation = (site) =>
  [...site.members].flatMap(([old, role]) =>
    outsiders(site).flatMap((board) => {
      const next = withRole(without(site.members, old), board, role);
      return change(site, [old.number, board.number], next, [
        'replace',
        `${old.sid}`,
        lineOf(board, role),
      ]);
    }),
  );

export const promote: Operation = (site) =>
  site.healthy
    .filter((board) => site.members.get(board) === 'observer')
    .flatMap((board) =>
      change(site, [board.number], withRole(site.members, board, 'participant'), [
        'promote',
        `${board.sid}`,
      ]),
    );

export const demote: Operation = (site) =>
  votersOf(site.members).flatMap((board) => {
    const command = ['replace', `${board.sid}`, lineOf(board, 'observer')];
    return change(site, [board.number], withRole(site.members, board, 'observer'), command);
  });

/** One board gets a new address, and the files are corrected. */
export const move: Operation = (site) =>
  [...site.members]
    .filter(([board]) => !site.hasFault(board) && site.canSpare(board))
    .map(([board, role]) =>
      choice([board.number], async () => {
        const isReconfigured = (await board.view())?.reconfigured !== undefined;
        const others = site.running.filter((it) => it !== board);
        await board.stop();
        await board.moveTo(site.newAddress());
        site.members = new Map(site.members);
        for (const each of site.memberBoards) each.setServerLines(linesOf(site.members));
        await site.start(board);
        if (isReconfigured) {
          const console = others.find((it) => !site.hasFault(it)) ?? board;
          const command = ['replace', `${board.sid}`, lineOf(board, role)];
          await reconfigure(site, console, site.members, command);
        } else {
          for (const other of others) await restartBoard(site, other);
        }
      }),
    );

/** With `stale`, the new addresses are only in the files. */
export const moveAll: Operation = (site) => {
  const renumber = async (): Promise<void> => {
    await stopAll(site.running);
    for (const board of site.memberBoards) await board.moveTo(site.newAddress());
    site.members = new Map(site.members);
    for (const board of site.memberBoards) board.setServerLines(linesOf(site.members));
    await site.start(...site.running);
  };
  return [
    choice([], () => renumber().then(() => storeAddresses(site))),
    choice(['stale'], renumber),
  ];
};

/** Runs the commands that `picket check` recommends for the healthy members. */
async function storeAddresses(site: Site): Promise<void> {
  await bringIntoService(site, site.healthy);
  const { text } = await site.console.picket(['check', site.console.files.config]);
  for (const [command, sid] of text.matchAll(/(?<=picket members )replace (\d+) '.*?'/g)) {
    if (!site.healthy.some((board) => board.sid === Number(sid))) continue;
    site.count('remedy: members replace');
    await reconfigure(site, site.console, site.members, splitWords(command));
  }
}

function change(site: Site, args: Choice['args'], next: Members, command: string[]): Choice[] {
  const healthy = site.boards.filter((board) => !site.hasFault(board));
  if (votersOf(next).length < site.votersMin || !isQuorum(next, healthy)) return [];
  const addsOrRemoves = next.size !== site.members.size;
  const staying = site.healthy.filter((board) => next.has(board));
  if (site.isStatic && addsOrRemoves && [site.members, next].every((it) => isQuorum(it, staying)))
    return [choice(args, () => changeByRestart(site, next))];
  const run = async (updatesFiles: boolean): Promise<void> => {
    if (site.isStatic) await enableReconfiguration(site);
    for (const [board, role] of next)
      if (!site.members.has(board)) await prepare(site, board, role);
    await reconfigure(site, site.console, next, command);
    const removed = site.memberBoards.filter((board) => !next.has(board));
    site.members = next;
    await stopAll(removed);
    if (updatesFiles) for (const board of site.running) board.setServerLines(linesOf(next));
  };
  if (site.isJoined) return [choice(args, () => run(false))];
  return [choice(args, () => run(true)), choice([...args, 'stale'], () => run(false))];
}

/** The manual's steps without dynamic reconfiguration. Boards that are down keep their files. */
async function changeByRestart(site: Site, next: Members): Promise<void> {
  await stopAll(site.memberBoards.filter((board) => !next.has(board)));
  await bringIntoService(
    site,
    site.healthy.filter((board) => next.has(board)),
  );
  for (const board of next.keys()) if (!site.members.has(board)) await reuse(site, board);
  site.members = next;
  for (const board of site.running) board.setServerLines(linesOf(next));
  await stopAll(site.running);
  await site.start(...site.running);
}

async function enableReconfiguration(site: Site): Promise<void> {
  await repairAll(site);
  site.isStatic = false;
  for (const board of site.boards) board.configure({ reconfigEnabled: true });
  for (const board of site.memberBoards) {
    await restartBoard(site, board);
    await bringIntoService(site, site.memberBoards);
  }
}

/** Stops and connects a board, with whatever data its earlier use has left on it. */
async function reuse(site: Site, board: Board): Promise<void> {
  site.lost.get(board)?.intact.delete(board);
  site.lost.delete(board);
  await board.stop();
  await reconnect(site, board);
}

/** Starts a new member. */
async function prepare(site: Site, board: Board, role: Role): Promise<void> {
  const members = withRole(site.members, board, role);
  const leaderSid = (await site.console.view())?.leaderSid;
  // A leader that cannot be dialed makes way only for members.
  if (site.boards.some((it) => it.sid === leaderSid && site.hasFault(it))) await repairAll(site);
  await reuse(site, board);
  board.setServerLines(linesOf(members));
  await site.start(board);
  await bringIntoService(site, [board], members);
}

/** Runs `picket members`, which may refuse while a member has a fault, but not stop half-way. */
async function reconfigure(
  site: Site,
  console: Board,
  next: Members,
  command: string[],
): Promise<void> {
  // The stored addresses of the other members may be outdated.
  const withoutHosts = (lines: string) => site.comparable([lines]).replace(/=[\d.]+/g, '');
  const hasPromoted = (lines: string) =>
    command[0] !== 'promote' || new RegExp(`server.${command[1]}=[^,]*participant`).test(lines);
  const isDone = (lines: string) =>
    withoutHosts(lines) === withoutHosts(linesOf(next).join()) &&
    hasPromoted(lines) &&
    lines.includes(command.find((word) => word.startsWith('server.')) ?? '');
  const before = await readMembers(site, console);
  const killAt =
    site.takeInterruption() === undefined
      ? undefined
      : /one step is left|waiting|(added|removed|promoted|made|of) server/;
  let result = await runMembers(site, console, command, killAt);
  if (result.code === null) {
    site.count('interrupted: members');
    if (isDone(await readMembers(site, console))) return;
    const announced = /after this one is: picket members (.*)/.exec(result.text)?.[1];
    result = await runMembers(site, console, remainingStep(result) ?? command);
    const rest =
      result.code === ExitCode.invalidInvocation &&
      (remainingStep(result) ?? (announced && splitWords(announced)));
    if (rest) result = await runMembers(site, console, rest);
    // The killed command's last request may have been committed only just now.
    if (result.code !== 0 && isDone(await readMembers(site, console))) return;
  }
  // An automatic change may come before the command's first step, but not between its steps.
  if (site.votersMax > 0 && result.code === ExitCode.conflict && !remainingStep(result)) {
    site.count('remedy: repeat');
    result = await runMembers(site, console, command);
  }
  if (result.code !== 0 && (await storeAddress(site, console, result.text)))
    result = await runMembers(site, console, command);
  if (result.code !== 0 && site.healthy.length < site.members.size) {
    const current = await readMembers(site, console);
    if (killAt === undefined && site.comparable([current]) !== site.comparable([before]))
      expectSuccess(result);
    site.count('remedy: repair before a change');
    await repairAll(site);
    result = await runMembers(site, console, command);
  }
  const printed: string[] = expectSuccess(result).match(/^server\..*/gm) ?? [];
  for (const [board, role] of next) {
    if (
      site.hasFault(board) ||
      site.comparable(printed).includes(site.comparable([lineOf(board, role)]))
    )
      continue;
    throw new Violation('advice', `the lines for zoo.cfg lack ${lineOf(board, role)}: ${printed}`);
  }
  const after = await readMembers(site, console);
  if (!isDone(after))
    throw new Violation('command', `the members are ${after}, not ${linesOf(next)}`);
}

function remainingStep({ text }: CommandResult): string[] | undefined {
  const command = /run picket members (.*)/.exec(text)?.[1];
  return command === undefined ? undefined : splitWords(command);
}

async function readMembers(site: Site, board: Board): Promise<string> {
  let lines: string | undefined;
  await site.until(
    'availability',
    () => `the members from server ${board.sid}`,
    async () => {
      const config = await withClient(board, (client) => client.getConfig({ sync: true }));
      lines = config
        ?.text()
        .match(/^server\.[^;\n]*/gm)
        ?.sort()
        .join();
      return lines !== undefined;
    },
  );
  return lines ?? '';
}

export function outsiders(site: Site): Board[] {
  return site.boards.filter((board) => !site.members.has(board));
}

function withRole(members: Members, board: Board, role: Role): Members {
  return new Map(members).set(board, role);
}

export function without(members: Members, board: Board): Members {
  return new Map([...members].filter(([it]) => it !== board));
}
