/** Runs the `--check` command of `picket elect`. */
import { spawn } from 'node:child_process';
import { once } from 'node:events';
import { setTimeout as delay } from 'node:timers/promises';
import { ProcessTree, SHELL } from '../../../server/net/local/process-tree.ts';
import { exitCodeOf } from './signals.ts';

const MESSAGE_CHARS_MAX = 200;
/** A background process may keep the pipe open after the command's exit. */
const DRAIN_MS = 100;

/** Rejects unless the command exits with code 0. `signal` kills it with its descendants. */
export async function runCheck(
  command: string,
  { isLeader, signal }: { isLeader: boolean; signal: AbortSignal },
): Promise<void> {
  const tree = new ProcessTree();
  const child = spawn(SHELL, ['-c', command], {
    stdio: ['ignore', 'ignore', 'pipe'],
    detached: true,
    env: { ...tree.env, PICKET_ROLE: isLeader ? 'leader' : 'waiting' },
  });
  tree.add(child, true);
  signal.addEventListener('abort', () => tree.kill());
  let output = '';
  child.stderr.setEncoding('utf8').on('data', (text: string) => {
    output = (output + text).slice(-MESSAGE_CHARS_MAX);
  });
  const drained = new Promise((resolve) => child.stderr.once('close', resolve));
  const [code, exitSignal] = await once(child, 'exit');
  await Promise.race([drained, delay(DRAIN_MS)]);
  child.stderr.destroy();
  if (code === 0) return;
  const lastLine = output.trim().split('\n').at(-1);
  throw new Error(`exit code ${exitCodeOf(code, exitSignal)}${lastLine ? ` (${lastLine})` : ''}`);
}
