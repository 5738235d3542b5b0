/** Output, option parsing and error reporting for the benchmark programs. */
import { errorMessage } from '../../node/core/system-error.ts';

/** Prints a result. */
export function print(text: string): void {
  process.stdout.write(`${text}\n`);
}

/** Reports progress. */
export function log(line: string): void {
  process.stderr.write(`${line}\n`);
}

export function parsePositive(option: string, text: string): number {
  const value = Number(text);
  if (value > 0 && Number.isFinite(value)) return value;
  throw new Error(`--${option} must be a number above 0, not '${text}'`);
}

export function parseRounds(text: string, min = 1): number {
  const value = Number(text);
  if (Number.isInteger(value) && value >= min) return value;
  throw new Error(`--rounds must be a whole number of at least ${min}, not '${text}'`);
}

/** No names select everything. */
export function select<T>(
  noun: string,
  choices: Readonly<Record<string, T>>,
  names: string[],
): T[] {
  const known = Object.keys(choices);
  const unknown = names.find((name) => !known.includes(name));
  if (unknown !== undefined)
    throw new Error(`'${unknown}' is not a ${noun}; choose from ${known.join(', ')}`);
  return Object.entries(choices).flatMap(([name, choice]) =>
    names.length === 0 || names.includes(name) ? [choice] : [],
  );
}

/** Reports a failure without a stack trace, and exits with `exitCode`. */
export async function runMain(main: () => Promise<void>, exitCode = 1): Promise<void> {
  try {
    await main();
  } catch (error) {
    log(errorMessage(error));
    process.exitCode = exitCode;
  }
}
