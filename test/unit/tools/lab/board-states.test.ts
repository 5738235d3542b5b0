import assert from 'node:assert/strict';
import { once } from 'node:events';
import net from 'node:net';
import { test } from 'node:test';
import type { Board } from '../../../../node/tools/lab/boards/boards.ts';
import { BoardStates } from '../../../../node/tools/lab/run/board-states.ts';
import { Recorder } from '../../../../node/tools/lab/run/recorder.ts';
import { RunClock } from '../../../../node/tools/lab/run/run-clock.ts';
import { until } from '../../../helpers/system/processes.ts';

test('"the leader" is not a deposed leader that has just resumed', async (t) => {
  const clock = new RunClock(t.signal);
  const states = new BoardStates(clock, new Recorder(clock, () => undefined));
  t.after(() => states.freeze());
  const startLeader = async (sid: number, zxid: string): Promise<void> => {
    const server = net.createServer((socket) => {
      socket.on('error', () => undefined);
      socket.once('data', () => socket.end(`Zxid: ${zxid}\nMode: leader\n`));
    });
    await once(server.listen(0, '127.0.0.1'), 'listening');
    t.after(() => server.close());
    const { port } = server.address() as net.AddressInfo;
    states.onPowerChange(sid, false, 0);
    states.onPowerChange(sid, true, 0);
    void states.poll({ sid, client: { host: '127.0.0.1', port } } as Board);
    await until(`board ${sid} to lead`, 30_000, () => states.isServing(sid));
  };
  await startLeader(2, '0x200000001');
  await startLeader(3, '0x100000009');
  assert.equal(states.leader(), 2);
});

test('a board is silent from its first failed poll, also if the lab was stalled', async (t) => {
  const clock = new RunClock(t.signal);
  const recorder = new Recorder(clock, () => undefined);
  const states = new BoardStates(clock, recorder);
  t.after(() => states.freeze());
  const pollsMs: number[] = [];
  const server = net.createServer((socket) => {
    socket.on('error', () => undefined);
    const isFirst = pollsMs.push(clock.nowMs()) === 1;
    socket.once('data', () => socket.end(isFirst ? 'Zxid: 0x1\nMode: leader\n' : ''));
  });
  await once(server.listen(0, '127.0.0.1'), 'listening');
  t.after(() => server.close());
  clock.stalledMs = () => (pollsMs.length < 4 ? 1 : 0);
  const { port } = server.address() as net.AddressInfo;
  states.onPowerChange(1, false, 0);
  states.onPowerChange(1, true, 0);
  void states.poll({ sid: 1, client: { host: '127.0.0.1', port } } as Board);
  await until('silence', 30_000, () => pollsMs.length > 1 && states.stateOf(1) === 'silent');
  assert.ok(Number(recorder.events.at(-1)?.atMs) <= Number(pollsMs[1]));
});
