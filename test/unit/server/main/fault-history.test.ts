/** When the fault history is written, what it contains, and what a start concludes from it. */
import assert from 'node:assert/strict';
import fs from 'node:fs';
import path from 'node:path';
import { test } from 'node:test';
import { decodeHistory, encodeHistory } from '../../../../node/server/admin/events/event-format.ts';
import { EventLog } from '../../../../node/server/admin/events/event-log.ts';
import { FaultHistory } from '../../../../node/server/main/fault-history.ts';
import { inferStop, type PreviousRun } from '../../../../node/server/main/previous-run.ts';
import { createLogger } from '../../../../node/server/runtime/logger.ts';
import { BlockingDisk } from '../../../../node/storage/log/blocking-disk.ts';
import { OsDisk } from '../../../../node/storage/log/os-disk.ts';
import { board } from '../../../helpers/boards/board-views.ts';
import { REPO_DIR } from '../../../helpers/servers/picket.ts';
import { VirtualClock } from '../../../helpers/sim/virtual-time.ts';
import { tempDir } from '../../../helpers/system/temp-dir.ts';

const FIXTURE = fs.readFileSync(`${REPO_DIR}/test/fixtures/fault-history/fault-history`, 'utf8');

/** One board, on which a server can be started several times. */
function newBoard() {
  const dataDir = tempDir();
  const file = path.join(dataDir, 'fault-history');
  const state = { mayWrite: true, isHalted: false, ram: null as string | null };
  const carryOver = {
    read: () => state.ram,
    write: (text: string) => void Object.assign(state, { ram: text }),
    remove: () => void Object.assign(state, { ram: null }),
  };
  const start = (previous: PreviousRun | null = null, isUp = true) => {
    const clock = new VirtualClock(Date.now());
    const events = new EventLog(() => clock.wallMs(), clock);
    const log = events.wrap(createLogger({ level: 'silent' }));
    const parts = { disk: new BlockingDisk(new OsDisk()), isHalted: () => state.isHalted };
    const options = { sid: 1, dataDir, events, clock, log, carryOver, ...parts };
    const history = new FaultHistory(options, previous);
    if (isUp) history.start(() => state.mayWrite);
    const runFor = async (ms: number): Promise<void> => {
      clock.time.runFor(ms);
      await new Promise(setImmediate);
    };
    const degrade = (reason: string): void => {
      for (const health of ['sound', 'degraded'] as const)
        events.servers.onBoards([board(2, { health, reason })]);
    };
    const texts = (): string[] => events.newestFirst().map(({ text }) => text);
    return { history, log, runFor, degrade, texts };
  };
  const read = (): string => (fs.existsSync(file) ? fs.readFileSync(file, 'utf8') : '');
  return { file, state, start, read };
}

