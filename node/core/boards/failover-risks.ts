/** Explains why the next election cannot rely on a voter that follows the current leader. */
import { replaceControlCharacters } from '../printable.ts';
import type { QuorumVerifier } from '../zab/quorum-verifier.ts';
import { formatVoters, parseVoterList, type VoterList, voterListOf } from '../zab/voter-list.ts';
import { formatServers } from './domains.ts';
import { isQuorumWithout, toleratedFailures } from './spare.ts';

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

/**
 * A follower elects with the voters in its own zoo.cfg. Null if that `list` tolerates as many
 * failures as the leader's, or, if `lostSid` is given, the failure of that server.
 */
export function explainOtherVoters(
  leader: QuorumVerifier,
  list: VoterList,
  onlineSids: readonly number[],
  lostSid?: number,
): string | null {
  const follower = list === voterListOf(leader) ? null : parseVoterList(list);
  if (follower === null) return null;
  const voters = onlineSids.filter((sid) => leader.isParticipant(sid));
  // The follower needs a quorum of both lists, so a new server cannot replace an omitted voter.
  const usable = voters.every((sid) => follower.isParticipant(sid)) ? onlineSids : voters;
  const isTolerant =
    lostSid === undefined
      ? toleratedFailures(follower, new Set(usable)) >= toleratedFailures(leader, new Set(voters))
      : isQuorumWithout(follower, new Set(usable), lostSid);
  if (isTolerant) return null;
  return (
    `its zoo.cfg has the voters ${formatVoters(list)}, and the leader's has ` +
    `${formatVoters(voterListOf(leader))}; correct the outdated file, and run picket restart there`
  );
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
  return replaceControlCharacters(value.slice(0, REASON_CHARS_MAX));
}
