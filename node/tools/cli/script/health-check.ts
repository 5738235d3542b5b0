/** Runs a `--check` command of `picket elect`. */
import { spawn } from 'node:child_process';
import { once } from 'node:events';
import { Readable } from 'node:stream';
import { setTimeout as delay } from 'node:timers/promises';
import { ProcessTree, SHELL } from '../../../server/net/local/process-tree.ts';
import { exitCodeOf } from './signals.ts';

const MESSAGE_CHARS_MAX = 200;
/** A daemon may keep the pipe open after the command's exit. */
const DRAIN_MS = 100;
/** Kills the command's process group once this process closes fd 3, or dies. */
const SCRIPT = `(read -r _ <&3; kill -KILL 0) >&- 2>&- & exec ${SHELL} -c "$1" 3<&- 2>&1`;

/** Rejects unless the command exits with code 0. `signal` kills it with its descendants. */
export async function runCheck(
  command: string,
  { isLeader, signal }: { isLeader: boolean; signal: AbortSignal },
): Promise<void> {
  signal.throwIfAborted();
  const tree = new ProcessTree();
  const child = spawn(SHELL, ['-c', SCRIPT, 'picket-check', command], {
    stdio: ['ignore', 'pipe', 'ignore', 'pipe'],
    detached: true,
    env: { ...tree.env, PICKET_ROLE: isLeader ? 'leader' : 'waiting' },
  });
  const [, stdout, , lifeline] = child.stdio;
  tree.add(child, true);
  await once(child, 'spawn');
  if (!(stdout instanceof Readable)) throw new Error('not spawned');
  const kill = (): void => tree.kill();
  signal.addEventListener('abort', kill);
  let output = '';
  stdout.setEncoding('utf8').on('data', (text: string) => {
    output = (output + text).slice(-MESSAGE_CHARS_MAX);
  });
  const drained = new Promise((resolve) => stdout.once('close', resolve));
  const [code, exitSignal] = await once(child, 'exit');
  signal.removeEventListener('abort', kill);
  lifeline?.destroy();
  await Promise.race([drained, delay(DRAIN_MS)]);
  stdout.destroy();
  if (code === 0) return;
  const lastLine = output.trim().split('\n').at(-1);
  throw new Error(`exit code ${exitCodeOf(code, exitSignal)}${lastLine ? ` (${lastLine})` : ''}`);
}
