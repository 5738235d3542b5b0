/**
 * Keeps observers cheap. A new leader announces itself to each observer on the election port, so an
 * observer need not detect the loss of its leader, or poll during the election. It is then
 * *relaxed*: it serves through a silence of up to syncLimit, and if it can never vote, it is pinged
 * only twice per tick. ZooKeeper and earlier Picket versions announce nothing, so the leader relaxes
 * its observers only while none of those is a connected voter.
 *
 * Safety depends on none of this. Sessions are guarded by confirmations, not by these timeouts.
 */
import type { ZabContext } from './context.ts';
import type { Elected } from './election/election.ts';
import { type Notification, PeerState } from './election/vote.ts';
import type { QuorumVerifier } from './quorum-verifier.ts';

/** Up to this many observers poll and report at the full rate. More of them share that rate. */
const FULL_RATE_OBSERVERS = 3;

/** The factor for the intervals of an observer's periodic traffic. */
export function observerSlowdown({ observers }: QuorumVerifier): number {
  return Math.max(1, Math.ceil(observers.size / FULL_RATE_OBSERVERS));
}

/** Whether this peer is an observer, and the sender has established an epoch after `epoch`. */
export function isAnnouncement(
  { config }: ZabContext,
  from: number,
  { state, leader, peerEpoch, isEstablished }: Notification,
  epoch: number,
): boolean {
  const isLeader = state === PeerState.leading && leader === from && isEstablished === true;
  return isLeader && config.isObserver && config.verifier.isParticipant(from) && peerEpoch > epoch;
}

/**
 * An established leader has a quorum, so an observer with the same ensemble id and voters joins it
 * without asking that quorum. Null if the election must decide.
 */
export function joinAnnounced(
  ctx: ZabContext,
  from: number,
  notification: Notification,
): Elected | null {
  const { members, configurations, identity, history } = ctx;
  if (!isAnnouncement(ctx, from, notification, history.acceptedEpoch - 1)) return null;
  const { leader, zxid, peerEpoch, electionEpoch, ensemble, config } = notification;
  if (ensemble?.isSettled !== true || ensemble.id !== identity.current?.id) return null;
  if (!members.hasOwnList(from) || members.remembered.some((it) => it !== members.own)) return null;
  if (configurations?.isNewer(config) || configurations?.isOutdated(config)) return null;
  return { vote: { leader, zxid, peerEpoch }, electionEpoch, supporters: new Set([from]) };
}
