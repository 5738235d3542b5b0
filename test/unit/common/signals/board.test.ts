/** The readings of each kind of board, and the findings that result over time. */
import assert from 'node:assert/strict';
import fs from 'node:fs';
import path from 'node:path';
import { afterEach, describe, it } from 'node:test';
import {
  BoardSensors,
  type BoardSensorsOptions,
  SENSOR_POLL_MS,
} from '../../../../node/common/signals/board.ts';
import { DEFAULT_FAULT_RULES } from '../../../../node/common/signals/fault-rules.ts';
import type { BoardState, SignalName } from '../../../../node/common/signals/signal.ts';
import { HostReadings } from '../../../../node/common/signals/sources/host-readings.ts';
import {
  type BoardKind,
  BoardTree,
  POE_HAT,
  PRESSURE,
  UPS,
} from '../../../helpers/boards/board-tree.ts';
import { ManualTimers } from '../../../helpers/sim/manual-clock.ts';
import { eventually } from '../../../helpers/system/processes.ts';

const trees: BoardTree[] = [];
afterEach(() => {
  for (const tree of trees.splice(0)) tree.remove();
});

/** A time in 2026, one day after the board booted. */
const NOW_MS = 1_780_000_000_000;

/** A board whose clock advances only when it is polled. */
class Fixture {
  readonly timers = new ManualTimers();
  readonly tree: BoardTree;
  wallOffsetMs = NOW_MS;
  private sensors: BoardSensors | undefined;

  constructor(kind: BoardKind) {
    this.tree = new BoardTree(kind);
    trees.push(this.tree);
  }

  async open(options: Partial<BoardSensorsOptions> = {}): Promise<BoardSensors> {
    this.sensors = await BoardSensors.open({
      rules: DEFAULT_FAULT_RULES,
      timers: this.timers,
      root: this.tree.root,
      device: this.tree.device,
      wallMs: () => this.timers.nowMs() + this.wallOffsetMs,
      ...options,
    });
    return this.sensors;
  }

  async poll(afterMs = SENSOR_POLL_MS): Promise<BoardState> {
    this.timers.advance(afterMs);
    const board = this.sensors ?? (await this.open());
    return await board.poll();
  }

  /** Rereads all sensors and returns a signal's display text. */
  async readingText(signal: SignalName): Promise<string> {
    const reading = (await this.poll(60_000)).readings.get(signal);
    assert.ok(reading !== undefined);
    return reading.state === 'known' ? reading.text : reading.state;
  }
}

/** Returns each signal's `text`, or the reason why it has none. */
async function readingTexts(
  kind: BoardKind,
  extra = {},
  options = {},
): Promise<Record<string, string>> {
  const fixture = new Fixture(kind);
  fixture.tree.putAll(extra);
  await fixture.open(options);
  const { readings } = await fixture.poll();
  return Object.fromEntries(
    [...readings].map(([signal, it]) => [signal, it.state === 'known' ? it.text : it.why]),
  );
}

const NO_PROGRAM = 'requires vcgencmd, which the host agent runs';
const NO_UPS = 'the kernel reports no UPS: a host agent can read one with picket.ups';
/** A Raspberry Pi with an SD card and no HAT. */
const BASE_READINGS = {
  voltage: 'good',
  inputVoltage: 'only a Raspberry Pi 5 measures its input voltage',
  throttling: NO_PROGRAM,
  battery: NO_UPS,
  mains: NO_UPS,
  poe: 'the kernel reports no PoE+ HAT',
  fileSystem: 'mmcblk0p2, no new errors',
  wear: 'mmcblk0 does not report its wear',
  clock: 'steady',
  link: 'eth0 up, wlan0 down',
  memory: 'the kernel does not measure it: add psi=1 to its command line',
  pauses: 'only a running server measures it',
  flushes: 'only a running server measures it',
};

