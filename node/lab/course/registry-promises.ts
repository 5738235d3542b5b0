/** Checks the guarantees of the service registry against the recorded lookups. */

import { findingOf, notTried } from '../promises/findings.ts';
import type { Finding } from '../record.ts';
import { counted, duration, moment } from '../report/words.ts';

export interface Service {
  readonly name: string;
  /** The granted TTL. */
  ttlMs: number;
  /** When its last renewal completed; Infinity while it is still renewing. */
  silentMs: number;
}

export interface LookUp {
  readonly board: number;
  readonly askedMs: number;
  readonly answeredMs: number;
  readonly names: readonly string[];
}

/** Assumes that all lookups started after all services had registered. */
export function judgeLiving(services: readonly Service[], lookUps: readonly LookUp[]): Finding {
  const objections = lookUps.flatMap(({ board, answeredMs, names }) =>
    services
      .filter(({ name, silentMs }) => answeredMs < silentMs && !names.includes(name))
      .map(({ name }) => `At ${moment(answeredMs)}, board ${board} did not list ${name}.`),
  );
  const proof = `All ${counted(lookUps.length, 'successful lookup')} listed every live service.`;
  return { ...findingOf(lookUps.length, objections, proof), isAboutLoss: true };
}

/** `electionsMs` holds the start time of each leader. A new leader restarts the TTL. */
export function judgeSilent(
  { name, ttlMs, silentMs }: Service,
  lookUps: readonly LookUp[],
  tickMs: number | null,
  electionsMs: readonly number[],
): Finding {
  if (tickMs === null)
    return notTried('The boards do not report their tickTime: add conf to 4lw.commands.whitelist.');
  const later = lookUps.filter(({ askedMs }) => askedMs > silentMs);
  const allowedMs = ttlMs + 2 * tickMs;
  const objections = later.flatMap(({ board, askedMs, names }) => {
    const sinceMs = Math.max(silentMs, ...electionsMs.filter((atMs) => atMs <= askedMs));
    if (!names.includes(name) || askedMs <= sinceMs + allowedMs) return [];
    return `Board ${board} still listed ${name} ${duration(askedMs - silentMs)} after it stopped.`;
  });
  const gone = later.find(({ names }) => !names.includes(name));
  if (gone === undefined && objections.length === 0) {
    return notTried('No service stopped renewing for long enough.');
  }
  const proof =
    `The entry of ${name} was removed ${duration((gone?.askedMs ?? 0) - silentMs)} after its ` +
    `last renewal; the limit (TTL plus two ticks) is ${duration(allowedMs)}.`;
  return findingOf(later.length, objections, proof);
}

/** An interval in which every service renewed its entry. */
export interface Round {
  readonly renewals: number;
  readonly transactions: number;
}

/** One round without a transaction suffices, because other rounds may include unrelated writes. */
export function judgeRenewals(rounds: readonly Round[]): Finding {
  const texts = rounds.map(({ renewals, transactions }) => {
    const made = counted(transactions, 'transaction');
    return `During ${counted(renewals, 'renewal')}, the boards committed ${made}.`;
  });
  const quiet = texts[rounds.findIndex(({ transactions }) => transactions === 0)];
  return findingOf(rounds.length, quiet === undefined ? texts : [], quiet ?? '');
}
