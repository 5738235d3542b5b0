/** Error handling and retries for the setup commands. */
import { setTimeout as delay } from 'node:timers/promises';
import { ConfigError } from '../../../common/config/config-error.ts';
import { parseDomains } from '../../../common/config/keys/key-formats.ts';
import { canonicalKey } from '../../../common/config/keys/known-keys.ts';
import { ExitCode } from '../../../server/runtime/exit-codes.ts';
import { LocalBoard } from '../../management/board/local-board.ts';
import { CommandError } from '../../management/command/command-error.ts';
import { POLL_MS } from '../../management/command/poll.ts';
import { warn } from '../../management/command/report.ts';
import { runTool } from '../../management/command/tool-errors.ts';
import { toFailure } from '../../management/connection/failure.ts';

const USED_KEYS = /^((secureC|c)lientPort(Address)?|(init|sync)Limit)$/;
const ATTEMPTS_MAX = 10;
const RETRIED_CODES: readonly number[] = [ExitCode.conflict, ExitCode.outcomeUnknown];

export function runSetup(
  name: string,
  file: string,
  work: (board: LocalBoard) => Promise<void>,
): Promise<number> {
  return runTool(name, async () => {
    await work(new LocalBoard(name, file)).catch((error: unknown) => {
      throw toFailure(error);
    });
    return ExitCode.ok;
  });
}

export function checkDomainOption(domain: string | undefined): void {
  const parsed = domain === undefined ? null : parseDomains(domain);
  if (typeof parsed === 'string') throw new CommandError(`--domain: ${parsed}`);
}

/** An invalid value reads as its default, which the command would then build on or write back. */
export function requireLiteralValues(board: LocalBoard): void {
  const { config, findings } = board.read();
  // The other problems of picket.voters are about keys that the command is going to set.
  const isUsed = (key: string): boolean =>
    key === 'picket.voters' ? config.voters.max === 0 : USED_KEYS.test(key);
  const problems = findings.problems.filter(
    ({ key, value }) => value !== undefined && isUsed(canonicalKey(key)),
  );
  if (problems.length > 0) throw new ConfigError(problems);
  // A standalone server tolerates invalid limits.
  for (const { key, line, message } of findings.warningDetails)
    if (line !== undefined && /^(init|sync)Limit$/.test(key))
      warn(`${board.file}: ${key}: ${message}`);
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
