/** What the lab says about boards that vanish and return. */
import assert from 'node:assert/strict';
import { once } from 'node:events';
import net from 'node:net';
import { type TestContext, test } from 'node:test';
import type { Board } from '../../../../node/tools/lab/boards/boards.ts';
import { describeEvent, isKeyEvent } from '../../../../node/tools/lab/report/event-text.ts';
import { BoardStates } from '../../../../node/tools/lab/run/board-states.ts';
import { type Operator, runOpenStep } from '../../../../node/tools/lab/run/open-step.ts';
import { Outages, type WatchedRun } from '../../../../node/tools/lab/run/outages.ts';
import { Recorder } from '../../../../node/tools/lab/run/recorder.ts';
import { RunClock } from '../../../../node/tools/lab/run/run-clock.ts';
import type { RunState } from '../../../../node/tools/lab/run/run-state.ts';
import { until } from '../../../helpers/system/processes.ts';

const srvr = (mode: string, epoch: number): string => `Zxid: 0x${epoch}00000001\nMode: ${mode}\n`;

/** Board 1 leads at first. An empty response is a failed poll. */
async function watchBoards(t: TestContext) {
  const end = new AbortController();
  t.after(() => end.abort());
  const clock = new RunClock(end.signal);
  const recorder = new Recorder(clock, () => undefined);
  const states = new BoardStates(clock, recorder);
  const responses = ['', srvr('leader', 1), srvr('follower', 1), srvr('follower', 1)];
  const polls = [0, 0, 0, 0];
  const all: Board[] = [];
  for (const sid of [1, 2, 3]) {
    const server = net.createServer((socket) => {
      polls[sid] = (polls[sid] ?? 0) + 1;
      socket.on('error', () => undefined).once('data', () => socket.end(responses[sid] ?? ''));
    });
    await once(server.listen(0, '127.0.0.1'), 'listening');
    t.after(() => server.close());
    const { port } = server.address() as net.AddressInfo;
    all.push({ sid, client: { host: '127.0.0.1', port } } as Board);
  }
  for (const board of all) states.poll(board).catch(() => undefined);
  await until('the boards', 30_000, () => all.every(({ sid }) => states.isServing(sid)));
  const run = { clock, recorder, states, boards: { kind: 'real', all }, faults: [] };
  const outages = new Outages(run as unknown as WatchedRun);
  outages.watch().catch(() => undefined);
  const narrateWrites = (): void => {
    const operator = { listener: { onPrompt: () => undefined } } as unknown as Operator;
    runOpenStep({ ...run, outages } as unknown as RunState, 60_000, operator).catch(
      () => undefined,
    );
  };
  const takeLines = (): string[] => recorder.events.splice(0).filter(isKeyEvent).map(describeEvent);
  const awaitLine = (pattern: RegExp) =>
    until(`${pattern}`, 30_000, () =>
      recorder.events.some((it) => pattern.test(describeEvent(it))),
    );
  const awaitPolls = (sid: number, count: number, meanwhile = (): void => undefined) => {
    const last = (polls[sid] ?? 0) + count;
    const isDone = (): boolean => {
      meanwhile();
      return (polls[sid] ?? 0) >= last;
    };
    return until(`polls of board ${sid}`, 30_000, isDone);
  };
  return { recorder, responses, takeLines, awaitLine, awaitPolls, narrateWrites };
}

test('a frozen leader that returns gets one line, as a follower', async (t) => {
  const { responses, takeLines, awaitLine, awaitPolls } = await watchBoards(t);
  responses.splice(1, 3, '', srvr('leader', 2), srvr('follower', 2));
  await awaitLine(/vanished/);
  takeLines();
  responses[1] = srvr('leader', 1);
  await awaitPolls(1, 3);
  responses[1] = srvr('follower', 2);
  await awaitPolls(1, 3);
  assert.match(takeLines().join('\n'), /^Board 1 has rejoined, and is a follower, after .*$/);
});

test('failed polls do not mean a lost majority while writes succeed', async (t) => {
  const { recorder, responses, takeLines, awaitLine, awaitPolls } = await watchBoards(t);
  responses[1] = responses[3] = '';
  await awaitPolls(3, 10, () => recorder.startRequest('writer', 'write')('ok'));
  assert.doesNotMatch(takeLines().join('\n'), /majority is lost/);
  await awaitLine(/majority is lost/);
});

test('the return of the majority is reported before the writes that it allows', async (t) => {
  const { recorder, responses, awaitLine, awaitPolls, narrateWrites } = await watchBoards(t);
  narrateWrites();
  responses[1] = responses[3] = '';
  await awaitLine(/majority is lost/);
  await awaitLine(/Writes have stopped/);
  recorder.startRequest('writer', 'write')('ok');
  await awaitPolls(3, 2);
  responses[3] = srvr('leader', 2);
  await awaitLine(/Writes go on/);
  await awaitLine(/majority is back/);
  const byTime = recorder.events.toSorted((a, b) => a.atMs - b.atMs);
  for (const events of [recorder.events, byTime])
    assert.match(events.map(describeEvent).join('\n'), /majority is back.*Writes go on/s);
});
