/**
 * Decides which server is at fault when one cannot dial another. Such a server may follow the
 * current leader, but the others cannot rely on it in the next election.
 */
import { formatServers } from './domains.ts';

export interface FailedDial {
  /** The dialed server. */
  readonly sid: number;
  /** The cause and its remedy. */
  readonly reason: string;
}

export const NO_VOTE_RISK = 'it has no vote yet; it gets one with the next write';

const FAILED_DIALS_MAX = 32;
const REASON_CHARS_MAX = 400;

/** Explains each server at fault. `byDialer` has an entry for every online voter. */
export function explainFailedDials(
  byDialer: ReadonlyMap<number, readonly FailedDial[]>,
): Map<number, string> {
  const failures = [...byDialer].flatMap(([from, dials]) =>
    dials.filter(({ sid }) => byDialer.has(sid)).map((dial) => ({ from, ...dial })),
  );
  const texts = new Map<number, string>();
  for (const { from, sid, reason } of failures) {
    const dialers = failures.filter((it) => it.sid === sid).map((it) => it.from);
    const targets = failures.filter((it) => it.from === from).map((it) => it.sid);
    if (targets.length > dialers.length)
      texts.set(from, `it cannot connect to ${formatServers(targets)}: ${reason}`);
    else texts.set(sid, `${formatServers(dialers)} cannot connect to it: ${reason}`);
  }
  return texts;
}

/** Returns a sentence without a final period. */
export function formatFailoverRisk(sid: number, risk: string): string {
  return `a failover cannot rely on server ${sid}, because ${risk}`;
}

/** Keeps the valid entries of an untrusted list. */
export function parseFailedDials(value: unknown): FailedDial[] {
  const items: readonly unknown[] = Array.isArray(value) ? value.slice(0, FAILED_DIALS_MAX) : [];
  return items.flatMap((item) => {
    const { sid, reason } = (item ?? {}) as Readonly<Record<string, unknown>>;
    return typeof sid === 'number' ? { sid, reason: parseReason(reason) } : [];
  });
}

/** Makes untrusted text safe to print; empty if it is not text. */
export function parseReason(value: unknown): string {
  if (typeof value !== 'string') return '';
  return value.slice(0, REASON_CHARS_MAX).replace(/[\p{C}\p{Zl}\p{Zp}]/gu, '?');
}
