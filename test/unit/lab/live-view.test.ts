import assert from 'node:assert/strict';
import process from 'node:process';
import { type TestContext, test } from 'node:test';
import type { RunListener } from '../../../node/lab/record.ts';
import { liveView } from '../../../node/lab/report/live-view.ts';
import type { Screen } from '../../../node/lab/report/terminal.ts';
import { sampleRecord } from '../../helpers/lab/lab-record.ts';
import { screenOf } from '../../interop/screen.ts';

Object.assign(process.env, { TERM: 'xterm' });

const TERMINAL = { isTTY: true, columns: 80, rows: 24 };

interface Watched {
  readonly view: RunListener;
  readonly output: string[];
  readonly client: { waitingMs: number };
  shown(): string;
}

/** The sample run after five seconds: board 3 is unplugged and board 2 is the new leader. */
function watch(context: TestContext, screen: Omit<Screen, 'write'>, extra = ''): Watched {
  context.mock.timers.enable({ apis: ['setInterval'] });
  const record = sampleRecord(extra);
  const output: string[] = [];
  const view = liveView({ ...screen, write: (text) => output.push(text) });
  const client = { name: `client 1${extra}`, board: 1, answered: 7, waitingMs: 1000 };
  view.began(record, () => ({ atMs: 5000, clients: [client] }));
  for (const event of record.events) if (event.atMs <= 5000) view.happened(event);
  context.mock.timers.tick(100);
  return { view, output, client, shown: () => screenOf(output.join('').replaceAll('\n', '\r\n')) };
}

test('a terminal shows one line per board, then the clients, and a final summary', (context) => {
  const { view, client, shown } = watch(context, TERMINAL);
  assert.deepEqual(
    shown()
      .match(/^board .*/gm)
      ?.map((line) => line.replace(/ +/g, ' ')),
    [
      'board 1 ───────── is a follower',
      'board 2 ────────█ is the leader',
      'board 3 ██████___ has no power',
    ],
  );
  assert.match(shown(), /^client 1 +waiting 1\.0 s +on board 1$/m);
  client.waitingMs = 0;
  context.mock.timers.tick(100);
  assert.match(shown(), /^client 1 +7 responses +on board 1$/m);
  view.ended(sampleRecord());
  context.mock.timers.tick(100);
  assert.doesNotMatch(shown(), /^board /m);
  assert.match(shown(), /^broken +No acknowledged write is lost\n +\/a is missing\.$/m);
  assert.match(shown(), /^Was anything lost\? +Yes$/m);
});

test('a prompt fits a tiny screen and is erased after Enter', (context) => {
  const { view, output, shown } = watch(context, { isTTY: true, columns: 30, rows: 9 });
  view.asks('Unplug board 2 now, and press Enter.');
  assert.match(shown(), /has no power\n\n>>> Unplug board 2 now, and\n {4}press Enter\.$/m);
  assert.doesNotMatch(shown(), /.{30}/);
  output.push('\n');
  view.asks(null);
  assert.doesNotMatch(shown(), /Enter/);
  assert.equal(shown().match(/running the scenario/g)?.length, 1);
});

test('a pipe gets plain lines for all events, prompts and long waits', (context) => {
  const { view, output, client } = watch(context, {});
  client.waitingMs = 0;
  context.mock.timers.tick(300);
  view.asks('Plug board 3 in.');
  assert.deepEqual(output.slice(-5), [
    '  4.0 s  Board 3 is unplugged, by hand, 2.5 s after the prompt.\n',
    '  4.0 s  Board 3 has no power.\n',
    '  5.0 s  Board 2 is the leader in epoch 2.\n',
    '  5.0 s  Client 1 waited about 1.0 s.\n',
    '>>> Plug board 3 in.\n',
  ]);
});

for (const hasColors of [true, false]) {
  test(`control sequences are escaped ${hasColors ? 'with' : 'without'} color`, (context) => {
    const command = '\x1b]0;title';
    const { view, output } = watch(context, { ...TERMINAL, hasColors: () => hasColors }, command);
    view.asks(command);
    view.ended(sampleRecord(command));
    const text = output.join('');
    assert.ok(!text.includes('\x1b]') && text.includes('\\u001b]0;title'));
    assert.equal(text.includes('\x1b[0m'), hasColors);
  });
}
