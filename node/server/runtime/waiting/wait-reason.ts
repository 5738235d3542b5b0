/** Explains in one line why a server in leader election is not serving. */
import type { PeerConfig } from '../../../common/config/peer-config.ts';
import { helpCommand } from '../../../common/formats/command-text.ts';
import { formatServers } from '../../../core/boards/domains.ts';
import { AWAITING_ALL_SERVERS } from '../../../core/zab/amnesia.ts';
import { AMNESIAC_ZXID, type Notification } from '../../../core/zab/election/vote.ts';
import { isReconfiguration } from '../../../core/zab/membership/configuration.ts';
import type { ZabPeer } from '../../../core/zab/peer.ts';
import { formatVoters, parseVoterList } from '../../../core/zab/voter-list.ts';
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
  | 'describeCatchUp'
>;
export type WaitingConfig = Pick<
  PeerConfig,
  'sid' | 'servers' | 'file' | 'installation' | 'configVersion'
> & {
  readonly voters: Pick<PeerConfig['voters'], 'max'>;
};
/** The last notification from each reachable peer. */
type LastVotes = ReadonlyMap<number, Pick<Notification, 'zxid'>>;

const OUTDATED_FILE =
  'if zoo.cfg lacks the running members, stop this server, and add them or repeat picket join';

export function explainWait(
  config: WaitingConfig,
  zab: WaitingPeer,
  lastVotes: LastVotes,
  refusals: readonly string[] = [],
): string {
  const { sid, servers } = config;
  const { participants } = zab.verifier;
  const behind = [sid, ...participants].find((it) => zab.describeCatchUp(it) !== '');
  if (behind === sid) return `catching up with leader ${zab.leaderSid}`;
  if (behind !== undefined) return `elected leader, waiting for server ${behind} to catch up`;
  const reachableVoters = [...participants].filter(
    (voter) => voter === sid || lastVotes.has(voter),
  );
  const missing = servers
    .filter((server) => participants.has(server.sid) && !reachableVoters.includes(server.sid))
    .map((server) => `server ${server.sid} (${server.host})`);
  const foreignReason = foreignDataReason(config, zab);
  // Boards join without this file being updated, and an empty server has no other member list.
  const hasOnlyFile =
    config.voters.max > 0 && !zab.mayVote && !isReconfiguration(config.configVersion);
  const kind = servers.length > participants.size ? 'voting servers' : 'servers';
  return [
    `${reachableVoters.length} of ${participants.size} ${kind} reachable`,
    // `foreignReason` goes last because it may end with a shell command for the user to copy.
    ...(foreignReason === null
      ? [zab.refusal ?? explainElectionDelay(sid, zab, lastVotes, reachableVoters)]
      : []),
    ...(missing.length === 0 ? [] : [`missing: ${missing.join(', ')}`]),
    ...refusals,
    ...(hasOnlyFile && missing.length > 0 ? [OUTDATED_FILE] : []),
    ...(foreignReason === null ? [] : [foreignReason]),
  ].join('; ');
}

function explainElectionDelay(
  sid: number,
  zab: WaitingPeer,
  lastVotes: LastVotes,
  reachableVoters: number[],
): string {
  const { verifier, members, leaderSid } = zab;
  const isVoter = verifier.isParticipant(sid);
  for (const [other, list] of members.differingLists) {
    if (!isVoter || !lastVotes.has(other) || parseVoterList(list)?.isParticipant(sid) !== false)
      continue;
    return (
      `the zoo.cfg of server ${other} lists the voters ${formatVoters(list)}, without ` +
      `server ${sid}`
    );
  }
  if (isVoter && zab.assumesFirstStart && reachableVoters.length < verifier.participants.size) {
    return AWAITING_ALL_SERVERS;
  }
  if (!verifier.containsQuorum(new Set(reachableVoters))) return 'not enough for a quorum';
  const cannotVote = (voter: number): boolean =>
    voter === sid ? !zab.mayVote : lastVotes.get(voter)?.zxid === AMNESIAC_ZXID;
  if (!verifier.containsQuorum(new Set(reachableVoters.filter((voter) => !cannotVote(voter))))) {
    const voterNames = formatServers(reachableVoters.filter(cannotVote));
    return (
      `${voterNames} cannot vote with a new or damaged dataDir ` +
      `(see ${helpCommand('operate/recovery#data-loss-on-a-majority')})`
    );
  }
  const reachable = new Set([sid, ...lastVotes.keys()]);
  const previousVoters = members.remembered.find(
    (list) => !parseVoterList(list)?.containsQuorum(reachable),
  );
  if (previousVoters !== undefined) {
    return (
      `also needs a majority of the previous voters ${formatVoters(previousVoters)} (see ` +
      'picket members)'
    );
  }
  if (leaderSid === -1) return 'leader election is in progress';
  return leaderSid === sid
    ? 'elected leader, waiting for followers to connect to the quorum port'
    : `connecting to the quorum port of leader ${leaderSid}, or synchronizing with it`;
}
