/**
 * Servers that answer at a member's address, but take no part in the ensemble: those of another
 * ensemble, and those that were started from an old image of their card.
 */
import type { BrdsResponse } from '../admin/words/boards.ts';
import type { ServerSpec } from '../config/peer-config.ts';
import { OLD_COPY } from '../replica/start-decision.ts';
import { explainNewcomer, isDeliberate } from '../runtime/data-advice.ts';
import { serversOf, versionOf } from './reported-members.ts';

export type Outsider = 'otherEnsemble' | 'servingOldCopy' | 'stoppedOldCopy';

/** What `other` is to the server that responded with `own`. Undefined if it may be a member. */
export function classifyOutsider(other: BrdsResponse, own: BrdsResponse): Outsider | undefined {
  if (isStoppedOldCopy(other)) return 'stoppedOldCopy';
  if (!own.ensembleId || !other.ensembleId || own.splitBrain) return undefined;
  const self = serversOf(own.settings ?? {}).find(({ sid }) => sid === own.askedSid);
  // Only reconfiguration makes all servers spell an address alike.
  const isListed =
    self && other.reconfigurable && other.settings
      ? listsAddress(other, self)
      : other.askedSid !== own.askedSid && other.boards.some(({ sid }) => sid === own.askedSid);
  if (isListed) return undefined;
  if (other.ensembleId !== own.ensembleId)
    return isDeliberate(other, own.leaderSid !== null) ? undefined : 'otherEnsemble';
  const isOlder = other.reconfigurable && versionOf(other) < versionOf(own);
  return isOlder && other.leaderSid !== null ? 'servingOldCopy' : undefined;
}

/** `board` names the outsider, and `view` is its response. */
export function explainOutsider(
  board: string,
  outsider: Outsider,
  view: BrdsResponse,
  hasLeader: boolean,
): { reason: string; remedy: string } {
  if (outsider === 'stoppedOldCopy') {
    // The steps depend on its zoo.cfg, so only that server knows them.
    const steps = view.waitsFor?.replace(/^[^;]*; /, '');
    return {
      reason: `${board} has stopped serving, because its ${OLD_COPY}`,
      remedy: `${hasLeader ? 'on' : 'restore the quorum first. Then, on'} that board, ${steps}`,
    };
  }
  if (view.reconfigurable) return explainNewcomer(board, outsider === 'servingOldCopy', hasLeader);
  const remedy = 'keep the data of the other members, and correct the server lines on that board';
  return { reason: `${board} belongs to another ensemble`, remedy };
}

export function isStoppedOldCopy({ waitsFor }: Pick<BrdsResponse, 'waitsFor'>): boolean {
  return waitsFor?.includes(OLD_COPY) === true;
}

/** A server takes an outsider for a voter in an election, or for a member with a wrong key. */
export function isMisledByOutsider(waitsFor = ''): boolean {
  return /reachable; (leader election is in progress|not enough for a quorum)/.test(waitsFor);
}

export function listsAddress({ settings = {} }: BrdsResponse, server: ServerSpec): boolean {
  return serversOf(settings).some(
    ({ host, electionPort }) => host === server.host && electionPort === server.electionPort,
  );
}
