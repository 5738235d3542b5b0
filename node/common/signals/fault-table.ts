/** Each signal's limit and the action for a sustained violation. `fault-policy.ts` applies them. */
import type { BoardModel } from './board-model.ts';
import { ACTIONS, type FaultRules, milderAction } from './fault-rules.ts';
import {
  DEFAULT_HOT_CELSIUS,
  deriveHeatLimits,
  type HeatLimits,
  type ResolvedLimit,
  type Trips,
} from './heat-limits.ts';
import type { FaultAction, SignalName } from './signal.ts';

export interface Limit {
  /** Which side of the limit is bad. The limit itself counts as bad. */
  readonly bad: 'above' | 'below';
  readonly limit: number;
  /** Hysteresis: a reading is good again once it is more than this far on the good side. */
  readonly hysteresis: number;
  /** The unit of the limit or, for a binary signal, the name of the bad state. */
  readonly unit: string;
  readonly range: Range;
}

/** The allowed range for a configured limit; null for a binary signal. */
type Range = readonly [min: number, max: number] | null;

/** `heat-limits.ts` derives the limits for `heat`. */
export const LIMITS: Readonly<Record<SignalName, Limit>> = {
  heat: above(DEFAULT_HOT_CELSIUS, 5, '°C', [50, 110]),
  voltage: above(1, 0, 'low'),
  inputVoltage: below(4.7, 0.1, 'V', [4.5, 5]),
  throttling: above(1, 0, 'throttled'),
  battery: below(10, 5, '%', [1, 90]),
  mains: below(0, 0, 'lost'),
  poe: below(0, 0, 'no power'),
  fileSystem: above(1, 0, 'a new error'),
  wear: above(100, 0, '%', [10, 110]),
  clock: above(1, 0, 'a jump'),
  link: below(0, 0, 'none'),
  memory: above(10, 5, '%', [6, 100]),
  pauses: above(1000, 0, 'ms', [100, 60_000]),
  flushes: above(1000, 0, 'ms', [100, 60_000]),
};

interface Rule {
  readonly signal: SignalName;
  readonly heatLimit?: keyof HeatLimits;
  /** The rule applies only while this other signal is bad too. */
  readonly onlyWith?: SignalName;
  readonly action: FaultAction;
  /** The server asks the leader for permission before it halts. */
  readonly asksFirst?: true;
  /**
   * The rule triggers when the signal has been bad for a total of `bad` seconds within `window`.
   * The finding clears when the signal has been good for `good` seconds.
   */
  readonly seconds: { readonly bad: number; readonly window: number; readonly good: number };
  /** Describes the last bad reading, without a final period. */
  readonly reason: (text: string, limit: string) => string;
  /**
   * For the duration of an operation, which several readings may show while it lasts. Each slow
   * operation counts once, as half of `seconds.bad`. This describes a single, very long one.
   */
  readonly stallReason?: (text: string) => string;
}

/** Reasons to show when the signal has recovered but its finding has not cleared yet. */
const RECOVERED_REASONS: Readonly<Partial<Record<SignalName, (text: string) => string>>> = {
  heat: (text) => `the processor was too hot, and is now at ${text}`,
  mains: () => 'mains power is back after an outage',
  battery: () => 'the UPS was nearly empty, and has recovered',
  memory: () => 'memory was low a moment ago',
};

