/** Explains in one line why a server in leader election is not serving, and which are missing. */
import type { PeerConfig } from '../../config/peer-config.ts';
import { serversText } from '../../core/boards/domains.ts';
import { AWAITS_ALL } from '../../core/zab/amnesia.ts';
import { FORGETFUL_ZXID, type Notification } from '../../core/zab/election/vote.ts';
import type { ZabPeer } from '../../core/zab/peer.ts';
import { listed, verifierOf } from '../../core/zab/voter-list.ts';
import { foreignDataReason } from '../data-advice.ts';

export type WaitingPeer = Pick<
  ZabPeer,
  | 'verifier'
  | 'members'
  | 'leaderSid'
  | 'believesNew'
  | 'mayVote'
  | 'refusal'
  | 'ensembleId'
  | 'foreignServers'
  | 'isOutvoted'
>;
/** The last notification from each reachable peer. */
type Heard = ReadonlyMap<number, Pick<Notification, 'zxid'>>;

export function waitReason(
  config: Pick<PeerConfig, 'sid' | 'servers' | 'file'>,
  peer: WaitingPeer,
  heard: Heard,
): string {
  const { sid, servers } = config;
  const { participants } = peer.verifier;
  const present = [...participants].filter((voter) => voter === sid || heard.has(voter));
  const missing = servers
    .filter((server) => participants.has(server.sid) && !present.includes(server.sid))
    .map((server) => `server ${server.sid} (${server.host})`);
  const foreign = foreignDataReason(config, peer);
  const kind = servers.length > participants.size ? 'voting servers' : 'servers';
  return [
    `${present.length} of ${participants.size} ${kind} reachable`,
    // A reason that ends in a command comes last, so that the command can be pasted.
    ...(foreign === null ? [peer.refusal ?? obstacle(sid, peer, heard, present)] : []),
    ...(missing.length === 0 ? [] : [`missing: ${missing.join(', ')}`]),
    ...(foreign === null ? [] : [foreign]),
  ].join('; ');
}

function obstacle(sid: number, peer: WaitingPeer, heard: Heard, present: number[]): string {
  const { verifier, members, leaderSid } = peer;
  const isVoter = verifier.isParticipant(sid);
  for (const [other, list] of members.differing) {
    if (!isVoter || !heard.has(other) || verifierOf(list)?.isParticipant(sid) !== false) continue;
    return `the zoo.cfg of server ${other} lists the voters ${listed(list)}, without server ${sid}`;
  }
  if (isVoter && peer.believesNew && present.length < verifier.participants.size) {
    return AWAITS_ALL;
  }
  if (!verifier.containsQuorum(new Set(present))) return 'not enough for a quorum';
  const lacksVote = (voter: number): boolean =>
    voter === sid ? !peer.mayVote : heard.get(voter)?.zxid === FORGETFUL_ZXID;
  if (!verifier.containsQuorum(new Set(present.filter((voter) => !lacksVote(voter))))) {
    const who = serversText(present.filter(lacksVote));
    return `${who} cannot vote with a new or empty dataDir (docs/failures.md, "Replacing a disk")`;
  }
  const reachable = new Set([sid, ...heard.keys()]);
  const former = members.remembered.find((list) => !verifierOf(list)?.containsQuorum(reachable));
  if (former !== undefined) {
    return `also needs a majority of the previous voters ${listed(former)} (see picket members)`;
  }
  if (leaderSid === -1) return 'leader election is in progress';
  return leaderSid === sid
    ? 'elected leader, waiting for followers to connect to the quorum port'
    : `connecting to the quorum port of leader ${leaderSid}, or synchronizing with it`;
}