describe('board readings', () => {
  it('are correct on a Raspberry Pi 3 and 4', async () => {
    assert.deepEqual(await readingTexts('pi3'), { heat: '52 °C', ...BASE_READINGS });
    assert.deepEqual(await readingTexts('pi4'), { heat: '48 °C', ...BASE_READINGS });
  });

  it('omit the input voltage of a Raspberry Pi 5, which needs a subprocess', async () => {
    const expected = { heat: '55 °C', ...BASE_READINGS, inputVoltage: NO_PROGRAM };
    assert.deepEqual(await readingTexts('pi5'), expected);
  });

  it('omit the voltage on a Zero 2 W, which has no undervoltage detector', async () => {
    const voltage = 'this model has no undervoltage detector';
    assert.deepEqual(await readingTexts('zero2w'), {
      heat: '44 °C',
      ...BASE_READINGS,
      voltage,
      link: 'wlan0 up',
    });
  });

  it('include the eMMC wear on a Compute Module', async () => {
    const wear = 'mmcblk0, up to 30 % used';
    assert.deepEqual(await readingTexts('cm4'), {
      heat: '50 °C',
      ...BASE_READINGS,
      wear,
      link: 'eth0 up',
    });
  });

  it("do not treat a PC's mouse battery as a UPS", async () => {
    assert.deepEqual(await readingTexts('pc'), {
      ...BASE_READINGS,
      heat: "a PC's temperature is read only with picket.fault.policy=act",
      voltage: 'the kernel reports no undervoltage detector',
      inputVoltage: 'this is not a Raspberry Pi 5',
      throttling: 'this is not a known Raspberry Pi model',
      fileSystem: 'nvme0n1p2, no new errors',
      wear: 'nvme0n1 does not report its wear',
      link: 'enp3s0 up',
      memory: '0 % of the time',
    });
  });

  it('omit model-specific signals in a container', async () => {
    assert.deepEqual(await readingTexts('container'), {
      ...BASE_READINGS,
      heat: '48 °C',
      inputVoltage: 'this is not a Raspberry Pi 5',
      throttling: 'this is not a known Raspberry Pi model',
      fileSystem: 'the journal is not on a block device',
      wear: 'the journal is not on a block device',
      link: 'no physical network interface is visible',
    });
  });

  it('include a UPS and a PoE+ HAT', async () => {
    const { battery, mains, poe } = await readingTexts('pi4', { ...UPS, ...POE_HAT });
    assert.deepEqual([battery, mains, poe], ['84 %', 'present', 'powers the board']);
  });

  it('include vcgencmd output in a process that may start subprocesses', async () => {
    let throttled = 'throttled=0x50000\n';
    const run = async (program: string, args: readonly string[]): Promise<string> => {
      const command = [program, ...args].join(' ');
      if (command === 'vcgencmd get_throttled') return throttled;
      assert.equal(command, 'vcgencmd pmic_read_adc EXT5V_V');
      return '     EXT5V_V volt(24)=4.92450000V\n';
    };
    const { throttling, inputVoltage } = await readingTexts('pi5', {}, { run });
    assert.deepEqual([throttling, inputVoltage], ['full speed', '4.92 V']);
    for (const [output, expectedText] of [
      ['throttled=0x50005\n', 'throttled'],
      // The soft limit of a Raspberry Pi 3+.
      ['throttled=0x80008\n', 'full speed'],
      ['VCHI initialization failed\n', 'vcgencmd does not respond'],
    ] as const) {
      throttled = output;
      const { throttling } = await readingTexts('pi4', {}, { run });
      assert.equal(throttling, expectedText);
    }
  });

  it('report a missing vcgencmd with the remedy', async () => {
    const run = async () => {
      throw Object.assign(new Error('spawn vcgencmd ENOENT'), { code: 'ENOENT' });
    };
    const { throttling } = await readingTexts('pi4', {}, { run });
    assert.equal(throttling, 'vcgencmd is not installed: apt-get install raspi-utils');
  });
});

