import assert from 'node:assert/strict';
import process from 'node:process';
import { type TestContext, test } from 'node:test';
import type { RunListener } from '../../../../node/tools/lab/record.ts';
import { createLiveView } from '../../../../node/tools/lab/report/live-view.ts';
import type { Screen } from '../../../../node/tools/lab/report/terminal.ts';
import { sampleRecord } from '../../../helpers/lab/lab-record.ts';
import { renderScreen } from '../../../interop/clients/screen.ts';

Object.assign(process.env, { TERM: 'xterm' });

const TERMINAL = { isTTY: true, columns: 80, rows: 24 };

interface ViewFixture {
  readonly view: RunListener;
  readonly output: string[];
  readonly client: { waitingMs: number };
  screenText(): string;
}

/** The sample run after five seconds: board 3 is unplugged and board 2 is the new leader. */
function startView(context: TestContext, screen: Omit<Screen, 'write'>, extra = ''): ViewFixture {
  context.mock.timers.enable({ apis: ['setInterval'] });
  const record = sampleRecord(extra);
  const output: string[] = [];
  const view = createLiveView({ ...screen, write: (text) => output.push(text) });
  const client = { name: `client 1${extra}`, board: 1, answered: 7, waitingMs: 1000 };
  view.onStart(record, () => ({ atMs: 5000, clients: [client] }));
  for (const event of record.events) if (event.atMs <= 5000) view.onEvent(event);
  context.mock.timers.tick(100);
  return {
    view,
    output,
    client,
    screenText: () => renderScreen(output.join('').replaceAll('\n', '\r\n')),
  };
}

test('a terminal shows one line per board, then the clients, and a final summary', (context) => {
  const { view, client, screenText } = startView(context, TERMINAL);
  assert.deepEqual(
    screenText()
      .match(/^board .*/gm)
      ?.map((line) => line.replace(/ +/g, ' ')),
    [
      'board 1 ───────── is a follower',
      'board 2 ────────█ is the leader',
      'board 3 ██████___ has no power',
    ],
  );
  assert.match(screenText(), /^client 1 +waiting 1\.0 s +on board 1$/m);
  client.waitingMs = 0;
  context.mock.timers.tick(100);
  assert.match(screenText(), /^client 1 +7 responses +on board 1$/m);
  view.onEnd(sampleRecord());
  context.mock.timers.tick(100);
  assert.doesNotMatch(screenText(), /^board /m);
  assert.match(screenText(), /^broken +No acknowledged write is lost\n +\/a is missing\.$/m);
  assert.match(screenText(), /^Was anything lost\? +Yes$/m);
});

test('a prompt fits a tiny screen and is erased after Enter', (context) => {
  const { view, output, screenText } = startView(context, { isTTY: true, columns: 30, rows: 9 });
  view.onPrompt('Unplug board 2 now, and press Enter.');
  assert.match(screenText(), /has no power\n\n>>> Unplug board 2 now, and\n {4}press Enter\.$/m);
  assert.doesNotMatch(screenText(), /.{30}/);
  output.push('\n');
  view.onPrompt(null);
  assert.doesNotMatch(screenText(), /Enter/);
  assert.equal(screenText().match(/running the scenario/g)?.length, 1);
});

test('a pipe gets plain lines for all events, prompts and long waits', (context) => {
  const { view, output, client } = startView(context, {});
  client.waitingMs = 0;
  context.mock.timers.tick(300);
  view.onPrompt('Plug board 3 in.');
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
    const { view, output } = startView(
      context,
      { ...TERMINAL, hasColors: () => hasColors },
      command,
    );
    view.onPrompt(command);
    view.onEnd(sampleRecord(command));
    const text = output.join('');
    assert.ok(!text.includes('\x1b]') && text.includes('\\u001b]0;title'));
    assert.equal(text.includes('\x1b[0m'), hasColors);
  });
}
