/** What a person can set about the signals of a board, and within which bounds. */
import type { FaultAction, SignalName } from './signal.ts';

export interface FaultRules {
  /** Several peers share the sensors of one machine: nothing may follow from them. */
  readonly isTrial: boolean;
  /** What may follow from a signal at most; `off`: it is not judged at all. */
  readonly most: ReadonlyMap<SignalName, FaultAction | 'off'>;
  /** Limits in place of the usual ones. */
  readonly limits: ReadonlyMap<SignalName, number>;
}

/** The usual rules, as without any key in `zoo.cfg`. */
export const USUAL_RULES: FaultRules = { isTrial: false, most: new Map(), limits: new Map() };

export const ACTIONS: readonly FaultAction[] = ['observe', 'degrade', 'halt'];

/** False if `picket.fault.SIGNAL` forbids stopping for this signal. */
export function mayHalt({ most }: FaultRules, signal: SignalName): boolean {
  return (most.get(signal) ?? 'halt') === 'halt';
}

export function milderOf(a: FaultAction, b: FaultAction): FaultAction {
  return ACTIONS.indexOf(a) <= ACTIONS.indexOf(b) ? a : b;
}
