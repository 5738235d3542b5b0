/** Explains in one line why a server in leader election is not serving. */
import type { PeerConfig } from '../../config/peer-config.ts';
import { serversText } from '../../core/boards/domains.ts';
import { AWAITING_ALL_SERVERS } from '../../core/zab/amnesia.ts';
import { AMNESIAC_ZXID, type Notification } from '../../core/zab/election/vote.ts';
import type { ZabPeer } from '../../core/zab/peer.ts';
import { formatVoters, verifierOf } from '../../core/zab/voter-list.ts';
import { foreignDataReason } from '../data-advice.ts';

export type WaitingPeer = Pick<
  ZabPeer,
  | 'verifier'
  | 'members'
  | 'leaderSid'
  | 'assumesFirstStart'
  | 'mayVote'
  | 'refusal'
  | 'ensembleId'
  | 'foreignServers'
  | 'isOutvoted'
>;
/** The last notification from each reachable peer. */
type LastVotes = ReadonlyMap<number, Pick<Notification, 'zxid'>>;

export function waitReason(
  config: Pick<PeerConfig, 'sid' | 'servers' | 'file'>,
  peer: WaitingPeer,
  lastVotes: LastVotes,
): string {
  const { sid, servers } = config;
  const { participants } = peer.verifier;
  const present = [...participants].filter((voter) => voter === sid || lastVotes.has(voter));
  const missing = servers
    .filter((server) => participants.has(server.sid) && !present.includes(server.sid))
    .map((server) => `server ${server.sid} (${server.host})`);
  const foreign = foreignDataReason(config, peer);
  const kind = servers.length > participants.size ? 'voting servers' : 'servers';
  return [
    `${present.length} of ${participants.size} ${kind} reachable`,
    // A reason that ends in a command comes last, so that the command can be pasted.
    ...(foreign === null ? [peer.refusal ?? electionObstacle(sid, peer, lastVotes, present)] : []),
    ...(missing.length === 0 ? [] : [`missing: ${missing.join(', ')}`]),
    ...(foreign === null ? [] : [foreign]),
  ].join('; ');
}

function electionObstacle(
  sid: number,
  peer: WaitingPeer,
  lastVotes: LastVotes,
  present: number[],
): string {
  const { verifier, members, leaderSid } = peer;
  const isVoter = verifier.isParticipant(sid);
  for (const [other, list] of members.differing) {
    if (!isVoter || !lastVotes.has(other) || verifierOf(list)?.isParticipant(sid) !== false)
      continue;
    return (
      `the zoo.cfg of server ${other} lists the voters ${formatVoters(list)}, without ` +
      `server ${sid}`
    );
  }
  if (isVoter && peer.assumesFirstStart && present.length < verifier.participants.size) {
    return AWAITING_ALL_SERVERS;
  }
  if (!verifier.containsQuorum(new Set(present))) return 'not enough for a quorum';
  const lacksVote = (voter: number): boolean =>
    voter === sid ? !peer.mayVote : lastVotes.get(voter)?.zxid === AMNESIAC_ZXID;
  if (!verifier.containsQuorum(new Set(present.filter((voter) => !lacksVote(voter))))) {
    const who = serversText(present.filter(lacksVote));
    return `${who} cannot vote with a new or empty dataDir (docs/failures.md, "Replacing a disk")`;
  }
  const reachable = new Set([sid, ...lastVotes.keys()]);
  const former = members.remembered.find((list) => !verifierOf(list)?.containsQuorum(reachable));
  if (former !== undefined) {
    return (
      `also needs a majority of the previous voters ${formatVoters(former)} (see ` +
      'picket members)'
    );
  }
  if (leaderSid === -1) return 'leader election is in progress';
  return leaderSid === sid
    ? 'elected leader, waiting for followers to connect to the quorum port'
    : `connecting to the quorum port of leader ${leaderSid}, or synchronizing with it`;
}
