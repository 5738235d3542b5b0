/** Restarts this board's services in its turn, once the quorum can do without its server. */
import os from 'node:os';
import process from 'node:process';
import { setTimeout as delay } from 'node:timers/promises';
import type { Endpoint } from '../../../client/session/transport.ts';
import type { PeerConfig } from '../../../common/config/peer-config.ts';
import { isServingRole } from '../../../core/boards/board-report.ts';
import { ORDER_TIMEOUT_MS } from '../../../core/boards/restart-turn.ts';
import { storedInForce } from '../../../core/zab/membership/configurations.ts';
import type { ServerSpec } from '../../../core/zab/membership/server-line.ts';
import type { BrdsResponse } from '../../../server/admin/words/boards.ts';
import { queryAny } from '../../../server/ensemble/query-any.ts';
import { ExitCode } from '../../../server/runtime/exit-codes.ts';
import { tryReadStoredMembership } from '../../../storage/offline/picket-data.ts';
import type { LocalBoard } from '../../management/board/local-board.ts';
import { isAlive, type OrderResult, ServerProcess } from '../../management/board/server-process.ts';
import { CommandError } from '../../management/command/command-error.ts';
import { POLL_MS } from '../../management/command/poll.ts';
import { print, warn } from '../../management/command/report.ts';
import { toFailure } from '../../management/connection/failure.ts';
import { accessEnsemble, queryOwnServer } from '../../management/members/ensemble-state.ts';
import { findObstacle, isCounted, type Obstacle } from './readiness.ts';
import { checkRestart } from './restart-checks.ts';
import { isTransient, Turn } from './turn.ts';

export interface RestartOptions {
  /** Accept an outage. */
  readonly force: boolean;
  /** Limits the wait for the turn, and then the wait for the new process. */
  readonly waitMs: number;
  /** Changes this board's files. It runs at most once, within the turn and before the stop. */
  readonly change?: () => Promise<void> | void;
  /** Undoes `change` if the restart fails. A stopped server then starts again, in the same turn. */
  readonly undo?: () => Promise<void> | void;
}

/** `noLeader`: the new process runs, but the ensemble had no leader before and still has none. */
export type RestartOutcome = 'serving' | 'noLeader';

/** A server that is not serving for less may only be in the election after another restart. */
const ELECTION_MS = 10_000;
/** The leader lets the others go first, which saves elections. */
const LEADER_DELAY_MS = 1500;
const REPORT_INTERVAL_MS = 30_000;

/** Prints its progress. Throws CommandError. */
export async function safeRestart(
  board: LocalBoard,
  options: RestartOptions,
): Promise<RestartOutcome> {
  // A dropped connection must not end the command between a change and its undoing.
  const ignore = (): void => undefined;
  process.stdout.on('error', ignore);
  const restart = new Restart(board, options, () => process.on('SIGHUP', ignore));
  try {
    return await restart.run();
  } finally {
    await restart.close();
    process.off('SIGHUP', ignore);
  }
}

class Restart {
  private readonly board: LocalBoard;
  private readonly options: RestartOptions;
  private readonly onCommit: () => void;
  private readonly server: ServerProcess;
  private readonly sid: number;
  private readonly startedAtMs = performance.now();
  private hosts: readonly Endpoint[] = [];
  private turn: Turn | undefined;
  private isChanged = false;
  private isStopped = false;
  private hadLeader = true;
  private reported = { text: '', atMs: 0 };

  constructor(board: LocalBoard, options: RestartOptions, onCommit: () => void) {
    this.board = board;
    this.options = options;
    this.onCommit = onCommit;
    this.server = new ServerProcess(board);
    this.sid = board.config.sid;
  }

  async run(): Promise<RestartOutcome> {
    const { change, undo } = this.options;
    if (change === undefined) await this.check();
    const members = listMembers(this.board.config);
    if (members.length > 1) {
      const ensemble = await accessEnsemble(this.board, members);
      this.hosts = ensemble.hosts;
      this.turn = new Turn(ensemble, this.sid);
    }
    try {
      for (;;) {
        const outcome = await this.attempt();
        if (outcome !== 'late') return outcome;
        await this.turn?.unmark();
        await this.turn?.release();
        if (this.isOverdue) throw this.refusal('the turn was lost', true);
      }
    } catch (error) {
      if (!this.isChanged || undo === undefined) throw error;
      throw await this.rollBack(toFailure(error), undo);
    }
  }

