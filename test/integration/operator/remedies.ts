/** Reads the messages of servers and commands, and does what they recommend. */

import { TOO_MANY_REPAIRS } from '../../../node/storage/log/damaged-files.ts';
import { Violation } from '../../../node/tools/lab/checkers/violation.ts';
import { asInstalled } from '../../helpers/commands/run-picket.ts';
import type { Board, CommandResult } from './board.ts';
import { completeJoin, JOIN_OBSTACLE } from './setup-commands.ts';
import { expectSuccess, linesOf, type Members, type Site } from './site.ts';

/** A server logs its reason after 3 s. An earlier one may describe an election in progress. */
const ADVICE_AFTER_MS = 3000;
const OUTDATED_FILE_AFTER_MS = 12_000;
const COMMAND =
  /picket ((?:set-aside|recover|members)(?: --[a-z-]+)* \/\S*zoo\.cfg(?: --[a-z-]+)*)/;
const UPDATE_FILE =
  /server lines into|list its servers in|update \S+ if it is outdated|dataDir.* (?:missing|required|not set)/;

/** Waits until each board acknowledges writes and has its vote, and follows its advice if not. */
export async function bringIntoService(
  site: Site,
  boards: readonly Board[],
  members = site.members,
): Promise<void> {
  const startMs = performance.now();
  const advisedMs = new Map<Board, number>();
  const waiting = new Map(boards.map((board) => [board, '']));
  const describe = () =>
    Array.from(waiting, ([{ sid }, text]) => `server ${sid} to serve (${text})`).join(', and ');
  await site.until('availability', describe, async () => {
    for (const board of waiting.keys()) {
      const view = await board.view();
      if ((board.refusal ?? view?.data?.reason)?.includes(TOO_MANY_REPAIRS)) {
        await replaceCard(site, board);
        continue;
      }
      const isReady = view?.ensembleId && (view.hasVote || members.get(board) === 'observer');
      if (isReady && site.clients.hasWritten(board, startMs)) {
        waiting.delete(board);
        continue;
      }
      const message = board.refusal ?? (view?.waitsFor && asInstalled(view.waitsFor));
      waiting.set(board, message ?? 'it gives no reason');
      const waitedMs = performance.now() - (advisedMs.get(board) ?? startMs);
      if (message === undefined || (board.isRunning && waitedMs < ADVICE_AFTER_MS)) continue;
      if (await followAdvice(site, board, message, members, waitedMs))
        advisedMs.set(board, performance.now());
    }
    return waiting.size === 0;
  });
}

/** Runs a command on a board's data, and repeats it with whatever its refusal asks for. */
export async function runAsAdvised(
  site: Site,
  board: Board,
  args: readonly string[],
  members = site.members,
): Promise<string> {
  let result = await runInterrupted(site, board, args);
  if (result.code !== 0 && UPDATE_FILE.test(result.text)) {
    site.count('remedy: update the file');
    board.setServerLines(result.text.match(/^server\.\d+=.*/gm) ?? linesOf(members));
    result = await board.picket(args);
  }
  const flags = confirmationIn(result.text);
  if (flags.length > 0) result = await board.picket([...args, ...flags]);
  return expectSuccess(result);
}

export async function runMembers(
  site: Site,
  console: Board,
  command: string[],
  killAt?: RegExp,
): Promise<CommandResult> {
  const { login, config } = console.files;
  const args = ['members', ...command, '--login-file', login, '--config', config, '--wait', '20s'];
  const result = await console.picket(args, killAt);
  if (!result.text.includes('add --force')) return result;
  site.count('remedy: --force');
  return await console.picket([...args, '--force'], killAt);
}

/** Runs the `picket members replace` of a message. False if there is none, or if it fails. */
export async function storeAddress(site: Site, console: Board, message: string): Promise<boolean> {
  const command = /picket members (replace \d+ '.*?')/.exec(message)?.[1];
  if (command === undefined) return false;
  site.count('remedy: members replace');
  return (await runMembers(site, console, splitWords(command))).code === 0;
}

