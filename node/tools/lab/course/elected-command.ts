/**
 * The `elected-command` workload: each board gets one `picket elect` process (the wrapper), which
 * connects only to that board and runs a command while it is elected. All commands append to one
 * file, so the order of its lines reveals overlapping runs without relying on a clock.
 */
import type { ChildProcess } from 'node:child_process';
import fs from 'node:fs';
import path from 'node:path';
import process from 'node:process';
import { pluralize } from '../../../core/quantities.ts';
import { BoardsError } from '../boards/boards.ts';
import { GuardedRun } from '../boards/cleanup/guarded-run.ts';
import { PICKET_MAIN } from '../boards/commands.ts';
import { createFinding } from '../guarantees/findings.ts';
import type { Figure } from '../report/figure.ts';
import { formatElapsed, formatRunTime } from '../report/format.ts';
import { addressOf } from '../run/lab-tree.ts';
import type { RunningWorkload, Workload, WorkloadContext, WorkloadResult } from '../workload.ts';
import { waitFor } from './board-waits.ts';
import { ClientLoops } from './loops.ts';

const NEVER_TWICE = 'the command never runs twice at once';
const FAILS_OVER = 'the command moves when its board or wrapper fails';
const NEEDS_QUORUM = 'the command runs only with a quorum';

const PULL_CABLE = "pull the cable of the command's board until the command moves";
const FREEZE = "freeze the command's wrapper until the command moves";
const REMOVE_QUORUM = 'remove the quorum until the command stops';

const SESSION_TIMEOUT_MS = 6000;
const POLL_MS = 50;
/** How long a fault stays active after the command should have stopped, to detect late writes. */
const OBSERVE_MS = 1000;
const VOTERS_MIN = 3;
/** Deliberately hard to stop: the command ignores SIGTERM, and a child process does the work. */
const COMMAND = `trap '' TERM
while echo "$1 $PICKET_LOCK_TOKEN" >> "$2"; do sleep 0.05; done &
wait`;

export const ELECTED_COMMAND: Workload = {
  name: 'elected-command',
  guarantees: [NEVER_TWICE, FAILS_OVER, NEEDS_QUORUM],
  steps: [PULL_CABLE, FREEZE, REMOVE_QUORUM],
  writesRarely: true,
  localOnlyReason: 'runs a command for each board on this computer',
  checkBoards: (boards) =>
    boards.filter(({ isObserver }) => !isObserver).length >= VOTERS_MIN
      ? null
      : `at least ${VOTERS_MIN} voting boards`,
  async start(context) {
    if (process.platform === 'win32') throw new BoardsError('picket elect does not run on Windows');
    return await new ElectedCommandRun(context, await GuardedRun.open()).start();
  },
};

/** One line of the shared file, and when the lab read it. */
export interface Heartbeat {
  readonly board: number;
  readonly token: number;
  readonly atMs: number;
}

/** One run of the command. */
interface Term extends Heartbeat {
  readonly untilMs: number;
}

/** Fencing tokens increase with each run, so a token lower than an earlier one shows an overlap. */
export function findOverlaps(heartbeats: readonly Heartbeat[]): string[] {
  const overlaps = new Map<string, string>();
  let newest = heartbeats[0];
  for (const heartbeat of heartbeats) {
    const { board, token, atMs } = heartbeat;
    if (newest === undefined || token > newest.token) newest = heartbeat;
    const key = `${token} ${newest.token}`;
    if ((token === newest.token && board === newest.board) || overlaps.has(key)) continue;
    overlaps.set(
      key,
      `At ${formatRunTime(atMs)}, the command was still running on board ${board} after it had ` +
        `started on board ${newest.board}.`,
    );
  }
  return [...overlaps.values()];
}

class ElectedCommandRun implements RunningWorkload {
  private readonly context: WorkloadContext;
  private readonly processes: GuardedRun;
  private readonly file: string;
  private readonly loops: ClientLoops;
  private readonly wrappers = new Map<number, ChildProcess>();
  private readonly heartbeats: Heartbeat[] = [];
  private readonly terms = new Map<number, Term>();
  private readonly outcomes: { guarantee: string; isHeld: boolean; text: string }[] = [];
  private readOffset = 0;

  constructor(context: WorkloadContext, processes: GuardedRun) {
    this.context = context;
    this.processes = processes;
    this.file = path.join(processes.dir, 'heartbeats');
    this.loops = new ClientLoops(context);
  }

  async start(): Promise<this> {
    const { context, processes } = this;
    if (context.signal.aborted) await processes.close();
    context.signal.addEventListener('abort', () => void processes.close());
    for (const board of context.boards) {
      const options = ['--server', addressOf(board), '--id', board.name, '--login-file='];
      const timeout = `--session-timeout=${SESSION_TIMEOUT_MS / 1000}`;
      const command = ['sh', '-c', COMMAND, 'sh', `${board.sid}`, this.file];
      const args = ['elect', '/elected-command', ...options, timeout, '--', ...command];
      const wrapper = processes.spawn([process.execPath, PICKET_MAIN, ...args], 'ignore');
      wrapper.on('error', ({ message }) => context.note(`picket elect failed: ${message}`));
      this.wrappers.set(board.sid, wrapper);
    }
    this.loops.repeat(POLL_MS, async () => this.readHeartbeats());
    await this.awaitRunning();
    return this;
  }

