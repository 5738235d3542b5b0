/** Error handling, output and waiting for the setup commands. */
import process from 'node:process';
import { setTimeout as delay } from 'node:timers/promises';
import { parseDomains } from '../../config/keys/domain-keys.ts';
import { printable } from '../../core/printable.ts';
import { ExitCode } from '../../runtime/exit-codes.ts';
import { CommandError } from '../common/command-error.ts';
import { withPicketInvocation } from '../invocation.ts';
import { POLL_MS } from '../members/ensemble-access.ts';
import { toFailure } from '../script/failure.ts';
import { runTool } from '../storage/tool-errors.ts';
import { LocalBoard } from './local-board.ts';

const ATTEMPTS_MAX = 10;
const RETRIED_CODES: readonly number[] = [ExitCode.conflict, ExitCode.outcomeUnknown];

export function runSetup(
  name: string,
  file: string,
  work: (board: LocalBoard) => Promise<void>,
): Promise<number> {
  return runTool(name, async () => {
    const board = new LocalBoard(name, file);
    await work(board).catch((error: unknown) => {
      const { message, exitCode } = toFailure(error);
      throw new CommandError(board.withConfigOption(message), exitCode);
    });
    return ExitCode.ok;
  });
}

export function checkDomainOption(domain: string | undefined): void {
  const parsed = domain === undefined ? null : parseDomains(domain);
  if (typeof parsed === 'string') throw new CommandError(`--domain: ${parsed}`);
}

export function print(...lines: readonly string[]): void {
  process.stdout.write(`${withPicketInvocation(lines.map(printable).join('\n'))}\n`);
}

/** Returns false if the condition is still not met after the timeout. */
export async function poll(timeoutMs: number, isMet: () => Promise<boolean>): Promise<boolean> {
  const deadlineMs = performance.now() + timeoutMs;
  while (!(await isMet())) {
    if (performance.now() >= deadlineMs) return false;
    await delay(POLL_MS);
  }
  return true;
}

/** Repeats `change` if another one got in between, or its reply was lost. It must plan anew. */
export async function retryChange<T>(change: () => Promise<T>): Promise<T> {
  for (let attempt = 1; ; attempt += 1) {
    try {
      return await change();
    } catch (error) {
      const failure = toFailure(error);
      if (attempt === ATTEMPTS_MAX || !RETRIED_CODES.includes(failure.exitCode)) throw failure;
      await delay(POLL_MS);
    }
  }
}
