/** The two ways out of a lost quorum, as `picket status` and `picket doctor` name them. */

import { formatServers } from '../core/boards/domains.ts';
import { majorityVerifier } from '../core/zab/quorum-verifier.ts';

export interface LostQuorum {
  readonly reason: string;
  /** The way out that loses nothing. */
  readonly restart: string;
  /** It ends with the command, without its argument. */
  readonly recovery: string;
}

/** Null if the voters that are not `missing` are a majority. `outsiders` run with other data. */
export function explainLostQuorum(
  voters: readonly number[],
  missing: readonly number[],
  outsiders: readonly number[] = [],
): LostQuorum | null {
  if (missing.length === 0) return null;
  const needed = majorityVerifier(voters).quorumSize - (voters.length - missing.length);
  if (needed <= 0) return null;
  const names = formatServers(missing);
  const choice = needed === missing.length ? names : `${needed} of ${names}`;
  const replaced = missing.filter((sid) => outsiders.includes(sid));
  const card =
    replaced.length === 0
      ? ''
      : ` (${formatServers(replaced)} only from the card last used in this ensemble)`;
  return {
    reason: `a leader needs a majority of the voters (${formatServers(voters)})`,
    restart: `bring back ${choice}${card}, which loses nothing`,
    recovery:
      'a recovery forms a new ensemble from the running servers. It loses any acknowledged ' +
      'writes that only the missing servers have, and may end all sessions. Switch the missing ' +
      "boards off, and run this on a running server's board to see the steps: sudo picket recover",
  };
}
