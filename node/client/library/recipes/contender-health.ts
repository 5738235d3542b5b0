/** Whether a contender is fit to lead, by its board and by the application's own check. */
import { errorMessage } from '../../../core/system-error.ts';
import type { LeadOptions } from '../api.ts';
import type { Connection } from '../connection.ts';
import { type Deadline, onAbort, until } from '../deadline.ts';
import { isError } from '../errors.ts';

const CHECK_TIMEOUT_MS_DEFAULT = 5000;
/** A check must fail this many times in a row to move the work, and pass as often to recover. */
const CHECKS_IN_A_ROW = 3;
/** How long a check that has recovered counts as wavering. */
const WAVERING_MS = 6 * 3_600_000;
/** A wavering check must fail this many times as long as before to move the work at once. */
const WAVERING_FACTOR = 10;
/** During an election among the servers, nobody knows a board's health. Its fault lasts this long. */
const UNKNOWN_BOARD_MS = 30_000;

export interface Problem {
  /** For other clients, so without the check's own words, which may be private. */
  readonly summary: string;
  readonly detail: string;
}

/** It outlasts a term, or a check that fails only in the leader would send the work in circles. */
const histories = new WeakMap<Connection, Map<string, ContenderHealth>>();

export class ContenderHealth {
  private readonly connection: Connection;
  private readonly path: string;
  private board: Problem | undefined;
  private boardSeenAtMs = 0;
  private canAskBoard = true;
  private check: Problem | undefined;
  private failures = 0;
  private passes = 0;
  /** The longest series of failures that has ended in a pass. */
  private recovered = { failures: 0, atMs: 0 };

  static of(connection: Connection, path: string, options: LeadOptions): ContenderHealth {
    const byPath = histories.get(connection) ?? new Map<string, ContenderHealth>();
    histories.set(connection, byPath);
    for (const [each, health] of byPath) if (health.isBlank) byPath.delete(each);
    const health = (options.check && byPath.get(path)) || new ContenderHealth(connection, path);
    if (!options.boardHealth) health.board = undefined;
    return health;
  }

  private constructor(connection: Connection, path: string) {
    this.connection = connection;
    this.path = path;
  }

  /** Undefined while healthy. */
  get problem(): Problem | undefined {
    return this.keepsFailing ? this.check : (this.board ?? this.check);
  }

  /** Whether the problem is worth a move of the work. */
  get isLasting(): boolean {
    return this.board !== undefined || this.failures >= CHECKS_IN_A_ROW;
  }

  /** The check has failed for much longer than it does when it wavers. */
  get keepsFailing(): boolean {
    return (
      this.failures >= CHECKS_IN_A_ROW && this.failures > WAVERING_FACTOR * this.waveringFailures
    );
  }

  async askBoard(deadline: Deadline): Promise<void> {
    if (!this.canAskBoard) return;
    const { connection } = this;
    const fault = await connection
      .read(undefined, deadline, (client) => client.getBoardFault())
      .catch((error) => {
        if (isError(error, 'Timeout', 'Aborted', 'Closed')) throw error;
        // Before 3.7, ZooKeeper also closes the connection.
        if (isError(error, 'Unimplemented')) this.canAskBoard = false;
        return undefined;
      });
    const nowMs = connection.env.nowMs();
    if (fault !== undefined) this.boardSeenAtMs = nowMs;
    if (fault === '' || nowMs - this.boardSeenAtMs > UNKNOWN_BOARD_MS) this.board = undefined;
    // A reason may contain a reading, and each new text would cost a write.
    else if (fault !== undefined) this.board ??= { summary: fault, detail: fault };
  }

  /** Rejects only once `stopped` has aborted. */
  async runCheck(options: LeadOptions, isLeader: boolean, stopped: AbortSignal): Promise<void> {
    const { env } = this.connection;
    const { check, checkTimeoutMs = CHECK_TIMEOUT_MS_DEFAULT } = options;
    const call = new AbortController();
    const cancel = onAbort(stopped, () => call.abort());
    const run = async () => await check?.({ isLeader, signal: call.signal });
    const result = run().then(
      (value) => (value === false || value === null ? `it returned ${value}` : undefined),
      (error) => errorMessage(error),
    );
    const deadline = { env, atMs: env.nowMs() + checkTimeoutMs, signal: stopped };
    const failure = await until(deadline, result).catch(() => {
      call.abort();
      return `it took longer than ${checkTimeoutMs / 1000} s`;
    });
    cancel();
    stopped.throwIfAborted();
    if (failure === undefined) this.recordPass();
    else this.recordFailure(failure);
  }

  private recordFailure(cause: string): void {
    const summary = 'its check has failed';
    this.check = { summary, detail: `${summary}: ${cause}` };
    this.failures += 1;
    this.passes = 0;
    histories.get(this.connection)?.set(this.path, this);
  }

  private recordPass(): void {
    const { failures } = this;
    if (failures >= Math.max(this.waveringFailures, CHECKS_IN_A_ROW))
      this.recovered = { failures, atMs: this.connection.env.nowMs() };
    this.failures = 0;
    this.passes += 1;
    if (this.passes >= CHECKS_IN_A_ROW) this.check = undefined;
  }

  private get waveringFailures(): number {
    const { failures, atMs } = this.recovered;
    return this.connection.env.nowMs() - atMs < WAVERING_MS ? failures : 0;
  }

  private get isBlank(): boolean {
    return this.check === undefined && this.waveringFailures === 0;
  }
}