  async step(sentence: string): Promise<void> {
    const { context } = this;
    const { board } = await this.awaitRunning();
    if (sentence === FREEZE) {
      this.wrappers.get(board)?.kill('SIGSTOP');
      context.note(`The wrapper on board ${board} is frozen`);
      await this.awaitMove(board, `its wrapper on board ${board} froze`);
      this.wrappers.get(board)?.kill('SIGCONT');
      return context.note(`The wrapper on board ${board} resumes`);
    }
    const sids = sentence === PULL_CABLE ? [board] : context.boardIds.filter((it) => it !== board);
    const repair = await context.inject({ kind: 'cable', sids });
    if (repair === null) return;
    if (sentence === PULL_CABLE) await this.awaitMove(board, `board ${board} lost its cable`);
    else await this.awaitCommandStop();
    await repair();
  }

  async finish(): Promise<WorkloadResult> {
    const { context, heartbeats, outcomes } = this;
    if ((await context.until(context.waitTimeoutMs, this.nextHeartbeat())) === null) {
      const text = 'The command did not run again after the last repair.';
      outcomes.push({ guarantee: FAILS_OVER, isHeld: false, text });
    }
    await this.loops.stop();
    await this.processes.close();
    const terms = [...this.terms.values()];
    const evidence =
      `The command started ${pluralize(terms.length, 'time')} and wrote ` +
      `${pluralize(heartbeats.length, 'line')}, none of them after its successor's first.`;
    const findingOf = (guarantee: string) => {
      const own = outcomes.filter((it) => it.guarantee === guarantee);
      const violations = own.filter(({ isHeld }) => !isHeld).map(({ text }) => text);
      return createFinding(own.length, violations, own.map(({ text }) => text).join(' '));
    };
    const findings = {
      [NEVER_TWICE]: createFinding(terms.length - 1, findOverlaps(heartbeats), evidence),
      [FAILS_OVER]: findingOf(FAILS_OVER),
      [NEEDS_QUORUM]: findingOf(NEEDS_QUORUM),
    };
    return { findings, exhibits: [createTable(terms)] };
  }

  private awaitRunning(): Promise<Heartbeat> {
    return waitFor(this.context, 'the elected command to run', this.nextHeartbeat());
  }

  /** Returns a function that finds the first new heartbeat from any board but `exceptBoard`. */
  private nextHeartbeat(exceptBoard?: number): () => Heartbeat | undefined {
    this.readHeartbeats();
    const start = this.heartbeats.length;
    return () => this.heartbeats.slice(start).find(({ board }) => board !== exceptBoard);
  }

  private async awaitMove(from: number, cause: string): Promise<void> {
    const { context } = this;
    const startMs = context.nowMs();
    const timeoutMs = SESSION_TIMEOUT_MS + context.waitTimeoutMs;
    const moved = await context.until(timeoutMs, this.nextHeartbeat(from));
    const result = moved === null ? 'had not moved' : `ran on board ${moved.board}`;
    const elapsed = formatElapsed(context.nowMs() - startMs);
    const text = `The command ${result} ${elapsed} after ${cause}.`;
    this.outcomes.push({ guarantee: FAILS_OVER, isHeld: moved !== null, text });
    await context.sleep(OBSERVE_MS);
  }

  private async awaitCommandStop(): Promise<void> {
    const { context } = this;
    const startMs = context.nowMs();
    await context.sleep(SESSION_TIMEOUT_MS);
    const late = await context.until(OBSERVE_MS, this.nextHeartbeat());
    const last = formatElapsed(Math.max(0, (this.heartbeats.at(-1)?.atMs ?? 0) - startMs));
    const text = `The command ${late ? 'still ran' : 'stopped'} ${last} after the quorum was lost.`;
    this.outcomes.push({ guarantee: NEEDS_QUORUM, isHeld: late === null, text });
  }

  private readHeartbeats(): void {
    const { context } = this;
    const all = fs.existsSync(this.file) ? fs.readFileSync(this.file, 'latin1') : '';
    for (const [line, board, token] of all.slice(this.readOffset).matchAll(/(\d+) (\d+)\n/g)) {
      this.readOffset += line.length;
      const heartbeat = { board: Number(board), token: Number(token), atMs: context.nowMs() };
      this.heartbeats.push(heartbeat);
      const term = this.terms.get(heartbeat.token);
      if (term === undefined) context.note(`The command starts on board ${board}`);
      this.terms.set(heartbeat.token, { ...(term ?? heartbeat), untilMs: heartbeat.atMs });
    }
  }
}

function createTable(terms: readonly Term[]): Figure {
  return {
    type: 'table',
    title: 'Where the command ran',
    caption: 'Each run should end before the next one begins, and have a greater fencing token.',
    columns: ['Board', 'Token', 'From', 'Until'],
    rows: terms.map(({ board, token, atMs, untilMs }) => [
      `${board}`,
      `${token}`,
      formatRunTime(atMs),
      formatRunTime(untilMs),
    ]),
  };
}
