/** The limits that each kind of machine gets from its kernel files, and whether it acts on them. */
import assert from 'node:assert/strict';
import { afterEach, describe, it } from 'node:test';
import { BoardSensors } from '../../../../node/common/signals/board.ts';
import {
  DEFAULT_FAULT_RULES,
  type FaultRules,
} from '../../../../node/common/signals/fault-rules.ts';
import type { BoardState } from '../../../../node/common/signals/signal.ts';
import { HostReadings } from '../../../../node/common/signals/sources/host-readings.ts';
import { type BoardKind, BoardTree, UPS, zone } from '../../../helpers/boards/board-tree.ts';
import { ManualTimers } from '../../../helpers/sim/manual-clock.ts';

const trees: BoardTree[] = [];
afterEach(() => {
  for (const tree of trees.splice(0)) tree.remove();
});

const ACT = { mode: 'act' } as const;
const ZONE = 'sys/class/thermal/thermal_zone';

class Machine {
  readonly tree: BoardTree;
  readonly timers = new ManualTimers();
  host = new HostReadings(this.timers);
  flushMs = 0;
  private readonly rules: FaultRules;
  private sensors: BoardSensors | undefined;

  constructor(kind: BoardKind, rules: Partial<FaultRules> = {}, files = {}) {
    this.tree = new BoardTree(kind);
    trees.push(this.tree);
    this.tree.putAll(files);
    this.rules = { ...DEFAULT_FAULT_RULES, ...rules };
  }

  /** Polls every two seconds, as often as the temperature is read. */
  async poll(seconds = 2): Promise<BoardState> {
    const { rules, timers, host } = this;
    const { root, device } = this.tree;
    const fakes = { wallMs: () => timers.nowMs(), longestFlushMs: () => this.flushMs };
    this.sensors ??= await BoardSensors.open({ rules, timers, host, root, device, ...fakes });
    timers.advance(2000);
    const state = await this.sensors.poll();
    return seconds > 2 ? await this.poll(seconds - 2) : state;
  }

  async actionsAfter(seconds: number): Promise<string[]> {
    const { findings } = await this.poll(seconds);
    return findings.map((it) => `${it.signal}: ${it.asksFirst ? 'ask' : it.action}`);
  }

  /** The heat limits that trigger an action. */
  async limits(): Promise<number[]> {
    await this.poll();
    const rows = this.sensors?.policy.rows ?? [];
    return rows.flatMap((it) => (it.signal === 'heat' && it.action !== 'observe' ? it.limit : []));
  }

  async temperature(): Promise<number | undefined> {
    const reading = (await this.poll()).readings.get('heat');
    return reading?.state === 'known' ? reading.value : undefined;
  }
}

function withTrips(trips: readonly string[], rules: Partial<FaultRules> = {}): Machine {
  return new Machine('noZones', rules, zone(0, 'soc-thermal', 50, trips));
}

