/**
 * The fault policy as tables: from which value on a reading is bad, and what follows when it stays
 * so. Nothing is decided here: `fault-policy.ts` goes by these tables over time.
 */
import { type BoardModel, HOT_CELSIUS } from './board-model.ts';
import { ACTIONS, type FaultRules, milderOf } from './fault-rules.ts';
import type { FaultAction, SignalName } from './signal.ts';

export interface Limit {
  /** Which side of the limit is bad; the limit itself is, too. */
  readonly bad: 'above' | 'below';
  readonly limit: number;
  /** A reading is good again when it is further than this on the other side. */
  readonly slack: number;
  /** The unit of the limit or, where it is no matter of degree, what a bad signal is called. */
  readonly unit: string;
  /** Between which values a person may put the limit; null: it is no matter of degree. */
  readonly range: readonly [min: number, max: number] | null;
}

/** Of a processor that is too hot each model says itself where that begins. */
export const LIMITS: Readonly<Record<SignalName, Limit>> = {
  heat: above(HOT_CELSIUS, 5, '°C', [50, 95]),
  voltage: above(1, 0, 'low'),
  inputVoltage: below(4.7, 0.1, 'V', [4.5, 5]),
  throttling: above(1, 0, 'held back'),
  battery: below(10, 5, '%', [1, 90]),
  mains: below(0, 0, 'lost'),
  poe: below(0, 0, 'feeds nothing'),
  fileSystem: above(1, 0, 'a new error'),
  wear: above(100, 0, '%', [10, 110]),
  clock: above(1, 0, 'set'),
  link: below(0, 0, 'none'),
  memory: above(10, 5, '%', [6, 100]),
  pauses: above(1000, 0, 'ms', [100, 60_000]),
  flushes: above(1000, 0, 'ms', [100, 60_000]),
};

interface Rule {
  readonly signal: SignalName;
  /** The limit lies so far above the signal's own, or above the critical trip point. */
  readonly offset?: number;
  readonly isAboutCriticalHeat?: true;
  /** It counts only while this signal is bad, too. */
  readonly onlyWith?: SignalName;
  readonly action: FaultAction;
  readonly asksFirst?: true;
  readonly holdsSnapshots?: true;
  /**
   * The signal has to be bad for so long in all, within so long. It is over when the signal has
   * been good for so long.
   */
  readonly seconds: { readonly bad: number; readonly within: number; readonly good: number };
  /** A sentence without a full stop, about the last bad reading. */
  readonly reason: (text: string, limit: string) => string;
}

/** A finding outlasts its cause, and must not then describe that cause as present. */
const RECOVERED: Readonly<Partial<Record<SignalName, (text: string) => string>>> = {
  heat: (text) => `the processor was too hot, and is at ${text} now`,
  mains: () => 'the mains are back after an outage',
  battery: () => 'the UPS was nearly empty, and has recovered',
  memory: () => 'memory was short a moment ago',
};

/** The milder first. `LIMITS` says from which value on a reading is bad. */
const RULES: readonly Rule[] = [
  {
    signal: 'heat',
    action: 'degrade',
    holdsSnapshots: true,
    seconds: { bad: 10, within: 20, good: 30 },
    reason: (text, limit) => `the processor was at ${text}, over its limit of ${limit}`,
  },
  {
    signal: 'heat',
    offset: 5,
    action: 'halt',
    asksFirst: true,
    holdsSnapshots: true,
    seconds: { bad: 60, within: 120, good: 60 },
    reason: (text, limit) => `the processor was at ${text}, and was over ${limit} for long`,
  },
  {
    signal: 'heat',
    isAboutCriticalHeat: true,
    offset: -5,
    action: 'halt',
    holdsSnapshots: true,
    seconds: { bad: 2, within: 10, good: 60 },
    reason: (text) => `the processor was at ${text}, and the board will soon switch itself off`,
  },
  {
    signal: 'voltage',
    action: 'degrade',
    holdsSnapshots: true,
    seconds: { bad: 3, within: 300, good: 300 },
    reason: () => 'the voltage of the board was low',
  },
  {
    signal: 'voltage',
    action: 'halt',
    asksFirst: true,
    holdsSnapshots: true,
    seconds: { bad: 10, within: 600, good: 300 },
    reason: () => 'the voltage of the board was low again and again',
  },
  {
    signal: 'inputVoltage',
    action: 'degrade',
    holdsSnapshots: true,
    seconds: { bad: 20, within: 300, good: 300 },
    reason: (text, limit) => `the supply gave ${text}, and should have given more than ${limit}`,
  },
  {
    signal: 'inputVoltage',
    action: 'halt',
    asksFirst: true,
    holdsSnapshots: true,
    seconds: { bad: 60, within: 600, good: 300 },
    reason: (text, limit) => `the supply gave ${text}, again and again less than ${limit}`,
  },
  {
    signal: 'throttling',
    action: 'degrade',
    seconds: { bad: 20, within: 60, good: 60 },
    reason: () => 'the firmware held the processor back',
  },
  {
    signal: 'mains',
    action: 'degrade',
    seconds: { bad: 3, within: 10, good: 30 },
    reason: () => 'the mains are lost, and a UPS carries the board',
  },
  {
    signal: 'battery',
    onlyWith: 'mains',
    action: 'halt',
    seconds: { bad: 4, within: 10, good: 60 },
    reason: (text) => `the mains are lost, and the UPS has ${text} left`,
  },
  {
    signal: 'poe',
    action: 'observe',
    seconds: { bad: 10, within: 60, good: 10 },
    reason: () => 'no power comes through the network cable',
  },
  {
    signal: 'fileSystem',
    action: 'degrade',
    seconds: { bad: 10, within: 60, good: 10 },
    reason: (text) => `the file system of the journal has errors (${text})`,
  },
  {
    signal: 'wear',
    action: 'degrade',
    seconds: { bad: 120, within: 600, good: 120 },
    reason: (text) => `the medium of the journal is worn out (${text})`,
  },
  {
    signal: 'clock',
    action: 'observe',
    seconds: { bad: 2, within: 60, good: 2 },
    reason: (text) => `the clock was ${text}`,
  },
  {
    signal: 'link',
    action: 'observe',
    seconds: { bad: 10, within: 60, good: 10 },
    reason: (text) => `no network card has a link (${text})`,
  },
  {
    signal: 'memory',
    action: 'degrade',
    seconds: { bad: 10, within: 60, good: 60 },
    reason: (text) => `everything waits for memory, ${text}`,
  },
  {
    signal: 'pauses',
    action: 'degrade',
    seconds: { bad: 2, within: 60, good: 120 },
    reason: (text) => `this peer could not run again and again, the last time for ${text}`,
  },
  {
    signal: 'flushes',
    action: 'degrade',
    seconds: { bad: 2, within: 60, good: 120 },
    reason: (text) => `the journal waits for its medium again and again, the last time ${text}`,
  },
];

