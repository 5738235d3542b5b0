/** Opens the session of a script command from its options. */

import { checkPath } from '../../../client/library/arguments.ts';
import { LibraryClient } from '../../../client/library/client.ts';
import { Connection } from '../../../client/library/connection.ts';
import { isError } from '../../../client/library/index.ts';
import { formatHostPort, parseConnectString } from '../../../client/session/connect-string.ts';
import { sendFourLetterWord } from '../../../client/session/four-letter-word.ts';
import { parseSrvr } from '../../../client/session/srvr-response.ts';
import type { Dial } from '../../../client/session/transport.ts';
import { picket } from '../../../common/formats/command-text.ts';
import { ExitCode } from '../../../server/runtime/exit-codes.ts';
import { CommandError } from '../command/command-error.ts';
import { notify } from '../command/report.ts';
import type { ConnectionOptions } from './connection-options.ts';
import { runClientCommand } from './failure.ts';
import { resolveTarget, type Target } from './target.ts';

const PROBE_MS_MAX = 1000;

export interface SessionOptions extends ConnectionOptions {
  /** In milliseconds. */
  readonly timeout: number;
  /** In milliseconds. Default: `timeout`. */
  readonly sessionTimeout?: number;
  /** Only long-running commands have this option. */
  readonly learnServers?: boolean;
}

/** Runs `work` in a session, and resolves to the exit code. */
export function withSession(
  name: string,
  path: string,
  options: SessionOptions,
  work: (client: LibraryClient) => Promise<number | undefined> | Promise<void>,
): Promise<number> {
  return runClientCommand(name, async () => {
    const client = await openSession(name, path, options);
    try {
      return (await work(client)) ?? ExitCode.ok;
    } finally {
      await client.close();
    }
  });
}

export async function openSession(
  name: string,
  path: string,
  { timeout, sessionTimeout = timeout, learnServers, ...options }: SessionOptions,
  signal?: AbortSignal,
): Promise<LibraryClient> {
  checkPath(path);
  const warn = (message: string): void => notify(name, message);
  const target = await resolveTarget(options, { warn, opensSession: true });
  return await connectTo(name, target, timeout, signal, learnServers, sessionTimeout);
}

export async function connectTo(
  ...args: Parameters<typeof openConnection>
): Promise<LibraryClient> {
  return new LibraryClient(await openConnection(...args));
}

export async function openConnection(
  name: string,
  { server, dial, logins, isSecure, isFixed }: Target,
  timeoutMs: number,
  signal?: AbortSignal,
  learnServers = false,
  // Each server gets a share of the session timeout, so all are tried within `timeoutMs`.
  sessionTimeoutMs = timeoutMs,
): Promise<Connection> {
  const connectOptions = {
    // `dial` already logs in, but the library needs the user name to inherit a digest ACL.
    login: logins.digest,
    tls: isSecure,
    learnServers,
    timeoutMs,
    sessionTimeoutMs,
    signal,
    onError: ({ message }: Error) => notify(name, message),
  };
  try {
    return await Connection.open(server, connectOptions, dial);
  } catch (error) {
    if (!isError(error, 'Timeout')) throw error;
    const waiting = await findWaitingServers(server, dial, timeoutMs);
    if (waiting.length > 0) {
      const remedy = `run ${picket('status')} for the cause and the remedy`;
      const problem = `there is no quorum: ${waiting.join(', ')} answered, but without a leader`;
      throw new CommandError(`${problem}; ${remedy}`, ExitCode.unreachable);
    }
    const check = isFixed ? '' : 'check --server or PICKET_SERVER, and ';
    const remedy = `${check}run ${picket('status')}`;
    throw new CommandError(`${error.detail}; ${remedy}`, ExitCode.unreachable);
  }
}

/** A server without a quorum grants no session, but answers `srvr`. Empty if any server serves. */
async function findWaitingServers(server: string, dial: Dial, waitedMs: number): Promise<string[]> {
  const { hosts } = parseConnectString(server);
  const timeoutMs = Math.min(PROBE_MS_MAX, waitedMs / 2);
  const texts = await Promise.all(
    hosts.map((host) => sendFourLetterWord('srvr', { ...host, dial, timeoutMs })),
  );
  const roles = texts.map((text) => parseSrvr(text).role);
  if (roles.some((role) => role !== null && role !== 'looking')) return [];
  return hosts.filter((_, index) => roles[index] === 'looking').map(formatHostPort);
}
