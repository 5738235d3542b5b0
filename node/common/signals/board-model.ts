/**
 * Identifies the machine from its device tree, and lists the sensors that Raspberry Pi models lack.
 */
import path from 'node:path';
import { readText } from './kernel-files.ts';
import type { SignalName } from './signal.ts';

export interface BoardModel {
  /** For example `Raspberry Pi 4`. For an unknown board, its model string. */
  readonly name: string;
  /** One of the Raspberry Pi models listed here. */
  readonly isKnown: boolean;
  /** Any Raspberry Pi, listed or not. */
  readonly isPi: boolean;
  /** `portable` is a laptop, tablet or phone. Most PCs, and containers, have no device tree. */
  readonly deviceTree: 'none' | 'unnamed' | 'virtual' | 'portable' | 'stationary';
  /** The signals that this model cannot measure, each with the reason. */
  readonly unsupportedSignals: ReadonlyMap<SignalName, string>;
}

const NO_DETECTOR = 'this model has no undervoltage detector';
const NO_INPUT_VOLTAGE = 'only a Raspberry Pi 5 measures its input voltage';
const INPUT_VOLTAGE = ['inputVoltage', NO_INPUT_VOLTAGE] as const;
const NO_VOLTAGES = [['voltage', NO_DETECTOR], INPUT_VOLTAGE] as const;

/** Prefixes of the kernel's model strings, which continue with the variant and revision. */
const MODELS: ReadonlyArray<readonly [start: RegExp, model: BoardModel]> = [
  [/^Raspberry Pi 3 Model [AB] Plus\b/, model('Raspberry Pi 3+', INPUT_VOLTAGE)],
  [/^Raspberry Pi 3\b/, model('Raspberry Pi 3', INPUT_VOLTAGE)],
  [/^Raspberry Pi (?:4|400)\b/, model('Raspberry Pi 4', INPUT_VOLTAGE)],
  [/^Raspberry Pi (?:5|500)\b/, model('Raspberry Pi 5')],
  [/^Raspberry Pi Zero 2 W\b/, model('Raspberry Pi Zero 2 W', ...NO_VOLTAGES)],
  [/^Raspberry Pi Compute Module 3 Plus\b/, model('Compute Module 3+', ...NO_VOLTAGES)],
  [/^Raspberry Pi Compute Module 3\b/, model('Compute Module 3', ...NO_VOLTAGES)],
  [/^Raspberry Pi Compute Module 4S?\b/, model('Compute Module 4', INPUT_VOLTAGE)],
  [/^Raspberry Pi Compute Module 5\b/, model('Compute Module 5')],
];

export const KNOWN_MODELS: readonly BoardModel[] = MODELS.map(([, known]) => known);

/** The values of the device tree's `chassis-type` for machines that people carry. */
const PORTABLE = /^(?:laptop|convertible|tablet|handset|watch)/;
/** Many device trees have no `chassis-type`. Facebook's servers and WD's My Book are no laptops. */
const PORTABLE_MODEL = /(?<!face|my ?)book|laptop|tablet|thinkpad|yoga|surface/i;
/** QEMU's `linux,dummy-virt` and `riscv-virtio,qemu`, Xen's guests, and Arm's simulators. */
const VIRTUAL_MODEL = /\bvirt(?:ual|\b)|qemu|^xenvm|\bfvp\b|^rtsm|^foundation-v8|simulator/i;

/** `text` is the board's model string, or null if it has none. */
export function parseBoardModel(text: string | null, chassis: string | null = null): BoardModel {
  const name = (text ?? '').replace(/\p{Cc}/gu, '');
  const known = MODELS.find(([prefix]) => prefix.test(name));
  if (known !== undefined) return known[1];
  const unlisted = { ...model(name), isKnown: false, isPi: name.startsWith('Raspberry Pi ') };
  if (name === '') return { ...unlisted, name: 'unknown board', deviceTree: 'none' };
  if (unlisted.isPi) return unlisted;
  if (VIRTUAL_MODEL.test(name)) return { ...unlisted, deviceTree: 'virtual' };
  const isPortable = chassis === null ? PORTABLE_MODEL.test(name) : PORTABLE.test(chassis);
  return isPortable ? { ...unlisted, deviceTree: 'portable' } : unlisted;
}

/** The first path is a link to the second. Both are tried: some containers lack the link. */
const DEVICE_TREES = ['proc/device-tree', 'sys/firmware/devicetree/base'];

/** `root` contains `proc` and `sys`. */
export async function readBoardModel(root: string): Promise<BoardModel> {
  for (const tree of DEVICE_TREES) {
    const text = await readText(path.join(root, tree, 'model'));
    if (text !== null)
      return parseBoardModel(text, await readText(path.join(root, tree, 'chassis-type')));
    // Most hypervisors write such a tree.
    if ((await readText(path.join(root, tree, 'compatible'))) !== null)
      return { ...parseBoardModel(null), deviceTree: 'unnamed' };
  }
  return parseBoardModel(null);
}

function model(
  name: string,
  ...unsupportedSignals: ReadonlyArray<readonly [SignalName, string]>
): BoardModel {
  return {
    name,
    isKnown: true,
    isPi: true,
    deviceTree: 'stationary',
    unsupportedSignals: new Map(unsupportedSignals),
  };
}
