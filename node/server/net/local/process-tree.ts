/**
 * Finds, signals and awaits a user's command together with its descendants. Node.js cannot adopt
 * orphans, and a cgroup needs privileges, so the members of a tree are found in /proc:
 *
 * - processes that have inherited the tree's mark, a random number. It is both in the environment
 *   and in RLIMIT_LOCKS, which Linux does not enforce. The limit survives `env -i`, and unlike the
 *   environment it can be read during an exec;
 * - processes that were members before, recognized by pid and start time;
 * - the children of members, and the other processes of a session that a member has created.
 *
 * The watchdog of the commands for scripts applies the same rules in a shell. Without /proc, a tree
 * is only the command's process group, or its first process.
 */
import type { ChildProcess } from 'node:child_process';
import { randomInt } from 'node:crypto';
import process from 'node:process';
import { setTimeout as delay } from 'node:timers/promises';
import { errorCode } from '../../../core/system-error.ts';
import {
  listProcesses,
  type ProcessEntry,
  readOwnProcess,
  readProcess,
  readProcFile,
} from './process-table.ts';

export const SHELL = '/bin/sh';
export const MARK_VARIABLE_PREFIX = 'PICKET_JOB_';
/** The process name of a watchdog. That of a nested lock is left alive to kill its own tree. */
export const WATCHDOG_NAME = 'lock-watchdog';
/** Ends the search for new members if some cannot be stopped and keep forking. */
export const KILL_SCANS_MAX = 8;

const POLL_MS = 50;

export interface TreeOptions {
  /** Excludes orphans that have a session of their own. */
  readonly allowDaemons?: boolean;
  readonly ignoreHangup?: boolean;
}

export class ProcessTree {
  /** It fits the limits of a 32-bit kernel. */
  readonly mark = randomInt(1e9, 2 ** 31 - 1);
  /** The environment for the command. */
  readonly env = { ...process.env, [`${MARK_VARIABLE_PREFIX}${this.mark}`]: '1' };
  readonly owner = readOwnProcess();
  readonly options: TreeOptions;
  /** The command's pid, negated if it leads a group and a session. 0 once it may be reused. */
  target = 0;
  /** The id of the command's first process. */
  firstId: string | undefined;
  knownIds: readonly string[] = [];
  /** Called after a change of the three fields above. */
  onChange: (() => void) | undefined;
  private isFirstRunning = false;
  private isTerminating = false;

  constructor(options: TreeOptions = {}) {
    this.options = options;
  }

  /** Arguments for SHELL, which runs `prelude` and then becomes the marked command. */
  shellArguments(name: string, command: readonly string[], prelude = ':'): string[] {
    const steps = [
      ...(this.options.ignoreHangup ? ["trap '' HUP"] : []),
      // The option is -w in dash, and -x in bash and BusyBox.
      ...(this.owner ? [`{ ulimit -Sw ${this.mark} || ulimit -Sx ${this.mark}; } 2>&-`] : []),
      prelude,
      'exec "$@"',
    ];
    return ['-c', steps.join('; '), name, ...command];
  }

  /** Call right after spawning the command, while its pid cannot have been reaped. */
  add(child: ChildProcess, isDetached = false): void {
    const { pid } = child;
    if (pid === undefined) return;
    this.target = isDetached ? -pid : pid;
    this.firstId = this.owner && readProcess(pid)?.id;
    this.isFirstRunning = true;
    this.onChange?.();
    child.once('exit', () => {
      this.isFirstRunning = false;
      if (!isDetached) this.forgetTarget();
    });
  }

  /** The running members. */
  list(): ProcessEntry[] {
    const { owner } = this;
    if (owner === undefined) return [];
    const olderSessions = new Set<number>();
    const candidates: ProcessEntry[] = [];
    const marked = new Set<ProcessEntry>();
    for (const entry of listProcesses()) {
      if (entry.startTicks <= owner.startTicks) olderSessions.add(entry.session);
      else {
        candidates.push(entry);
        if (this.isMarked(entry)) marked.add(entry);
      }
    }
    this.checkSession(candidates);
    const ids = new Set([this.firstId, ...this.knownIds]);
    const isRoot = (it: ProcessEntry): boolean => {
      if (ids.has(it.id) || (this.target < 0 && it.session === -this.target)) return true;
      if (it.session === owner.session) return marked.has(it);
      // A descendant cannot join an older session: such a process has only copied the environment.
      return marked.has(it) && !olderSessions.has(it.session) && !this.options.allowDaemons;
    };
    const members = new Set(candidates.filter(isRoot));
    for (const { pid, session } of members) {
      const isOwnSession = !olderSessions.has(session);
      for (const it of candidates) {
        if (it.parent === pid || (isOwnSession && it.session === session)) members.add(it);
      }
    }
    // In a container, there may be no process that reaps zombies.
    return [...members].filter(({ isZombie }) => !isZombie);
  }

  /** Signals the command's process group or first process; after that one's exit, every member. */
  signalCommand(signal: NodeJS.Signals): void {
    if (!this.isFirstRunning) return this.signal(signal);
    if (!this.options.allowDaemons) this.remember(this.list());
    send(this.target, signal);
  }

