/**
 * Decides what a server does at startup, from its stored state and its configuration. The server
 * and every command that predicts a start use this one pure function, so they cannot disagree.
 */

import { buildQuorumVerifier, isReconfigurable } from '../../common/config/config-text.ts';
import type { PeerConfig } from '../../common/config/peer-config.ts';
import { boardCommand, recoverCommand, rejoinRemedy, run } from '../../common/config/remedies.ts';
import { picket } from '../../common/formats/command-text.ts';
import { shellQuote } from '../../common/formats/shell-quote.ts';
import { Remedy } from '../../core/boards/remedy.ts';
import type { StoredMembership } from '../../core/zab/journal-record.ts';
import { haveSameMembers } from '../../core/zab/membership/configuration.ts';
import { storedInForce } from '../../core/zab/membership/configurations.ts';
import { parseVoterList, type VoterList, voterListFromConfig } from '../../core/zab/voter-list.ts';
import { BOOTSTRAP_MARKER } from '../log/layout.ts';
import type { SuccessorEnsemble } from './superseded-file.ts';

export interface StartState {
  /** False on a new disk, and after the loss of acknowledged data: see core/zab/amnesia.ts. */
  readonly hasVote: boolean;
  readonly hasTransactions: boolean;
  /** The members that a reconfiguration has stored in the journal. */
  readonly members: StoredMembership | null;
  /** The voter lists that the server last served with. */
  readonly voters: readonly VoterList[];
  /** A repair has set the data aside, and the vote has not been regained yet. */
  readonly isRepairing: boolean;
  readonly hasBootstrapMarker: boolean;
  readonly hasMyId: boolean;
  /** Such data remembers no voters until it has served. */
  readonly isRestoredOrRecovered: boolean;
  /** The recovered or reconfigured ensemble that has replaced this server's. */
  readonly successor: SuccessorEnsemble | null;
}

export interface Obstacle {
  /** The key in zoo.cfg that the reason is about. */
  readonly key: string;
  readonly reason: string;
  readonly remedy: string | Remedy;
  /** The data is from before a change of members. */
  readonly isOldCopy?: boolean;
}

/** `hasVote`: the server counts in quorums from the start. */
export type StartDecision =
  /** It starts a new ensemble: alone, or with the other voters if none of them has data. */
  | { readonly kind: 'found'; readonly hasVote: boolean; readonly isAlone: boolean }
  /** It continues an existing ensemble, of which it may be the only voter. */
  | { readonly kind: 'join'; readonly hasVote: boolean }
  /** It runs and reports the reason, but neither votes nor serves. */
  | ({ readonly kind: 'wait' } & Obstacle)
  /** It exits. */
  | ({ readonly kind: 'refuse' } & Obstacle);

/** The state of a new disk, and of a server whose data was set aside. */
export const EMPTY_START_STATE: StartState = {
  hasVote: false,
  hasTransactions: false,
  members: null,
  voters: [],
  isRepairing: false,
  hasBootstrapMarker: false,
  hasMyId: true,
  isRestoredOrRecovered: false,
  successor: null,
};

export const OLD_COPY = 'data is an old copy';

export function decideStart(config: PeerConfig, state: StartState): StartDecision {
  if (state.isRepairing && config.mode === 'standalone') {
    return {
      kind: 'refuse',
      key: 'dataDir',
      reason: 'this server is repairing its data, so it cannot run standalone',
      remedy: `list the servers of its ensemble in ${membersFile(config)}`,
    };
  }
  const conflict = findMembershipConflict(config, state) ?? findLostServerLines(config, state);
  if (conflict !== null) return { kind: 'refuse', ...conflict };
  const { hasBootstrapMarker, members, successor } = state;
  const isNew = !state.hasVote && !state.hasTransactions;
  if (config.hasLeft && isNew && !hasBootstrapMarker)
    return { kind: 'refuse', ...explainLeft(config) };
  // A file without server lines is deliberate, for example to inspect a copy of the data.
  if (config.servers.length === 0) {
    const leavesEnsemble = otherVoters(config, { ...state, members: null }).length > 0;
    return isNew || leavesEnsemble ? FOUND_ALONE : { kind: 'join', hasVote: true };
  }
  const obstruct = (obstacle: Obstacle): StartDecision =>
    // A standalone server has no election in which it could wait.
    ({ kind: config.mode === 'standalone' ? 'refuse' : 'wait', ...obstacle });
  if (successor !== null) return obstruct(explainSuccessor(config, successor));
  if (state.hasVote) return { kind: 'join', hasVote: true };
  if (state.isRepairing) return { kind: 'join', hasVote: false };

  const inForce = isReconfigurable(config) ? storedInForce(config, members) : null;
  const { participants } = buildQuorumVerifier(config);
  const isOnlyVoter = participants.size === 1 && participants.has(config.sid);
  const mayFound = inForce === null && (config.mayStartEmpty || hasBootstrapMarker);
  if (!isOnlyVoter && isNew && mayFound)
    return { kind: 'found', hasVote: hasBootstrapMarker, isAlone: false };
  const isAlone = isOnlyVoter && inForce === null && otherVoters(config, state).length === 0;
  if (!isAlone || !isNew) return { kind: 'join', hasVote: hasBootstrapMarker || isAlone };
  if (mayFound) return FOUND_ALONE;
  return obstruct({
    key: 'db.autocreate',
    reason: 'this server has no data and lists no other voter, but db.autocreate is false',
    remedy:
      `to join an ensemble, list its servers in ${membersFile(config)}; to start a new one, ` +
      `create the file ${config.dataDir}/${BOOTSTRAP_MARKER}; then restart the server`,
  });
}

