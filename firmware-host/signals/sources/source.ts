/** What every source of signals is, and the three kinds of answers it can give. */
import type { Reading } from '../signal.ts';

export interface Source {
  /** Asking more often tells nothing new; 0: ask at every look. */
  readonly everyMs: number;
  /** It reads what this process knows anyway, so it cannot hang. */
  readonly needsNoFile?: true;
  read(): Promise<Reading>;
}

export type Unsupported = Extract<Reading, { state: 'unsupported' }>;

/** What looking for a source finds: a source, or the reason why this board has none. */
export type Found = Source | Unsupported;

export function unsupported(why: string): Unsupported {
  return { state: 'unsupported', why };
}

export function unknown(why = 'the sensor does not answer'): Reading {
  return { state: 'unknown', why };
}

export function known(value: number, text: string): Reading {
  return { state: 'known', value, text };
}
