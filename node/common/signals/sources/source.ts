/** The interface of a signal source, and constructors for the three kinds of reading. */
import type { Reading } from '../signal.ts';

export interface SignalSource {
  /** The minimum useful interval between reads; 0 reads on every poll. */
  readonly intervalMs: number;
  /** The source reads only in-process state, so it cannot hang. */
  readonly isInProcess?: true;
  read(): Promise<Reading>;
}

export type Unsupported = Extract<Reading, { state: 'unsupported' }>;

/** The result of discovery: a source, or the reason why this board has none. */
export type SourceLookup = SignalSource | Unsupported;

export function unsupported(reason: string): Unsupported {
  return { state: 'unsupported', why: reason };
}

export function unknown(reason = 'the sensor does not respond'): Reading {
  return { state: 'unknown', why: reason };
}

export function known(value: number, text: string): Reading {
  return { state: 'known', value, text };
}