describe('heat limits', () => {
  it('follow the device trees of an RK3588, an Odroid N2 and a mainline Pi', async () => {
    assert.deepEqual(await new Machine('rk3588').limits(), [88, 105, 110]);
    assert.deepEqual(await new Machine('odroidN2').limits(), [88, 100, 105]);
    assert.deepEqual(await new Machine('mainlinePi').limits(), [80, 85, 88]);
  });

  it('are 80 and 85 °C on any Pi, whatever its trips', async () => {
    const model = { 'proc/device-tree/model': 'Raspberry Pi 2 Model B Rev 1.1\0' };
    assert.deepEqual(await new Machine('odroidN2', {}, model).limits(), [80, 85, 105]);
    assert.deepEqual(await new Machine('noZones', {}, model).limits(), [80, 85]);
  });

  it('never halt a Pi unasked while its firmware throttles, despite a passive trip', async () => {
    const files = zone(0, 'cpu-thermal', 50, ['passive 70', 'critical 90']);
    const model = { 'proc/device-tree/model': 'Raspberry Pi 4 Model B Rev 1.4\0' };
    assert.deepEqual(
      await new Machine('noZones', {}, { ...files, ...model }).limits(),
      [80, 85, 88],
    );
  });

  for (const [name, trips, limits] of [
    ['two passive trips', ['passive 70', 'passive 85', 'critical 115'], [88, 105, 110]],
    ['throttling close to the shutdown', ['passive 85', 'critical 90'], [88, 88, 88]],
    ['throttling just below the shutdown', ['passive 98', 'critical 100'], [99, 99, 99]],
    ['no passive trip', ['active 55', 'hot 95', 'critical 110'], [85, 100, 105]],
    ['a low critical trip alone', ['critical 85'], [75, 75, 80]],
    ['two critical trips', ['critical 120', 'critical 110'], [85, 100, 105]],
    ['two critical trips, the lower first', ['critical 110', 'critical 120'], [85, 100, 105]],
    ['a fractional trip', ['critical 85.1'], [75.1, 75.1, 80.1]],
    ['an Orange Pi Zero 3', ['passive 60', 'passive 70', 'critical 110'], [80, 100, 105]],
    ['a BeagleBone AI', ['passive 55', 'critical 85'], [75, 75, 80]],
    ['unused passive trips', ['passive 0', 'passive -274', 'critical 110'], [85, 100, 105]],
    ['a passive trip beyond the shutdown', ['passive 120', 'critical 110'], [85, 100, 105]],
    ['an unreadable trip', ['passive x', 'critical x', 'critical 110'], [85, 100, 105]],
    ['absurd critical trips', ['critical 0', 'critical 0.11', 'critical 2147483'], []],
    ['a placeholder for a critical trip', ['critical 255'], []],
    ['only hot and active trips', ['active 55', 'hot 95'], []],
  ] as const) {
    it(`handle ${name}`, async () => assert.deepEqual(await withTrips(trips).limits(), limits));
  }

  it('lie above an active trip that throttles, but not above one that starts a fan', async () => {
    const limitsWith = (cooler: string) => {
      const board = withTrips(['active 110', 'critical 120']);
      board.tree.putAll({ [`${ZONE}0/cdev0/type`]: cooler, [`${ZONE}0/cdev0_trip_point`]: '0' });
      return board.limits();
    };
    assert.deepEqual(await limitsWith('cpufreq-cpu0'), [95, 113, 115]);
    assert.deepEqual(await limitsWith('pwm-fan'), [95, 110, 115]);
  });

  it('never halt unasked without a critical trip', async () => {
    assert.deepEqual(await withTrips(['hot 95'], ACT).limits(), [95, 100]);
    assert.deepEqual(await withTrips(['passive 80'], ACT).limits(), [83, 88]);
  });

  it('allow for a mainline Pi whose container hides the model', async () => {
    const files = { [`${ZONE}0/trip_point_0_temp`]: '90000' };
    assert.equal((await new Machine('container', ACT, files).limits()).at(-1), 88);
  });

  it('follow picket.fault.heat.limit, which lowers a halt only on a Pi', async () => {
    const limitsOf = (kind: BoardKind, celsius: number) =>
      new Machine(kind, { limits: new Map([['heat', celsius]]) }).limits();
    assert.deepEqual(await limitsOf('pi4', 75), [75, 80, 105]);
    assert.deepEqual(await limitsOf('rk3588', 75), [75, 105, 110]);
    assert.deepEqual(await limitsOf('rk3588', 102), [102, 107, 110]);
  });
});