/** A rule with everything that depends on the board and on its `zoo.cfg`. */
export interface FaultRow extends Pick<Rule, 'signal' | 'onlyWith' | 'action'> {
  /** How long the signal must have been bad in all, within `withinMs`. */
  readonly badMs: number;
  readonly withinMs: number;
  readonly goodMs: number;
  readonly bad: 'above' | 'below';
  readonly limit: number;
  readonly slack: number;
  /** For people: `80 °C`, `low`. */
  readonly limitText: string;
  readonly asksFirst: boolean;
  readonly holdsSnapshots: boolean;
  readonly reasonOf: (text: string) => string;
  /** The reason once the reading is within the limit again; absent if `reasonOf` still fits. */
  readonly recoveredOf: ((text: string) => string) | undefined;
}

export interface PolicyOptions {
  readonly model: BoardModel;
  readonly rules: FaultRules;
  /** Where the kernel switches the board off; null: the board does not say. */
  readonly criticalCelsius: number | null;
}

/** What the board judges its signals by, the milder rows of a signal first. */
export function faultTable({ model, rules, criticalCelsius }: PolicyOptions): FaultRow[] {
  const most = model.isKnown && !rules.isTrial ? 'halt' : 'observe';
  const rows: FaultRow[] = [];
  for (const rule of RULES) {
    const { signal, onlyWith, offset = 0, isAboutCriticalHeat = false, seconds } = rule;
    const set = rules.most.get(signal) ?? 'halt';
    if (set === 'off' || (isAboutCriticalHeat && criticalCelsius === null)) continue;
    const action = milderOf(rule.action, milderOf(set, most));
    // A graver rule that may not do more than a milder one says nothing new.
    if (
      rows.some((row) => row.signal === signal && row.action === action && action !== rule.action)
    )
      continue;
    const { bad, slack, unit, range, limit: usual } = LIMITS[signal];
    const own = rules.limits.get(signal) ?? (signal === 'heat' ? model.hotCelsius : usual);
    const limit = (isAboutCriticalHeat ? (criticalCelsius ?? 0) : own) + offset;
    const limitText = range === null ? unit : `${limit} ${unit}`;
    rows.push({
      signal,
      ...(onlyWith === undefined ? {} : { onlyWith }),
      badMs: seconds.bad * 1000,
      withinMs: seconds.within * 1000,
      goodMs: seconds.good * 1000,
      bad,
      limit,
      slack,
      limitText,
      action,
      asksFirst: action === 'halt' && rule.asksFirst === true,
      holdsSnapshots: rule.holdsSnapshots === true,
      reasonOf: (text) => rule.reason(text, limitText),
      recoveredOf: RECOVERED[signal],
    });
  }
  return rows;
}

/** The gravest thing that can ever follow from a signal. */
export function gravestOf(signal: SignalName): FaultAction {
  const actions = RULES.filter((rule) => rule.signal === signal).map(({ action }) => action);
  return ACTIONS.findLast((action) => actions.includes(action)) ?? 'observe';
}

function above(limit: number, slack: number, unit: string, range: Limit['range'] = null): Limit {
  return { bad: 'above', limit, slack, unit, range };
}

function below(limit: number, slack: number, unit: string, range: Limit['range'] = null): Limit {
  return { bad: 'below', limit, slack, unit, range };
}