describe('signal sources', () => {
  it('heat and voltage are unknown while their sensors do not respond', async () => {
    const board = new Fixture('pi4');
    assert.deepEqual(
      [await board.readingText('heat'), await board.readingText('voltage')],
      ['48 °C', 'good'],
    );
    board.tree.setTemperature(81.6);
    board.tree.setLowVoltage(true);
    assert.deepEqual(
      [await board.readingText('heat'), await board.readingText('voltage')],
      ['82 °C', 'low'],
    );
    for (const text of ['', 'N/A']) {
      board.tree.put('sys/class/thermal/thermal_zone0/temp', text);
      board.tree.put('sys/class/hwmon/hwmon1/in0_lcrit_alarm', text);
      assert.deepEqual(
        [await board.readingText('heat'), await board.readingText('voltage')],
        [...['unknown', 'unknown']],
      );
    }
    board.tree.removeFile('sys/class/thermal/thermal_zone0/temp');
    assert.equal(await board.readingText('heat'), 'unknown');
  });

  it('heat uses the critical trip point and no other', async () => {
    const board = new Fixture('pi5');
    const { policy } = await board.open();
    const limits = policy.rows.filter(({ signal }) => signal === 'heat').map(({ limit }) => limit);
    assert.deepEqual(limits, [80, 85, 105]);
  });

  it('mains reads the battery status first, then the chargers', async () => {
    const board = new Fixture('pi4');
    board.tree.putAll(UPS);
    const battery = 'sys/class/power_supply/battery';
    for (const [status, expectedText] of [
      ['Discharging', 'lost'],
      ['Full', 'present'],
      ['Not charging', 'present'],
      ['Unknown', 'present'],
    ] as const) {
      board.tree.put(`${battery}/status`, status);
      assert.equal(await board.readingText('mains'), expectedText, status);
    }
    board.tree.put('sys/class/power_supply/charger/online', '0');
    assert.equal(await board.readingText('mains'), 'lost');
    board.tree.put('sys/class/power_supply/charger/online', '');
    assert.equal(await board.readingText('mains'), 'unknown');
    board.tree.put(`${battery}/capacity`, '7');
    assert.equal(await board.readingText('battery'), '7 %');
  });

  it('fileSystem counts errors since boot, and a read-only disk', async () => {
    const counters = 'sys/fs/ext4/mmcblk0p2';
    const board = new Fixture('pi4');
    board.tree.put(`${counters}/errors_count`, '3');
    board.tree.put(`${counters}/last_error_time`, String(NOW_MS / 1000 - 100_000));
    assert.equal(await board.readingText('fileSystem'), 'mmcblk0p2, no new errors');
    board.tree.put(`${counters}/errors_count`, '4');
    assert.equal(await board.readingText('fileSystem'), 'mmcblk0p2, 1 new error');
    await board.open();
    assert.equal(
      await board.readingText('fileSystem'),
      'mmcblk0p2, no new errors',
      'the errors predate the boot',
    );
    board.tree.put(`${counters}/last_error_time`, String(NOW_MS / 1000 - 80_000));
    await board.open();
    assert.equal(
      await board.readingText('fileSystem'),
      'mmcblk0p2, 4 new errors',
      'the errors occurred since boot',
    );
    board.tree.put(`${counters}/errors_count`, '0');
    for (const options of ['ro\nbsddf', 'rw\nbsddf\nemergency_ro']) {
      board.tree.put('proc/fs/ext4/mmcblk0p2/options', options);
      const { readings } = await board.poll(60_000);
      const text = 'mmcblk0p2, no new errors, read-only';
      assert.deepEqual(readings.get('fileSystem'), { state: 'known', value: 1, text });
    }
  });

  it('wear warns when the reserved blocks run out', async () => {
    const board = new Fixture('cm4');
    board.tree.put('sys/dev/block/179:0/device/pre_eol_info', '0x03');
    const { readings } = await board.poll();
    const text = 'mmcblk0, up to 30 % used, almost no spare blocks left';
    assert.deepEqual(readings.get('wear'), { state: 'known', value: 100, text });
  });

  it('clock reports a jump for a minute, but not a gradual correction', async () => {
    const board = new Fixture('pi4');
    await board.poll();
    board.wallOffsetMs += 400;
    assert.equal((await board.poll()).readings.get('clock')?.state, 'known');
    const readingText = async (): Promise<string> => {
      const reading = (await board.poll(20_000)).readings.get('clock');
      return reading?.state === 'known' ? reading.text : '';
    };
    assert.equal(await readingText(), 'steady');
    board.wallOffsetMs -= 40_000;
    assert.deepEqual(
      [await readingText(), await readingText()],
      Array(2).fill('set back by 40.0 s'),
    );
    await readingText();
    assert.equal(await readingText(), 'steady');
  });

  it('link counts the interfaces that have a link', async () => {
    const board = new Fixture('pi4');
    for (const [eth0, count] of [
      ['up', 1],
      ['unknown', 1],
      ['down', 0],
    ] as const) {
      board.tree.put('sys/class/net/eth0/operstate', eth0);
      const reading = (await board.poll(60_000)).readings.get('link');
      assert.deepEqual(reading, { state: 'known', value: count, text: `eth0 ${eth0}, wlan0 down` });
    }
  });

  it('pauses and flushes come from callbacks', async () => {
    const board = new Fixture('pi4');
    await board.open({ longestPauseMs: () => 12.4, longestFlushMs: () => 1800 });
    const { readings } = await board.poll();
    assert.deepEqual(readings.get('pauses'), { state: 'known', value: 12.4, text: '12 ms' });
    assert.deepEqual(readings.get('flushes'), { state: 'known', value: 1800, text: '1800 ms' });
  });
});

