/**
 * The Picket-specific `brds` command prints this server's view of all boards as one line of JSON
 * for `picket status`. It also works without a leader. Its schema is in boards-response.ts.
 */

import { buildQuorumVerifier } from '../../../common/config/config-text.ts';
import type { PeerConfig } from '../../../common/config/peer-config.ts';
import type { BoardView, EnsembleView } from '../../../core/boards/board-report.ts';
import { analyzeDomains, type DomainFindings, type Domains } from '../../../core/boards/domains.ts';
import type { MembershipMemory } from '../../../core/zab/membership-memory.ts';
import type { decodeBoards } from './boards-response.ts';

export type BrdsResponse = NonNullable<ReturnType<typeof decodeBoards>>;
export type JournalView = BrdsResponse['journal'];
export type VotersView = BrdsResponse['voters'];
export type RecoveryView = NonNullable<BrdsResponse['recovery']>;

type BackupField = 'lastBackupSeconds' | 'lastExternalBackupSeconds';
type SettingsField = 'settings' | 'fingerprints' | 'lines';
/** The part of the response that describes the ensemble and this server's state. */
export type BoardsView = Omit<BrdsResponse, 'version' | SettingsField | BackupField>;

interface ResponseParts
  extends Pick<BrdsResponse, 'version' | 'fingerprints' | 'lines'>,
    Readonly<Partial<Record<BackupField, number | undefined>>> {
  readonly boards: BoardsView;
  readonly sharedSettings: BrdsResponse['settings'];
}

export function boardsText(view: ResponseParts): string {
  return `${JSON.stringify(brdsResponse(view))}\n`;
}

export function brdsResponse(view: ResponseParts): BrdsResponse {
  const { version, boards, sharedSettings: settings, fingerprints, lines } = view;
  const { lastBackupSeconds, lastExternalBackupSeconds } = view;
  const backups = {
    ...(lastBackupSeconds !== undefined && { lastBackupSeconds }),
    ...(lastExternalBackupSeconds !== undefined && { lastExternalBackupSeconds }),
  };
  return { version, ...boards, settings, fingerprints, lines, ...backups };
}

/** `view` is the server's state at `timeMs`. */
export function boardsView(
  config: PeerConfig,
  view: EnsembleView,
  members: Pick<MembershipMemory, 'own' | 'differingLists' | 'remembered'>,
  hasVote: boolean,
  timeMs: number,
  domains = config.domains,
): Omit<BoardsView, 'site' | 'tree' | 'journal' | 'data'> {
  const others = [...members.differingLists].map(([sid, voters]) => ({ sid, voters }));
  const withDomains = (it: BoardView): BoardView => ({
    ...it,
    domains: Object.fromEntries(domains.get(it.sid) ?? []),
  });
  return {
    ...view,
    ...(config.voters.max > 0 && { boards: view.boards.map(withDomains) }),
    timeMs,
    hasGroups: config.groups.size > 0,
    domains: cachedDomainFindings(config, domains),
    voters: { own: members.own, others, remembered: members.remembered },
    hasVote,
  };
}

/** Cached: the result depends only on the configuration and is slow for large ensembles. */
function cachedDomainFindings(config: PeerConfig, domains: Domains): DomainFindings {
  const cached = FINDINGS_CACHE.get(config);
  const { servers } = config;
  if (cached?.servers === servers && cached.domains === domains) return cached.findings;
  const findings = analyzeDomains(buildQuorumVerifier(config), domains, config);
  FINDINGS_CACHE.set(config, { servers, domains, findings });
  return findings;
}

const FINDINGS_CACHE = new WeakMap<
  PeerConfig,
  Pick<PeerConfig, 'servers' | 'domains'> & { findings: DomainFindings }
>();
