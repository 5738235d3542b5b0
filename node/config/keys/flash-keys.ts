/** The `picket.flash.*` keys, for the wear of the journal's disk. */
import type { FlashConfig } from '../../../firmware-host/signals/flash-wear.ts';
import type { Settings } from '../settings.ts';

export function readFlash(settings: Settings): FlashConfig {
  const optional = (key: string, min: number): number | undefined => {
    if (settings.text(key) === undefined) return undefined;
    return settings.decimal(key, { fallback: min, min, max: 1e6 });
  };
  return {
    ratedTerabytes: optional('picket.flash.ratedTerabytes', 0.001),
    dailyBudgetMb: optional('picket.flash.dailyBudgetMb', 0),
  };
}