describe('a signal that only the host agent can read', () => {
  /** A Raspberry Pi 5 whose host agent reports every ten seconds. */
  async function createHostedBoard(): Promise<{
    board: Fixture;
    report: (volts: number) => void;
    advance: (seconds: number) => Promise<BoardState>;
  }> {
    const board = new Fixture('pi5');
    const host = new HostReadings(board.timers);
    await board.open({ host });
    const report = (volts: number): void => {
      host.update([{ signal: 'inputVoltage', state: 'known', value: volts, text: `${volts} V` }]);
    };
    const advance = async (seconds: number): Promise<BoardState> => {
      for (let second = 1; second < seconds; second += 1) await board.poll();
      return await board.poll();
    };
    return { board, report, advance };
  }

  it('is unsupported without an agent, and unknown after 30 s without a report', async () => {
    const { report, advance } = await createHostedBoard();
    const readAfter = async (seconds: number) =>
      (await advance(seconds)).readings.get('inputVoltage');
    assert.deepEqual(await readAfter(40), { state: 'unsupported', why: NO_PROGRAM });
    report(5.1);
    assert.deepEqual(await readAfter(29), { state: 'known', value: 5.1, text: '5.1 V' });
    const why = 'the host agent has stopped reporting it';
    assert.deepEqual(await readAfter(2), { state: 'unknown', why });
  });

  it('follows the same policy: one bad reading triggers nothing, however old it gets', async () => {
    const { report, advance } = await createHostedBoard();
    report(4.5);
    assert.deepEqual((await advance(29)).findings, []);
    report(4.5);
    assert.deepEqual((await advance(10)).findings, []);
    report(4.5);
    const [finding] = (await advance(1)).findings;
    const reason = 'the input voltage was 4.5 V, below its limit of 4.7 V';
    assert.deepEqual([finding?.action, finding?.reason], ['degrade', reason]);
  });

  it('comes from the kernel if possible, and the agent cannot set other signals', async () => {
    const board = new Fixture('pi4');
    board.tree.putAll(UPS);
    const host = new HostReadings(board.timers);
    await board.open({ host });
    const lost = { state: 'known', value: 0, text: 'lost' } as const;
    host.update(['mains', 'heat', 'nonsense'].map((signal) => ({ signal, ...lost })));
    assert.deepEqual(
      [await board.readingText('mains'), await board.readingText('heat')],
      ['present', '48 °C'],
    );
  });
});

