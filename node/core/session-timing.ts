/**
 * The times in the life of a session, as fractions of its timeout. Locks are safe only while
 * these keep the order that `checkSessionTiming` asserts. ARCHITECTURE.md has the timeline.
 */
import { invariant } from './invariant.ts';

export const SESSION_TIMING = {
  /** ZooKeeper's Java client sets these, and the others follow it. */
  client: {
    /** An idle client pings after this. */
    ping: 1 / 3,
    /** Without data for this long, it leaves its server, and only then distrusts its locks. */
    readTimeout: 2 / 3,
    /** Without data for this long, it gives up its session. */
    giveUp: 4 / 3,
  },
  /** The server that a client is connected to. */
  server: {
    /** The confirmation of a touch is late after this. */
    lateConfirmation: 1 / 10,
    /** While one is late, replies stop this long after the last confirmed touch. */
    lastReply: 1 / 3,
    /** The connection is closed this long after that touch. */
    close: 9 / 10,
    /** A ping behind delayed requests is answered within two such intervals. */
    keepAliveCheck: 1 / 10,
    /** A waiting client that has opted in gets a ping reply after this, even without a ping. */
    unaskedReply: 1 / 5,
    /** An election holds a client for this long after its last request or reply. */
    electionHold: 1 / 2,
  },
  leader: {
    /** A client that is silent for this long counts as being on a slow link. */
    lateTouch: 0.45,
  },
  library: {
    /** The interval of its pings and renewals. On a slow link, it renews twice as often. */
    renewal: 1 / 6,
    /** The link is slow if renewals take this long. */
    slowLink: 1 / 100,
    /** A holder trusts its lock for this long after it sent the last confirmed request. */
    lease: 1 / 2,
    /** A lock is granted only with this much of the lease left. */
    freshLease: 1 / 4,
    /** A holder has this long to stop its work after the lease. */
    holderGrace: 1 / 6,
    /** For this long after a pause of the client, a write does not confirm the session. */
    afterPause: 1 / 4,
  },
  /** How much faster a server's clock may run than that of a lock holder with a lease. */
  clockRatioMax: 1.5,
};

/** The leader expires no session before 1, counted from its last confirmed touch. */
export function checkSessionTiming(timing = SESSION_TIMING): void {
  const { client, server, leader, library, clockRatioMax } = timing;
  const rules = {
    'a holder stops before its session expires':
      (library.lease + library.holderGrace) * clockRatioMax <= 1,
    'a stock client distrusts its last ping reply before its session expires':
      server.lastReply + client.readTimeout <= 1,
    'a connection closes before its session expires': server.close < 1,
    'a client gives up no session that its server still holds': client.giveUp >= 1,
    'a lease survives one lost renewal': 2 * library.renewal < library.lease,
    'a renewed lease is fresh': library.freshLease + library.renewal < library.lease,
    'a delayed ping is answered before the next is due': 2 * server.keepAliveCheck < client.ping,
    'a waiting client is answered before its server must fall silent':
      server.unaskedReply + server.keepAliveCheck < server.lastReply,
    'an election releases a client before it times out': server.electionHold < client.readTimeout,
    'a client that pings in time is not late': client.ping < leader.lateTouch,
  };
  for (const [rule, holds] of Object.entries(rules)) invariant(holds, rule, timing);
}
