/** The fault policy on every device tree of Debian's ARM kernels, and the manual's counts. */
import assert from 'node:assert/strict';
import fs from 'node:fs';
import os from 'node:os';
import path from 'node:path';
import { before, describe, it } from 'node:test';
import { BoardSensors } from '../../../../node/common/signals/board.ts';
import { DEFAULT_FAULT_RULES } from '../../../../node/common/signals/fault-rules.ts';
import { formatPolicy } from '../../../../node/tools/cli/board/policy-lines.ts';
import { BoardTree } from '../../../helpers/boards/board-tree.ts';
import { REPO_DIR } from '../../../helpers/servers/picket.ts';
import { ManualTimers } from '../../../helpers/sim/manual-clock.ts';
import { decodeTree, type TreeNode } from './flat-tree.ts';
import { fetchDeviceTrees, type Kernel } from './kernel-packages.ts';
import { type KernelZone, sysfsOf, throttlesCpu, zonesOf } from './thermal-zones.ts';

/** `row` is its row in the manual. Backports have newer boards, but change too often to count. */
const KERNELS: readonly (Kernel & { readonly row?: string })[] = [
  { suite: 'trixie', architecture: 'arm64', flavor: 'arm64', row: 'arm64' },
  { suite: 'trixie', architecture: 'armhf', flavor: 'armmp', row: 'armhf' },
  { suite: 'trixie-backports', architecture: 'arm64', flavor: 'arm64' },
];
const NEAR_CELSIUS = 10;
const TIMEOUT = { timeout: 900_000 };

interface Machine {
  readonly name: string;
  readonly model: string;
  /** Whether the device tree itself shows a virtual machine or a portable computer. */
  readonly isNoBoard: boolean;
  readonly zones: readonly KernelZone[];
  /** Whether a signal that needs no temperature triggers an action. */
  readonly acts: boolean;
  /** The limits that apply while one zone is the hottest: to degrade, ask to halt, and halt. */
  readonly limits: ReadonlyMap<KernelZone, readonly number[]>;
  /** The policy as `picket board` prints it. */
  readonly text: string;
}

for (const kernel of KERNELS) {
  describe(`the ${kernel.architecture} kernel of ${kernel.suite}`, TIMEOUT, () => {
    const machines: Machine[] = [];
    before(async () => {
      const dir = fs.mkdtempSync(path.join(os.tmpdir(), 'picket-kernel-'));
      try {
        for (const file of await fetchDeviceTrees(kernel, dir)) machines.push(await examine(file));
      } finally {
        fs.rmSync(dir, { recursive: true });
      }
      assert.ok(machines.length > 900, `only ${machines.length} device trees`);
    }, TIMEOUT);

    function assertNone(isWrong: (machine: Machine) => boolean): void {
      const wrong = machines.filter(isWrong).map(({ name, limits }) => {
        return `${name} ${[...limits].map(([zone, it]) => `${zone.type}: ${it}`).join('; ')}`;
      });
      assert.deepEqual(wrong.slice(0, 20), [], `${wrong.length} trees:\n${wrong.join('\n')}`);
    }

    it('degrades no board below 80 °C, unless its critical trip is near', () => {
      assertNone(({ limits }) =>
        [...limits].some(
          ([zone, it]) => Math.min(...it) < Math.min(80, criticalOf(zone) - NEAR_CELSIUS),
        ),
      );
    });

    it('halts no board at a temperature at which its kernel throttles', () => {
      assertNone(({ zones, limits }) => {
        const trips = zones.filter(isOnChip).flatMap(({ trips }) => trips.filter(throttlesCpu));
        return [...limits].some(([zone, [, ...halts]]) =>
          trips.some(({ celsius }) => celsius < criticalOf(zone) && celsius >= Math.min(...halts)),
        );
      });
    });

    it('halts a board before the critical trip of its processor', () => {
      assertNone(({ acts, zones, limits }) => {
        if (!acts || !zones.some((it) => isOnChip(it) && criticalOf(it) <= 150)) return false;
        const isLate = ([zone, it]: [KernelZone, readonly number[]]) =>
          (it[2] ?? Infinity) >= criticalOf(zone);
        return limits.size === 0 || [...limits].some(isLate);
      });
    });

    it('takes no other chip for the processor', () => {
      assertNone(({ limits }) => ![...limits.keys()].every(isOnChip));
    });

    it('keeps the limits of every Raspberry Pi', () => {
      const isPi = ({ model }: Machine) => model.startsWith('Raspberry Pi');
      assert.ok(machines.some((it) => isPi(it) && it.limits.size > 0));
      assertNone((it) => {
        const expected = it.zones.map((zone) => [80, 85, Math.max(88, criticalOf(zone) - 5)]);
        return isPi(it) && (!it.acts || `${[...it.limits.values()]}` !== `${expected}`);
      });
    });

    it('acts on every board, but on no virtual machine or portable computer', () => {
      assertNone(({ acts, isNoBoard }) => acts && isNoBoard);
      // Only the name shows that these are portable.
      const named = /tablet|laptop|(?:chrome|gen|net|zen|pocket)book|thinkpad|yoga|surface/i;
      assertNone(({ acts, isNoBoard, model }) => !acts && !isNoBoard && !named.test(model));
    });

    it('is explained truly by picket board', () => {
      assertNone(({ acts, zones, limits, text, model }) => {
        if (!acts) return !text.includes(model === '' ? 'names no model' : 'only logged, because');
        if (limits.size > 0) return /^heat is/m.test(text);
        if (zones.length === 0) return !text.includes('the kernel has no thermal zone');
        const namesZones = zones.every(({ type }) => text.includes(type));
        return !namesZones && !text.includes('no critical trip for the processor');
      });
    });

    it('has the number of covered boards that the manual states', (t) => {
      const boards = machines.filter(({ acts }) => acts);
      const counts = [machines, boards, boards.filter(({ limits }) => limits.size > 0)];
      const cells = counts.map(({ length }) => length.toLocaleString('en-US')).join(' | ');
      t.diagnostic(`device trees, boards, with heat limits: ${cells}`);
      if (kernel.row === undefined) return;
      const manual = fs.readFileSync(path.join(REPO_DIR, 'docs/reference/hardware.md'), 'utf8');
      const row = `| ${kernel.row} | ${cells} |`;
      assert.ok(manual.includes(row), `docs/reference/hardware.md lacks the row ${row}`);
    });
  });
}

