/**
 * The answer to `brds`, a word of Picket's own: all boards of the ensemble as this peer knows them,
 * in one line of JSON, which `picket status` reads. It is answered also while there is no leader,
 * for that is when people ask.
 */

import { quorumVerifierOf } from '../../config/config-text.ts';
import type { PeerConfig } from '../../config/peer-config.ts';
import type { EnsembleView } from '../../core/boards/board-report.ts';
import { type DomainFindings, judgeDomains } from '../../core/boards/domains.ts';
import type { BridgeReport } from '../../core/bridge-report.ts';
import type { ForeignServer } from '../../core/zab/election/affiliations.ts';
import type { MembershipMemory } from '../../core/zab/membership-memory.ts';
import type { VoterList } from '../../core/zab/voter-list.ts';
import type { IdConflict } from '../../net/peer/election-identity.ts';
import type { ServerView } from '../view/view-types.ts';

export interface BoardsView extends EnsembleView {
  /** When this was so, on the clock by which `sinceMs` counts. */
  readonly timeMs: number;
  /** Groups and weights decide what a quorum is, not a plain majority. */
  readonly hasGroups: boolean;
  readonly domains: DomainFindings;
  readonly voters: VotersView;
  /** False while the peer that is asked does not count in a quorum, as with a new card. */
  readonly hasVote: boolean;
  /** Why the peer that is asked does not serve; absent when it does. */
  readonly waitsFor?: string;
  /** Its leader or learners, where they have another cluster key; absent when none has. */
  readonly otherKeySids?: readonly number[];
  /** The settled id of the ensemble that the peer's data belongs to; absent until there is one. */
  readonly ensembleId?: string;
  /** The reachable servers whose data belongs to another ensemble; absent when there is none. */
  readonly foreignServers?: readonly Pick<ForeignServer, 'sid' | 'ensembleId'>[];
  /** Ids that are claimed from another address than the configured one; absent when none is. */
  readonly idConflicts?: readonly IdConflict[];
  /** Its MQTT bridge; absent when it has none. */
  readonly mqtt?: BridgeReport;
}

/** Which servers vote, as this peer and others have it in their configurations. */
export interface VotersView {
  readonly own: VoterList;
  /** Those that have said that they have another list. */
  readonly others: readonly { readonly sid: number; readonly voters: VoterList }[];
  /** The lists of which this peer needs a majority, too, before it serves. */
  readonly remembered: readonly VoterList[];
}

export interface BoardsAnswer extends BoardsView {
  /** As in `srvr`. */
  readonly version: string;
}

export function boardsText({ version, boards }: ServerView): string {
  const answer: BoardsAnswer = { version, ...boards };
  return `${JSON.stringify(answer)}\n`;
}

/** `view` is what the peer knows at `timeMs`. */
export function boardsView(
  config: PeerConfig,
  view: EnsembleView,
  members: Pick<MembershipMemory, 'own' | 'differing' | 'remembered'>,
  hasVote: boolean,
  timeMs: number,
): BoardsView {
  const others = [...members.differing].map(([sid, voters]) => ({ sid, voters }));
  return {
    ...view,
    timeMs,
    hasGroups: config.groups.size > 0,
    domains: domainsOf(config),
    voters: { own: members.own, others, remembered: members.remembered },
    hasVote,
  };
}

/** They follow from the configuration alone, and may take a while to find in a large ensemble. */
function domainsOf(config: PeerConfig): DomainFindings {
  const known = FINDINGS.get(config);
  if (known !== undefined) return known;
  const findings = judgeDomains(quorumVerifierOf(config), config.domains);
  FINDINGS.set(config, findings);
  return findings;
}

const FINDINGS = new WeakMap<PeerConfig, DomainFindings>();
