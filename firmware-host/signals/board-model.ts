/**
 * The models of boards that Picket knows: from which temperature on each is too hot, and what it
 * has no sensor for. On any other machine signals are shown, and nothing follows from them.
 */
import path from 'node:path';
import { readText } from './kernel-files.ts';
import type { SignalName } from './signal.ts';

export interface BoardModel {
  /** `Raspberry Pi 4`; of an unknown board what it calls itself. */
  readonly name: string;
  readonly isKnown: boolean;
  /** From here on the firmware holds the processor back. */
  readonly hotCelsius: number;
  /** What this model cannot notice, with the reason. */
  readonly lacks: ReadonlyMap<SignalName, string>;
}

/** From here on every Raspberry Pi begins to throttle. */
export const HOT_CELSIUS = 80;

const NO_DETECTOR = 'this model has no detector for low voltage';
const NO_INPUT_VOLTAGE = 'only a Raspberry Pi 5 measures its input';
const INPUT_VOLTAGE = ['inputVoltage', NO_INPUT_VOLTAGE] as const;

/** The kernel's names begin like this, and go on with memory and revision. */
const MODELS: ReadonlyArray<readonly [start: RegExp, model: BoardModel]> = [
  [/^Raspberry Pi 3 Model [AB] Plus\b/, model('Raspberry Pi 3+', INPUT_VOLTAGE)],
  [/^Raspberry Pi 3\b/, model('Raspberry Pi 3', INPUT_VOLTAGE)],
  [/^Raspberry Pi (?:4|400)\b/, model('Raspberry Pi 4', INPUT_VOLTAGE)],
  [/^Raspberry Pi (?:5|500)\b/, model('Raspberry Pi 5')],
  [
    /^Raspberry Pi Zero 2 W\b/,
    model('Raspberry Pi Zero 2 W', ['voltage', NO_DETECTOR], INPUT_VOLTAGE),
  ],
  [
    /^Raspberry Pi Compute Module 3 Plus\b/,
    model('Compute Module 3+', ['voltage', NO_DETECTOR], INPUT_VOLTAGE),
  ],
  [
    /^Raspberry Pi Compute Module 3\b/,
    model('Compute Module 3', ['voltage', NO_DETECTOR], INPUT_VOLTAGE),
  ],
  [/^Raspberry Pi Compute Module 4S?\b/, model('Compute Module 4', INPUT_VOLTAGE)],
  [/^Raspberry Pi Compute Module 5\b/, model('Compute Module 5')],
];

export const KNOWN_MODELS: readonly BoardModel[] = MODELS.map(([, known]) => known);

/** `text` is what the board calls itself; null where nothing says so. */
export function boardModelOf(text: string | null): BoardModel {
  const name = (text ?? '').replace(/\p{Cc}/gu, '');
  const known = MODELS.find(([start]) => start.test(name));
  if (known !== undefined) return known[1];
  return { ...model(name === '' ? 'unknown board' : name), isKnown: false };
}

/** Where the kernel shows the model; the first leads to the second, but not in every container. */
const FILES = ['proc/device-tree/model', 'sys/firmware/devicetree/base/model'];

/** `root` is where `proc` and `sys` stand. */
export async function readBoardModel(root: string): Promise<BoardModel> {
  for (const file of FILES) {
    const text = await readText(path.join(root, file));
    if (text !== null) return boardModelOf(text);
  }
  return boardModelOf(null);
}

function model(name: string, ...lacks: ReadonlyArray<readonly [SignalName, string]>): BoardModel {
  return { name, isKnown: true, hotCelsius: HOT_CELSIUS, lacks: new Map(lacks) };
}
