/**
 * The released firmware on a simulated ATmega328P: its measurements, switching and messages, in the
 * chip's own time.
 */
import assert from 'node:assert/strict';
import { afterEach, beforeEach, describe, it } from 'node:test';
import { Prng } from '../../../node/core/prng.ts';
import { SupervisorBoard, type SupervisorOutput } from '../../helpers/boards/supervisor-board.ts';
import { buildProgram, supervisorSkipReason } from '../../helpers/boards/supervisor-programs.ts';

const STATUS = 16;
const POWER_LOSS = 17;
const REFUSED = 18;
const NO_POWER_YET = 0;
const HAS_POWER = 1;
const HAS_LOST_POWER = 2;
const IS_OFF = 3;
const WIRE_IS_BROKEN = 4;

const TTL_MS = 1000;

let supervisor: SupervisorBoard;
let seq = 0;

const filterByKind = (kind: number, messages: readonly SupervisorOutput[]) =>
  messages.filter(({ items }) => items[1] === kind);

/** Sends a heartbeat and returns the status that the supervisor responds with. */
async function requestStatus(host = 1) {
  seq += 1;
  supervisor.sendMessage(host, 1, 1, host, seq);
  return findResponse(await supervisor.run(30), host);
}

function findResponse(messages: readonly SupervisorOutput[], host: number) {
  const response = messages.find(({ items }) => items[2] === host && items[3] === seq)?.items;
  assert.ok(response, `no response to ${seq} in ${JSON.stringify(messages)}`);
  const [, kind, , , boot = 0, now = 0, last = 0, ...rest] = response;
  const boards = [0, 1, 2, 3, 4, 5].map((index) => {
    const [state, millivolts = 0, back] = rest.slice(3 * index);
    return { state, millivolts, back };
  });
  return { kind, boot, now, errors: last, reason: last, boards };
}

async function readState(board: number) {
  return (await requestStatus()).boards[board - 1]?.state;
}

interface Command {
  readonly host?: number;
  readonly boot?: number;
  /** When the command expires, relative to now. */
  readonly untilMs?: number;
  readonly board?: number;
  readonly isOff?: number;
  readonly backMs?: number;
}

/** Sends a command and returns the response. */
async function command({ host = 1, untilMs = TTL_MS, board = 2, ...overrides }: Command) {
  const { boot, now } = await requestStatus();
  const { isOff = 1, backMs = 60_000 } = overrides;
  const back = isOff === 1 ? (now + backMs) >>> 0 : 0;
  seq += 1;
  const until = (now + untilMs) >>> 0;
  supervisor.sendMessage(host, 1, 2, host, seq, overrides.boot ?? boot, until, board, isOff, back);
  return findResponse(await supervisor.run(30), host);
}

const relayStates = () => [1, 2, 3, 4, 5, 6].map((board) => supervisor.relayOf(board)).join(' ');
const ALL_ON = 'on on on on on on';
const SECOND_OFF = 'on off on on on on';