describe('a board with several thermal zones', () => {
  it('is degraded and halted by its hottest processor zone, and by no other', async () => {
    const board = new Machine('rk3588');
    board.tree.setTemperature(112, 5);
    board.tree.setTemperature(86, 2);
    assert.deepEqual(await board.actionsAfter(14), []);
    board.tree.setTemperature(90, 2);
    assert.deepEqual(await board.actionsAfter(14), ['heat: degrade']);
    board.tree.setTemperature(112, 2);
    assert.deepEqual(await board.actionsAfter(6), ['heat: halt']);
    assert.equal(await board.temperature(), 112);
  });

  it("applies each zone's own limits, and keeps counting when the zones alternate", async () => {
    const board = withTrips(['passive 70', 'critical 90']);
    board.tree.putAll(zone(1, 'cpu-thermal', 100, ['passive 100', 'critical 125']));
    assert.deepEqual([await board.actionsAfter(14), await board.temperature()], [[], 100]);
    board.tree.setTemperature(110, 1);
    for (const celsius of [81, 60, 81, 60, 81]) {
      board.tree.setTemperature(celsius);
      assert.equal(await board.temperature(), celsius === 81 ? 81 : 110);
    }
    assert.deepEqual(await board.actionsAfter(2), ['heat: degrade']);
  });

  it('applies the passive trip of the cores to a package zone that has none', async () => {
    const board = withTrips(['critical 115']);
    board.tree.putAll(zone(1, 'cpu-thermal', 40, ['passive 95', 'critical 115']));
    assert.deepEqual(await board.limits(), [98, 105, 110]);
  });

  it("never judges its last reading by another zone's limits while the sensors fail", async () => {
    const board = withTrips(['critical 90']);
    board.tree.putAll(zone(1, 'cpu-thermal', 110, ['critical 125']));
    await board.poll();
    for (const number of [0, 1]) board.tree.put(`${ZONE}${number}/temp`, '');
    for (let round = 0; round < 10; round += 1)
      assert.equal((await board.poll()).critical, undefined);
  });

  it('skips failed sensors and absurd readings', async () => {
    const board = new Machine('rk3588');
    board.tree.removeFile(`${ZONE}0/temp`);
    board.tree.put(`${ZONE}1/temp`, '');
    board.tree.setTemperature(255, 2);
    board.tree.setTemperature(61, 3);
    assert.equal(await board.temperature(), 61);
    board.tree.setTemperature(-274, 3);
    assert.equal(await board.temperature(), undefined);
  });

  it('skips a disabled zone or one without trips, unless it has no other', async () => {
    const disabled = { [`${ZONE}0/mode`]: 'disabled', [`${ZONE}0/temp`]: '125000' };
    assert.equal(await new Machine('rk3588', {}, disabled).temperature(), 47);
    assert.equal(await new Machine('odroidN2', {}, disabled).temperature(), 125);
    assert.equal(await new Machine('odroidN2', {}, zone(2, 'soc', 99, [])).temperature(), 45);
  });
});

describe('a board without a zone that is named after the processor', () => {
  it('halts like a BeaglePlay at 103 °C', async () => {
    const trips = ['passive 95', 'critical 105'];
    const board = new Machine('noZones', {}, zone(0, 'main0-thermal', 50, trips));
    board.tree.putAll(zone(1, 'main1-thermal', 103, trips));
    assert.deepEqual(await board.actionsAfter(6), ['heat: halt']);
  });

  it('takes no power chip, battery, display or cooling device for it', async () => {
    const board = new Machine('noZones', {}, zone(0, 'pm8150-thermal', 124, ['critical 125']));
    board.tree.putAll({
      ...zone(1, 'pf53soc-thermal', 124, ['critical 125']),
      ...zone(2, 'battery', 89, ['critical 90']),
      ...zone(3, 'epd-thermal', 59, ['critical 60']),
      'sys/class/thermal/cooling_device0/type': 'cpufreq-cpu0',
    });
    assert.equal((await board.poll()).readings.get('heat')?.state, 'unsupported');
  });

  it('is not halted while cores without a critical trip are throttled', async () => {
    const board = new Machine('noZones', {}, zone(0, 'ap-ic-thermal', 50, ['critical 100']));
    board.tree.putAll(zone(1, 'ap-cpu0-thermal', 50, ['passive 85', 'passive 95']));
    assert.deepEqual(await board.limits(), [98, 98, 98]);
  });
});

