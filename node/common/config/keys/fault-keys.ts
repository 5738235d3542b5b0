/** Collects the `picket.fault.*` keys that override the fault policy. */
import type { FaultRules } from '../../signals/fault-rules.ts';
import { type FaultAction, SIGNALS, type SignalName } from '../../signals/signal.ts';
import type { Settings } from '../settings.ts';
import type { PicketValues } from './picket-keys.ts';

export function readFaults(settings: Settings, keys: PicketValues): FaultRules {
  const maxActions = new Map<SignalName, FaultAction | 'off'>();
  const limits = new Map<SignalName, number>();
  for (const signal of SIGNALS) {
    const key = `picket.fault.${signal}` as const;
    const [action, limit] = [keys[key], keys[`${key}.limit`]];
    if (action !== undefined) maxActions.set(signal, action);
    if (limit !== undefined && settings.get(`${key}.limit`)) limits.set(signal, limit);
  }
  return { isTrial: keys['picket.trial'], mode: keys['picket.fault.policy'], maxActions, limits };
}
