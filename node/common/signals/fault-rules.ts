/** The user's settings for the fault policy. */
import type { FaultAction, SignalName } from './signal.ts';

export const POLICY_MODES = ['auto', 'act', 'observe'] as const;

export interface FaultRules {
  /** `picket.trial`: all servers share one machine and its sensors, so faults are only logged. */
  readonly isTrial: boolean;
  /** `picket.fault.policy`: whether faults trigger actions. With `auto`, they do on a board. */
  readonly mode: (typeof POLICY_MODES)[number];
  /** The most severe action allowed for each signal; `off` ignores the signal. */
  readonly maxActions: ReadonlyMap<SignalName, FaultAction | 'off'>;
  /** Overrides of the default limits. */
  readonly limits: ReadonlyMap<SignalName, number>;
}

/** The defaults, used if `zoo.cfg` sets no fault keys. */
export const DEFAULT_FAULT_RULES: FaultRules = {
  isTrial: false,
  mode: 'auto',
  maxActions: new Map(),
  limits: new Map(),
};

export const ACTIONS: readonly FaultAction[] = ['observe', 'degrade', 'halt'];

/** False if zoo.cfg forbids halting for this signal. A UPS alarm counts in every mode. */
export function mayHalt({ mode, maxActions }: FaultRules, signal: SignalName): boolean {
  if (mode === 'observe' && signal !== 'battery') return false;
  return (maxActions.get(signal) ?? 'halt') === 'halt';
}

export function milderAction(a: FaultAction, b: FaultAction): FaultAction {
  return ACTIONS.indexOf(a) <= ACTIONS.indexOf(b) ? a : b;
}
