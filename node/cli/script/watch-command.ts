/** `picket watch`: prints the states of a znode or subtree, or runs a command for each. */
import { spawn } from 'node:child_process';
import { once } from 'node:events';
import process from 'node:process';
import { errorCode } from '../../core/system-error.ts';
import { bytes, type Client, isError } from '../../library/index.ts';
import { ExitCode } from '../../runtime/exit-codes.ts';
import { Failure, notify } from './failure.ts';
import { printJson, printRows, textOf, type ZnodeContent, znodeJson } from './output.ts';
import { withSession } from './session.ts';
import { exitCodeOf, Signals } from './signals.ts';
import type { ZnodeOptions } from './znode-command.ts';

export interface WatchOptions extends ZnodeOptions {
  readonly recursive: boolean;
}

interface State {
  readonly path: string;
  readonly current: ZnodeContent | null;
}

export async function runWatch(
  path: string,
  command: readonly string[],
  options: WatchOptions,
): Promise<number> {
  // Install signal handlers only when running a command. When printing, a blocked write to stdout
  // would keep the handlers from running, and Ctrl-C would have no effect.
  let signals: Signals | undefined;
  const exitCode = await withSession('watch', path, options, async (client) => {
    if (command.length > 0) signals = new Signals();
    await client.sync();
    const watch = options.recursive ? watchSubtree : watchZnode;
    for await (const state of watch(client, path, signals?.interrupted)) {
      await (signals === undefined ? print(state, options.json) : run(command, state, signals));
      if (signals?.stopSignal !== undefined) break;
    }
    return exitCodeOf(ExitCode.ok, signals?.stopSignal);
  });
  return signals?.reraiseIfInterrupted(exitCode) ?? exitCode;
}

async function* watchZnode(
  client: Client,
  path: string,
  signal: AbortSignal | undefined,
): AsyncIterable<State> {
  for await (const entry of client.node(path, bytes).watch({ signal })) {
    yield { path, current: entry && { path, data: entry.value, stat: entry.stat } };
  }
}

async function* watchSubtree(
  client: Client,
  path: string,
  signal: AbortSignal | undefined,
): AsyncIterable<State> {
  const cache = await client
    .cache(path, { timeoutMs: Number.POSITIVE_INFINITY, signal })
    .catch((error) => (isError(error, 'Aborted') ? null : Promise.reject(error)));
  if (cache === null) return;
  const changes = cache.changes({ signal });
  if (cache.get(path) === null) yield { path, current: null };
  yield* changes;
}

function print({ path, current }: State, isJson: boolean): Promise<void> {
  const state = stateOf(current);
  if (isJson) return printJson({ state, path, ...(current && znodeJson(current)) });
  return printRows([current === null ? [state, path] : [state, path, textOf(current.data)]]);
}

/** A command that fails does not end the watch, because the next state may be a valid one. */
async function run(
  [program = '', ...args]: readonly string[],
  { path, current }: State,
  signals: Signals,
): Promise<void> {
  if (program === '') throw new Failure('the command is empty', ExitCode.commandNotFound);
  const env = { ...process.env, PICKET_PATH: path, PICKET_STATE: stateOf(current) };
  const child = spawn(program, args, { env, stdio: ['pipe', 'inherit', 'inherit'] });
  await once(child, 'spawn').catch((error) => {
    const code = errorCode(error);
    const exitCode = code === 'ENOENT' ? ExitCode.commandNotFound : ExitCode.commandNotExecutable;
    throw new Failure(`cannot run ${program} (${code}); check its path and permissions`, exitCode);
  });
  // The command need not read its input.
  child.stdin.on('error', () => undefined).end(current?.data ?? '');
  const exited = once(child, 'exit').then(([code, signal]) => exitCodeOf(code, signal));
  const exitCode = await signals.forward((signal) => child.kill(signal), exited);
  if (exitCode !== ExitCode.ok && signals.stopSignal === undefined) {
    notify('watch', `${program} exited with code ${exitCode} for ${path}`);
  }
}

function stateOf(current: ZnodeContent | null): string {
  return current === null ? 'absent' : 'present';
}
