/** Judges the registry by what its look-ups showed. */
import type { Finding } from '../record.ts';
import { counted, duration, moment } from '../report/words.ts';
import { findingOf, notTried } from './findings.ts';

export interface Service {
  readonly name: string;
  /** As granted. */
  ttlMs: number;
  /** When its last call ended; Infinity while it lives. */
  silentMs: number;
}

export interface LookUp {
  readonly board: number;
  readonly askedMs: number;
  readonly answeredMs: number;
  readonly names: readonly string[];
}

/** All look-ups began after all services had registered. */
export function judgeLiving(services: readonly Service[], lookUps: readonly LookUp[]): Finding {
  const objections = lookUps.flatMap(({ board, answeredMs, names }) =>
    services
      .filter(({ name, silentMs }) => answeredMs < silentMs && !names.includes(name))
      .map(({ name }) => `At ${moment(answeredMs)}, board ${board} did not list ${name}.`),
  );
  const proof = `All ${counted(lookUps.length, 'answered look-up')} listed every living service.`;
  return { ...findingOf(lookUps.length, objections, proof), isAboutLoss: true };
}

/** `electionsMs`: when new leaders began. Each of them starts the ttl again. */
export function judgeSilent(
  { name, ttlMs, silentMs }: Service,
  lookUps: readonly LookUp[],
  tickMs: number | null,
  electionsMs: readonly number[],
): Finding {
  if (tickMs === null)
    return notTried('The boards do not tell their tickTime: add conf to 4lw.commands.whitelist.');
  const later = lookUps.filter(({ askedMs }) => askedMs > silentMs);
  const allowedMs = ttlMs + 2 * tickMs;
  const objections = later.flatMap(({ board, askedMs, names }) => {
    const sinceMs = Math.max(silentMs, ...electionsMs.filter((atMs) => atMs <= askedMs));
    if (!names.includes(name) || askedMs <= sinceMs + allowedMs) return [];
    return `Board ${board} still listed ${name} after ${duration(askedMs - silentMs)} of silence.`;
  });
  const gone = later.find(({ names }) => !names.includes(name));
  if (gone === undefined && objections.length === 0) {
    return notTried('No service was silent for long enough.');
  }
  const proof =
    `The entry of ${name} was gone ${duration((gone?.askedMs ?? 0) - silentMs)} after its last ` +
    `renewal; its ttl and two ticks are ${duration(allowedMs)}.`;
  return findingOf(later.length, objections, proof);
}

/** A time in which every service renewed its entry. */
export interface Round {
  readonly renewals: number;
  readonly transactions: number;
}

/** One round without a transaction is proof: in the others, somebody else may have written. */
export function judgeRenewals(rounds: readonly Round[]): Finding {
  const texts = rounds.map(({ renewals, transactions }) => {
    const made = counted(transactions, 'transaction');
    return `During ${counted(renewals, 'renewal')}, the boards made ${made}.`;
  });
  const quiet = texts[rounds.findIndex(({ transactions }) => transactions === 0)];
  return findingOf(rounds.length, quiet === undefined ? texts : [], quiet ?? '');
}
