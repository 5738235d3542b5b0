/** Collects the results of test files, and compares them with the expected failures. */
import { run } from 'node:test';
import type { TestEvent } from 'node:test/reporters';

export interface Result {
  readonly test: string;
  /** The error with its stack. A skipped test also counts as failed. */
  readonly failure: string | undefined;
}

export interface ExpectedFailure {
  readonly test: string;
  /** Keeps the entry from hiding another failure of the same test. */
  readonly failure: RegExp;
}

export async function runTests(files: readonly string[]): Promise<Result[]> {
  const results: Result[] = [];
  const output = new Map<string | undefined, string>();
  const events: AsyncIterable<TestEvent> = run({ files, concurrency: 2 });
  for await (const { type, data } of events) {
    if (type === 'test:stderr' || type === 'test:diagnostic') {
      output.set(data.file, `${output.get(data.file) ?? ''}${data.message.trimEnd()}\n`);
    } else if (type === 'test:pass') {
      if (data.skip) results.push({ test: data.name, failure: `skipped: ${data.skip}` });
      else if (data.details.type !== 'suite') results.push({ test: data.name, failure: undefined });
    } else if (type === 'test:fail') {
      const { error } = data.details;
      if ('failureType' in error && error.failureType === 'subtestsFailed') continue;
      // A file that crashes has no error object, only what it printed.
      const stack = error.cause instanceof Error ? error.cause.stack : undefined;
      const failure = stack ?? `${error.message}\n${output.get(data.file) ?? ''}`;
      results.push({ test: data.name, failure });
    }
  }
  return results;
}

/** Describes each failure that is not listed, and each listed one that did not occur. */
export function compare(results: readonly Result[], listed: readonly ExpectedFailure[]): string[] {
  if (results.length === 0) return ['no test ran'];
  const matches = ({ test, failure }: Result, expected: ExpectedFailure): boolean =>
    test === expected.test && failure !== undefined && expected.failure.test(failure);
  const unlisted = results.filter(
    (result) => result.failure !== undefined && !listed.some((it) => matches(result, it)),
  );
  const absent = listed.filter((it) => !results.some((result) => matches(result, it)));
  return [
    ...unlisted.map(({ test, failure }) => `unlisted failure: ${test}\n${failure}`),
    ...absent.map(({ test }) => `listed difference did not occur: ${test}`),
  ];
}