async function examine(file: string): Promise<Machine> {
  const tree = decodeTree(fs.readFileSync(file));
  const zones = zonesOf(tree);
  const board = new BoardTree('empty', '/dev/shm');
  try {
    board.putAll(sysfsOf(tree, zones));
    for (const number of zones.keys()) board.setTemperature(-50, number);
    const timers = new ManualTimers();
    const options = { rules: DEFAULT_FAULT_RULES, root: board.root, device: null };
    const sensors = await BoardSensors.open({ ...options, timers });
    const limitsOf = (signal: string): number[] =>
      sensors.policy.rows.flatMap((it) =>
        it.signal === signal && it.action !== 'observe' ? it.limit : [],
      );
    const acts = limitsOf('flushes').length > 0;
    const limits = new Map<KernelZone, number[]>();
    for (const [number, zone] of acts ? zones.entries() : []) {
      board.setTemperature(70, number);
      timers.advance(2000);
      const heat = (await sensors.poll()).readings.get('heat');
      const isJudged = heat?.state === 'known' && heat.value === 70;
      if (isJudged && limitsOf('heat').length > 0) limits.set(zone, limitsOf('heat'));
      board.setTemperature(-50, number);
    }
    const text = (await formatPolicy(options)).join('\n');
    const [model = ''] = tree.strings('model');
    const name = path.basename(file);
    return { name, model, isNoBoard: isNoBoard(tree), zones, acts, limits, text };
  } finally {
    board.remove();
  }
}

function criticalOf({ trips }: KernelZone): number {
  return Math.min(...trips.flatMap(({ type, celsius }) => (type === 'critical' ? celsius : [])));
}

/** Judges by the sensor's place in the device tree, which the product does not read. */
function isOnChip({ type, sensor }: KernelZone): boolean {
  // Firmware reports the processor and its power chips through one sensor node.
  if (/^(?:pmic|pf\d)/.test(type)) return false;
  // These zones measure the processor's chip, even if through a converter or an external sensor.
  if (/^(?:cpu|cluster\d*|soc|apu|rpu|pl)(?:-thermal)?$/.test(type)) return true;
  if (/generic-adc|spmi-adc|ncp15/.test(`${sensor.strings('compatible')}`)) return false;
  for (let node = sensor.parent; node !== undefined; node = node.parent)
    if (/^(?:i2c|spmi|mdio|pmic)/.test(node.name)) return false;
  return true;
}

function isNoBoard(tree: TreeNode): boolean {
  const [chassis = 'embedded'] = tree.strings('chassis-type');
  const isVirtual = /xenvm|fvp|rtsm|foundation|simu/.test(`${tree.strings('compatible')}`);
  return isVirtual || !['embedded', 'desktop'].includes(chassis) || !tree.properties.has('model');
}
