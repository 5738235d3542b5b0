/** `picket lock` and `picket elect`: run a command while holding a lock or the leadership. */

import process from 'node:process';
import { setTimeout as delay } from 'node:timers/promises';
import {
  type Client,
  type Contender,
  isError,
  type LeadOptions,
  type Lock,
} from '../../../client/library/index.ts';
import { HeldLock } from '../../../client/library/recipes/held-lock.ts';
import { CONNECT_DELAY_MS_MAX, RetryDelay } from '../../../client/session/retry-delay.ts';
import type { TreeOptions } from '../../../server/net/local/process-tree.ts';
import { ExitCode } from '../../../server/runtime/exit-codes.ts';
import { CommandError } from '../../management/command/command-error.ts';
import { notify, runCommand } from '../../management/command/report.ts';
import type { ConnectionOptions } from '../../management/connection/connection-options.ts';
import { toClientFailure } from '../../management/connection/failure.ts';
import { openSession, withSession } from '../../management/connection/session.ts';
import { type GuardResult, runGuarded } from './guarded-process.ts';
import { runCheck } from './health-check.ts';
import { printJson, printRows } from './output.ts';
import { notFoundHint } from './program-lookup.ts';
import { RejoinDelay } from './rejoin-delay.ts';
import { exitCodeOf, Signals } from './signals.ts';

/** Connecting and taking a free lock each take time, however little remains of `--wait`. */
const STEP_MS_MIN = 1000;
/** A scheduled job is not called again soon, so it outwaits even a slow election. */
const ONCE_PER_CONNECT_MS_MAX = 60_000;

interface ContenderOptions extends ConnectionOptions, Required<TreeOptions> {
  readonly id?: string;
  /** In milliseconds. */
  readonly sessionTimeout: number;
  readonly foreground: boolean;
  readonly containerAncestors: boolean;
  /** How long to look for a server. Default: the session timeout. */
  readonly connectMs?: number | undefined;
}

export interface LockOptions extends ContenderOptions {
  readonly shared: boolean;
  readonly nonblock: boolean;
  /** In milliseconds. */
  readonly wait?: number;
  readonly conflictExitCode: number;
  /** In milliseconds. */
  readonly oncePer?: number;
}

export interface ElectOptions extends ContenderOptions {
  readonly leader: boolean;
  readonly listen: boolean;
  readonly json: boolean;
  readonly boardHealth: boolean;
  readonly check?: readonly string[];
  /** In milliseconds. */
  readonly checkInterval: number;
  /** In milliseconds. */
  readonly checkTimeout: number;
}

const CANNOT_RUN: readonly number[] = [ExitCode.commandNotExecutable, ExitCode.commandNotFound];

export function runLock(
  path: string,
  command: readonly string[],
  options: LockOptions,
): Promise<number> {
  const { id, shared, nonblock, wait, oncePer, containerAncestors } = options;
  const ifAvailable = nonblock || wait === 0;
  const waitMs = ifAvailable ? undefined : wait;
  const scheduledMs = Math.min(Math.floor((oncePer ?? 0) / 4), ONCE_PER_CONNECT_MS_MAX);
  const connectMs = waitMs
    ? Math.max(waitMs, STEP_MS_MIN)
    : Math.max(options.sessionTimeout, scheduledMs);
  const startMs = performance.now();
  const contender = { ...options, connectMs };
  return contend('lock', path, command, contender, async ({ client, signals, run }) => {
    const elapsedMs = Math.floor(performance.now() - startMs);
    const common = {
      id,
      containerAncestors,
      timeoutMs: waitMs && Math.max(waitMs - elapsedMs, Math.min(waitMs, STEP_MS_MIN)),
      signal: signals.interrupted,
    };
    const acquire = (work: Contention['run']): Promise<unknown> =>
      oncePer === undefined
        ? client.lock(path, { ...common, mode: shared ? 'shared' : 'exclusive', ifAvailable }, work)
        : client.oncePer(path, { ...common, periodMs: oncePer }, work);
    try {
      // If the release fails, closing the session releases the lock.
      const { exitCode, isLost } = await hold(acquire, run);
      return isLost ? ExitCode.lockLost : exitCode;
    } catch (error) {
      const isBusy = ifAvailable
        ? isError(error, 'NotAvailable')
        : (wait ?? oncePer) !== undefined &&
          isError(error, 'Timeout') &&
          client.state === 'connected';
      if (!isBusy) throw error;
      // Report only a missed period. Otherwise, cron would mail whenever another board ran the job.
      if (oncePer !== undefined) notify('lock', `the command is due, but ${path} is still locked`);
      return options.conflictExitCode;
    }
  });
}

