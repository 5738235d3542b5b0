/** The bound on repeated log lines. */
import assert from 'node:assert/strict';
import { test } from 'node:test';
import { countRefusal, type Log } from '../../../node/core/log-sink.ts';
import { limitWarnings } from '../../../node/core/repeat-limit.ts';
import { EventLog } from '../../../node/server/admin/events/event-log.ts';

const DAY_SECONDS = 86_400;

function createLog() {
  const clock = { ms: 0, nowMs: () => clock.ms };
  const lines: Record<string, unknown>[] = [];
  const write: Log['warn'] = (message, fields) => void lines.push({ message, ...fields });
  const sink = { debug: () => undefined, info: write, warn: write, error: write };
  return { clock, lines, log: new EventLog().wrap(limitWarnings(sink, clock)) };
}

test('a client that is refused every second costs 163 lines a day, which count the rest', () => {
  const { clock, lines, log } = createLog();
  const attempt = { cause: 'clientHandshake', address: '192.0.2.1', reason: '' } as const;
  for (let second = 0; second < DAY_SECONDS; second++, clock.ms += 1000) {
    const text = `refused 192.0.2.1:${32_768 + (second % 28_000)}: at 0x${second.toString(16)}`;
    countRefusal(log, attempt).info(text);
  }
  assert.equal(lines.length, 163);
  assert.deepEqual(Object.entries(lines.at(-1) ?? {}).at(-1), ['omitted', 599]);
});

test('a repeating warning hides neither other subjects nor progress, even among many', () => {
  const { lines, log } = createLog();
  for (let count = 0; count < 3000; count++) {
    log.warn(`server 2 has been silent for ${count} s`);
    log.error(`closed 10.0.${count >> 8}.${count & 255}`);
    log.info('wrote a snapshot');
  }
  log.warn('server 3 has been silent for 1 s');
  const countOf = (start: string): number =>
    lines.filter(({ message }) => String(message).startsWith(start)).length;
  assert.deepEqual(['server 2', 'server 3', 'closed', 'wrote'].map(countOf), [20, 1, 3000, 3000]);
});