/** Milder rules come first. `LIMITS` defines when a reading is bad. */
const RULES: readonly Rule[] = [
  {
    signal: 'heat',
    heatLimit: 'degrade',
    action: 'degrade',
    seconds: { bad: 10, window: 20, good: 30 },
    reason: (text, limit) => `the processor was at ${text}, over its limit of ${limit}`,
  },
  {
    signal: 'heat',
    heatLimit: 'askToHalt',
    action: 'halt',
    asksFirst: true,
    seconds: { bad: 60, window: 120, good: 60 },
    reason: (text, limit) => `the processor was at ${text}, and stayed over ${limit} for too long`,
  },
  {
    signal: 'heat',
    heatLimit: 'halt',
    action: 'halt',
    seconds: { bad: 2, window: 10, good: 60 },
    reason: (text) => `the processor was at ${text}, close to the board's thermal shutdown`,
  },
  {
    signal: 'voltage',
    action: 'degrade',
    seconds: { bad: 3, window: 300, good: 300 },
    reason: () => "the board's voltage was low",
  },
  {
    signal: 'voltage',
    action: 'halt',
    asksFirst: true,
    seconds: { bad: 10, window: 600, good: 300 },
    reason: () => "the board's voltage was repeatedly low",
  },
  {
    signal: 'inputVoltage',
    action: 'degrade',
    seconds: { bad: 20, window: 300, good: 300 },
    reason: (text, limit) => `the input voltage was ${text}, below its limit of ${limit}`,
  },
  {
    signal: 'inputVoltage',
    action: 'halt',
    asksFirst: true,
    seconds: { bad: 60, window: 600, good: 300 },
    reason: (text, limit) => `the input voltage was ${text}, and repeatedly below ${limit}`,
  },
  {
    signal: 'throttling',
    action: 'degrade',
    seconds: { bad: 20, window: 60, good: 60 },
    reason: () => 'the firmware throttled the processor',
  },
  {
    signal: 'mains',
    action: 'degrade',
    seconds: { bad: 3, window: 10, good: 30 },
    reason: () => 'mains power is lost, and the board runs on its UPS',
  },
  {
    signal: 'battery',
    onlyWith: 'mains',
    action: 'halt',
    seconds: { bad: 4, window: 10, good: 60 },
    reason: (text) => `mains power is lost, and the UPS has ${text} left`,
  },
  {
    signal: 'poe',
    action: 'observe',
    seconds: { bad: 10, window: 60, good: 10 },
    reason: () => 'the PoE HAT supplies no power',
  },
  {
    signal: 'fileSystem',
    action: 'degrade',
    seconds: { bad: 10, window: 60, good: 10 },
    reason: (text) => `the journal's file system has errors (${text})`,
  },
  {
    signal: 'wear',
    action: 'degrade',
    seconds: { bad: 120, window: 600, good: 120 },
    reason: (text) => `the journal's disk is worn out (${text})`,
  },
  {
    signal: 'clock',
    action: 'observe',
    seconds: { bad: 2, window: 60, good: 2 },
    reason: (text) => `the clock was ${text}`,
  },
  {
    signal: 'link',
    action: 'observe',
    seconds: { bad: 10, window: 60, good: 10 },
    reason: (text) => `no network interface has a link (${text})`,
  },
  {
    signal: 'memory',
    action: 'degrade',
    seconds: { bad: 10, window: 60, good: 60 },
    reason: (text) => `all processes are stalled on memory ${text}`,
  },
  {
    signal: 'pauses',
    action: 'degrade',
    seconds: { bad: 2, window: 60, good: 120 },
    reason: (text) => `the server was repeatedly paused, most recently for ${text}`,
  },
  {
    signal: 'flushes',
    action: 'degrade',
    seconds: { bad: 2, window: 60, good: 120 },
    reason: (text) => `journal flushes are repeatedly slow, most recently ${text}`,
    stallReason: (text) => `a journal flush stalled for ${text}`,
  },
];

/** A rule, resolved for a specific board and its `zoo.cfg`. */
export interface FaultRow
  extends ResolvedLimit,
    Pick<Rule, 'signal' | 'onlyWith' | 'action' | 'stallReason'> {
  /** The total time for which the signal must be bad within `windowMs`. */
  readonly badMs: number;
  readonly windowMs: number;
  readonly goodMs: number;
  readonly bad: 'above' | 'below';
  readonly hysteresis: number;
  /** For display: `80 °C`, `low`. */
  readonly limitText: string;
  readonly asksFirst: boolean;
  readonly formatReason: (text: string) => string;
  /** The reason once the reading is within the limit again; absent if `formatReason` still fits. */
  readonly formatRecovered: ((text: string) => string) | undefined;
}

export interface PolicyOptions {
  readonly model: BoardModel;
  readonly rules: FaultRules;
  readonly trips: Trips;
  /** The signals that come from `picket.ups` or `picket.mainsLost`. */
  readonly configuredSupplies?: readonly SignalName[];
}

export const DEFAULT_ORIGIN = 'default';

