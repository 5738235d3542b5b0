/** `picket board` and the fault policy table of `picket check`, on fake boards. */
import assert from 'node:assert/strict';
import fs from 'node:fs';
import path from 'node:path';
import { afterEach, describe, it } from 'node:test';
import { DEFAULT_FAULT_RULES } from '../../../../node/common/signals/fault-rules.ts';
import {
  type BoardInspection,
  type InspectionOptions,
  inspectBoard,
} from '../../../../node/tools/cli/board/board-inspection.ts';
import { formatBoardReport } from '../../../../node/tools/cli/board/board-text.ts';
import { formatPolicy } from '../../../../node/tools/cli/board/policy-lines.ts';
import { type BoardKind, BoardTree, UPS, zone } from '../../../helpers/boards/board-tree.ts';
import { UpsServer } from '../../../helpers/boards/ups-server.ts';
import { runPicket } from '../../../helpers/commands/run-picket.ts';

const trees: BoardTree[] = [];
afterEach(() => {
  for (const tree of trees.splice(0)) tree.remove();
});

function createBoard(kind: BoardKind): BoardTree {
  const tree = new BoardTree(kind);
  trees.push(tree);
  return tree;
}

function inspect(
  { root, device }: BoardTree,
  options: Partial<InspectionOptions> = {},
): Promise<BoardInspection> {
  return inspectBoard({ rules: DEFAULT_FAULT_RULES, directory: '/', root, device, ...options });
}