  async close(): Promise<void> {
    await this.turn?.close();
  }

  private async attempt(): Promise<RestartOutcome | 'late'> {
    await this.awaitTurn();
    this.onCommit();
    const { change } = this.options;
    if (change !== undefined && !this.isChanged) {
      this.isChanged = true;
      await change();
      await this.check();
    }
    const deadlineSeconds = os.uptime() + ORDER_TIMEOUT_MS / 1000;
    try {
      await this.turn?.mark();
    } catch (error) {
      if (isTransient(error)) return 'late';
      if (!this.options.force) throw this.refusal(describeTurnError(error), false);
    }
    print(`Restarting ${this.turn === undefined ? 'the server' : `server ${this.sid}`}.`);
    return await this.replaceProcess(deadlineSeconds);
  }

  private async check(): Promise<void> {
    await checkRestart(this.board, this.options.force || this.server.pid === undefined);
  }

  /** Returns with the turn, or without it if the server is not serving or the restart is forced. */
  private async awaitTurn(): Promise<void> {
    const { force } = this.options;
    let servedAtMs = performance.now();
    let busyAtMs = servedAtMs;
    for (;;) {
      const view = this.server.pid === undefined ? undefined : await queryOwnServer(this.board);
      const counted = this.turn && (await isCounted(this.sid, this.hosts));
      this.hadLeader = this.turn === undefined || counted !== undefined;
      if (this.server.pid === undefined) return;
      const isUnknown = view === undefined && counted === undefined;
      const isInUse = counted === true || isServing(view) || (isUnknown && (await this.mayServe()));
      if (isInUse) servedAtMs = performance.now();
      else if (performance.now() - servedAtMs > ELECTION_MS) return;
      const isYielding =
        view?.leaderSid === this.sid && performance.now() - busyAtMs < LEADER_DELAY_MS;
      const obstacle = await this.tryTurn(counted !== undefined, isYielding);
      if (obstacle === undefined) return;
      await this.turn?.release();
      if (obstacle.isBusy) busyAtMs = performance.now();
      if (this.isOverdue || (isInUse && !obstacle.mayPass)) {
        if (!force) throw this.refusal(obstacle.text, obstacle.mayPass);
        return warn(`${obstacle.text}; restarting anyway`);
      }
      if (obstacle.text !== '') this.report(obstacle.text);
      await delay(POLL_MS * (1 + Math.random()));
    }
  }

  /** Undefined once this board has the turn, and may use it. */
  private async tryTurn(
    hasLeader: boolean,
    isYielding: boolean,
  ): Promise<(Obstacle & { isBusy?: true }) | undefined> {
    const { turn, options } = this;
    if (turn === undefined)
      return { text: 'this is the only server, so a restart is an outage', mayPass: false };
    const waitedMs = performance.now() - this.startedAtMs;
    const ask = () => findObstacle(this.sid, this.hosts, waitedMs);
    if (!hasLeader) {
      const mayPass = !options.force || waitedMs < ELECTION_MS;
      return { text: 'no server reports a leader', mayPass };
    }
    try {
      const holder = await turn.findHolder();
      if (holder !== undefined) return { text: holder, mayPass: true, isBusy: true };
      // Asking first spares the disks a write for each attempt.
      const early = options.force ? undefined : await ask();
      if (early !== undefined) return early;
      if (isYielding && !this.isOverdue) return { text: '', mayPass: true };
      if (!(await turn.take())) return { text: '', mayPass: true };
      const obstacle = await ask();
      if (!options.force) return obstacle;
      if (obstacle !== undefined) warn(`${obstacle.text}; restarting anyway`);
      return undefined;
    } catch (error) {
      if (await turn.reconnectIfDenied(error)) return { text: '', mayPass: true };
      return { text: describeTurnError(error), mayPass: isTransient(error) };
    }
  }

