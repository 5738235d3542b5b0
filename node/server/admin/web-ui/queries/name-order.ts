/**
 * Orders of znode names, as sort keys. Distinct names have distinct keys, so a page can continue
 * after any name, even a deleted one.
 */
import { WorkUnits } from '../../../sessions/sliced-work.ts';
import { BYTES_PER_UNIT } from './scan.ts';

export interface NameOrder {
  /** Keys compare as strings, and sort before U+FFFF. The empty name has the smallest key. */
  keyOf(name: string): string;
  /** The cost of building and comparing the key, in the work units of sliced-work.ts. */
  unitsOf(name: string): number;
}

/** The counter that ends a sequential name. Lock recipes put a random prefix before it. */
const SEQUENCE = /(?:^|\D)(\d{10})$/;

export const PLAIN_ORDER: NameOrder = {
  keyOf: (name) => name,
  unitsOf: (name) => WorkUnits.path + name.length / BYTES_PER_UNIT,
};

/** Ignores case and compares numbers by value. Sequential names come last, by counter. */
export const NATURAL_ORDER: NameOrder = {
  keyOf(name) {
    const sequence = SEQUENCE.exec(name.slice(-11))?.[1];
    if (sequence !== undefined) return `2${sequence}\0${name}`;
    return `1${name.toLowerCase().replace(/0*(\d+)/g, withLength)}\0${name}`;
  },
  unitsOf: (name) => WorkUnits.path + name.length,
};

/** A key ends with its name, and no name contains NUL. */
export function nameOfKey(key: string): string {
  return key.slice(key.lastIndexOf('\0') + 1);
}

/** Prefixes a number with its digit count, so that longer numbers sort later. */
function withLength(_match: string, digits: string): string {
  return `0${String.fromCharCode(digits.length)}${digits}`;
}