describe('the policy', () => {
  async function actionsOnFaults(machine: Machine): Promise<string[]> {
    machine.flushMs = 20_000;
    machine.tree.setTemperature(97, machine.tree.kind === 'pc' ? 1 : 0);
    return await machine.actionsAfter(14);
  }
  const ACTS = ['heat: degrade', 'flushes: degrade'];
  const LOGS = ['heat: observe', 'flushes: observe'];

  it('acts on a board, also for signals that need no model', async () => {
    assert.deepEqual(await actionsOnFaults(new Machine('odroidN2')), ACTS);
  });

  it('acts on the other signals of a board without a temperature or a critical trip', async () => {
    assert.deepEqual(await actionsOnFaults(new Machine('noZones')), ['flushes: degrade']);
    assert.deepEqual(await actionsOnFaults(withTrips([])), ['flushes: degrade', 'heat: observe']);
  });

  it('only logs on a virtual machine, or a laptop without a chassis type', async () => {
    const actionsWith = (property: string, text: string) =>
      actionsOnFaults(new Machine('empty', {}, { [`proc/device-tree/${property}`]: `${text}\0` }));
    for (const model of ['linux,dummy-virt', 'riscv-virtio,qemu', 'Apple MacBook Air (M1, 2020)'])
      assert.deepEqual(await actionsWith('model', model), ['flushes: observe'], model);
    assert.deepEqual(await actionsWith('compatible', 'linux,dummy-virt'), ['flushes: observe']);
    assert.deepEqual(await actionsWith('model', 'Facebook Wedge 400 BMC'), ['flushes: degrade']);
  });

  it('acts once the thermal driver has loaded', async () => {
    const board = new Machine('noZones');
    await board.poll();
    board.tree.putAll(zone(0, 'cpu-thermal', 112, ['critical 115']));
    assert.deepEqual(await board.actionsAfter(16), ['heat: halt']);
  });

  it('only logs on a PC or an ARM laptop, unless it is turned on', async () => {
    const laptop = { 'proc/device-tree/chassis-type': 'laptop\0' };
    assert.deepEqual(await actionsOnFaults(new Machine('pc')), ['flushes: observe']);
    assert.deepEqual(await actionsOnFaults(new Machine('rk3588', {}, laptop)), LOGS);
    assert.deepEqual(await actionsOnFaults(new Machine('pc', ACT)), ACTS);
    assert.deepEqual(await actionsOnFaults(new Machine('rk3588', ACT, laptop)), ACTS);
  });

  it('only logs in a trial, or if it is turned off', async () => {
    for (const rules of [{ ...ACT, isTrial: true }, { mode: 'observe' }] as const)
      assert.deepEqual(await actionsOnFaults(new Machine('rk3588', rules)), LOGS);
  });

  it("trusts an unlisted board's kernel battery only if it is turned on", async () => {
    const battery = 'sys/class/power_supply/battery';
    const empty = { ...UPS, [`${battery}/status`]: 'Discharging', [`${battery}/capacity`]: '2' };
    const actionsOf = (rules: Partial<FaultRules>) =>
      new Machine('rk3588', rules, empty).actionsAfter(8);
    const cap = { maxActions: new Map([['battery', 'halt']] as const) };
    assert.deepEqual(await actionsOf(cap), ['mains: observe', 'battery: observe']);
    assert.deepEqual(await actionsOf(ACT), ['battery: halt', 'mains: degrade']);
  });

  it('acts on a configured UPS, which a kernel battery does not hide', async () => {
    const board = new Machine('rk3588', {}, UPS);
    board.host = new HostReadings(board.timers, { ups: {} });
    for (let round = 0; round < 4; round += 1) {
      board.host.update([
        { signal: 'mains', state: 'known', value: 0, text: 'lost' },
        { signal: 'battery', state: 'known', value: 2, text: '2 %' },
      ]);
      await board.poll();
    }
    assert.deepEqual(await board.actionsAfter(2), ['battery: halt', 'mains: degrade']);
  });
});