  private async replaceProcess(deadlineSeconds?: number): Promise<RestartOutcome | 'late'> {
    const { server } = this;
    const oldPid = server.pid;
    const order: { result?: OrderResult } = {};
    void server.order(deadlineSeconds).then((result) => Object.assign(order, { result }));
    const orderedAtMs = performance.now();
    const deadlineMs = orderedAtMs + this.options.waitMs;
    const failure = (problem: string): CommandError =>
      new CommandError(problem, ExitCode.unreachable, server.remedy);
    let isOldGone = false;
    let newPid: number | undefined;
    let respondedAtMs: number | undefined;
    for (let reason = 'the old process has not stopped'; ; await delay(POLL_MS)) {
      if (order.result === 'late') return 'late';
      if (order.result !== undefined) this.isStopped = true;
      if (!isOldGone && !isAlive(oldPid)) {
        isOldGone = true;
        this.isStopped = true;
        reason = 'the new process has not started';
        server.onStopped();
        void this.turn?.unmark();
      }
      if (order.result === 'failed') throw failure('the services did not start');
      const isStarted = isOldGone && order.result === 'done';
      if (isStarted) newPid ??= [server.pid].find(isAlive) ?? undefined;
      const hasExited = newPid === undefined ? isStarted && server.isManaged : !isAlive(newPid);
      if (hasExited) throw failure('the new server has exited');
      if (newPid !== undefined) {
        const view = await queryOwnServer(this.board);
        const counted = this.turn && (await isCounted(this.sid, this.hosts));
        if (isServing(view) && view?.hasVote && counted !== false) {
          await this.turn?.unmark(true);
          return 'serving';
        }
        reason = view ? (view.waitsFor ?? 'it has not caught up') : 'it does not respond';
        if (view) respondedAtMs ??= performance.now();
        const isAlone = !this.hadLeader && counted === undefined && respondedAtMs !== undefined;
        const endMs = Math.min(deadlineMs, (respondedAtMs ?? 0) + ELECTION_MS);
        if (isAlone && performance.now() >= endMs) return 'noLeader';
      }
      if (performance.now() >= deadlineMs) throw failure(`the server is not serving: ${reason}`);
      if (performance.now() - orderedAtMs > ELECTION_MS)
        this.report(`the server is not serving yet: ${reason}`);
    }
  }

  private async rollBack(
    failure: CommandError,
    undo: () => Promise<void> | void,
  ): Promise<CommandError> {
    await undo();
    let result = 'The change was undone.';
    if (this.isStopped) {
      print('Undoing the change, and starting the server again.');
      try {
        // After a pause, the turn may have passed to a board that counts on this server.
        if (this.turn && (await isCounted(this.sid, this.hosts))) await this.turn.mark();
        const state = (await this.replaceProcess()) === 'serving' ? 'serving' : 'running';
        result = `The change was undone, and the server is ${state} again.`;
      } catch (error) {
        result = `The change was undone, but ${toFailure(error).problem}.`;
      }
    }
    return CommandError.multiline([...failure.lines, result].join('\n'), failure.exitCode);
  }

  private refusal(reason: string, isTimeout: boolean): CommandError {
    const problem = `the server was not restarted${isTimeout ? ' in time' : ''}: ${reason}`;
    const force = 'add --force if an outage is acceptable';
    const remedy = isTimeout
      ? `Try again with a longer --wait, or ${force}`
      : `To go ahead, ${force}`;
    return new CommandError(problem, ExitCode.boardNeeded, remedy);
  }

  private report(text: string): void {
    const atMs = performance.now();
    if (text === this.reported.text && atMs - this.reported.atMs < REPORT_INTERVAL_MS) return;
    this.reported = { text, atMs };
    print(`Waiting: ${text}.`);
  }

  private get isOverdue(): boolean {
    return performance.now() - this.startedAtMs >= this.options.waitMs;
  }

  /** If no server responds, this one may be serving on another port or with other certificates. */
  private async mayServe(): Promise<boolean> {
    const { listeners, process: running } = this.board.server;
    if (running?.state === 'T' || !listeners.some(({ pid }) => pid === running?.pid)) return false;
    return this.hosts.length === 0 || (await queryAny(this.hosts)).response.kind !== 'boards';
  }
}

function listMembers(config: PeerConfig): readonly ServerSpec[] {
  return (storedInForce(config, tryReadStoredMembership(config)) ?? config).servers;
}

function isServing(view: BrdsResponse | undefined): boolean {
  return isServingRole(view?.boards.find(({ sid }) => sid === view.askedSid)?.role);
}

function describeTurnError(error: unknown): string {
  return `cannot take the turn: ${toFailure(error).problem}`;
}