describe('the supervisor firmware', { skip: supervisorSkipReason('board') }, () => {
  beforeEach(async () => {
    supervisor = await SupervisorBoard.start({ isStopped: true });
    await supervisor.run(100);
  });
  afterEach(() => supervisor.stop());

  it('detects a power loss within 2 ms, and has reported it within 5 ms', async (t) => {
    const detectionMs: number[] = [];
    const reportMs: number[] = [];
    // Unpowered boards are probed repeatedly, which also takes time.
    supervisor.disconnectPin(5);
    supervisor.setVoltage(6, 0);
    await supervisor.run(100);
    for (let round = 0; round < 200; round += 1) {
      const board = 1 + (round % 4);
      // Vary the moment of the power loss, often during the transmission of a long message.
      supervisor.sendMessage(1, 1, 1, 1, round);
      await supervisor.run(1 + ((round * 0.17) % 12));
      const lossUs = supervisor.nowUs;
      supervisor.setVoltage(board, 0);
      const lossMessages = filterByKind(POWER_LOSS, await supervisor.run(20));
      assert.deepEqual(
        lossMessages.map(({ items }) => items.slice(3, 5)),
        [0, 1, 2].map((count) => [count, board]),
      );
      detectionMs.push(((lossMessages[0]?.fromUs ?? 0) - lossUs) / 1000);
      reportMs.push(((lossMessages[0]?.toUs ?? 0) - lossUs) / 1000);
      supervisor.setVoltage(board, 5100);
      await supervisor.run(80);
    }
    t.diagnostic(
      `detected within ${Math.max(...detectionMs)} ms, reported within ${Math.max(...reportMs)} ms`,
    );
    assert.ok(
      Math.max(...detectionMs) <= 2,
      `the report started after ${Math.max(...detectionMs)} ms`,
    );
    assert.ok(Math.max(...reportMs) <= 5, `the report finished after ${Math.max(...reportMs)} ms`);
  });

  it('reports each of several simultaneous power losses before repeating any', async () => {
    for (const board of [2, 4, 5]) supervisor.setVoltage(board, 0);
    const lossMessages = filterByKind(POWER_LOSS, await supervisor.run(40)).map(({ items }) => [
      items[3],
      items[4],
    ]);
    const counts = [0, 1, 2].flatMap((count) => [2, 4, 5].map((board) => [count, board]));
    assert.deepEqual(lossMessages.toSorted(), counts.toSorted());
    assert.deepEqual(
      new Set(lossMessages.slice(0, 3).map(([, board]) => board)),
      new Set([2, 4, 5]),
    );
  });

  it('ignores a short dip, and does not count flickering power as restored', async () => {
    // Each dip is shorter than the interval between two readings of one board, and starts at a
    // different point in that interval.
    for (let dip = 0; dip < 20; dip += 1) {
      supervisor.setVoltage(3, 3000);
      await supervisor.run(0.3);
      supervisor.setVoltage(3, 5100);
      assert.deepEqual(filterByKind(POWER_LOSS, await supervisor.run(5.05)), []);
    }
    supervisor.setVoltage(3, 3400);
    assert.equal(filterByKind(POWER_LOSS, await supervisor.run(20)).length, 3);
    supervisor.setVoltage(3, 4200);
    await supervisor.run(200);
    assert.equal(await readState(3), HAS_LOST_POWER);
    supervisor.setVoltage(3, 4400);
    await supervisor.run(10);
    assert.equal(await readState(3), HAS_LOST_POWER);
    await supervisor.run(50);
    assert.equal(await readState(3), HAS_POWER);
  });

  it("measures a board's voltage to within 1 %", async () => {
    for (const millivolts of [3600, 4650, 4990]) {
      supervisor.setVoltage(6, millivolts);
      await supervisor.run(5);
      const measured = (await requestStatus()).boards[5]?.millivolts ?? 0;
      assert.ok(Math.abs(measured - millivolts) < millivolts / 100, `${millivolts}: ${measured}`);
    }
  });

  it('distinguishes a broken wire from a dead board', async () => {
    supervisor.breakWire(1);
    supervisor.breakWire(2);
    assert.deepEqual(filterByKind(POWER_LOSS, await supervisor.run(50)), []);
    assert.equal(await readState(1), WIRE_IS_BROKEN);
    assert.equal(await readState(2), WIRE_IS_BROKEN);
    supervisor.repairWire(1);
    supervisor.setVoltage(2, 0);
    supervisor.repairWire(2);
    assert.deepEqual(filterByKind(POWER_LOSS, await supervisor.run(200)), []);
    assert.equal(await readState(1), HAS_POWER);
    assert.equal(await readState(2), HAS_LOST_POWER);
  });

  it('does not report a running board with disconnected ground wires as dead', async () => {
    const startIndex = supervisor.messages.length;
    for (const picofarad of [100, 500, 2000]) {
      for (const microampere of [0, 10, 40, 200]) {
        const label = `${picofarad} pF, ${microampere} µA`;
        // Start each case at a different phase of the AC mains cycle.
        await supervisor.run(1.7);
        supervisor.disconnectGround(1, picofarad, microampere);
        supervisor.disconnectGround(2, picofarad, microampere);
        for (let sample = 0; sample < 10; sample += 1) {
          await supervisor.run(31);
          const { boards } = await requestStatus();
          const states = boards.slice(0, 3).map(({ state }) => state);
          assert.deepEqual(states, [WIRE_IS_BROKEN, WIRE_IS_BROKEN, HAS_POWER], label);
        }
        supervisor.connectGround(1);
        supervisor.connectGround(2);
        await supervisor.run(60);
        assert.equal(await readState(1), HAS_POWER, label);
      }
    }
    assert.deepEqual(filterByKind(POWER_LOSS, supervisor.messages.slice(startIndex)), []);
  });

  it('does not report a board with a loose contact as dead', async () => {
    const startIndex = supervisor.messages.length;
    for (let attempt = 0; attempt < 40; attempt += 1) {
      if (attempt % 2 === 0) supervisor.breakWire(1);
      else supervisor.disconnectGround(1, 1000, 10);
      await supervisor.run(3 + attempt);
      supervisor.repairWire(1);
      supervisor.connectGround(1);
      for (let sample = 0; sample < 3; sample += 1)
        assert.notEqual(await readState(1), HAS_LOST_POWER);
    }
    assert.deepEqual(filterByKind(POWER_LOSS, supervisor.messages.slice(startIndex)), []);
  });

  it('detects a pin with nothing connected, not even a resistor', async () => {
    for (const disconnectedPins of [
      [4, 5, 6],
      [1, 2, 3, 4, 5, 6],
    ]) {
      const newSupervisor = await SupervisorBoard.start({ isStopped: true });
      await supervisor.stop();
      supervisor = newSupervisor;
      for (const board of disconnectedPins) supervisor.disconnectPin(board);
      for (let sample = 0; sample < 10; sample += 1) {
        await supervisor.run(100);
        const { boards } = await requestStatus();
        for (const board of disconnectedPins) {
          const { state, millivolts } = boards[board - 1] ?? {};
          assert.deepEqual({ state, millivolts }, { state: WIRE_IS_BROKEN, millivolts: 0 });
        }
      }
    }
  });

  it('detects a board that never had power, and terminals without a board', async () => {
    const newSupervisor = await SupervisorBoard.start({ isStopped: true });
    await supervisor.stop();
    supervisor = newSupervisor;
    supervisor.setVoltage(1, 0);
    supervisor.breakWire(2);
    await supervisor.run(100);
    assert.equal(await readState(1), NO_POWER_YET);
    assert.equal(await readState(2), WIRE_IS_BROKEN);
    assert.equal(await readState(3), HAS_POWER);
  });

  it('switches a board off, confirms it, and restores its power on time', async () => {
    const response = await command({ backMs: 3000 });
    assert.equal(response.kind, STATUS);
    assert.deepEqual(
      { ...response.boards[1], millivolts: 0 },
      { state: IS_OFF, millivolts: 0, back: 3 },
    );
    assert.equal(relayStates(), SECOND_OFF);
    assert.equal(filterByKind(POWER_LOSS, supervisor.messages).length, 3);
    await supervisor.run(2900);
    assert.equal(relayStates(), SECOND_OFF);
    await supervisor.run(100);
    assert.equal(relayStates(), ALL_ON);
    await supervisor.run(60);
    assert.equal(await readState(2), HAS_POWER);
  });

  it('handles a repeated command idempotently', async () => {
    const { boot, now } = await requestStatus();
    for (let attempt = 0; attempt < 3; attempt += 1) {
      seq += 1;
      supervisor.sendMessage(1, 1, 2, 1, seq, boot, now + 1000, 2, 1, now + 5000);
      assert.equal(findResponse(await supervisor.run(30), 1).boards[1]?.state, IS_OFF);
    }
    assert.equal(relayStates(), SECOND_OFF);
    await command({ isOff: 0 });
    await command({ isOff: 0 });
    assert.equal(relayStates(), ALL_ON);
  });

  it('rejects late, out-of-range and pre-reset commands, with a reason', async () => {
    const { boot } = await requestStatus();
    const rejectionReason = async (overrides: Command) => {
      const { kind, reason } = await command(overrides);
      assert.equal(kind, REFUSED, JSON.stringify(overrides));
      return reason;
    };
    assert.equal(await rejectionReason({ boot: boot + 1 }), 1);
    assert.equal(await rejectionReason({ untilMs: -1 }), 2);
    assert.equal(await rejectionReason({ backMs: -1 }), 2);
    assert.equal(await rejectionReason({ board: 0 }), 3);
    assert.equal(await rejectionReason({ board: 7 }), 3);
    assert.equal(await rejectionReason({ board: 258 }), 3);
    assert.equal(await rejectionReason({ untilMs: 10_100 }), 4);
    assert.equal(await rejectionReason({ backMs: 86_400_100 }), 4);
    assert.equal(await rejectionReason({ backMs: 40 }), 5);
    assert.equal(await rejectionReason({ backMs: 490 }), 5);
    assert.equal(relayStates(), ALL_ON);
    assert.equal((await command({ untilMs: 9900, backMs: 86_400_000 })).kind, STATUS);
    assert.equal(relayStates(), SECOND_OFF);
  });

  it('leaves every board on when it is reset, hangs, or has no firmware', async () => {
    await command({});
    assert.equal(relayStates(), SECOND_OFF);
    supervisor.pressReset();
    await supervisor.run(0.1);
    assert.equal(relayStates(), ALL_ON);
    await supervisor.run(100);

    await command({});
    assert.equal(relayStates(), SECOND_OFF);
    const hungUs = supervisor.nowUs;
    supervisor.hang();
    const resets: number[] = [];
    supervisor.on('reset', (atUs) => resets.push(atUs - hungUs));
    await supervisor.run(500);
    assert.equal(relayStates(), ALL_ON);
    assert.equal(resets.length, 1);
    assert.ok((resets[0] ?? 0) < 300_000, `the watchdog took ${resets[0]} µs`);
    assert.equal((await requestStatus()).boards[1]?.state, HAS_POWER);

    const blankChip = await SupervisorBoard.start({ isStopped: true, firmware: null });
    await supervisor.stop();
    supervisor = blankChip;
    assert.deepEqual(await supervisor.run(100), []);
    assert.equal(relayStates(), ALL_ON);
  });

  it('has a different boot id after every reset', async () => {
    const incarnationIds = new Set([(await requestStatus()).boot]);
    for (let run = 0; run < 5; run += 1) {
      supervisor.pressReset();
      await supervisor.run(10);
      incarnationIds.add((await requestStatus()).boot);
    }
    // A new chip, or one whose boot counter was erased, must get a new id too.
    await supervisor.stop();
    supervisor = await SupervisorBoard.start({ isStopped: true });
    await supervisor.run(10);
    incarnationIds.add((await requestStatus()).boot);
    assert.equal(incarnationIds.size, 7);
  });

  it('accepts commands from two host agents in turn, and discards collisions', async () => {
    const { boot, now, errors } = await requestStatus();
    seq += 1;
    // Two commands collide: the mixed bytes must not be accepted as a command.
    supervisor.sendMessage(1, 1, 2, 1, seq, boot, now + 1000, 2, 1, now + 5000);
    supervisor.sendMessage(2, 1, 2, 2, seq + 1, boot, now + 1000, 3, 1, now + 9000);
    const messages = await supervisor.run(60);
    assert.deepEqual(
      messages.filter(({ items }) => items[3] !== 0),
      [],
    );
    assert.equal(relayStates(), ALL_ON);
    assert.ok((await requestStatus()).errors > errors);
    await command({ host: 2, board: 3 });
    await command({ host: 1, board: 2 });
    assert.equal(relayStates(), 'on off off on on on');
  });

  it('sends an unsolicited status twice a second', async () => {
    const reports = filterByKind(STATUS, await supervisor.run(10_000));
    assert.equal(reports.length, 20);
    for (const { items } of reports) assert.deepEqual(items.slice(2, 4), [0, 0]);
  });

  it('switches on time when its clock wraps around', {
    skip: supervisorSkipReason('firmware'),
  }, async () => {
    await supervisor.stop();
    const firmware = buildProgram('firmware', [`CLOCK_START=${2 ** 32 - 2000}`]);
    supervisor = await SupervisorBoard.start({ isStopped: true, firmware });
    await supervisor.run(1000);
    const { now } = await command({ backMs: 3000 });
    assert.ok(now > 2 ** 31);
    await supervisor.run(2900);
    assert.equal(relayStates(), SECOND_OFF);
    await supervisor.run(100);
    assert.equal(relayStates(), ALL_ON);
    assert.ok((await requestStatus()).now < 10_000);
    assert.equal((await command({})).kind, STATUS);
  });

  it('keeps measuring and responding while it receives garbage', async () => {
    const garbage = Buffer.from(new Prng(1).bytes(11_000));
    supervisor.send(2, garbage);
    await supervisor.run(500);
    supervisor.setVoltage(4, 0);
    assert.equal(filterByKind(POWER_LOSS, await supervisor.run(20)).length, 3);
    await supervisor.run(600);
    const { boards, errors } = await requestStatus();
    assert.equal(boards[3]?.state, HAS_LOST_POWER);
    assert.ok(errors > 10);
    assert.equal(relayStates(), ALL_ON);
  });
});
