/** Operations with `picket restart` and `config`, on one board or pasted on all at once. */
import type { ChildProcess } from 'node:child_process';
import { setTimeout as delay } from 'node:timers/promises';
import { isServingRole } from '../../../node/core/boards/board-report.ts';
import { ExitCode } from '../../../node/server/runtime/exit-codes.ts';
import { Violation } from '../../../node/tools/lab/checkers/violation.ts';
import { type Board, type CommandResult, SESSION_TIMEOUT_MS } from './board.ts';
import { choice, expectSuccess, type Operation, type Site } from './site.ts';

/** The first interruptions of a step. Later ones count file operations. */
const INTERRUPTIONS = [
  { at: /Restarting/, signal: 'SIGKILL' },
  { at: /Start the server/, signal: 'SIGKILL' },
  { at: /Restarting/, signal: 'SIGSTOP' },
] as const;
export const RESTART_INTERRUPTIONS = INTERRUPTIONS.length;
const POLL_MS = 50;
const KEY = 'maxClientCnxns';

export const safeRestart = pasted(async (site, boards) => {
  await paste(site, boards, ['restart', '--wait', '90s']);
});

/** The quorum needs this board, so it must keep running, unless a standby steps in. */
export const neededRestart: Operation = (site) =>
  site.healthy
    .filter((board) => !site.canSpare(board) && site.running.length === site.healthy.length)
    .map((board) =>
      choice([board.number], async () => {
        await paste(site, [board], ['restart', '--wait', '3s'], true);
      }),
    );

export const configSet = pasted(async (site, boards) => {
  const line = `${KEY}=${100 + site.clients.writes.length}`;
  for (const board of await paste(site, boards, ['config', 'set', line, '--wait', '90s'])) {
    const { text } = await board.picket(['config', 'list', '--config', board.files.config]);
    if (!text.includes(`${line}\n`) || new RegExp(`Not in effect.*${KEY}`).test(text))
      throw new Violation('settings', `board ${board.number} does not run with ${line}: ${text}`);
  }
});

/** On each board that the quorum can spare, and on all of them at once. */
function pasted(run: (site: Site, boards: readonly Board[]) => Promise<void>): Operation {
  return (site) => {
    const boards = site.healthy.filter((board) => site.canSpare(board));
    return boards.flatMap((board) => [
      choice([board.number], () => run(site, [board])),
      choice(['all'], () => run(site, boards)),
    ]);
  };
}

/** Returns the boards on which the command succeeded. A refusal needs a member with a fault. */
async function paste(
  site: Site,
  boards: readonly Board[],
  args: readonly string[],
  mayRefuse = site.healthy.length < site.members.size,
): Promise<Board[]> {
  const supervisor = new Supervisor(site);
  const interruption = site.takeInterruption();
  const results = await Promise.all(
    boards.map(async (board, index) => {
      const line = [...args, '--config', board.files.config];
      board.onStopped = () => supervisor.restart(board);
      const result = await interrupt(board, line, index === 0 ? interruption : undefined);
      if (result.code !== null) return result;
      site.count(`interrupted: ${args[0]}`);
      return await board.picket(line);
    }),
  );
  await supervisor.finish();
  for (const board of boards) board.onStopped = undefined;
  return boards.filter((_, index) => {
    const result = results[index] as CommandResult;
    if (mayRefuse && result.code === ExitCode.boardNeeded) return false;
    expectSuccess(result);
    return true;
  });
}

function interrupt(board: Board, args: readonly string[], step = 0): Promise<CommandResult> {
  const { at, signal } = INTERRUPTIONS[step - 1] ?? {};
  const onOutput = (text: string, child: ChildProcess): void => {
    if (!at?.test(text) || child.killed) return;
    child.kill(signal);
    if (signal === 'SIGSTOP') setTimeout(() => child.kill('SIGCONT'), 2 * SESSION_TIMEOUT_MS);
  };
  const killAt = step > RESTART_INTERRUPTIONS ? step - RESTART_INTERRUPTIONS : undefined;
  return board.picket(args, killAt, onOutput);
}

/** Starts the servers that a command has stopped, and checks that each stop left a quorum. */
class Supervisor {
  private readonly site: Site;
  /** The restarted servers that have not served yet. */
  private readonly absent = new Set<Board>();
  private readonly restarts: Promise<void>[] = [];
  private isFinished = false;

  constructor(site: Site) {
    this.site = site;
  }

  restart(board: Board): void {
    const check = this.checkQuorum(board, [...this.absent]);
    this.absent.add(board);
    this.restarts.push(check, this.bringBack(board));
  }

  async finish(): Promise<void> {
    this.isFinished = true;
    await Promise.all(this.restarts);
  }

  private async bringBack(board: Board): Promise<void> {
    await board.stop();
    board.start();
    while (!this.isFinished && !(await isServing(board))) await delay(POLL_MS);
    this.absent.delete(board);
  }

  private async checkQuorum(stopped: Board, absent: readonly Board[]): Promise<void> {
    const { site } = this;
    const others = site.running.filter((it) => it !== stopped);
    const [views, isBack] = await Promise.all([
      Promise.all(others.map((it) => it.view())),
      Promise.all(absent.map(isServing)),
    ]);
    const left = others.filter((it) => !absent.includes(it) || isBack[absent.indexOf(it)]);
    // The voters may be changing, so any server's list will do.
    const hasQuorum = views.some((view) => {
      const voters = view?.boards.filter(({ isObserver }) => !isObserver) ?? [];
      return (
        2 * voters.filter((it) => left.some(({ sid }) => sid === it.sid)).length > voters.length
      );
    });
    site.count('checked: restarts');
    const text = `server ${stopped.sid} stopped, which left ${left.map((it) => it.sid)}`;
    if (!hasQuorum) site.clients.violation ??= new Violation('rolling restart', text);
  }
}

async function isServing(board: Board): Promise<boolean> {
  const view = await board.view();
  return isServingRole(view?.boards.find(({ sid }) => sid === board.sid)?.role);
}
