/** Parses sizes and rates in scenario sentences, which are in lowercase: `20mb`, `10 mbit/s`. */
import { quote, ScenarioValueError } from './value-error.ts';

/** Each quantity has one unit, because `Mb` and `MB` are the same in lowercase. */
const QUANTITIES = {
  bandwidth: { unit: 'Mbit/s', unitBytes: 125_000, min: 0.1, max: 1000 },
  'card speed': { unit: 'MB/s', unitBytes: 1e6, min: 0.1, max: 1000 },
  /** The maximum fits a virtual card, and the heap of the lab's ZooKeeper servers. */
  'tree size': { unit: 'MB', unitBytes: 1e6, min: 0.1, max: 40 },
};

/** Returns bytes, or bytes per second. */
export function parseAmount(text: string, quantity: keyof typeof QUANTITIES): number {
  const { unit, unitBytes, min, max } = QUANTITIES[quantity];
  const [, digits, givenUnit] = /^(\d+(?:\.\d+)?) ?(\S+)$/.exec(text) ?? [];
  const count = Number(digits);
  if (givenUnit === unit.toLowerCase() && count >= min && count <= max)
    return Math.round(count * unitBytes);
  throw new ScenarioValueError(
    `the ${quantity} is ${quote(text)}; write a value from ${min}${unit} to ${max}${unit}`,
  );
}