describe('a signal with two sources', () => {
  const BATTERY = 'sys/class/power_supply/battery';
  const LOST = { signal: 'mains', state: 'known', value: 0, text: 'lost' } as const;

  /** A Geekworm X728 with the max17040 overlay: a fuel gauge, and no charger. */
  async function createX728(capacity: string): Promise<{ board: Fixture; host: HostReadings }> {
    const board = new Fixture('pi4');
    board.tree.putAll(UPS);
    board.tree.removeFile('sys/class/power_supply/charger');
    board.tree.put(`${BATTERY}/status`, 'Unknown');
    board.tree.put(`${BATTERY}/capacity`, capacity);
    const host = new HostReadings(board.timers);
    await board.open({ host });
    return { board, host };
  }

  for (const phase of [0, 1]) {
    it(`uses the GPIO line if the kernel has no reading (offset ${phase} s)`, async () => {
      const { board, host } = await createX728('5');
      for (let second = 0; second < 8; second += 1) {
        if (second % 2 === phase) host.update([LOST]);
        await board.poll();
      }
      const [finding] = (await board.poll()).findings;
      assert.deepEqual([finding?.signal, finding?.action], ['battery', 'halt']);
    });
  }

  it('uses the charge from the UPS service if the fuel gauge fails', async () => {
    const { board, host } = await createX728('');
    host.update([{ signal: 'battery', state: 'known', value: 7, text: '7 %' }]);
    const { readings } = await board.poll();
    assert.deepEqual(readings.get('battery'), { state: 'known', value: 7, text: '7 %' });
  });
});