/** Why this machine does not count as a board; null if it does. */
export function whyNotBoard({ model }: PolicyOptions): string | null {
  if (model.deviceTree === 'none') return 'this machine has no device tree';
  if (model.deviceTree === 'unnamed') return "this machine's device tree names no model";
  if (model.deviceTree === 'virtual') return 'this is a virtual machine';
  return model.deviceTree === 'portable' ? 'this machine is a portable computer' : null;
}

/** Why no rule triggers an action; null if the policy is on. */
export function whyOnlyLogged(options: PolicyOptions): string | null {
  const { isTrial, mode } = options.rules;
  if (isTrial) return 'picket.trial is set';
  if (mode === 'observe') return 'picket.fault.policy is observe';
  return mode === 'act' ? null : whyNotBoard(options);
}

/** Whether the signal may come from the battery that the kernel's `test_power` driver invents. */
export function isUnconfirmedSupply(options: PolicyOptions, signal: SignalName): boolean {
  const { model, rules, configuredSupplies = [] } = options;
  if (model.isKnown || rules.mode === 'act') return false;
  return (signal === 'battery' || signal === 'mains') && !configuredSupplies.includes(signal);
}

/** Whether nothing shows which temperature is too high for this board. */
export function lacksHeatLimits({ model, rules, trips }: PolicyOptions): boolean {
  return trips.critical === undefined && !model.isPi && rules.mode !== 'act';
}

/** Returns the rules that apply to a board, with each signal's milder rules first. */
export function buildFaultTable(options: PolicyOptions): FaultRow[] {
  const isOn = whyOnlyLogged(options) === null;
  const rows: FaultRow[] = [];
  for (const rule of RULES) {
    const { signal, onlyWith, seconds } = rule;
    const configuredAction = options.rules.maxActions.get(signal) ?? 'halt';
    const resolved = resolveLimit(rule, options);
    if (configuredAction === 'off' || resolved === undefined) continue;
    const isUncertain =
      signal === 'heat' ? lacksHeatLimits(options) : isUnconfirmedSupply(options, signal);
    const mayAct = isOn && !isUncertain;
    const action = mayAct ? milderAction(rule.action, configuredAction) : 'observe';
    // A downgraded rule is redundant if an earlier rule for this signal has the same action.
    if (rows.some((it) => it.signal === signal && it.action === action && action !== rule.action))
      continue;
    const { bad, hysteresis, unit, range } = LIMITS[signal];
    const { limit, origin } = resolved;
    const limitText = range === null ? unit : `${limit} ${unit}`;
    rows.push({
      signal,
      ...(onlyWith === undefined ? {} : { onlyWith }),
      ...(rule.stallReason && { stallReason: rule.stallReason }),
      badMs: seconds.bad * 1000,
      windowMs: seconds.window * 1000,
      goodMs: seconds.good * 1000,
      bad,
      limit,
      origin,
      hysteresis,
      limitText,
      action,
      asksFirst: action === 'halt' && rule.asksFirst === true,
      formatReason: (text) => rule.reason(text, limitText),
      formatRecovered: RECOVERED_REASONS[signal],
    });
  }
  return rows;
}

export function maxActionOf(signal: SignalName): FaultAction {
  const actions = RULES.filter((rule) => rule.signal === signal).map(({ action }) => action);
  return ACTIONS.findLast((action) => actions.includes(action)) ?? 'observe';
}

function resolveLimit(
  { signal, heatLimit }: Rule,
  { model, rules, trips }: PolicyOptions,
): ResolvedLimit | undefined {
  const limit = rules.limits.get(signal);
  const origin = `picket.fault.${signal}.limit`;
  const configured = limit === undefined ? undefined : { limit, origin };
  if (heatLimit !== undefined) return deriveHeatLimits(model, trips, configured)[heatLimit];
  return configured ?? { limit: LIMITS[signal].limit, origin: DEFAULT_ORIGIN };
}

function above(limit: number, hysteresis: number, unit: string, range: Range = null): Limit {
  return { bad: 'above', limit, hysteresis, unit, range };
}

function below(limit: number, hysteresis: number, unit: string, range: Range = null): Limit {
  return { bad: 'below', limit, hysteresis, unit, range };
}
