/** Logs exceeded quotas with ZooKeeper's wording, which existing alerts match. */
import type { Timers } from '../../core/clock.ts';
import type { Log } from '../../core/log-sink.ts';
import type { QuotaExcess } from '../../core/tree/quota.ts';

/** Each quota is logged once per period, and at most `WARNINGS_MAX` quotas are logged. */
const PERIOD_MS = 60_000;
const WARNINGS_MAX = 20;

export function createQuotaWarner(timers: Timers, log: Log): (excess: QuotaExcess) => void {
  const loggedQuotas = new Set<string>();
  let periodEndsMs = Number.NEGATIVE_INFINITY;
  return ({ path, unit, value, limit, isHard }) => {
    if (timers.nowMs() >= periodEndsMs) {
      loggedQuotas.clear();
      periodEndsMs = timers.nowMs() + PERIOD_MS;
    }
    const name = `${isHard ? 'hard' : 'soft'}${unit === 'count' ? 'Count' : 'Byte'}Limit`;
    if (loggedQuotas.size >= WARNINGS_MAX || loggedQuotas.has(name + path)) return;
    loggedQuotas.add(name + path);
    log.warn(`Quota exceeded: ${path} [current ${unit}=${value}, ${name}=${limit}]`, { path });
  };
}