describe('sensors that come and go', () => {
  async function pollFor(board: Fixture, seconds: number): Promise<BoardState> {
    for (let second = 1; second < seconds; second += 1) await board.poll();
    return await board.poll();
  }
  const faultsOf = ({ findings }: BoardState): string[] => findings.map(({ signal }) => signal);
  const lostOf = ({ lost = [] }: BoardState): string[] => lost.map(({ signal }) => signal);

  /** Moves a path away, as if its driver were unloaded. Returns the function that loads it. */
  function unload({ tree }: Fixture, name: string): (as?: string) => void {
    const away = path.join(tree.root, 'unloaded');
    fs.renameSync(path.join(tree.root, name), away);
    return (as = name) => fs.renameSync(away, path.join(tree.root, as));
  }

  for (const [signal, name] of [
    ['heat', 'sys/class/thermal/thermal_zone0'],
    ['voltage', 'sys/class/hwmon/hwmon1'],
    ['battery', 'sys/class/power_supply'],
    ['mains', 'sys/class/power_supply'],
    ['poe', 'sys/class/power_supply/rpi-poe'],
    ['fileSystem', 'sys/fs/ext4'],
    ['wear', 'sys/dev/block/179:0/device/life_time'],
    ['link', 'sys/class/net'],
    ['memory', 'proc/pressure'],
  ] as const) {
    it(`${signal} is found after the start, reported when lost, and found again`, async () => {
      const board = new Fixture('cm4');
      board.tree.putAll({ ...UPS, ...POE_HAT, ...PRESSURE });
      const stateAfter = async (seconds: number) => {
        await board.poll();
        await board.poll(seconds * 1000);
        const state = await board.poll(seconds * 1000);
        return [state.readings.get(signal)?.state, lostOf(state).includes(signal)];
      };
      const load = unload(board, name);
      assert.deepEqual(await stateAfter(60), ['unsupported', false]);
      load();
      assert.deepEqual(await stateAfter(5), ['known', false]);
      unload(board, name);
      assert.deepEqual(await stateAfter(60), ['unknown', true]);
      load();
      assert.deepEqual(await stateAfter(5), ['known', false]);
    });
  }

  it('follows a driver that returns under another number', async () => {
    const board = new Fixture('pi4');
    await board.poll();
    board.tree.setLowVoltage(true);
    unload(board, 'sys/class/hwmon/hwmon1')('sys/class/hwmon/hwmon7');
    const state = await pollFor(board, 15);
    assert.deepEqual([faultsOf(state), lostOf(state)], [['voltage'], []]);
  });

  it("does not take another device with the same number for the processor's", async () => {
    const board = new Fixture('pi4');
    await board.poll();
    board.tree.put('sys/class/thermal/thermal_zone0/type', 'pmic-thermal');
    assert.equal(await board.readingText('heat'), 'unknown');
  });

  it('applies the critical trip point of a late temperature sensor', async () => {
    const board = new Fixture('pi4');
    board.tree.setLowVoltage(true);
    board.tree.setTemperature(106);
    const load = unload(board, 'sys/class/thermal/thermal_zone0');
    await pollFor(board, 8);
    load();
    const state = await pollFor(board, 3);
    assert.equal(state.critical?.signal, 'heat');
    assert.deepEqual(faultsOf(state), ['voltage'], 'other faults are kept');
  });

  it('ends the fault of a lost sensor after a minute, and starts it again', async () => {
    const board = new Fixture('pi4');
    board.tree.setTemperature(82);
    await pollFor(board, 15);
    const load = unload(board, 'sys/class/thermal/thermal_zone0');
    const early = await pollFor(board, 25);
    assert.deepEqual([faultsOf(early), lostOf(early)], [['heat'], []]);
    const late = await pollFor(board, 40);
    assert.deepEqual([faultsOf(late), lostOf(late)], [[], ['heat']]);
    load();
    assert.deepEqual(faultsOf(await pollFor(board, 25)), ['heat']);
  });

  it('ends the fault that halted the server, if the restart finds no sensor', async () => {
    const board = new Fixture('pi4');
    unload(board, 'sys/class/hwmon/hwmon1');
    (await board.open()).resume('voltage', 'the voltage was low');
    assert.deepEqual(faultsOf(await board.poll()), ['voltage']);
    const state = await board.poll(60_000);
    assert.deepEqual([faultsOf(state), lostOf(state)], [[], ['voltage']]);
  });

  for (const state of ['unknown', 'unsupported', 'silent'] as const) {
    it(`ends and reports a signal of the host agent that becomes ${state}`, async () => {
      const board = new Fixture('pi5');
      const host = new HostReadings(board.timers);
      await board.open({ host });
      const reading = { signal: 'inputVoltage', value: 4.5, text: '4.5 V' };
      for (let round = 0; round < 4; round += 1) {
        host.update([{ ...reading, state: 'known' }]);
        await board.poll(10_000);
      }
      assert.deepEqual(faultsOf(await board.poll()), ['inputVoltage']);
      if (state !== 'silent') host.update([{ ...reading, state }]);
      await board.poll(30_000);
      const last = await board.poll(60_000);
      assert.deepEqual([faultsOf(last), lostOf(last)], [[], ['inputVoltage']]);
    });
  }

  it('does not report a signal that zoo.cfg turns off', async () => {
    const board = new Fixture('pi4');
    await board.open({ rules: { ...DEFAULT_FAULT_RULES, maxActions: new Map([['heat', 'off']]) } });
    unload(board, 'sys/class/thermal/thermal_zone0');
    await board.poll();
    assert.deepEqual(lostOf(await board.poll(60_000)), []);
  });
});

