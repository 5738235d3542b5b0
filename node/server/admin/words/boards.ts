/**
 * The Picket-specific `brds` command prints this server's view of all boards as one line of JSON
 * for `picket status`. It also works without a leader. Field names are part of the wire format.
 */

import { buildQuorumVerifier, type SharedSettings } from '../../../common/config/config-text.ts';
import type { PeerConfig } from '../../../common/config/peer-config.ts';
import type { Site } from '../../../common/config/remedies.ts';
import type { Advice } from '../../../core/boards/board-format.ts';
import type { BoardView, EnsembleView } from '../../../core/boards/board-report.ts';
import { analyzeDomains, type DomainFindings, type Domains } from '../../../core/boards/domains.ts';
import type { DataStatus, VoterStatus } from '../../../core/boards/self-care.ts';
import type { BridgeReport } from '../../../core/bridge-report.ts';
import type { TimeoutStatus } from '../../../core/zab/heartbeats.ts';
import type { ServerSpec } from '../../../core/zab/membership/server-line.ts';
import type { MembershipMemory } from '../../../core/zab/membership-memory.ts';
import type { VoterList } from '../../../core/zab/voter-list.ts';
import type { Zxid } from '../../../core/zxid.ts';
import type { RecoveryOrigin } from '../../../storage/replica/ensemble-file.ts';
import type { IdConflict } from '../../net/peer/election-identity.ts';
import type { RivalServer } from '../../runtime/data-advice.ts';

export interface BoardsView extends EnsembleView {
  /** The time of this view, on the same clock as `sinceMs`. */
  readonly timeMs: number;
  /** True if groups and weights define the quorum instead of a simple majority. */
  readonly hasGroups: boolean;
  readonly domains: DomainFindings;
  readonly voters: VotersView;
  /** False while this server does not count toward a quorum, as after a disk replacement. */
  readonly hasVote: boolean;
  /** This server's heartbeat timeout; absent if it has no peers, and up to version 0.4.0. */
  readonly heartbeat?: TimeoutStatus;
  /** Why this server is not serving; absent if it is. */
  readonly waitsFor?: string;
  /** The two parts of `waitsFor`, if only an operator can end the wait. */
  readonly obstacle?: Advice;
  /** This server waits for the first start of its ensemble, which needs all voters. */
  readonly isFounding?: boolean;
  /** Which commands work on this server's board. Absent up to version 0.5.0, like `tree`. */
  readonly site?: Site;
  /** The tree's memory, and this server's limit for it. */
  readonly tree?: {
    readonly bytes: number;
    readonly bytesMax: number;
    /** The largest tree that this board's memory can copy. Absent up to version 0.6.0. */
    readonly copyBytesMax?: number;
  };
  /** The znodes that are running out of sequence numbers; absent if none, and up to 0.7.0. */
  readonly sequences?: {
    readonly parents: number;
    /** Of the parent that has the fewest. */
    readonly numbersLeft: number;
  };
  /** The servers that `refusals` is about. */
  readonly refusedSids?: readonly number[];
  /** Why this server's TLS or SASL handshakes with other servers fail; absent if none do. */
  readonly refusals?: readonly string[];
  /** The leader or learners that use a different cluster key; absent if none. */
  readonly otherKeySids?: readonly number[];
  /** The learners that have been dialed with the cluster key; only on a leader that uses TLS. */
  readonly keyTestedSids?: readonly number[];
  /** The id of the ensemble that this server's data belongs to; absent until the id is final. */
  readonly ensembleId?: string;
  /** Reachable servers whose data belongs to another ensemble; absent if none. */
  readonly foreignServers?: readonly RivalServer[];
  /** The servers on the other side of a split brain; absent if there is none. */
  readonly splitBrain?: readonly RivalServer[];
  /** The ensembles that this one has replaced through recoveries; absent if none. */
  readonly previousIds?: readonly string[];
  /** The ensemble began with `picket restore`; absent otherwise. */
  readonly isFromBackup?: boolean;
  /** This server is the only member, and servers with another cluster key keep connecting. */
  readonly isExpectedElsewhere?: boolean;
  /** Server ids claimed from an address other than the configured one; absent if none. */
  readonly idConflicts?: readonly IdConflict[];
  /** The ports in this server's own line in zoo.cfg; absent without dynamic reconfiguration. */
  readonly reconfigurable?: Pick<ServerSpec, 'quorumPort' | 'electionPort'> & {
    /** The host in that line, if it is this machine and has differed from the stored one. */
    readonly host?: string;
  };
  /** Absent while the members still come from the `server.N` lines of zoo.cfg. */
  readonly reconfigured?: ReconfiguredView;
  /** This server's MQTT bridge; absent if not configured. */
  readonly mqtt?: BridgeReport;
  /** Absent before version 0.3.0. */
  readonly journal?: JournalView;
  /** Absent unless this server got its ensemble id from `picket recover`. */
  readonly recovery?: RecoveryView;
  /** Absent up to version 0.3.0. */
  readonly data?: DataStatus;
  /** Absent unless this server has a leader with `picket.voters`. */
  readonly automaticVoters?: VoterStatus;
}

