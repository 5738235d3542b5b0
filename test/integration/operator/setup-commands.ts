/** Types `picket init`, `invite`, `join` and `leave`, and interrupts them. */
import type { ChildProcess } from 'node:child_process';
import type { Board, CommandResult } from './board.ts';
import { type Site, votersOf } from './site.ts';

/** From here on, an interruption follows the server's start, in steps of KILL_STEP_MS. */
export const AT_START = 20;
const KILL_STEP_MS = 150;
export const JOIN_INTERRUPTIONS = AT_START + 12;
/** The refusals that other steps cause. */
export const JOIN_OBSTACLE = /key rotation|in the firewall/;

export async function completeJoin(
  site: Site,
  board: Board,
  inviter: Board,
  ...flags: string[]
): Promise<CommandResult> {
  const result = await complete(() => runJoin(site, board, inviter, ...flags));
  if (result.code !== 0) return result;
  board.adoptSetup(site.keyStep);
  const role = votersOf(site.members).length < 3 ? 'participant' : site.members.get(board);
  site.members = new Map(site.members).set(board, role ?? 'observer');
  return result;
}

/** Each attempt has its own invitation. Returns the result of `picket invite` if that refuses. */
export async function runJoin(
  site: Site,
  board: Board,
  inviter: Board,
  ...flags: string[]
): Promise<CommandResult> {
  let joining: Promise<CommandResult> | undefined;
  const onOutput = (text: string, child: ChildProcess): void => {
    const [, secret, host] = /echo (\w+) \| .* join (\S+)/.exec(text) ?? [];
    if (secret === undefined) return;
    joining = runSetup(site, board, ['join', `${host}/${secret}`, ...flags]).finally(() =>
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
export async function runSetup(
  site: Site,
  board: Board,
  command: string[],
): Promise<CommandResult> {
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

export function runLeave(site: Site, board: Board, ...flags: string[]): Promise<CommandResult> {
  board.isLeaving = true;
  return complete(async () => {
    const args = ['leave', '--config', board.files.config, ...flags];
    const result = await board.picket(args, site.takeInterruption());
    if (result.code === null) site.count('interrupted: leave');
    return result;
  });
}

/** Repeats an interrupted command. */
export async function complete(run: () => Promise<CommandResult>): Promise<CommandResult> {
  const result = await run();
  return result.code === null ? await run() : result;
}
