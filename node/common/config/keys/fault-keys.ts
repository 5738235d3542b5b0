/**
 * The fault keys. `picket.fault.SIGNAL` caps the action that a board signal can trigger, and
 * `picket.fault.SIGNAL.limit` sets its threshold. A key can only select a milder action than the
 * maximum in `fault-table.ts`. `picket.fault.policy` turns all actions on or off.
 */
import {
  ACTIONS,
  type FaultRules,
  POLICY_MODES,
} from '../../../../firmware-host/signals/fault-rules.ts';
import { LIMITS, maxActionOf } from '../../../../firmware-host/signals/fault-table.ts';
import {
  type FaultAction,
  SIGNALS,
  type SignalName,
} from '../../../../firmware-host/signals/signal.ts';
import type { Settings } from '../settings.ts';

export function readFaults(settings: Settings): FaultRules {
  const maxActions = new Map<SignalName, FaultAction | 'off'>();
  const limits = new Map<SignalName, number>();
  for (const signal of SIGNALS) {
    const action = readMaxAction(settings, signal);
    if (action !== undefined) maxActions.set(signal, action);
    const limit = readLimit(settings, signal);
    if (limit !== undefined) limits.set(signal, limit);
  }
  // Parse without validating, because `readDirectories` already reports an invalid value.
  const isTrial = /^(?:true|yes)$/i.test(settings.text('picket.trial') ?? '');
  return { isTrial, mode: readMode(settings), maxActions, limits };
}

function readMode(settings: Settings): FaultRules['mode'] {
  const key = 'picket.fault.policy';
  const text = settings.text(key)?.toLowerCase() ?? 'auto';
  const mode = POLICY_MODES.find((it) => it === text);
  if (mode === undefined) settings.problem(key, 'must be auto, act or observe');
  return mode ?? 'auto';
}

function readMaxAction(settings: Settings, signal: SignalName): FaultAction | 'off' | undefined {
  const key = `picket.fault.${signal}`;
  const text = settings.text(key)?.toLowerCase();
  if (text === undefined) return undefined;
  const allowed = ACTIONS.slice(0, ACTIONS.indexOf(maxActionOf(signal)) + 1);
  const action = text === 'off' ? text : allowed.find((it) => it === text);
  if (action !== undefined) return action;
  const isTooStrong = ACTIONS.some((it) => it === text);
  const choices = ['off', ...allowed];
  const message = `must be ${choices.slice(0, -1).join(', ')} or ${choices.at(-1)}`;
  const reason = isTooStrong ? ': this signal cannot trigger a stronger action' : '';
  settings.problem(key, `${message}${reason}`);
  return undefined;
}

function readLimit(settings: Settings, signal: SignalName): number | undefined {
  const key = `picket.fault.${signal}.limit`;
  const { range, limit } = LIMITS[signal];
  if (range === null || settings.text(key) === undefined) return undefined;
  const [min, max] = range;
  return settings.decimal(key, { fallback: limit, min, max });
}
