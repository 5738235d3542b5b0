/**
 * The known board models, with their temperature limits and the sensors that they lack. On any
 * other machine, signals are displayed but trigger no action.
 */
import path from 'node:path';
import { readText } from './kernel-files.ts';
import type { SignalName } from './signal.ts';

export interface BoardModel {
  /** For example `Raspberry Pi 4`. For an unknown board, its model string. */
  readonly name: string;
  readonly isKnown: boolean;
  /** The temperature at which the firmware throttles the processor. */
  readonly hotCelsius: number;
  /** The signals that this model cannot measure, each with the reason. */
  readonly unsupportedSignals: ReadonlyMap<SignalName, string>;
}

/** The temperature at which every Raspberry Pi starts to throttle. */
export const HOT_CELSIUS = 80;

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

/** `text` is the board's model string, or null if it has none. */
export function parseBoardModel(text: string | null): BoardModel {
  const name = (text ?? '').replace(/\p{Cc}/gu, '');
  const known = MODELS.find(([prefix]) => prefix.test(name));
  if (known !== undefined) return known[1];
  return { ...model(name === '' ? 'unknown board' : name), isKnown: false };
}

/** The first path is a link to the second. Both are tried: some containers lack the link. */
const MODEL_FILES = ['proc/device-tree/model', 'sys/firmware/devicetree/base/model'];

/** `root` contains `proc` and `sys`. */
export async function readBoardModel(root: string): Promise<BoardModel> {
  for (const file of MODEL_FILES) {
    const text = await readText(path.join(root, file));
    if (text !== null) return parseBoardModel(text);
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
    hotCelsius: HOT_CELSIUS,
    unsupportedSignals: new Map(unsupportedSignals),
  };
}