test('the file is written at most once a minute, also across a restart, and only for news', async () => {
  const { file, start, read } = newBoard();
  const first = start();
  await first.runFor(5000);
  first.degrade('hot');
  await first.runFor(59_000);
  assert.match(read(), /started"}\n$/);
  await first.runFor(1000);
  assert.match(read(), /hot/);
  const { ino } = fs.statSync(file);
  await first.runFor(600_000);
  assert.equal(fs.statSync(file).ino, ino);

  fs.utimesSync(file, new Date(), new Date(Date.now() + 86_400_000));
  const second = start();
  await second.runFor(55_000);
  assert.equal(read().match(/This server started/g)?.length, 1);
  await second.runFor(5000);
  assert.equal(read().match(/This server started/g)?.length, 2);
});

test('lasting events are written every five minutes, and a later one at once', async () => {
  const { start, read } = newBoard();
  const { runFor, degrade } = start();
  const versions = new Set<string>();
  for (let minute = 0; minute < 60; minute += 1) {
    degrade(`fault ${minute}`);
    await runFor(60_000);
    versions.add(read());
  }
  assert.equal(versions.size, 20);
  for (let round = 0; round < 3; round += 1) await runFor(600_000);
  for (const reason of ['hot', 'cold']) {
    degrade(reason);
    await runFor(65_000);
    assert.match(read(), new RegExp(reason));
  }
});

test('nothing is written while the server forbids it or after a halt; RAM keeps the events', async () => {
  const { state, start, read } = newBoard();
  state.mayWrite = false;
  const first = start();
  await first.runFor(600_000);
  Object.assign(state, { mayWrite: true, isHalted: true });
  await first.runFor(600_000);
  first.history.stop('SIGPWR');
  first.history.carryOver();
  assert.equal(read(), '');

  state.isHalted = false;
  const failed = start({ end: 'crash', startMs: 0, aliveMs: 0, endMs: 0 }, false);
  failed.history.stop('the port is in use');
  failed.history.carryOver();
  const third = start({ end: 'shutdown', endMs: 0 });
  const started = 'This server started';
  assert.deepEqual(third.texts(), [started, 'This server stopped: SIGPWR', started]);
  await third.runFor(5000);
  assert.deepEqual([read().includes('SIGPWR'), state.ram], [true, null]);
});

test('the file is bounded, and has no warnings or paths', async () => {
  const { start, read } = newBoard();
  const { log, runFor, degrade } = start();
  for (let i = 0; i < 200; i += 1) degrade(`EIO: write '/srv/journal/${i}.seg' ${'x'.repeat(999)}`);
  log.warn('closed the connection of 192.0.2.7');
  await runFor(5000);
  assert.equal(decodeHistory(read()).events.length, 100);
  assert.ok(read().length < 40_000);
  assert.doesNotMatch(read(), /srv|192/);
});

test('a damaged or unwritable file only causes a warning', async () => {
  const { file, start } = newBoard();
  fs.writeFileSync(file, `${FIXTURE.replace('"elected"', '\0\0')}null\n{"timeMs":1e99}`);
  const texts = start().texts();
  assert.match(texts.join(), /is damaged/);
  assert.deepEqual([texts.length, texts.join().includes('elected')], [6, false]);
  fs.rmSync(file);
  fs.mkdirSync(file);
  const blocked = start();
  await blocked.runFor(5000);
  assert.match(blocked.texts().join(), /cannot write.*ignoring the fault history/);
});

test('the file of version 0.3.0 is readable, and written the same way', () => {
  const { sid, events, isDamaged } = decodeHistory(FIXTURE);
  assert.deepEqual([sid, events.length, isDamaged], [1, 5, false]);
  assert.equal(encodeHistory(1, events), FIXTURE);
});

test('an inferred stop follows the last event, even if the clock is behind after the boot', () => {
  const earlier = decodeHistory(FIXTURE).events.slice(0, 2);
  const lastMs = earlier[1]?.timeMs ?? 0;
  const infer = (run: PreviousRun) =>
    inferStop(1, run, earlier).map(({ text, timeMs, afterMs }) => [text, timeMs, afterMs]);
  const power = 'This server stopped: its board lost power or was reset';
  const times = { startMs: 0, aliveMs: lastMs + 5, endMs: lastMs + 9 };
  assert.deepEqual(infer({ end: 'reboot', ...times }), [[power, lastMs + 9, lastMs + 5]]);
  assert.deepEqual(infer({ end: 'reboot', ...times, endMs: 1 }), [[power, lastMs, lastMs]]);
  assert.deepEqual(infer({ end: 'shutdown', endMs: 1 }), [
    ['This server stopped', lastMs, undefined],
  ]);
});

test('neither a wait to rejoin nor an earlier stop is taken for the end of a killed run', () => {
  const earlier = (['started', 'stopped', 'online'] as const).map(
    (type, timeMs) => ({ timeMs, type, sid: 1, kind: 'fault', count: 1, text: '' }) as const,
  );
  const infer = (startMs: number, count: number): string[] => {
    const run = { end: 'crash', startMs, aliveMs: 6, endMs: 7 } as const;
    return inferStop(1, run, earlier.slice(0, count)).map((it) => `${it.timeMs} ${it.text}`);
  };
  const killed = '7 This server stopped: it was killed or crashed';
  assert.deepEqual(infer(0, 3), [killed]);
  assert.deepEqual(infer(5, 2), ['5 This server started', killed]);
});
