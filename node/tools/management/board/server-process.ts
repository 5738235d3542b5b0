/** Replaces the process of this board's server, through systemd if its unit runs this zoo.cfg. */
import { spawn } from 'node:child_process';
import os from 'node:os';
import process from 'node:process';
import { picket } from '../../../common/formats/command-text.ts';
import { attempt } from '../../../common/formats/optional-files.ts';
import { shellQuote } from '../../../common/formats/shell-quote.ts';
import { ExitCode } from '../../../server/runtime/exit-codes.ts';
import { lockOwner } from '../../../storage/log/lock/lock-file.ts';
import { CommandError } from '../command/command-error.ts';
import type { LocalBoard } from './local-board.ts';
import { readProcess } from './processes.ts';
import { askToStart } from './services.ts';
import { AGENT_UNIT, querySystemd, SERVER_UNIT } from './systemd.ts';

export type OrderResult = 'done' | 'late' | 'failed';

const LATE_CODE = 75;
/** The child reads the clock, because this process may be paused just before it starts one. */
const IN_TIME = `read -r now _ </proc/uptime; [ "\${now%.*}" -lt "$0" ] || exit ${LATE_CODE}`;

export class ServerProcess {
  private readonly board: LocalBoard;
  private readonly units: readonly string[];

  /** Throws CommandError if something else has the server's data. */
  constructor(board: LocalBoard) {
    this.board = board;
    const { unit } = board.server;
    const hasAgent =
      unit !== undefined &&
      ['is-active', 'is-enabled'].some((it) => querySystemd(it, AGENT_UNIT).isOk);
    this.units = unit === undefined ? [] : [SERVER_UNIT, ...(hasAgent ? [AGENT_UNIT] : [])];
    const { pid } = this;
    if (pid === undefined) return;
    // The lock may also belong to a command such as picket restore.
    const isServer = pid !== null && readProcess(pid)?.configFile !== undefined;
    if (isServer && !['inactive', 'failed'].includes(unit?.get('ActiveState') ?? '')) return;
    throw new CommandError(
      `${board.server.config.dataDir} is in use by a process that this command cannot restart`,
      ExitCode.dataDirInUse,
      'Stop that process, and repeat this command',
    );
  }

  /** Undefined while no server runs; null if it is not visible, or has only just started. */
  get pid(): number | null | undefined {
    const pid = lockOwner(this.board.server.config.dataDir);
    if (pid !== null || !this.isManaged) return pid;
    // systemd knows the process before the lock file names it.
    return Number(querySystemd('show', '--value', '-p', 'MainPID', SERVER_UNIT).text) || null;
  }

  get isManaged(): boolean {
    return this.units.length > 0;
  }

  /**
   * Orders the restart, unless `os.uptime()` has reached the deadline. systemd gets a single job,
   * so that the server starts again even if this command is killed.
   */
  order(deadlineSeconds = os.uptime() + 3600): Promise<OrderResult> {
    if (!this.isManaged) return Promise.resolve(this.signal(deadlineSeconds));
    const script = `${IN_TIME}; exec systemctl restart "$@"`;
    const args = ['-c', script, String(Math.floor(deadlineSeconds)), ...this.units];
    // In its own session, it is not stopped by Ctrl-Z or a closed terminal.
    const child = spawn('sh', args, { detached: true, stdio: 'ignore' });
    child.unref();
    return new Promise((resolve) => {
      child.once('error', () => resolve('failed'));
      child.once('exit', (code) => {
        if (code === LATE_CODE) resolve('late');
        else resolve(code === 0 ? 'done' : 'failed');
      });
    });
  }

  onStopped(): void {
    if (!this.isManaged && !isAlive(this.pid)) askToStart(this.board);
  }

  /** How to find out why the server does not start. */
  get remedy(): string {
    const log = this.isManaged ? 'journalctl -u picket -u picket-host' : 'its log';
    return `Read ${log}, or run ${picket('doctor')} ${shellQuote(this.board.file)}`;
  }

  private signal(deadlineSeconds: number): OrderResult {
    const { pid } = this;
    if (os.uptime() >= deadlineSeconds) return 'late';
    if (typeof pid !== 'number') return 'done';
    // As systemd does, so that a frozen server stops too.
    for (const signal of ['SIGTERM', 'SIGCONT']) attempt(() => process.kill(pid, signal));
    return 'done';
  }
}

export function isAlive(pid: number | null | undefined): boolean {
  return typeof pid === 'number' && (readProcess(pid)?.state ?? 'Z') !== 'Z';
}
