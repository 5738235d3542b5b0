/** Runs one sequence of steps in a process with its own isolated network, and reports on it. */
import { spawn } from 'node:child_process';
import { once } from 'node:events';
import path from 'node:path';
import { wrapInNewNetwork } from '../../../node/tools/lab/boards/virtual/network.ts';
import { BOARD_COUNT } from './site.ts';
import type { Mode } from './steps.ts';

export const STEPS_PER_SEED = 12;

export interface Trial {
  readonly steps:
    | readonly string[]
    | { readonly seed: number; readonly length: number; readonly mode?: Mode };
  /** Another build's `picket` command. */
  readonly main?: string | undefined;
  /** Prints the commands and their output. */
  readonly isVerbose?: boolean | undefined;
  /** After a failure, keeps the transcript and the servers' files in a temporary directory. */
  readonly keepsLogs?: boolean;
}

export interface Outcome {
  readonly steps: string[];
  readonly counts: Record<string, number>;
  failure?: { readonly rule: string; readonly text: string };
  logDir?: string;
}

export async function runTrial(trial: Trial): Promise<Outcome> {
  const worker = path.join(import.meta.dirname, 'worker.js');
  const [program, ...args] = wrapInNewNetwork(BOARD_COUNT, [
    process.execPath,
    worker,
    JSON.stringify(trial),
  ]);
  const child = spawn(program, args, {
    stdio: ['ignore', 'inherit', 'inherit', 'ipc'],
    // Every process would read the certificates at startup, or notify this one's service manager.
    env: { ...process.env, NODE_EXTRA_CA_CERTS: undefined, NOTIFY_SOCKET: undefined },
  });
  let outcome: Outcome | undefined;
  child.on('message', (message: Outcome) => {
    outcome = message;
  });
  const [code, signal] = await once(child, 'close');
  if (outcome === undefined) throw new Error(`the operator exited with ${code ?? signal}`);
  return outcome;
}

/** Drops each step, the last first, without which the same rule is still violated. */
export async function shrink(failed: Outcome, main?: string): Promise<Outcome> {
  let best = failed;
  for (let index = best.steps.length - 2; index > 0; index -= 1) {
    if (index >= best.steps.length) continue;
    const outcome = await runTrial({ steps: best.steps.toSpliced(index, 1), main });
    if (outcome.failure?.rule === failed.failure?.rule) best = outcome;
  }
  return best;
}

export function describeFailure({ failure, steps, logDir }: Outcome): string {
  return [
    `${failure?.rule}: ${failure?.text}`,
    ...(logDir === undefined ? [] : [`logs: ${logDir}`]),
    `repeat with: npm run suite -- operator --steps '${steps.join(' ')}'`,
  ].join('\n');
}
