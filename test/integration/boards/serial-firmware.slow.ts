/**
 * Two host agents on the serial line of the supervisor's real firmware, on a simulated chip. Their
 * timers follow the chip's clock, so a busy machine makes no message late.
 */
import assert from 'node:assert/strict';
import { afterEach, beforeEach, describe, it } from 'node:test';
import { FrameReader } from '../../../firmware-host/serial/frames.ts';
import { openPort } from '../../../firmware-host/serial/open-port.ts';
import type { PortSource } from '../../../firmware-host/serial/serial-line.ts';
import { SupervisorLink } from '../../../firmware-host/serial/supervisor-link.ts';
import { Prng } from '../../../node/core/prng.ts';
import { SupervisorBoard } from '../../helpers/boards/supervisor-board.ts';
import { supervisorSkipReason } from '../../helpers/boards/supervisor-programs.ts';
import { quietLog } from '../../helpers/mqtt/mqtt.ts';
import { ManualTimers } from '../../helpers/sim/manual-clock.ts';
import { until } from '../../helpers/system/processes.ts';

const WAIT_MS = 20_000;
const STEP_MS = 10;

describe('two host agents on one supervisor', {
  skip: supervisorSkipReason('board'),
  timeout: 120_000,
}, () => {
  let board: SupervisorBoard;
  let links: SupervisorLink[];
  let lostBoards: number[][];
  let timers: ManualTimers;
  /** The number of messages that each host agent has read, once its port is open. */
  let readCounts: Map<number, number>;

  /** Sends through the simulator's input, which orders the bytes with the steps of its clock. */
  function portsOf(host: number): PortSource {
    const prng = new Prng(host);
    const counter = new FrameReader(() => {
      readCounts.set(host, (readCounts.get(host) ?? 0) + 1);
      return true;
    });
    const send = (bytes: Uint8Array): boolean => {
      board.send(host, Buffer.from(bytes));
      return true;
    };
    return {
      random: () => prng.below(1000) / 1000,
      async open(path, baudRate, events) {
        const onData = (bytes: Uint8Array): void => {
          counter.push(bytes);
          events.onData(bytes);
        };
        const port = await openPort(path, baudRate, { ...events, onData });
        readCounts.set(host, 0);
        return { send, close: () => port.close() };
      },
    };
  }

  async function runUntil(what: string, condition: () => boolean): Promise<void> {
    const isAllRead = () => [...readCounts.values()].every((it) => it === board.messages.length);
    for (let elapsedMs = 0; !condition(); elapsedMs += STEP_MS) {
      assert.ok(elapsedMs < WAIT_MS, `waited ${elapsedMs} ms for ${what}`);
      await board.run(STEP_MS);
      await until('the host agents to read', WAIT_MS, isAllRead, 1);
      timers.advance(STEP_MS);
    }
  }

  async function complete(...commands: (Promise<void> | undefined)[]): Promise<void> {
    let isSettled = false;
    void Promise.allSettled(commands).then(() => {
      isSettled = true;
    });
    await runUntil('the commands', () => isSettled);
    await Promise.all(commands);
  }

  beforeEach(async () => {
    board = await SupervisorBoard.start({ isStopped: true });
    timers = new ManualTimers();
    readCounts = new Map();
    lostBoards = [[], []];
    links = board.ports.map((path, index) => {
      const onPowerLoss = (lostBoard: number) => lostBoards[index]?.push(lostBoard);
      const options = { path, sid: index + 1, timers, log: quietLog, ports: portsOf(index + 1) };
      return new SupervisorLink({ ...options, onPowerLoss });
    });
    for (const link of links) link.start();
    await until('the ports to open', WAIT_MS, () => readCounts.size === links.length);
    // The simulator notices an open port only after a command.
    await board.run(0);
    await runUntil('power on every board', () =>
      links.every(({ state }) => state?.boards.every(({ state: power }) => power === 'powered')),
    );
  });

  afterEach(async () => {
    await Promise.all(links.map((link) => link.close()));
    await board.stop();
  });

  it('are notified once when a board loses power', async () => {
    board.setVoltage(3, 0);
    await runUntil('the power loss', () => lostBoards.every((it) => it.length > 0));
    await runUntil('a status', () =>
      links.every(({ state }) => state?.boards[2]?.state === 'lost'),
    );
    assert.deepEqual(lostBoards, [[3], [3]]);
  });

  it('do not mistake a broken wire for a power loss', async () => {
    board.breakWire(3);
    await runUntil('a status', () =>
      links.every(({ state }) => state?.boards[2]?.state === 'unknown'),
    );
    assert.deepEqual(lostBoards, [[], []]);
  });

  it('can switch at the same time', async () => {
    const [firstLink, secondLink] = links;
    await complete(firstLink?.off(4, 60_000), secondLink?.off(5, 60_000));
    assert.deepEqual(await board.readRelays(4, 5, 6), ['off', 'off', 'on']);
    await complete(firstLink?.on(5), secondLink?.on(4));
    assert.deepEqual(await board.readRelays(4, 5, 6), ['on', 'on', 'on']);
  });

  it('find all boards powered on after the supervisor restarts', async () => {
    const [firstLink] = links;
    await complete(firstLink?.off(4, 60_000));
    const boot = firstLink?.state?.boot;
    board.pressReset();
    await runUntil('a new incarnation', () => links.every(({ state }) => state?.boot !== boot));
    assert.deepEqual(await board.readRelays(4), ['on']);
    assert.deepEqual(lostBoards, [[4], [4]]);
    await complete(firstLink?.off(4, 60_000));
    assert.deepEqual(await board.readRelays(4), ['off']);
  });
});
