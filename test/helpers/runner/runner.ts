/**
 * Runs test files, and repeats the failures at the end: a run prints twenty thousand lines, and CI
 * often keeps only the last of them.
 */
import process from 'node:process';
import { run } from 'node:test';
import { spec, type TestEvent, tap } from 'node:test/reporters';
import { withSourcePositions } from './source-positions.ts';

type Failure = Extract<TestEvent, { type: 'test:fail' }>['data'];

/** A message may hold the whole logs of an ensemble, which would push the other failures out. */
const MESSAGE_LINES_MAX = 15;
const LINE_LENGTH_MAX = 200;

/** Begins the files in the order in which they come; `node --test` would sort them by name. */
export async function runFiles(files: readonly string[], concurrency: number): Promise<void> {
  const events = run({ files, concurrency });
  events.on('test:fail', () => {
    process.exitCode = 1;
  });
  // The report for terminals repeats failures by itself.
  const lines = process.stdout.isTTY
    ? events.compose(new spec())
    : tap(withFailuresRepeated(events));
  for await (const text of lines) process.stdout.write(withSourcePositions(String(text)));
}

async function* withFailuresRepeated(events: AsyncIterable<TestEvent>): AsyncGenerator<TestEvent> {
  const lines: string[] = [];
  for await (const event of events) {
    if (event.type === 'test:fail') lines.push(...linesOf(event.data));
    // The summary follows the plan of the whole run.
    if (event.type === 'test:plan' && event.data.nesting === 0) {
      for (const message of lines.splice(0)) {
        yield { type: 'test:diagnostic', data: { message, nesting: 0 } };
      }
    }
    yield event;
  }
}

function linesOf({ name, file, line, column, details: { error } }: Failure): string[] {
  if ('failureType' in error && error.failureType === 'subtestsFailed') return [];
  const stack = error.cause instanceof Error ? (error.cause.stack ?? '') : '';
  const ownFrames = stack.split('\n').filter((each) => /^\s+at (?!.*node:).*:\d+/.test(each));
  const message = error.cause instanceof Error ? error.cause.message : error.message;
  const details = [...message.split('\n', MESSAGE_LINES_MAX), ...ownFrames];
  return [
    `FAILED: ${name} (${file}:${line}:${column})`,
    ...details.map((each) => `  ${each.slice(0, LINE_LENGTH_MAX)}`),
  ];
}
