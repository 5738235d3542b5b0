/** Checks the guarantees of the service registry against the recorded lookups. */

import { findingOf, notTried } from '../guarantees/findings.ts';
import type { Finding } from '../record.ts';
import { counted, formatElapsed, formatRunTime } from '../report/format.ts';

export interface Service {
  readonly name: string;
  /** The granted TTL. */
  ttlMs: number;
  /** When its last renewal completed; Infinity while it is still renewing. */
  silentMs: number;
}

export interface Lookup {
  readonly board: number;
  readonly askedMs: number;
  readonly answeredMs: number;
  readonly names: readonly string[];
}

/** Assumes that all lookups started after all services had registered. */
export function checkLiveServices(
  services: readonly Service[],
  lookups: readonly Lookup[],
): Finding {
  const violations = lookups.flatMap(({ board, answeredMs, names }) =>
    services
      .filter(({ name, silentMs }) => answeredMs < silentMs && !names.includes(name))
      .map(({ name }) => `At ${formatRunTime(answeredMs)}, board ${board} did not list ${name}.`),
  );
  const proof = `All ${counted(lookups.length, 'successful lookup')} listed every live service.`;
  return { ...findingOf(lookups.length, violations, proof), isAboutLoss: true };
}

/** `electionsMs` holds the start time of each leader. A new leader restarts the TTL. */
export function checkExpiry(
  { name, ttlMs, silentMs }: Service,
  lookups: readonly Lookup[],
  tickMs: number | null,
  electionsMs: readonly number[],
): Finding {
  if (tickMs === null)
    return notTried('The boards do not report their tickTime: add conf to 4lw.commands.whitelist.');
  const later = lookups.filter(({ askedMs }) => askedMs > silentMs);
  const allowedMs = ttlMs + 2 * tickMs;
  const violations = later.flatMap(({ board, askedMs, names }) => {
    const sinceMs = Math.max(silentMs, ...electionsMs.filter((atMs) => atMs <= askedMs));
    if (!names.includes(name) || askedMs <= sinceMs + allowedMs) return [];
    return (
      `Board ${board} still listed ${name} ${formatElapsed(askedMs - silentMs)} after ` +
      'it stopped.'
    );
  });
  const gone = later.find(({ names }) => !names.includes(name));
  if (gone === undefined && violations.length === 0) {
    return notTried('No service stopped renewing for long enough.');
  }
  const proof =
    `The entry of ${name} was removed ${formatElapsed((gone?.askedMs ?? 0) - silentMs)} ` +
    `after its last renewal; the limit (TTL plus two ticks) is ${formatElapsed(allowedMs)}.`;
  return findingOf(later.length, violations, proof);
}

/** An interval in which every service renewed its entry. */
export interface Round {
  readonly renewals: number;
  readonly transactions: number;
}

/** One round without a transaction suffices, because other rounds may include unrelated writes. */
export function checkRenewals(rounds: readonly Round[]): Finding {
  const texts = rounds.map(({ renewals, transactions }) => {
    const made = counted(transactions, 'transaction');
    return `During ${counted(renewals, 'renewal')}, the boards committed ${made}.`;
  });
  const quiet = texts[rounds.findIndex(({ transactions }) => transactions === 0)];
  return findingOf(rounds.length, quiet === undefined ? texts : [], quiet ?? '');
}
