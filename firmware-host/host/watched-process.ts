/** A handle on one process. Its `/proc` entry stays open, which makes it safe from pid reuse. */
import fs from 'node:fs';
import process from 'node:process';

/** The index of `starttime` in /proc/PID/stat, where the state field has index 0. */
const START_TIME_FIELD = 19;
/** States of a dead process, including a zombie. */
const DEAD_STATES: ReadonlySet<string> = new Set(['Z', 'X', 'x', '']);
const STAT_BYTES_MAX = 1024;

export class WatchedProcess {
  readonly pid: number;
  /** The pid and start time, which are unique among all processes since the board booted. */
  readonly name: string;
  private readonly fd: number;
  private readonly bytes = Buffer.alloc(STAT_BYTES_MAX);
  private hasExited = false;

  /** Returns null if the process is not running or not visible. */
  static of(pid: number): WatchedProcess | null {
    let fd: number;
    try {
      fd = fs.openSync(`/proc/${pid}/stat`, 'r');
    } catch {
      return null;
    }
    const watchedProcess = new WatchedProcess(pid, fd);
    return watchedProcess.state() === null ? null : watchedProcess;
  }

  private constructor(pid: number, fd: number) {
    this.pid = pid;
    this.fd = fd;
    this.name = `${pid} ${this.readStatFields().split(' ')[START_TIME_FIELD] ?? ''}`;
  }

  /** Returns the state letter, or null once the process has definitely exited. */
  state(): string | null {
    const state = this.hasExited ? '' : this.readStatFields().charAt(0);
    if (!DEAD_STATES.has(state)) return state;
    this.release();
    return null;
  }

  /** Does nothing if the process has exited. Throws if permission is denied. */
  signal(signal: NodeJS.Signals): void {
    if (this.state() !== null) process.kill(this.pid, signal);
  }

  /** Returns its arguments, or its environment as `NAME=value`; empty if unreadable. */
  readProcList(file: 'cmdline' | 'environ'): readonly string[] {
    try {
      return fs.readFileSync(`/proc/${this.pid}/${file}`, 'utf8').split('\0');
    } catch {
      return [];
    }
  }

  release(): void {
    if (!this.hasExited) fs.closeSync(this.fd);
    this.hasExited = true;
  }

  /** The fields after the program name, of which the state is the first. */
  private readStatFields(): string {
    try {
      const length = fs.readSync(this.fd, this.bytes, 0, STAT_BYTES_MAX, 0);
      const stat = this.bytes.toString('latin1', 0, length);
      // The program name, in parentheses, can contain any character; the later fields cannot.
      return stat.slice(stat.lastIndexOf(')') + 2);
    } catch {
      // The process no longer exists.
      return '';
    }
  }
}