describe('picket board', () => {
  it("prints the board's health first, then its signals", async () => {
    const tree = createBoard('pi4');
    const [first, , , heat, voltage, input] = formatBoardReport(await inspect(tree));
    assert.equal(first, 'this Raspberry Pi 4 is healthy: no known faults');
    assert.deepEqual(
      [heat, voltage, input],
      [
        '  heat          48 °C',
        '  voltage       good',
        '  inputVoltage  –  only a Raspberry Pi 5 measures its input voltage',
      ],
    );
    tree.setTemperature(83);
    const hotReport = await inspect(tree);
    assert.equal(hotReport.health, 'degraded');
    assert.deepEqual(formatBoardReport(hotReport).slice(0, 3), [
      'this Raspberry Pi 4 is degraded:',
      '  the processor was at 83 °C, over its limit of 80 °C',
      '  if this persists, the server transfers leadership',
    ]);
    tree.setTemperature(106);
    assert.equal((await inspect(tree)).health, 'failed');
    const logged = await inspect(tree, { rules: { ...DEFAULT_FAULT_RULES, mode: 'observe' } });
    assert.match(`${formatBoardReport(logged)[0]}`, /healthy, with faults that are only logged:$/);
  });

  it('shows each limit of an RK3588 and its origin', async () => {
    const tree = createBoard('rk3588');
    tree.putAll(UPS);
    tree.setTemperature(112, 1);
    const rules = { ...DEFAULT_FAULT_RULES, limits: new Map([['wear', 90]] as const) };
    const report = await inspect(tree, { rules });
    assert.deepEqual([report.health, report.isKnown, report.whyOnlyLogged], ['failed', true, null]);
    assert.deepEqual(formatBoardReport(report).slice(-7), [
      'the limits are defaults, except:',
      '  heat  88 °C   3 °C above the passive trip of bigcore0-thermal (85 °C)',
      '  heat  105 °C  10 °C below the critical trip of bigcore0-thermal (115 °C)',
      '  heat  110 °C  5 °C below the critical trip of bigcore0-thermal (115 °C)',
      '  wear  90 %    picket.fault.wear.limit',
      "the kernel's battery is only logged; if it is real, set picket.fault.policy=act",
      'a host agent (picket host) adds: a UPS configured in picket.ups',
    ]);
    assert.deepEqual(report.limits[1], {
      signal: 'heat',
      limit: 105,
      limitText: '105 °C',
      origin: '10 °C below the critical trip of bigcore0-thermal (115 °C)',
      action: 'halt',
      asksFirst: true,
    });
  });

  it('fails on a UPS low-battery flag at any charge, except during calibration', async (t) => {
    const service = await UpsServer.start({ 'ups.status': 'OB LB', 'battery.charge': '31' });
    t.after(() => service.stop());
    const supplies = { ups: service.ups, mainsLost: undefined };
    assert.equal((await inspect(createBoard('pi4'), { supplies })).health, 'failed');
    service.variables = { 'ups.status': 'OB DISCHRG LB CAL', 'battery.charge': '9' };
    assert.equal((await inspect(createBoard('pi4'), { supplies })).health, 'sound');
  });

  it('notes that the wear of an eMMC dates from the last boot', async () => {
    assert.match(
      formatBoardReport(await inspect(createBoard('cm4'))).join('\n'),
      /% used \(as of the last boot\)/,
    );
  });

  it('reports a board with a read-only journal disk as unhealthy', async () => {
    const tree = createBoard('pi4');
    tree.put('proc/fs/ext4/mmcblk0p2/options', 'rw\nemergency_ro');
    const report = await inspect(tree);
    assert.equal(report.health, 'failed');
    assert.match(formatBoardReport(report).join('\n'), /read-only: a server exits with code 21/);
  });

  it('marks actions that need a host agent, and reads the UPS service', async () => {
    const run = async (): Promise<string> => 'throttled=0x50005';
    const report = await inspect(createBoard('pi4'), { run });
    const [first, second, third] = formatBoardReport(report);
    assert.deepEqual(
      [first, second, third],
      [
        'this Raspberry Pi 4 is degraded:',
        '  the firmware throttled the processor',
        '  if this persists, a server with a host agent transfers leadership',
      ],
    );
    const service = await UpsServer.start({ 'ups.status': 'OB DISCHRG', 'battery.charge': '64' });
    const supplies = { ups: service.ups, mainsLost: undefined };
    const { signals, findings } = await inspect(createBoard('pi4'), { supplies });
    await service.stop();
    assert.deepEqual(
      [signals.mains, signals.battery],
      [
        { state: 'known', value: 0, text: 'lost' },
        { state: 'known', value: 64, text: '64 %' },
      ],
    );
    assert.deepEqual(
      findings.map(({ signal, isActedOn }) => [signal, isActedOn]),
      [['mains', false]],
    );
  });

  it('never reports a PC as unhealthy, whatever its signals', async () => {
    const tree = createBoard('pc');
    tree.put('proc/pressure/memory', 'full avg10=90.00 avg60=90.00 avg300=90.00 total=1');
    const report = await inspect(tree);
    assert.deepEqual([report.health, report.findings.length], ['sound', 1]);
  });

  it("does not pass a device's control characters to the terminal", async () => {
    const tree = createBoard('pc');
    tree.put('sys/class/net/enp3s0/operstate', 'up\u001b[2J');
    assert.ok(
      !formatBoardReport(await inspect(tree))
        .join('')
        .includes('\u001b'),
    );
  });

  it('runs on the test machine, and rejects a missing zoo.cfg', async () => {
    const { stdout, code } = await runPicket(['board', '--json']);
    const { health, signals, facts } = JSON.parse(stdout);
    assert.match(facts.memory, /^[\d.]+ GB \([\d.]+ free\)$/);
    assert.match(facts.disk, /^\/\S* [\d.]+ GB \([\d.]+ free\)/);
    assert.equal(code, { sound: 0, degraded: 33, failed: 34 }[String(health)]);
    assert.equal(signals.clock.text, 'steady');
    const missingConfig = await runPicket(['board', '/no/such/zoo.cfg']);
    assert.deepEqual([missingConfig.code, missingConfig.stdout], [2, '']);
    assert.match(missingConfig.stderr, /cannot be read; specify an existing zoo\.cfg/);
  });

  it('applies the rules of a zoo.cfg', async () => {
    const { root } = createBoard('pc');
    const file = path.join(root, 'zoo.cfg');
    const data = path.join(root, 'not/there/yet');
    fs.writeFileSync(file, `dataDir=${data}\nclientPort=2181\npicket.trial=true\n`);
    const { stdout, code } = await runPicket(['board', file]);
    assert.equal(code, 0);
    assert.match(stdout, /only logged, because picket\.trial is set\n$/);
  });
});