/** The state of this server's journal, which an election compares with that of other servers. */
export interface JournalView {
  /** The last epoch that this server has joined. */
  readonly epoch: number;
  /** The last logged transaction, committed or not. */
  readonly zxid: Zxid;
  /** This server's tree differed from the quorum's, and has not been replaced yet. */
  readonly isDiverged: boolean;
  /** Present while the data comes from `picket restore`, and has had no leader since. */
  readonly isRestored?: boolean;
  /** Present if the server has stopped because its data is from before a change of members. */
  readonly isOldCopy?: boolean;
}

export interface RecoveryView extends RecoveryOrigin {
  /** This server has not joined a leader since the recovery. */
  readonly isPending: boolean;
  /** The current members, as in /zookeeper/config. */
  readonly members: string;
}

export interface ReconfiguredView {
  /** The version of the current members, in hexadecimal as in /zookeeper/config. */
  readonly version: string;
  /** Whether this server's zoo.cfg has the same members. */
  readonly matchesFile: boolean;
  readonly isMember: boolean;
}

/** The voter lists configured on this server and on the others. */
export interface VotersView {
  /** The list in this server's zoo.cfg, or that of the last reconfiguration. */
  readonly own: VoterList;
  /** Servers that reported a different list. */
  readonly others: readonly { readonly sid: number; readonly voters: VoterList }[];
  /** Earlier voter lists. Serving also needs a majority of each; see membership-memory.ts. */
  readonly remembered: readonly VoterList[];
}

export interface BrdsResponse extends BoardsView {
  /** The same version string as in `srvr`. */
  readonly version: string;
  /** The effective settings that must match on all servers. Older versions do not report them. */
  readonly settings?: SharedSettings | undefined;
  /** Those that must match, but are private: see private-settings.ts. */
  readonly fingerprints?: SharedSettings | undefined;
  /** The lines of zoo.cfg at the start: see line-prints.ts. Absent up to version 0.4.0. */
  readonly lines?: SharedSettings | undefined;
  /** Unix time; 0 if backups are set up but there is none; absent if they are not set up. */
  readonly lastBackupSeconds?: number | undefined;
  /** The same for backups that are not on the board's own disk. */
  readonly lastExternalBackupSeconds?: number | undefined;
}

export function boardsText(view: Parameters<typeof brdsResponse>[0]): string {
  return `${JSON.stringify(brdsResponse(view))}\n`;
}

export function brdsResponse(view: {
  readonly version: string;
  readonly boards: BoardsView;
  readonly sharedSettings?: SharedSettings;
  readonly fingerprints?: SharedSettings | undefined;
  readonly lines?: SharedSettings | undefined;
  readonly lastBackupSeconds?: number | undefined;
  readonly lastExternalBackupSeconds?: number | undefined;
}): BrdsResponse {
  const { version, boards, sharedSettings: settings, fingerprints, lines } = view;
  const { lastBackupSeconds, lastExternalBackupSeconds } = view;
  const backups = { lastBackupSeconds, lastExternalBackupSeconds };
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
): BoardsView {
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