/** The flags with which `picket recover` asks to be run again. */
export function confirmationIn(text: string): string[] {
  return splitWords(/run this command with: (.*)/.exec(text)?.[1] ?? '');
}

export function splitWords(command: string): string[] {
  return command.match(/[^\s']+/g) ?? [];
}

async function replaceCard(site: Site, board: Board): Promise<void> {
  site.count('remedy: new card');
  await board.stop();
  board.wipe();
  await site.start(board);
}

async function repeatJoin(site: Site, board: Board, inviter: Board): Promise<void> {
  site.count('remedy: join');
  await board.stop();
  const result = await completeJoin(site, board, inviter);
  if (JOIN_OBSTACLE.test(result.text)) board.setServerLines(linesOf(site.members));
  else expectSuccess(result);
  await site.start(board);
}

async function runInterrupted(
  site: Site,
  board: Board,
  args: readonly string[],
): Promise<CommandResult> {
  const killAt = site.takeInterruption();
  const result = await board.picket(args, killAt);
  if (result.code !== null || killAt === undefined) return result;
  site.count(`interrupted: ${args[0]}`);
  // As after a reboot, the server starts on the half-finished work.
  if (killAt % 2 === 1 && !board.isRunning) {
    await site.start(board);
    await board.stop();
  }
  return await board.picket(args);
}

/** False if the message recommends nothing that is left to do. */
async function followAdvice(
  site: Site,
  board: Board,
  message: string,
  members: Members,
  waitedMs: number,
): Promise<boolean> {
  const other = site.healthy.find((it) => it !== board) ?? board;
  if (await storeAddress(site, other, message)) return true;
  if (site.isJoined && waitedMs > OUTDATED_FILE_AFTER_MS && /repeat picket join/.test(message)) {
    await repeatJoin(site, board, other);
    return true;
  }
  const leave = /picket (leave --local [^;]*)/.exec(message)?.[1];
  if (leave !== undefined) {
    if (board.isRunning) await checkAdviceAgrees(board, 'picket leave --local');
    await board.stop();
    expectSuccess(await board.picket(splitWords(leave)));
    await repeatJoin(site, board, other);
    return true;
  }
  // These boards have no service manager, so the server is stopped and started below.
  const args = splitWords(COMMAND.exec(message)?.[1]?.replace('--manage-services', '') ?? '');
  const isOutdated = board.serverLines.sort().join() !== linesOf(members).join();
  // Once the ensemble has stored its members, roles that changed by themselves need no edit.
  const isHarmless =
    site.votersMax > 0 &&
    site.comparable(board.serverLines) === site.comparable(linesOf(members)) &&
    (await other.view())?.reconfigured !== undefined;
  // `picket members` has asked for this edit. A server that finds no member cannot know of it.
  const isOverdue = waitedMs > OUTDATED_FILE_AFTER_MS && !isHarmless && !site.isJoined;
  const needsEdit = isOutdated && (UPDATE_FILE.test(message) || isOverdue);
  if (!needsEdit && args.length === 0) return false;
  site.env.log(`board ${board.number} advises: ${message}`);
  site.count(`remedy: ${needsEdit ? 'update the file' : args[0]}`);
  if (!needsEdit && board.isRunning) await checkAdviceAgrees(board, `picket ${args[0]}`);
  await board.stop();
  if (needsEdit) board.setServerLines(linesOf(members));
  else await runAsAdvised(site, board, args, members);
  await site.start(board);
  return true;
}

/** The operator may as well have asked `picket status` or `picket doctor`. */
async function checkAdviceAgrees(board: Board, command: string): Promise<void> {
  for (const args of [['status'], ['doctor', board.files.config]]) {
    const { text } = await board.picket(args);
    if (asInstalled(text).replace(/\s+/g, ' ').includes(command)) continue;
    const problem = `server ${board.sid} recommends ${command}, but picket ${args[0]} does not`;
    throw new Violation('advice', `${problem}: ${text}`);
  }
}