export function runElect(
  path: string,
  command: readonly string[],
  options: ElectOptions,
): Promise<number> {
  return contend('elect', path, command, options, async ({ client, signals, run }) => {
    const signal = signals.interrupted;
    const { id, containerAncestors, boardHealth, check } = options;
    const leadOptions: LeadOptions = {
      ...{ id, containerAncestors, signal, boardHealth },
      ...(check !== undefined && {
        check: async (call) => {
          for (const each of check) await runCheck(each, call);
        },
        checkIntervalMs: options.checkInterval,
        checkTimeoutMs: options.checkTimeout,
      }),
      onHealth: (message) => notify('elect', message),
    };
    const rejoin = new RejoinDelay();
    for (;;) {
      let startedMs = 0;
      const stepDown = new AbortController();
      const { exitCode, isLost, releaseError } = await hold(
        (work) => client.lead(path, leadOptions, work),
        (term) => {
          notify('elect', `leading ${path} with token ${term.token}`);
          startedMs = performance.now();
          if (term instanceof HeldLock) term.onStepDown = () => stepDown.abort();
          return run(term, stepDown.signal);
        },
      );
      if (signals.stopSignal !== undefined) return isLost ? ExitCode.lockLost : exitCode;
      const hasSteppedDown = stepDown.signal.aborted;
      if (!isLost && !hasSteppedDown && CANNOT_RUN.includes(exitCode)) return exitCode;
      if (releaseError !== undefined) throw releaseError;
      if (hasSteppedDown) continue;
      const delayMs = rejoin.nextMs(startedMs, performance.now(), isLost);
      if (delayMs === 0) continue;
      const cause = isLost
        ? 'another term ended early'
        : `the command exited with code ${exitCode}`;
      notify('elect', `${cause}; rejoining the election in ${delayMs / 1000} s`);
      await delay(delayMs, undefined, { signal });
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
        throw new CommandError(`${path} has no leader`, ExitCode.noZnode);
      }
      await print(leader);
      if (options.leader) break;
    }
  });
}

interface Contention {
  readonly client: Client;
  readonly signals: Signals;
  run(lock: Lock, stepDown?: AbortSignal): Promise<GuardResult>;
}

/** Runs the command in a callback, for which the library keeps a lost lock's znode to the end. */
async function hold(
  acquire: (work: Contention['run']) => Promise<unknown>,
  run: Contention['run'],
): Promise<GuardResult & { releaseError?: unknown }> {
  let running: Promise<GuardResult> | undefined;
  try {
    await acquire((lock) => {
      running = run(lock);
      return running;
    });
    // With --once-per, another call may have had this period.
    return (await running) ?? { exitCode: 0, isLost: false };
  } catch (error) {
    if (running === undefined) throw error;
    return { ...(await running), releaseError: isError(error, 'LockLost') ? undefined : error };
  }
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
  const signals = new Signals(options.ignoreHangup);
  const connectAndWork = async (): Promise<number> => {
    let client: Client | undefined;
    try {
      client = await connectContender(name, path, options, signals.interrupted);
      const connected = client;
      const run: Contention['run'] = async (lock, stepDown) => {
        const { sessionTimeoutMs } = connected;
        const isForeground = options.foreground;
        const stopsAfterFailure = name === 'elect';
        const guard = { name, command, lock, sessionTimeoutMs, isForeground, signals };
        const result = await runGuarded({ ...guard, tree: options, stopsAfterFailure, stepDown });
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
    await runCommand(
      name,
      connectAndWork,
      (error) => new CommandError(toClientFailure(error).message, ExitCode.wrapperFailed),
    ),
  );
}

/** `elect` keeps trying, because after a power cut it may start before any server. */
async function connectContender(
  name: 'lock' | 'elect',
  path: string,
  options: ContenderOptions,
  signal: AbortSignal,
): Promise<Client> {
  const timeout = options.connectMs ?? options.sessionTimeout;
  const tlsRetry = new RetryDelay(CONNECT_DELAY_MS_MAX);
  for (let isFirst = true; ; isFirst = false) {
    try {
      return await openSession(name, path, { ...options, timeout }, signal);
    } catch (error) {
      const isUnreachable =
        error instanceof CommandError && error.exitCode === ExitCode.unreachable;
      // Retry TLS failures too: certificates appear invalid until both ends have set their clocks.
      const isTls = isError(error, 'TlsFailed');
      if (name === 'lock' || !(isUnreachable || isTls)) throw error;
      if (isFirst) notify(name, `still trying: ${error.message}`);
      if (!isTls) continue;
      await delay(tlsRetry.nextMs(performance.now()), undefined, { signal }).catch(() => undefined);
    }
  }
}