describe('the fault policy table', () => {
  const renderPolicy = (
    { root, device }: BoardTree,
    rules = DEFAULT_FAULT_RULES,
  ): Promise<string[]> => formatPolicy({ rules, root, device });

  it('lists the signals that the board has', async () => {
    const tree = createBoard('pi4');
    const table = await renderPolicy(tree);
    assert.deepEqual(table.slice(0, 6), [
      'fault policy for this Raspberry Pi 4:',
      '  signal      limit        for             the server',
      '  heat        80 °C        10 s in 20 s    transfers leadership',
      '  heat        85 °C        1 min in 2 min  halts if the others can tolerate',
      '                                           another failure',
      '  heat        105 °C       2 s in 10 s     halts',
    ]);
    assert.equal(table.length, 17);
    assert.equal(
      table.at(-1),
      'a host agent (picket host) adds: throttling, a UPS configured in picket.ups',
    );
    tree.putAll(UPS);
    const withUps = await renderPolicy(tree);
    assert.ok(withUps.includes('  battery     10 %         4 s in 10 s     halts'));
    assert.ok(withUps.every((line) => line.length <= 80));
    assert.equal(withUps.at(-1), 'a host agent (picket host) adds: throttling');
    const supplies = { ups: undefined, mainsLost: { offset: 6, isLostWhenHigh: true } };
    const { root, device } = createBoard('pi5');
    assert.equal(
      (await formatPolicy({ rules: DEFAULT_FAULT_RULES, root, device, supplies })).at(-1),
      'a host agent (picket host) adds: inputVoltage, throttling, mains',
    );
  });

  it('follows the keys in zoo.cfg', async () => {
    const maxActions = new Map([
      ['heat', 'degrade'],
      ['voltage', 'off'],
    ] as const);
    const table = await renderPolicy(createBoard('pi4'), { ...DEFAULT_FAULT_RULES, maxActions });
    assert.deepEqual(
      table.filter((line) => /heat|voltage/.test(line)),
      [
        '  heat        80 °C        10 s in 20 s   transfers leadership',
        "  heat  80 °C  where a Raspberry Pi's firmware starts to throttle",
      ],
    );
  });

  it('says why a board has no heat limits', async () => {
    const tree = createBoard('noZones');
    const explain = async () => (await renderPolicy(tree)).filter((it) => /^heat is/.test(it));
    assert.deepEqual(await explain(), ['heat is not monitored: the kernel has no thermal zone']);
    tree.putAll(zone(0, 'pmic-thermal', 50, ['critical 125']));
    assert.deepEqual(await explain(), [
      "heat is not monitored: no thermal zone is recognized as the processor's: pmic-thermal",
    ]);
    tree.putAll(zone(1, 'cpu-thermal', 50, []));
    assert.deepEqual(await explain(), [
      'heat is only logged, because the kernel has no critical trip for the processor',
    ]);
  });

  it('is omitted on another machine, until picket.fault.policy turns it on', async () => {
    const tree = createBoard('container');
    assert.deepEqual(await renderPolicy(tree), [
      'board signals are only logged, because this machine has no device tree',
      'to act on them, set picket.fault.policy=act',
    ]);
    const table = await renderPolicy(tree, { ...DEFAULT_FAULT_RULES, mode: 'act' });
    assert.match(table.join('\n'), /heat +105 °C +2 s in 10 s +halts/);
  });
});
