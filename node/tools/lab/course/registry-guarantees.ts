/** Checks the guarantees of the service registry against the recorded lookups. */

import { pluralize } from '../../../core/quantities.ts';
import { createFinding, untestedFinding } from '../guarantees/findings.ts';
import type { Finding } from '../record.ts';
import { formatElapsed, formatRunTime } from '../report/format.ts';

export interface Service {
  readonly name: string;
  ttlMs: number;
  /** When its last renewal completed; Infinity while it is still renewing. */
  lastRenewalMs: number;
}

export interface Lookup {
  readonly board: number;
  readonly requestedMs: number;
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
      .filter(({ name, lastRenewalMs }) => answeredMs < lastRenewalMs && !names.includes(name))
      .map(({ name }) => `At ${formatRunTime(answeredMs)}, board ${board} did not list ${name}.`),
  );
  const allLookups = pluralize(lookups.length, 'successful lookup');
  const evidence = `All ${allLookups} listed every live service.`;
  return { ...createFinding(lookups.length, violations, evidence), isAboutLoss: true };
}

/** Checks that an unrenewed entry expires. Each new leader (`electionsMs`) restarts its TTL. */
export function checkExpiry(
  { name, ttlMs, lastRenewalMs }: Service,
  lookups: readonly Lookup[],
  tickMs: number | null,
  electionsMs: readonly number[],
): Finding {
  if (tickMs === null)
    return untestedFinding(
      'The boards do not report their tickTime: add conf to 4lw.commands.whitelist.',
    );
  const lookupsAfterStop = lookups.filter(({ requestedMs }) => requestedMs > lastRenewalMs);
  const allowedMs = ttlMs + 2 * tickMs;
  const violations = lookupsAfterStop.flatMap(({ board, requestedMs, names }) => {
    const sinceMs = Math.max(lastRenewalMs, ...electionsMs.filter((atMs) => atMs <= requestedMs));
    if (!names.includes(name) || requestedMs <= sinceMs + allowedMs) return [];
    return (
      `Board ${board} still listed ${name} ${formatElapsed(requestedMs - lastRenewalMs)} after ` +
      'it stopped.'
    );
  });
  const removal = lookupsAfterStop.find(({ names }) => !names.includes(name));
  if (removal === undefined && violations.length === 0) {
    return untestedFinding('No service stopped renewing for long enough.');
  }
  const evidence =
    `The entry of ${name} was removed ` +
    `${formatElapsed((removal?.requestedMs ?? 0) - lastRenewalMs)} after its last renewal; ` +
    `the limit (TTL plus two ticks) is ${formatElapsed(allowedMs)}.`;
  return createFinding(lookupsAfterStop.length, violations, evidence);
}

/** An interval in which every service renewed its entry. */
export interface RenewalRound {
  readonly renewals: number;
  readonly transactions: number;
}

/**
 * Checks that renewals cause no transactions. One round without any is enough, because the other
 * rounds may include unrelated writes.
 */
export function checkRenewals(rounds: readonly RenewalRound[]): Finding {
  const texts = rounds.map(({ renewals, transactions }) => {
    const transactionsText = pluralize(transactions, 'transaction');
    return `During ${pluralize(renewals, 'renewal')}, the boards committed ${transactionsText}.`;
  });
  const idleText = texts[rounds.findIndex(({ transactions }) => transactions === 0)];
  return createFinding(rounds.length, idleText === undefined ? texts : [], idleText ?? '');
}