  /** `skipsOwnGroup` leaves out the members that share this process's group. */
  signal(signal: NodeJS.Signals, skipsOwnGroup = false): void {
    const { owner } = this;
    const members = this.remember(this.list());
    this.isTerminating ||= signal === 'SIGTERM';
    const signaled = new Set<number>();
    if (this.target < 0 || (owner === undefined && !skipsOwnGroup)) {
      signaled.add(this.target);
      send(this.target, signal);
    }
    for (const member of members) {
      if (skipsOwnGroup && member.group === owner?.group) continue;
      const current = readProcess(member.pid);
      if (current?.id !== member.id) continue;
      // A signal to a group also reaches the processes that were forked since the listing.
      const target = current.session === owner?.session ? current.pid : -current.group;
      if (signaled.has(target)) continue;
      signaled.add(target);
      send(target, signal);
    }
  }

  /** Stops all members first, so that none forks, or loses the parent through which it is found. */
  kill(): void {
    const stopped = new Map<string, ProcessEntry>();
    for (let scans = 0; scans < KILL_SCANS_MAX; scans += 1) {
      const members = this.remember(this.list());
      const spared = members.filter(({ name }) => name === WATCHDOG_NAME).map(({ pid }) => pid);
      const added = members.filter((it) => !stopped.has(it.id) && !spared.includes(it.session));
      if (added.length === 0) break;
      for (const member of added) {
        stopped.set(member.id, member);
        sendTo(member, 'SIGSTOP');
        // This also reaches a job that replaces its processes faster than they can be listed.
        if (member.session !== this.owner?.session) send(-member.group, 'SIGSTOP');
      }
    }
    const isDenied = [...stopped.values()].some(isOutOfReach);
    for (const member of stopped.values()) {
      // Only sudo can still reach its command, and it cannot relay SIGKILL.
      const isRelay = isDenied && member.name === 'sudo';
      sendTo(member, isRelay ? 'SIGTERM' : 'SIGKILL');
      if (isRelay) sendTo(member, 'SIGCONT');
    }
    if (!isDenied) send(this.target, 'SIGKILL');
  }

  /** Sends SIGTERM, and SIGKILL after `graceMs`. Call after the exit of the first process. */
  async stop(graceMs: number): Promise<void> {
    // Many programs abandon their cleanup on a second signal.
    if (!this.isTerminating) this.signal('SIGTERM');
    const timer = setTimeout(() => this.kill(), graceMs);
    await this.awaitEmpty();
    clearTimeout(timer);
  }

  /** Call after the exit of the first process. */
  async awaitEmpty(): Promise<void> {
    for (let witness: ProcessEntry | undefined; ; await delay(POLL_MS)) {
      if (witness !== undefined && isUnchanged(witness)) continue;
      const members = this.list();
      // A member may be about to become a daemon.
      if (!this.options.allowDaemons) this.remember(members);
      // Prefer the command's session, to notice promptly when its id becomes free.
      witness = members.find(({ session }) => session === -this.target) ?? members[0];
      if (this.owner === undefined && send(this.target, 0) === 'ESRCH') this.forgetTarget();
      if (witness === undefined && this.target === 0) return;
    }
  }

  private isMarked({ pid }: ProcessEntry): boolean {
    return (
      /^Max file locks +(\d+)/m.exec(readProcFile(pid, 'limits'))?.[1] === `${this.mark}` ||
      `\0${readProcFile(pid, 'environ')}`.includes(`\0${MARK_VARIABLE_PREFIX}${this.mark}=`)
    );
  }

  /** The id of the command's session can be reused as soon as the session is empty. */
  private checkSession(processes: readonly ProcessEntry[]): void {
    if (this.target >= 0 || this.isFirstRunning) return;
    const inside = processes.filter(({ session }) => session === -this.target);
    const isReused = processes.some(({ pid }) => pid === -this.target);
    // /proc may hide the processes of other users.
    const isHidden = inside.length === 0 && send(this.target, 0) !== 'ESRCH';
    if (isReused || (!isHidden && inside.every(({ isZombie }) => isZombie))) this.forgetTarget();
  }

  private forgetTarget(): void {
    this.target = 0;
    this.onChange?.();
  }

  private remember(members: ProcessEntry[]): ProcessEntry[] {
    const ids = members.map(({ id }) => id);
    if (`${ids}` !== `${this.knownIds}`) {
      this.knownIds = ids;
      this.onChange?.();
    }
    return members;
  }
}

/** Whether the process runs as a user that this one may not signal. */
export function isOutOfReach({ pid }: ProcessEntry): boolean {
  return send(pid, 0) === 'EPERM';
}

function isUnchanged({ pid, id, group }: ProcessEntry): boolean {
  const current = readProcess(pid);
  return current?.id === id && current.group === group && !current.isZombie;
}

function sendTo({ pid, id }: ProcessEntry, signal: NodeJS.Signals): void {
  if (readProcess(pid)?.id === id) send(pid, signal);
}

/** Returns the error code, if any. To kill(2), 0 and -1 would mean unrelated processes. */
function send(target: number, signal: NodeJS.Signals | 0): string | undefined {
  if (Math.abs(target) <= 1) return 'ESRCH';
  try {
    return void process.kill(target, signal);
  } catch (error) {
    return errorCode(error);
  }
}
