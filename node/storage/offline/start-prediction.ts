/** Applies the server's startup decision on behalf of a command. A server may be running. */
import path from 'node:path';
import { buildQuorumVerifier } from '../../common/config/config-text.ts';
import { memberLines } from '../../common/config/members-in-force.ts';
import type { PeerConfig } from '../../common/config/peer-config.ts';
import { formatServers } from '../../core/boards/domains.ts';
import { findServer } from '../../core/zab/membership/configuration.ts';
import { storedInForce } from '../../core/zab/membership/configurations.ts';
import { StorageError } from '../log/errors.ts';
import { readJournalSummary } from '../log/journal/journal-reader.ts';
import { journalDirectoryOf, snapshotDirectoryOf } from '../log/layout.ts';
import { OsDisk } from '../log/os-disk.ts';
import {
  decideStart,
  EMPTY_START_STATE,
  membersFile,
  otherVoters,
  type StartDecision,
  type StartState,
} from '../replica/start-decision.ts';
import { readStartState } from '../replica/start-state.ts';
import { readVoters } from '../replica/voters-file.ts';
import { unlessUnreadable } from './picket-data.ts';

export function predictStart(config: PeerConfig): StartDecision {
  return decideStart(config, readLocalState(config));
}

/**
 * Predicts the start after `set-aside` (`empty`) or `restore` (`restored`). Both erase what the
 * server knows about its members, after which only its file counts. This throws SplitOffError if
 * that file would make it serve apart from those members, unless the operator wants a new ensemble.
 */
export function predictStartAfter(
  config: PeerConfig,
  data: 'empty' | 'restored',
  wantsNewEnsemble: boolean,
): StartDecision {
  const state = readLocalState(config);
  const fresh = { ...EMPTY_START_STATE, hasMyId: state.hasMyId };
  const isRestored = data === 'restored';
  const next = decideStart(config, { ...fresh, hasVote: isRestored, hasTransactions: isRestored });
  if (wantsNewEnsemble) return next;
  if (config.servers.length === 0) {
    // A board that has left has no members to split off from.
    const refusal = [state, fresh]
      .map((it) => decideStart({ ...config, hasLeft: false }, it))
      .find((it) => it.kind === 'refuse');
    if (refusal === undefined) return next;
    throw new SplitOffError(refusal.reason, `Nothing was changed; ${refusal.remedy}`);
  }
  if (state.successor?.isOldCopy && next.kind === 'found' && next.isAlone) {
    throw new SplitOffError(
      `${path.resolve(membersFile(config))} lists no other voter, although the ensemble has grown`,
      'Nothing was changed. Put the current server lines into the file, and try again',
    );
  }
  const omitted = findOmittedVoters(config, state);
  if (omitted.length === 0 || (next.kind === 'join' && !next.hasVote)) return next;
  const file = path.resolve(membersFile(config));
  const stored = storedInForce(config, state.members);
  const lines =
    stored === null ? '' : `. The last known members:\n${memberLines(stored).join('\n')}\n`;
  throw new SplitOffError(
    `${file} does not list ${formatServers(omitted)} among the voters, so this server would ` +
      'not rejoin the ensemble that it last ran in',
    'Nothing was changed. Put the current server lines into the file, and try again. ' +
      `To leave that ensemble and start a new one, pass --new-ensemble${lines}`,
  );
}

export class SplitOffError extends StorageError {
  constructor(problem: string, remedy: string) {
    super('SplitOffError', problem, remedy);
  }
}

/** An unreadable part counts as empty, because these commands must also work on damaged data. */
export function readLocalState(config: PeerConfig): StartState {
  const disk = new OsDisk();
  const journal = unlessUnreadable(() =>
    readJournalSummary(disk, journalDirectoryOf(config), snapshotDirectoryOf(config)),
  );
  const voters = unlessUnreadable(() => readVoters(disk, config.dataDir)) ?? [];
  const known = { ...EMPTY_START_STATE, ...journal, voters };
  return unlessUnreadable(() => readStartState(disk, config, known, voters)) ?? known;
}

/** The stored voters that the file leaves out, if the voters in the file could split off. */
function findOmittedVoters(config: PeerConfig, state: StartState): number[] {
  const { participants } = buildQuorumVerifier(config);
  const omitted = otherVoters(config, state).filter((sid) => !participants.has(sid));
  if (participants.size === 1) return participants.has(config.sid) ? omitted : [];
  const stored = storedInForce(config, state.members);
  if (stored === null || !stored.verifier.containsQuorum(new Set(omitted))) return [];
  // A card from another ensemble also remembers other voters, but not the file's servers.
  const isSameEnsemble = config.servers.every(({ sid, host, electionPort }) => {
    const member = findServer(stored, sid);
    return member?.host === host && member.electionPort === electionPort;
  });
  return isSameEnsemble ? omitted : [];
}
