/** Rules that protect the library's clients, or some of a server's, but not all. */
import { generateApplicationPlan } from '../applications/plans.ts';
import type { Stalls, Victim } from '../applications/setup.ts';
import { inEpisode } from './application-bugs.ts';
import type { Bug } from './bug.ts';

/** An idle client is cut off together with a leader that stalls. */
function unplugged(
  on: Stalls['on'],
  victim: Victim = 'stock holder',
): Pick<Bug, 'narrow' | 'seedsMax'> {
  const stalls = { on, stallMs: 500, everyMs: 750, isUnplugged: true, isIdle: true };
  const hit = { kind: 'application', victim, how: 'meets stalls', atMs: 3000 } as const;
  const narrow: Bug['narrow'] = ({ seed }) => ({
    ...generateApplicationPlan(seed, 7000, 'stalls'),
    participants: on === 'leader' ? 3 : 5,
    faults: [{ ...hit, ...stalls, forMs: 18_000 }],
  });
  return { narrow, seedsMax: 15 };
}

const NOTHING_WITHHELD = {
  file: 'server/sessions/client-session',
  from: 'this.isWithheld ||= this.expiryGuard.isInDoubt',
  to: '',
};

export const STOCK_CLIENT_BUGS: readonly Bug[] = [
  {
    name: 'unasked-ping-replies',
    description: 'a client that pairs replies by order gets a ping reply without a ping',
    file: 'server/sessions/keep-alive',
    from: '!session.isOptedIn',
    to: 'false',
    ...inEpisode('stalledCards', 5),
  },
  {
    name: 'held-ping-overtaken',
    description: 'a client that pairs replies by order takes a later reply for that to its ping',
    file: 'server/sessions/session-replies',
    from: 'this.releasePings();',
    to: '',
    extraPatch: NOTHING_WITHHELD,
    ...unplugged('leader', 'rust'),
  },
  {
    name: 'reads-reassure-without-a-quorum',
    description: 'a server that is cut off answers reads, and is paused when it should disconnect',
    ...NOTHING_WITHHELD,
    test: 'sim/applications/stock-clients.slow',
    seedsMax: 0,
  },
  {
    name: 'leader-confirms-its-own-clients',
    description: 'a stalling leader without a quorum keeps reassuring its lock holders',
    file: 'server/proposals/leader-service',
    from: 'this.options.proposer.isOnlyVoter',
    to: 'true',
    ...unplugged('leader'),
  },
  {
    name: 'leader-confirms-reported-touches',
    description: 'a follower that is cut off with the leader keeps reassuring its lock holders',
    file: 'server/proposals/leader-service',
    from: 'this.awaitQuorum(link, true, () => respond(false))',
    to: 'respond(false)',
    ...unplugged('follower of a stalling leader'),
  },
  {
    name: 'session-resumed-without-a-quorum',
    description: 'a holder reconnects to a deposed leader, and trusts its lock again',
    file: 'server/proposals/leader-service',
    from: 'this.awaitQuorum(origin, false, () => respond(true))',
    to: 'respond(true)',
    ...unplugged('leader'),
  },
  {
    name: 'equal-xids-confused',
    description: "kazoo's write gets the result of an abandoned one with the same xid",
    file: 'server/sessions/handshake',
    from: 'client.session.resumedAtSid = this.options.sid;',
    to: ';',
    ...inEpisode('strandedWrite', 5),
  },
  {
    name: 'holder-writes-in-the-next-session',
    description: "a disconnected holder's write takes effect after its lock has passed on",
    file: 'client/library/connection',
    from: 'sessionForWrite(this.holders, this.env.nowMs())',
    to: 'undefined',
    ...inEpisode('lostHolder', 5),
  },
];
