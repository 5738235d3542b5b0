/** Reads every row of `picket-keys.ts`, and checks the memory limits and heartbeats. */
import { defaultTreeBytes, usableBytes } from '../../../core/memory-budget.ts';
import type { HeartbeatConfig } from '../peer-config.ts';
import type { Settings } from '../settings.ts';
import { KEY_ROWS, type PicketValues } from './picket-keys.ts';

export function readPicketKeys(settings: Settings, memoryBytes: number): PicketValues {
  const values: Record<string, unknown> = {};
  for (const [key, row] of KEY_ROWS) {
    const fallback =
      typeof row.fallback === 'function' ? row.fallback(memoryBytes, values) : row.fallback;
    values[key] = fallback;
    if (settings.get(key) === undefined) continue;
    const unmet = findUnmetNeed(key, values);
    if (unmet === undefined) values[key] = settings.parse(key, row.parse) ?? fallback;
    // An invalid list reads as empty, but its key is not missing.
    else if (!(Array.isArray(values[unmet]) && settings.isInvalid(unmet))) {
      const line = values[unmet] === false ? `${unmet}=true` : unmet;
      settings.warnIgnored(key, `has no effect without ${line}`);
    }
  }
  return values as PicketValues;
}

/** The first key that `key` needs, directly or not, and that is unset, false or an empty list. */
export function findUnmetNeed(
  key: string,
  values: Readonly<Record<string, unknown>>,
): string | undefined {
  const needs = KEY_ROWS.get(key)?.needs;
  if (needs === undefined) return undefined;
  const value = values[needs];
  const isOff = Array.isArray(value) ? value.length === 0 : value === undefined || value === false;
  return findUnmetNeed(needs, values) ?? (isOff ? needs : undefined);
}

export function checkMemoryLimits(settings: Settings, keys: PicketValues, bytes: number): void {
  const limits = [
    ['picket.tree.bytesMax', defaultTreeBytes(bytes)],
    ['picket.watches.bytesMax', usableBytes(bytes)],
  ] as const;
  for (const [key, safeBytes] of limits) {
    if (keys[key] <= safeBytes) continue;
    const problem = `exceeds the ${safeBytes} bytes that this machine's memory allows`;
    const message = `${problem}, so the server may run out of memory; lower or remove it`;
    settings.warn(key, message, { code: 'exceeds-memory' });
  }
}

export function readHeartbeats(settings: Settings, keys: PicketValues): HeartbeatConfig {
  const limitKey = 'picket.heartbeat.limitMs';
  const [limitMs, intervalMs] = [keys[limitKey], keys['picket.heartbeat.intervalMs']];
  const isAdaptive = intervalMs > 0 && settings.text(limitKey) === undefined;
  if (!isAdaptive && limitMs < 3 * intervalMs) {
    settings.problem(limitKey, `must be at least three heartbeats, ${3 * intervalMs} ms`);
  }
  return { intervalMs, limitMs, isAdaptive, stallLimitMs: keys['picket.leader.stallLimitMs'] };
}
