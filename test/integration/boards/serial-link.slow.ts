/**
 * The supervisor link on a cable that is unplugged and plugged in again: no false switches and no
 * false reports.
 */
import assert from 'node:assert/strict';
import { afterEach, beforeEach, describe, it } from 'node:test';
import { OFF_MS_MAX } from '../../../firmware-host/host/power/off-times.ts';
import { encodeFrame } from '../../../firmware-host/serial/frames.ts';
import { encodeItems } from '../../../firmware-host/serial/messages.ts';
import {
  SupervisorLink,
  type SupervisorState,
} from '../../../firmware-host/serial/supervisor-link.ts';
import { Prng } from '../../../node/core/prng.ts';
import { FakeSupervisor } from '../../helpers/boards/fake-supervisor.ts';
import { NO_SOCAT, SerialCable } from '../../helpers/boards/serial-cable.ts';
import { quietLog } from '../../helpers/mqtt/mqtt.ts';
import { ManualTimers } from '../../helpers/sim/manual-clock.ts';
import { until } from '../../helpers/system/processes.ts';

const WAIT_MS = 20_000;
const RELAY_ERROR = { name: 'RelayError' };

describe('the link to the supervisor', { skip: NO_SOCAT, timeout: 120_000 }, () => {
  let cable: SerialCable;
  let supervisor: FakeSupervisor;
  let link: SupervisorLink;
  let ticker: NodeJS.Timeout;
  let lostBoards: number[];
  let states: (SupervisorState | null)[];

  const awaitLink = () => until('the supervisor to respond', WAIT_MS, () => link.state !== null);
  const isSilent = () => until('the link to time out', WAIT_MS, () => link.state === null);
  /** Waits for a command's response, which proves that everything sent earlier has been read. */
  const roundTrip = () => link.on(6);

  beforeEach(async () => {
    cable = new SerialCable();
    await cable.plug();
    const [timers, prng] = [new ManualTimers(), new Prng(1)];
    // Time stands still while bytes are in transit, so a busy machine makes no message late.
    ticker = setInterval(() => timers.advance(cable.bytesInTransit > 0 ? 0 : 10), 5);
    supervisor = new FakeSupervisor(cable, () => timers.nowMs());
    lostBoards = [];
    states = [];
    link = new SupervisorLink({
      path: cable.path,
      sid: 3,
      timers,
      ports: {
        open: (_path, ...rest) => cable.open(...rest),
        random: () => prng.below(1000) / 1000,
      },
      log: quietLog,
      onPowerLoss: (board) => lostBoards.push(board),
      onState: (state) => states.push(state),
    });
    link.start();
    await awaitLink();
  });

  afterEach(async () => {
    clearInterval(ticker);
    await link.close();
    await cable.dispose();
  });

  it('switches a board off for a given time, and on again', async () => {
    await link.off(2, 60_000);
    assert.equal(link.state?.boards[1]?.state, 'off');
    const [, boot, expiresAt = 0, board, isOff, restoreAt = 0] = supervisor.commands[0] ?? [];
    assert.deepEqual([boot, board, isOff], [supervisor.boot, 2, 1]);
    const now = supervisor.now;
    assert.ok(
      Math.abs(restoreAt - now - 60_000) < 1000 && expiresAt > now - 1000 && expiresAt < now + 3000,
    );
    await link.on(2);
    assert.deepEqual(supervisor.switched, [
      [2, 1],
      [2, 0],
    ]);
  });

  it('retransmits a command until it is answered, and eventually gives up', async () => {
    supervisor.commandsToIgnore = 3;
    // Use a long off time: the command expires no later than that, and the retries take a while.
    await link.off(1, 60_000);
    const [first, ...others] = supervisor.commands;
    assert.ok(others.length >= 3);
    for (const other of others) assert.deepEqual(other, first);
    assert.deepEqual(supervisor.switched, [[1, 1]]);

    supervisor.commandsToIgnore = 100;
    await assert.rejects(link.on(1), /does not respond; check whether board 1 was switched/);
    const [last] = supervisor.commands.at(-1) ?? [];
    supervisor.commandsToIgnore = 0;
    await roundTrip();
    assert.equal(supervisor.commands.filter(([seq]) => seq === last).length, 6);
  });

  it('serializes concurrent commands', async () => {
    await Promise.all([link.off(1, 1000), link.off(2, 1000), link.on(1)]);
    assert.deepEqual(supervisor.switched, [
      [1, 1],
      [2, 1],
      [1, 0],
    ]);
  });

  it('reports a power loss once, amid garbage and partial frames', async () => {
    const partialFrame = encodeFrame(encodeItems([1, 16, 0, 0, supervisor.boot, 5, 0, 1])).subarray(
      0,
      9,
    );
    cable.send(Buffer.from('55aa17ff0102', 'hex'));
    cable.send(partialFrame);
    supervisor.reportPowerLoss(4);
    cable.send(partialFrame);
    await roundTrip();
    assert.deepEqual(lostBoards, [4]);
  });

  it('requests a status immediately when a restarted supervisor reports a power loss', async () => {
    supervisor.restart();
    supervisor.reportPowerLoss(3);
    await until('the power loss', WAIT_MS, () => lostBoards.length > 0);
    await roundTrip();
    assert.deepEqual(lostBoards, [3]);
    const { helloTimesMs } = supervisor;
    const intervals = helloTimesMs.slice(1).map((atMs, index) => atMs - (helloTimesMs[index] ?? 0));
    assert.ok(Math.min(...intervals) < 400, `${intervals}`);
  });

  it('ignores a power loss report from an earlier boot of the supervisor', async () => {
    const stateCount = states.length;
    supervisor.send([1, 17, supervisor.boot - 1, 0, 5, supervisor.now]);
    await until('another status', WAIT_MS, () => states.length > stateCount);
    await roundTrip();
    assert.deepEqual(lostBoards, []);
  });

  it('rejects commands to an unresponsive supervisor, and never sends them later', async () => {
    supervisor.isUnresponsive = true;
    await isSilent();
    assert.deepEqual(states.at(-1), null);
    await assert.rejects(link.off(1, 1000), {
      ...RELAY_ERROR,
      message: /does not respond; check its power supply/,
    });
    supervisor.isUnresponsive = false;
    await awaitLink();
    await roundTrip();
    assert.deepEqual(supervisor.switched, [[6, 0]]);
    assert.deepEqual(lostBoards, []);
  });

  it('drops a command that was in progress when the cable was pulled', async () => {
    supervisor.commandsToIgnore = Number.POSITIVE_INFINITY;
    const command = link.off(1, 60_000);
    command.catch(() => undefined);
    await until('the command to arrive', WAIT_MS, () => supervisor.commands.length > 0);
    await cable.unplug();
    supervisor.commandsToIgnore = 0;
    await assert.rejects(command, RELAY_ERROR);
    await isSilent();
    await cable.plug();
    await awaitLink();
    await roundTrip();
    assert.deepEqual(supervisor.switched, [[6, 0]]);
  });

  it('reports a restart of the supervisor instead of switching', async () => {
    supervisor.restart();
    await assert.rejects(link.off(1, 1000), /has just restarted, with all boards on; try again/);
    await until('the new incarnation id', WAIT_MS, () => link.state?.boot === supervisor.boot);
    assert.deepEqual(supervisor.switched, []);
    await link.off(1, 1000);
    assert.deepEqual(supervisor.switched, [[1, 1]]);
  });

  it('accepts the longest off time of picket power', async () => {
    await link.off(1, OFF_MS_MAX);
    const offMs = (supervisor.commands[0]?.[5] ?? 0) - supervisor.now;
    assert.ok(offMs > OFF_MS_MAX - 60_000 && offMs < OFF_MS_MAX, `${offMs} ms`);
  });

  it('rejects an invalid off time', async () => {
    for (const forMs of [0, -1, Number.NaN, 25 * 3600 * 1000]) {
      await assert.rejects(link.off(1, forMs), /only switches a board off for up to a day/);
    }
    assert.deepEqual(supervisor.commands, []);
  });
});
