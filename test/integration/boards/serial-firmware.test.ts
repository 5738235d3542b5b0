/** Two host agents on the serial line of the supervisor's real firmware, on a simulated chip. */
import assert from 'node:assert/strict';
import { afterEach, beforeEach, describe, it } from 'node:test';
import { SupervisorLink } from '../../../firmware-host/serial/supervisor-link.ts';
import { systemTimers } from '../../../node/net/system-clock.ts';
import { SupervisorBoard } from '../../helpers/boards/supervisor-board.ts';
import { supervisorSkipReason } from '../../helpers/boards/supervisor-programs.ts';
import { quietLog } from '../../helpers/mqtt/mqtt.ts';
import { until } from '../../helpers/system/processes.ts';

const WAIT_MS = 20_000;

describe('two host agents on one supervisor', {
  skip: supervisorSkipReason('board'),
  timeout: 120_000,
}, () => {
  let board: SupervisorBoard;
  let links: SupervisorLink[];
  let lostBoards: number[][];

  beforeEach(async () => {
    board = await SupervisorBoard.start();
    lostBoards = [[], []];
    links = board.ports.map((path, index) => {
      const onPowerLoss = (lostBoard: number) => lostBoards[index]?.push(lostBoard);
      const options = { path, sid: index + 1, timers: systemTimers, log: quietLog };
      return new SupervisorLink({ ...options, onPowerLoss });
    });
    for (const link of links) link.start();
    await until('power on every board', WAIT_MS, () =>
      links.every(({ state }) => state?.boards.every(({ state: power }) => power === 'powered')),
    );
  });

  afterEach(async () => {
    await Promise.all(links.map((link) => link.close()));
    await board.stop();
  });

  it('are notified once when a board loses power', async () => {
    board.setVoltage(3, 0);
    await until('the power loss', WAIT_MS, () => lostBoards.every((it) => it.length > 0));
    await until('a status', WAIT_MS, () =>
      links.every(({ state }) => state?.boards[2]?.state === 'lost'),
    );
    assert.deepEqual(lostBoards, [[3], [3]]);
  });

  it('do not mistake a broken wire for a power loss', async () => {
    board.breakWire(3);
    await until('a status', WAIT_MS, () =>
      links.every(({ state }) => state?.boards[2]?.state === 'unknown'),
    );
    assert.deepEqual(lostBoards, [[], []]);
  });

  it('can switch at the same time', async () => {
    const [firstLink, secondLink] = links;
    await Promise.all([firstLink?.off(4, 60_000), secondLink?.off(5, 60_000)]);
    assert.deepEqual(await board.readRelays(4, 5, 6), ['off', 'off', 'on']);
    await Promise.all([firstLink?.on(5), secondLink?.on(4)]);
    assert.deepEqual(await board.readRelays(4, 5, 6), ['on', 'on', 'on']);
  });

  it('find all boards powered on after the supervisor restarts', async () => {
    const [firstLink] = links;
    await firstLink?.off(4, 60_000);
    const boot = firstLink?.state?.boot;
    board.pressReset();
    await until('a new incarnation', WAIT_MS, () =>
      links.every(({ state }) => state?.boot !== boot),
    );
    assert.deepEqual(await board.readRelays(4), ['on']);
    assert.deepEqual(lostBoards, [[4], [4]]);
    await firstLink?.off(4, 60_000);
    assert.deepEqual(await board.readRelays(4), ['off']);
  });
});
