/** `picket lock` and `picket elect`: run a command while holding a lock or the leadership. */
import process from 'node:process';
import { setTimeout as delay } from 'node:timers/promises';
import { type Client, type Contender, isError, type Lock } from '../../library/index.ts';
import { ExitCode } from '../../runtime/exit-codes.ts';
import type { ConnectionOptions } from '../connection/connection-options.ts';
import { Failure, notify, reportingFailure } from './failure.ts';
import { type GuardResult, runGuarded } from './guarded-process.ts';
import { notFoundHint } from './not-found-hint.ts';
import { printJson, printRows } from './output.ts';
import { openSession, withSession } from './session.ts';
import { exitCodeOf, Signals } from './signals.ts';

const TLS_RETRY_MS = 1000;

interface ContenderOptions extends ConnectionOptions {
  readonly id?: string;
  /** In milliseconds. */
  readonly sessionTimeout: number;
  readonly foreground: boolean;
}

export interface LockOptions extends ContenderOptions {
  readonly shared: boolean;
  readonly nonblock: boolean;
  /** In milliseconds. */
  readonly wait?: number;
  readonly conflictExitCode: number;
}

export interface ElectOptions extends ContenderOptions {
  readonly leader: boolean;
  readonly listen: boolean;
  readonly json: boolean;
}

/** Each election costs writes, so a command that keeps exiting is restarted with a backoff. */
const RESTART_MS_MIN = 1000;
const RESTART_MS_MAX = 30_000;
const CANNOT_RUN: readonly number[] = [ExitCode.commandNotExecutable, ExitCode.commandNotFound];

export function runLock(
  path: string,
  command: readonly string[],
  options: LockOptions,
): Promise<number> {
  const { id, shared, nonblock, wait } = options;
  return contend('lock', path, command, options, async ({ client, signals, run }) => {
    const ifAvailable = nonblock || wait === 0;
    let lock: Lock;
    try {
      lock = await client.lock(path, {
        id,
        mode: shared ? 'shared' : 'exclusive',
        ifAvailable,
        timeoutMs: ifAvailable ? undefined : wait,
        signal: signals.interrupted,
      });
    } catch (error) {
      const isBusy = ifAvailable
        ? isError(error, 'NotAvailable')
        : wait !== undefined && isError(error, 'Timeout') && client.state === 'connected';
      // Print nothing, like flock(1), or cron would send mail whenever another board ran the job.
      if (isBusy) return options.conflictExitCode;
      throw error;
    }
    // Closing the session releases the lock.
    const { exitCode, isLost } = await run(lock);
    return isLost ? ExitCode.lockLost : exitCode;
  });
}

export function runElect(
  path: string,
  command: readonly string[],
  options: ElectOptions,
): Promise<number> {
  return contend('elect', path, command, options, async ({ client, signals, run }) => {
    const signal = signals.interrupted;
    for (let restartMs = RESTART_MS_MIN; ; ) {
      const term = await client.lead(path, { id: options.id, signal });
      notify('elect', `leading ${path} with token ${term.token}`);
      const startedMs = performance.now();
      const { exitCode, isLost } = await run(term);
      if (signals.stopSignal !== undefined) return isLost ? ExitCode.lockLost : exitCode;
      if (!isLost && CANNOT_RUN.includes(exitCode)) return exitCode;
      await term.release();
      if (isLost) continue;
      if (performance.now() - startedMs > RESTART_MS_MAX) restartMs = RESTART_MS_MIN;
      const next = `rejoining the election in ${restartMs / 1000} s`;
      notify('elect', `the command exited with code ${exitCode}; ${next}`);
      await delay(restartMs, undefined, { signal });
      restartMs = Math.min(2 * restartMs, RESTART_MS_MAX);
    }
  });
}

export function runShowLeader(path: string, options: ElectOptions): Promise<number> {
  const print = (leader: Contender | null): Promise<void> =>
    options.json ? printJson(leader) : printRows([[leader?.id ?? '']]);
  const session = { ...options, timeout: options.sessionTimeout };
  return withSession('elect', path, session, async (client) => {
    await client.sync();
    for await (const leader of client.watchLeader(path)) {
      if (options.leader && leader === null) {
        throw new Failure(`${path} has no leader`, ExitCode.noZnode);
      }
      await print(leader);
      if (options.leader) break;
    }
  });
}

interface Contention {
  readonly client: Client;
  readonly signals: Signals;
  run(lock: Lock): Promise<GuardResult>;
}

async function contend(
  name: 'lock' | 'elect',
  path: string,
  command: readonly string[],
  options: ContenderOptions,
  work: (contention: Contention) => Promise<number>,
): Promise<number> {
  if (process.platform === 'win32') {
    notify(name, 'Windows has no process groups to stop the command with; use WSL or the library');
    return ExitCode.wrapperFailed;
  }
  const signals = new Signals();
  const connectAndWork = async (): Promise<number> => {
    let client: Client | undefined;
    try {
      client = await connectContender(name, path, options, signals.interrupted);
      const connected = client;
      const run = async (lock: Lock): Promise<GuardResult> => {
        const { sessionTimeoutMs } = connected;
        const isForeground = options.foreground;
        const guard = { name, command, lock, sessionTimeoutMs, isForeground, signals };
        const result = await runGuarded(guard);
        const hint = result.exitCode === ExitCode.commandNotFound && notFoundHint(command);
        if (hint) notify(name, hint);
        return result;
      };
      return await work({ client, signals, run });
    } catch (error) {
      if (signals.interrupted.aborted) return exitCodeOf(null, signals.stopSignal);
      throw error;
    } finally {
      await client?.close();
    }
  };
  return signals.reraiseIfInterrupted(
    await reportingFailure(name, connectAndWork, ExitCode.wrapperFailed),
  );
}

/** `elect` keeps trying, because after a power cut it may start before any server. */
async function connectContender(
  name: 'lock' | 'elect',
  path: string,
  options: ContenderOptions,
  signal: AbortSignal,
): Promise<Client> {
  for (let isFirst = true; ; isFirst = false) {
    try {
      return await openSession(name, path, { ...options, timeout: options.sessionTimeout }, signal);
    } catch (error) {
      const isUnreachable = error instanceof Failure && error.exitCode === ExitCode.unreachable;
      // Retry TLS failures too: certificates appear invalid until both ends have set their clocks.
      const isTls = isError(error, 'TlsFailed');
      if (name === 'lock' || !(isUnreachable || isTls)) throw error;
      if (isFirst) notify(name, `still trying: ${error.message}`);
      if (isTls) await delay(TLS_RETRY_MS, undefined, { signal }).catch(() => undefined);
    }
  }
}
