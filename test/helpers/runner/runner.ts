/**
 * Runs test files and prints a short report: each file's duration, each failure in full, the
 * reasons for skipped tests, the failures again in brief (CI often keeps only the last lines), and
 * the totals. With PICKET_TEST_VERBOSE=1 it lists every test instead.
 */
import path from 'node:path';
import process from 'node:process';
import { run } from 'node:test';
import { spec, type TestEvent } from 'node:test/reporters';
import { withSourcePositions } from './source-positions.ts';
import { nameOf } from './test-files.ts';

type Failure = Extract<TestEvent, { type: 'test:fail' }>['data'];

/** A message can hold the logs of a whole ensemble, which would hide the other failures. */
const RECAP_LINES_MAX = 15;
const RECAP_COLUMNS_MAX = 200;

const { PICKET_TEST_VERBOSE } = process.env;

/** Starts the files in the given order; `node --test` would sort them by name. */
export async function runFiles(
  files: readonly string[],
  concurrency: number,
  namePattern?: RegExp,
): Promise<void> {
  const events = run({ files, concurrency, testNamePatterns: namePattern });
  let hasRunTest = false;
  events.on('test:fail', () => {
    process.exitCode = 1;
  });
  // A file without a matching test counts as a test that has passed.
  events.on('test:pass', ({ name, skip, details }) => {
    hasRunTest ||= !skip && details.type !== 'suite' && !files.includes(path.resolve(name));
  });
  const report = PICKET_TEST_VERBOSE === '1' ? events.compose(new spec()) : shortReport(events);
  for await (const text of report) process.stdout.write(withSourcePositions(String(text)));
  if (namePattern !== undefined && !hasRunTest && process.exitCode !== 1) {
    process.stderr.write(`--name: no test that matches ${namePattern} has run\n`);
    process.exitCode = 2;
  }
}

async function* shortReport(events: AsyncIterable<TestEvent>): AsyncGenerator<string> {
  const recap: string[] = [];
  const skipReasons = new Set<string>();
  const stderr = new Map<string | undefined, string>();
  const clearLine = process.stdout.isTTY ? '\r\x1b[K' : '';
  let passed = 0;
  yield 'Running tests...\n';
  for await (const { type, data } of events) {
    if (type === 'test:stderr') {
      stderr.set(data.file, (stderr.get(data.file) ?? '') + data.message);
    } else if (type === 'test:complete' && path.resolve(data.name) === data.file) {
      const seconds = (data.details.duration_ms / 1000).toFixed(1).padStart(6);
      const result = data.details.passed ? '' : 'FAILED ';
      yield `${clearLine}${seconds} s  ${result}${nameOf(data.file)}\n`;
    } else if (type === 'test:pass') {
      if (typeof data.skip === 'string') skipReasons.add(`SKIPPED: ${data.skip}`);
      else if (data.details.type !== 'suite') passed += 1;
      if (process.stdout.isTTY) yield `${clearLine}${passed} passed`;
    } else if (type === 'test:fail' && !isFailureOfSubtests(data)) {
      const { title, message, frames } = describeFailure(data, stderr.get(data.file) ?? '');
      yield `${clearLine}${[`not ok - ${title}`, ...message, ...frames].join('\n  ')}\n`;
      const brief = [...message.slice(0, RECAP_LINES_MAX), ...frames];
      recap.push(`FAILED: ${title}`, ...brief.map((it) => `  ${it.slice(0, RECAP_COLUMNS_MAX)}`));
    } else if (type === 'test:plan' && data.nesting === 0) {
      yield clearLine + [...skipReasons, ...recap].map((line) => `# ${line}\n`).join('');
    } else if (type === 'test:diagnostic' && data.file === undefined) {
      // The totals are the only diagnostics that belong to no file.
      yield `# ${data.message}\n`;
    }
  }
}

function isFailureOfSubtests({ details: { error } }: Failure): boolean {
  return 'failureType' in error && error.failureType === 'subtestsFailed';
}

function describeFailure(
  { name, file, line, column, details: { error } }: Failure,
  stderr: string,
): { title: string; message: string[]; frames: string[] } {
  // A file that crashes has no error object, only what it printed.
  const cause = error.cause instanceof Error ? error.cause : undefined;
  return {
    title: `${name} (${file}:${line}:${column})`,
    message: (cause?.message ?? `${error.message}\n${stderr}`).trimEnd().split('\n'),
    frames: (cause?.stack ?? '').split('\n').filter((it) => /^\s+at (?!.*node:).*:\d+/.test(it)),
  };
}
