/** How an observer treats a new leader's announcement: see ../observers.ts. */
import type { ZabContext } from '../context.ts';
import type { Elected } from '../election/election.ts';
import { type Notification, PeerState } from '../election/vote.ts';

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