export function formatObstacle({ reason, remedy }: Omit<Obstacle, 'key'>): string {
  return `${reason}; ${remedy}`;
}

export function explainSuccessor(config: PeerConfig, successor: SuccessorEnsemble): Obstacle {
  const { reportedBy, ensembleId, listsThisServer } = successor;
  if (successor.isOldCopy) return explainOldCopy(config, successor);
  return {
    key: 'dataDir',
    reason:
      "this server's data belongs to an ensemble that a recovery has replaced with " +
      `${ensembleId}, as reported by server ${reportedBy}`,
    remedy: listsThisServer
      ? run(recoverCommand(config), 'to join it, run')
      : rejoinRemedy(config, false).after('to set the data aside and become a new member, '),
  };
}

/** The servers other than this one that the stored state knows as voters. */
export function otherVoters({ sid }: PeerConfig, { members, voters }: StartState): number[] {
  const texts = [members?.committed, members?.pending];
  const lists = [...voters, ...texts.flatMap((text) => (text && voterListFromConfig(text)) || [])];
  const sids = lists.flatMap((list) => [...(parseVoterList(list)?.participants ?? [])]);
  return [...new Set(sids)].filter((it) => it !== sid).sort((a, b) => a - b);
}

/** The file that has the server lines. */
export function membersFile({ file, dynamicConfigFile }: PeerConfig): string {
  return dynamicConfigFile ?? file;
}

const FOUND_ALONE: StartDecision = { kind: 'found', hasVote: true, isAlone: true };

function explainOldCopy(config: PeerConfig, successor: SuccessorEnsemble): Obstacle {
  return {
    key: 'dataDir',
    reason:
      `this server's ${OLD_COPY}, from before the ensemble changed its members, as reported by ` +
      `server ${successor.reportedBy}`,
    remedy: rejoinRemedy(config, successor.listsThisServer).after('to set it aside and rejoin, '),
    isOldCopy: true,
  };
}

/** Clients still have the board's address, and would get locks from an empty tree. */
function explainLeft({ file }: PeerConfig): Obstacle {
  return {
    key: 'dataDir',
    reason: 'this board has left its ensemble, whose clients would find an empty tree here',
    remedy: new Remedy(
      run(boardCommand({ file }, 'init'), 'to start a new ensemble, run'),
      run(boardCommand({ file }, 'join HOST'), 'to join one, run'),
      `to run standalone, delete the commented-out server lines from ${file}`,
    ),
  };
}

/** Detects a zoo.cfg that would make the server ignore the members in its journal. */
function findMembershipConflict(config: PeerConfig, { members }: StartState): Obstacle | null {
  if (members === null || config.servers.length === 0 || isReconfigurable(config)) return null;
  const inForce = storedInForce(config, members);
  if (members.pending === null && (inForce === null || haveSameMembers(config, inForce)))
    return null;
  const [cause, setting] = config.reconfigEnabled
    ? ['this server would run standalone', 'standaloneEnabled=false']
    : ['reconfigEnabled is false', 'reconfigEnabled=true'];
  const forget = picket(`members --forget ${shellQuote(config.file)}`);
  return {
    key: 'reconfigEnabled',
    reason: `a reconfiguration has replaced the members in ${config.file}, but ${cause}`,
    remedy: run(forget, `set ${setting}, or revert to the members in the file with`),
  };
}

/** Detects a member that would run standalone because its file is outdated, truncated or empty. */
function findLostServerLines(config: PeerConfig, state: StartState): Obstacle | null {
  const { mode, servers, dynamicConfigFile } = config;
  if (mode === 'replicated') return null;
  const others = otherVoters(config, state);
  const history = `this server last ran in an ensemble with other servers (${others.join(', ')})`;
  const [only] = servers;
  if (only !== undefined) {
    if (others.length === 0) return null;
    const listed = only.sid === config.sid ? 'this server' : `server ${only.sid}`;
    return {
      key: `server.${only.sid}`,
      reason: `${history}, but ${dynamicConfigFile ?? 'zoo.cfg'} lists only ${listed}`,
      remedy:
        `update ${dynamicConfigFile ?? 'zoo.cfg'} if it is outdated; if the other servers are ` +
        `permanently lost, run ${picket('recover')}`,
    };
  }
  // A standalone server needs no myid, so new data that has one was prepared for a member.
  const isNewData = !state.hasVote || state.isRestoredOrRecovered;
  const isNewMember = state.hasMyId && isNewData && !state.hasBootstrapMarker;
  if (dynamicConfigFile === undefined || (others.length === 0 && !isNewMember)) return null;
  const evidence = others.length > 0 ? history : 'this server has a myid';
  return {
    key: 'dynamicConfigFile',
    reason: `${dynamicConfigFile} is empty, but ${evidence}`,
    remedy:
      "put the ensemble's server lines into it, or remove dynamicConfigFile from " +
      `${config.file} to run standalone`,
  };
}