describe('a poll', () => {
  it('finds a sustained fault, and none on a healthy board', async () => {
    const board = new Fixture('pi4');
    assert.deepEqual((await board.poll()).findings, []);
    board.tree.setTemperature(82);
    // The temperature is read every two seconds, and must stay high for ten.
    for (let second = 1; second < 12; second += 1) {
      assert.deepEqual((await board.poll()).findings, [], `after ${second} s`);
    }
    const [finding, ...others] = (await board.poll()).findings;
    assert.deepEqual([finding?.signal, finding?.action, others.length], ['heat', 'degrade', 0]);
    assert.equal(finding?.reason, 'the processor was at 82 °C, over its limit of 80 °C');
  });

  it('does not modify the result of an earlier poll', async () => {
    const board = new Fixture('pi4');
    const { readings } = await board.poll();
    board.tree.setTemperature(60);
    await board.poll();
    assert.deepEqual(readings.get('heat'), { state: 'known', value: 48.312, text: '48 °C' });
  });

  it('reads slowly changing signals less often', async () => {
    const board = new Fixture('cm4');
    await board.poll();
    board.tree.put('sys/dev/block/179:0/device/life_time', '0x05 0x05');
    const { readings } = await board.poll();
    assert.match(JSON.stringify(readings.get('wear')), /30 % used/);
    assert.match(await board.readingText('wear'), /50 % used/);
  });

  it('waits a second for a hung sensor, and skips it until it responds', async () => {
    const resolvers: Array<(text: string) => void> = [];
    let isHanging = false;
    const run = (_program: string, [command]: readonly string[]): Promise<string> => {
      if (!isHanging || command !== 'get_throttled') return Promise.resolve('throttled=0x0');
      return new Promise((resolve) => resolvers.push(resolve));
    };
    const board = new Fixture('pi4');
    await board.open({ run });
    isHanging = true;
    const polling = board.poll();
    await eventually('the sensor to be read', () => resolvers.length === 1);
    board.timers.advance(1000);
    const { readings } = await polling;
    assert.deepEqual(readings.get('throttling'), {
      state: 'unknown',
      why: 'the sensor timed out',
    });
    assert.equal(readings.get('fileSystem')?.state, 'known', 'the other sensors are read');
    assert.equal(await board.readingText('throttling'), 'unknown');
    assert.equal(resolvers.length, 1);
    isHanging = false;
    resolvers[0]?.('throttled=0x0');
    await new Promise((next) => setImmediate(next));
    assert.equal(await board.readingText('throttling'), 'full speed');
  });

  it('reads a file in another thread if, and only if, its driver can block', async (t) => {
    const board = new Fixture('pi4');
    board.tree.putAll({ ...UPS, ...POE_HAT, ...PRESSURE });
    await board.open();
    const opens = t.mock.method(fs, 'openSync').mock;
    const { readFileSync } = fs;
    const names = new Set<string>();
    t.mock.method(fs, 'readFileSync', (fd: number) => {
      names.add(path.basename(String(opens.calls.at(-1)?.arguments[0])));
      return readFileSync(fd, 'utf8');
    });
    const { readings } = await board.poll();
    for (const signal of ['heat', 'voltage', 'battery', 'mains', 'poe'] as const)
      assert.equal(readings.get(signal)?.state, 'known', signal);
    assert.deepEqual(names, new Set(['errors_count', 'options', 'operstate', 'memory']));
  });

  it('leaves threads for the journal when two sensors hang', async () => {
    let isHanging = false;
    let hungCount = 0;
    const run = (): Promise<string> => {
      if (!isHanging) return Promise.resolve('');
      hungCount += 1;
      return new Promise(() => undefined);
    };
    const board = new Fixture('pi5');
    await board.open({ run, longestFlushMs: () => 5 });
    isHanging = true;
    const polling = board.poll();
    for (const count of [1, 2]) {
      await eventually('a sensor to hang', () => hungCount === count);
      board.timers.advance(1000);
    }
    await polling;
    const { readings } = await board.poll(60_000);
    assert.deepEqual(readings.get('heat'), {
      state: 'unknown',
      why: 'not read: other sensors are hung',
    });
    assert.equal(readings.get('flushes')?.state, 'known', 'the flush signal needs no I/O thread');
  });
});
