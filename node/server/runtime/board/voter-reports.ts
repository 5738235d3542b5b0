/**
 * The part of the board reports that concerns automatic voters: each server's settings and failure
 * domains, and the leader's status.
 */
import type { PeerConfig } from '../../../common/config/peer-config.ts';
import type { DomainList, VoterSummary, VotingReport } from '../../../core/boards/board-report.ts';
import type { Domains } from '../../../core/boards/domains.ts';
import type { VoterStatus } from '../../../core/boards/self-care.ts';
import type { Timers } from '../../../core/clock.ts';
import type { Log } from '../../../core/log-sink.ts';
import type { ZabPeer } from '../../../core/zab/peer.ts';
import type { Zxid } from '../../../core/zxid.ts';
import type { DialCheck } from '../../net/peer/dial-check.ts';
import type { LeaderService } from '../../proposals/leader-service.ts';
import { AutomaticVoters, type AutomaticVotersOptions } from './automatic-voters.ts';

export interface VoterParts {
  readonly config: Pick<PeerConfig, 'sid' | 'servers' | 'domains' | 'voters'>;
  readonly zab: Pick<ZabPeer, 'configurations' | 'history'>;
  readonly clock: Timers;
  readonly log: Log;
  readonly leaderService: () => LeaderService | null;
}

interface VoterReportsOptions
  extends VoterParts,
    Pick<AutomaticVotersOptions, 'connected' | 'isInDoubt' | 'lastZxid'> {
  readonly dialCheck: () => DialCheck | undefined;
  readonly onCommitted: () => void;
}

export class VoterReports {
  private readonly options: VoterReportsOptions;
  private readonly startedAtMs: number;
  /** Null unless this server leads with `picket.voters`. */
  private leading: AutomaticVoters | null = null;
  private relayed: VoterSummary | null = null;
  private lastChange: { readonly text: string; readonly atMs: number } | null = null;
  private changeVersion: Zxid = 0;
  /** The domains in each other member's own file. They are kept while it is offline. */
  private readonly reportedDomains = new Map<number, DomainList>();
  private merged: { readonly file: Domains; readonly domains: Domains } | null = null;

  constructor(options: VoterReportsOptions) {
    this.options = options;
    this.startedAtMs = options.clock.nowMs();
  }

  get status(): VoterStatus | null {
    const { config, clock } = this.options;
    const source = this.leading ?? this.relayed;
    if (source === null) return null;
    const change = this.lastChange;
    return {
      max: this.relayed?.max ?? config.voters.max,
      standbys: source.standbys,
      waitsFor: source.waitsFor,
      lastChange: change && { text: change.text, agoMs: Math.round(clock.nowMs() - change.atMs) },
    };
  }

  /** Changes with `status`, but not with time. */
  get statusKey(): string {
    const source = this.leading ?? this.relayed;
    return source === null ? '' : `${source.standbys} ${source.waitsFor} ${this.changeVersion}`;
  }

  /** This server's file wins over a member's own. The same map is returned until one changes. */
  get domains(): Domains {
    const file = this.options.config.domains;
    if (this.merged?.file === file) return this.merged.domains;
    const domains = new Map(file);
    for (const [sid, list] of this.reportedDomains) {
      if (list.length > 0) domains.set(sid, new Map([...list, ...(file.get(sid) ?? [])]));
    }
    this.merged = { file, domains };
    return domains;
  }

  /** The addition to this server's report. */
  get reportFields(): { voting?: VotingReport } {
    const { config, zab } = this.options;
    const { max, isEligible } = config.voters;
    if (max === 0) return {};
    return { voting: { max, isEligible, hasVote: zab.history.hasVote, domains: this.ownDomains } };
  }

  /** The addition to the leader's message. */
  get summaryFields(): { voters?: VoterSummary } {
    const { status, changeVersion } = this;
    if (status === null) return {};
    const { config } = this.options;
    const boards = config.servers.flatMap(({ sid }) => {
      const domains = sid === config.sid ? this.ownDomains : this.reportedDomains.get(sid);
      return domains === undefined ? [] : { sid, domains };
    });
    return { voters: { ...status, changeVersion, boards } };
  }

  /** Whether this leader is making the observer a voter, or is about to. */
  isBecomingVoter(sid: number): boolean {
    const { committed, pending } = this.options.zab.configurations ?? {};
    if (committed?.verifier.isParticipant(sid)) return false;
    return Boolean(pending?.verifier.isParticipant(sid) || this.leading?.nextVoters.includes(sid));
  }

  handleRoleChange(): void {
    this.stop();
    const { config, zab, clock, connected, isInDoubt, lastZxid, onCommitted } = this.options;
    const { configurations } = zab;
    const service = this.options.leaderService();
    const dialCheck = this.options.dialCheck();
    if (config.voters.max === 0 || !service || !configurations || !dialCheck) return;
    this.leading = new AutomaticVoters({
      sid: config.sid,
      config: config.voters,
      configurations,
      service,
      dialCheck,
      timers: clock,
      connected,
      isInDoubt,
      lastZxid,
      domains: () => this.domains,
      onCommitted: (text, version) => {
        this.recordChange(text, version, 0);
        onCommitted();
      },
    });
  }

  update(): void {
    this.leading?.update();
  }

  stop(): void {
    this.leading?.stop();
    this.leading = null;
    this.relayed = null;
    this.lastChange = null;
  }

  handleSummary(summary: VoterSummary | undefined): void {
    this.relayed = summary ?? null;
    if (summary === undefined) return;
    const { boards, lastChange, changeVersion } = summary;
    for (const { sid, domains } of boards) this.recordDomains(sid, domains);
    if (lastChange !== null) this.recordChange(lastChange.text, changeVersion, lastChange.agoMs);
  }

  recordDomains(sid: number, domains: DomainList): void {
    const { config } = this.options;
    if (sid === config.sid || !config.servers.some((server) => server.sid === sid)) return;
    if (this.reportedDomains.get(sid)?.join() === domains.join()) return;
    this.reportedDomains.set(sid, domains);
    this.merged = null;
  }

  private get ownDomains(): DomainList {
    const { sid, domains } = this.options.config;
    return [...(domains.get(sid) ?? [])];
  }

  private recordChange(text: string, version: Zxid, agoMs: number): void {
    const { clock, log } = this.options;
    const atMs = clock.nowMs() - agoMs;
    // An earlier incarnation may already have logged an older change.
    if (version !== this.changeVersion && atMs >= this.startedAtMs)
      log.info(`the leader ${text}`, { event: 'voters' });
    this.changeVersion = version;
    this.lastChange = { text, atMs };
  }
}
