/** Runs the programs of a suite, and stops them with all their descendants. */
import { spawn } from 'node:child_process';
import { once } from 'node:events';
import os from 'node:os';
import process from 'node:process';
import { ProcessTree, SHELL } from '../../../node/server/net/local/process-tree.ts';

export interface Step {
  readonly command: readonly string[];
  readonly env?: Readonly<Record<string, string>> | undefined;
}

/** Time for a suite to remove its boards, mounts and namespaces. */
const GRACE_MS = 20_000;
/** Descriptor 3 closes when this process dies, so that the step also stops after a SIGKILL. */
const GUARD = '(read _ <&3; kill 0) >&- 2>&- & exec "$@" 3<&-';

/** Aborts, with the exit code as its reason, when this process is asked to stop. */
export function stopSignal(): AbortSignal {
  const controller = new AbortController();
  const stop = (name: NodeJS.Signals): void => controller.abort(128 + os.constants.signals[name]);
  for (const name of ['SIGINT', 'SIGTERM', 'SIGHUP'] as const) process.on(name, stop);
  // npm signals only its shell, which dies without passing the signal on.
  const {
    ppid,
    env: { npm_lifecycle_event: script },
  } = process;
  if (script === 'suite') setInterval(() => process.ppid !== ppid && stop('SIGTERM'), 200).unref();
  return controller.signal;
}

/** Resolves to the exit code of the first step that fails, or 0. `log` is a file descriptor. */
export async function runSteps(
  steps: readonly Step[],
  stop: AbortSignal,
  log?: number,
): Promise<number> {
  for (const step of steps) {
    const code = stop.aborted ? 1 : await runStep(step, stop, log);
    if (stop.aborted) return stop.reason;
    if (code !== 0) return code;
  }
  return 0;
}

async function runStep({ command, env }: Step, stop: AbortSignal, log?: number): Promise<number> {
  const tree = new ProcessTree();
  const detached = process.platform !== 'win32';
  const [program = '', ...args] = detached ? [SHELL, '-c', GUARD, 'suite', ...command] : command;
  const child = spawn(program, args, {
    stdio: log === undefined ? [0, 1, 2, 'pipe'] : ['ignore', log, log, 'pipe'],
    env: { ...tree.env, ...env },
    detached,
  });
  tree.add(child, detached);
  const terminate = (): void => {
    tree.signal('SIGTERM');
    setTimeout(() => tree.kill(), GRACE_MS).unref();
  };
  stop.addEventListener('abort', terminate);
  const [code] = await once(child, 'exit');
  stop.removeEventListener('abort', terminate);
  child.stdio[3]?.destroy();
  if (stop.aborted) await tree.awaitEmpty();
  return code ?? 1;
}
