/**
 * The part of the split-brain guard that deals with this server's own ensemble id. A board that
 * boots from an old image of its card has the id and the key, and may be a quorum of the
 * configuration in that image.
 *
 * THE RULE: a leader is an old copy if an authenticated server has committed a descendant of the
 * leader's configuration (lineage.ts), the leader and its followers are no quorum of that
 * descendant, and a quorum of its own configuration still follows it after the report.
 *
 * The last condition spares a leader that was replaced without noticing: a quorum of its
 * configuration has left it to commit the next one. Without that proof, servers that serve with
 * different configurations only report each other. If both have reconfigured, they also ignore each
 * other's votes, or the lower version would give way in its next election.
 */

import { helpCommand } from '../../common/formats/command-text.ts';
import type { EnsembleReport, Succession } from '../../common/jute/ensemble-report.ts';
import type { Input } from '../../core/zab/inputs.ts';
import { findServer, isReconfiguration } from '../../core/zab/membership/configuration.ts';
import type { ZabPeer } from '../../core/zab/peer.ts';
import { parseVoterList } from '../../core/zab/voter-list.ts';
import type { EnsembleProbe } from '../net/peer/ensemble-probe.ts';
import type { BoardReports } from './board/board-reports.ts';
import type { RivalServer } from './data-advice.ts';
import { Lineage } from './lineage.ts';
import type { PeerRuntimeOptions } from './peer-options.ts';

export interface ForkWatchOptions extends Pick<PeerRuntimeOptions, 'disk' | 'clock'> {
  readonly zab: ZabPeer;
  readonly step: (input: Input) => void;
  readonly onStorageFailed: (error: Error) => void;
  readonly config: { readonly sid: number; readonly dataDir: string };
  /** Only servers of this ensemble can send a report. */
  readonly isAuthenticated: boolean;
  /** The election port does not authenticate servers, so it trusts the members' addresses. */
  readonly trustsByAddress: boolean;
  /** Nothing may be written to a damaged disk until a leader has granted the repair. */
  readonly isWaitingForRepair: () => boolean;
  readonly probe: Pick<EnsembleProbe, 'askWith' | 'askStranger'> | undefined;
  readonly boards: Pick<BoardReports, 'view'>;
  /** Receives the responses to this class's own probes. */
  readonly onReport: (report: EnsembleReport) => void;
  readonly onOldCopy: (succession: Succession) => void;
}

type Vote = Extract<Input, { type: 'notification' }>;

interface ScreenedVote {
  vote: Vote;
  isHeld: boolean;
  /** Whether the sender was listed when the vote arrived. */
  wasListed: boolean;
}

interface Sighting {
  readonly report: EnsembleReport;
  /** Both configurations. */
  readonly pair: string;
  readonly sinceMs: number;
  readonly atMs: number;
}

/** Configurations differ briefly during each change, so a rival must be seen in two polls. */
const RIVAL_AFTER_MS = 4000;
const SIGHTING_TTL_MS = 11_000;
const SOLE_VOTER_INTERVAL_MS = 9000;
/** After a refused handshake. The board has a new purpose, and logs each attempt. */
const SOLE_VOTER_BACKOFF_MS = 600_000;
/** A ZooKeeper leader never responds. */
const LEADER_ASKS_MAX = 3;

export class ForkWatch {
  private readonly options: ForkWatchOptions;
  private readonly lineage: Lineage;
  /** By sid. */
  private readonly sightings = new Map<number, Sighting>();
  /** When each former sole voter is due for a probe, by its address. */
  private readonly dueAtMs = new Map<string, number>();
  /** By sid: the incarnation that has a fork of this server's configuration. */
  private readonly forks = new Map<number, string>();
  /** By sid: the last vote with a newer configuration, while `isHeld` or after its check. */
  private readonly screened = new Map<number, ScreenedVote>();
  private lastIgnored = { sid: -1, atMs: Number.NEGATIVE_INFINITY };
  private unconfirmed: { succession: Succession; isOwnIdTaken: boolean } | null = null;
  /** Apart from the sync tokens of clients and of repair-grants.ts. */
  private token = Number.MIN_SAFE_INTEGER;
  private lastLeaderSid = -1;
  private leaderAsksLeft = LEADER_ASKS_MAX;

  constructor(options: ForkWatchOptions) {
    this.options = options;
    this.lineage = new Lineage({ ...options, dataDir: options.config.dataDir });
  }

  get rivals(): RivalServer[] {
    const { zab, clock } = this.options;
    return [...this.sightings.values()].flatMap(({ report, sinceMs, atMs }) => {
      const isLasting = atMs - sinceMs >= RIVAL_AFTER_MS && clock.nowMs() - atMs < SIGHTING_TTL_MS;
      return isLasting && zab.isServing ? { sid: report.from, ensembleId: report.ensemble.id } : [];
    });
  }

  get configuration(): NonNullable<EnsembleReport['configuration']> {
    const { zab } = this.options;
    return { ...this.lineage.ancestry, voters: zab.members.own, leader: zab.leaderSid };
  }

  get waitReason(): string | null {
    const { sid, atMs } = this.lastIgnored;
    if (this.options.clock.nowMs() - atMs > SIGHTING_TTL_MS) return null;
    return (
      `this server and server ${sid} have changed their members separately, so one of them was ` +
      'started from an old copy of its data; start any stopped members, and see ' +
      helpCommand('operate/recovery#split-brain')
    );
  }

  /** Passes a vote to the core, which adopts any newer configuration, unless that is a fork. */
  screen(vote: Vote): void {
    const { zab, probe, clock, step, onReport, trustsByAddress } = this.options;
    const { from, notification } = vote;
    const { boot, config } = notification;
    if (boot !== undefined && this.forks.get(from) === boot) {
      this.lastIgnored = { sid: from, atMs: clock.nowMs() };
      return;
    }
    const earlier = this.screened.get(from);
    if (earlier?.isHeld) {
      earlier.vote = vote;
      earlier.wasListed = this.isListed(from);
      return;
    }
    const { notification: checked } = earlier?.vote ?? {};
    const isChecked = checked?.boot === boot && checked?.config === config;
    if (probe === undefined || zab.isServing || isChecked || !this.mayBeFork(vote))
      return step(vote);
    const entry = { vote, isHeld: true, wasListed: this.isListed(from) };
    this.screened.set(from, entry);
    probe.askWith(from, {}, (report) => {
      if (report !== null) onReport(report);
      if (this.screened.get(from) !== entry) return;
      const latest = entry.vote;
      Object.assign(entry, { vote, isHeld: false });
      // Another vote may have brought a configuration without this sender in the meantime.
      const hasLostTrust = trustsByAddress && entry.wasListed && !this.isListed(from);
      this.screen(hasLostTrust ? { ...latest, isTrusted: false } : latest);
    });
  }

  onLinkDown(sid: number): void {
    if (this.screened.get(sid)?.isHeld) this.screened.delete(sid);
  }

  close(): void {
    this.lineage.close();
  }

  onServing(): void {
    this.lastLeaderSid = this.options.zab.leaderSid;
    this.onMembership();
    if (this.lineage.ancestry.fingerprints.length > 1) return;
    this.leaderAsksLeft = LEADER_ASKS_MAX;
    this.askLeader();
  }

  onMembership(): void {
    if (this.options.isAuthenticated) this.lineage.extend();
  }

  poll(): void {
    this.askLeader();
    this.askSoleVoters();
  }

  /** `report` has this server's ensemble id. */
  record(report: EnsembleReport): void {
    const { zab, isAuthenticated, isWaitingForRepair, onOldCopy } = this.options;
    const { from, configuration, succession } = report;
    this.recordSighting(report);
    if (!isAuthenticated || zab.configurations === null) return;
    if (configuration !== undefined && !isWaitingForRepair()) this.lineage.merge(configuration);
    if (configuration && this.lineage.isForkOf(configuration)) this.forks.set(from, report.boot);
    else if (this.forks.get(from) === report.boot) this.forks.delete(from);
    if (succession?.isConfirmed) {
      if (from === this.lastLeaderSid) onOldCopy(succession);
      return;
    }
    const evidence = succession ?? this.findSuccession(report);
    if (evidence?.of !== this.lineage.own || !zab.isServing) return;
    // The successor may know none of the servers but this one.
    if (zab.leading === null) return this.tell(zab.leaderSid, evidence);
    const { host } = findServer(zab.configurations.committed, report.to) ?? {};
    const isOwnIdTaken = !succession && report.stored !== undefined && report.stored.host !== host;
    this.unconfirmed = { succession: evidence, isOwnIdTaken };
    this.token += 1;
    this.options.step({ type: 'confirm', token: this.token });
  }

  syncDone(token: number): void {
    const { config, zab, onOldCopy } = this.options;
    if (token !== this.token || this.unconfirmed === null || zab.leading === null) return;
    const { succession, isOwnIdTaken } = this.unconfirmed;
    const learners = [...zab.leading.learners];
    const sids = new Set(learners.flatMap((it) => (it.isCounted ? it.sid : [])));
    if (!isOwnIdTaken) sids.add(config.sid);
    if (succession.of !== this.lineage.own) return;
    if (parseVoterList(succession.voters)?.containsQuorum(sids) !== false) return;
    onOldCopy(succession);
    // They hold the same writes, and must not carry them into the successor.
    for (const { sid } of learners) this.tell(sid, { ...succession, isConfirmed: true });
  }

  private isListed(sid: number): boolean {
    const known = this.options.zab.configurations?.knownServers(false) ?? [];
    return known.some((it) => it.sid === sid);
  }

  private mayBeFork({ notification: { boot, config, ensemble } }: Vote): boolean {
    const { configurations, ensembleId } = this.options.zab;
    if (boot === undefined || ensemble?.id !== ensembleId?.id) return false;
    if (!configurations?.isNewer(config) || configurations.pending?.text === config) return false;
    return this.lineage.ancestry.fingerprints.length > 1;
  }

  private findSuccession(report: EnsembleReport): Succession | null {
    const { zab } = this.options;
    const { from: reportedBy, configuration, stored, listsReceiver: isMember } = report;
    if (configuration === undefined) return null;
    const { own } = this.lineage;
    const { servers = [], configVersion = 0 } = zab.configurations?.committed ?? {};
    // An ensemble that grew under version 0.4.0 has no lineage, but every member descends from its
    // founder.
    const isFounder = servers.length === 1 && !isReconfiguration(configVersion);
    const hasGrown = isFounder && isReconfiguration(stored?.version ?? 0);
    if (!hasGrown && !configuration.fingerprints.slice(0, -1).includes(own)) return null;
    return { of: own, voters: configuration.voters, reportedBy, isMember, isConfirmed: false };
  }

  private recordSighting(report: EnsembleReport): void {
    const { clock } = this.options;
    const { from, configuration } = report;
    const earlier = this.sightings.get(from);
    if (!this.servesApart(report)) {
      // A member that has taken over the id of an old copy must not hide it.
      if (earlier?.report.boot === report.boot) this.sightings.delete(from);
      return;
    }
    const atMs = clock.nowMs();
    const pair = `${this.lineage.own} ${configuration?.fingerprints.at(-1)}`;
    const isContinued = earlier?.pair === pair && atMs - earlier.atMs < SIGHTING_TTL_MS;
    this.sightings.set(from, { report, pair, sinceMs: isContinued ? earlier.sinceMs : atMs, atMs });
  }

  private servesApart(report: EnsembleReport): boolean {
    const { zab } = this.options;
    const { isServing, configuration } = report;
    if (!isServing || !zab.isServing || configuration === undefined) return false;
    if (configuration.leader === zab.leaderSid) return false;
    return configuration.fingerprints.at(-1) !== this.lineage.own;
  }

  private tell(sid: number, succession: Succession): void {
    this.options.probe?.askWith(sid, { succession }, () => undefined);
  }

  /** Fetches the configurations from before this server joined or caught up. */
  private askLeader(): void {
    const { zab, probe, isAuthenticated, onReport } = this.options;
    const isLearner = zab.isServing && zab.leading === null;
    if (!isAuthenticated || !isLearner || !zab.configurations?.isReconfigured) return;
    if (this.leaderAsksLeft === 0) return;
    this.leaderAsksLeft -= 1;
    probe?.askWith(zab.leaderSid, {}, (report) => {
      if (report === null) return;
      this.leaderAsksLeft = 0;
      onReport(report);
    });
  }

  /** An old copy of a sole voter knows no other server, and after its removal nobody else asks. */
  private askSoleVoters(): void {
    const { zab, probe, boards, clock, onReport } = this.options;
    if (zab.leading === null || !zab.isServing) return;
    const { soleVoters } = this.lineage.ancestry;
    if (soleVoters.length === 0) return;
    const { servers = [] } = zab.configurations?.committed ?? {};
    const offlineSids = boards.view().boards.flatMap((it) => (it.role === 'offline' ? it.sid : []));
    for (const { sid, host, port } of soleVoters) {
      const key = `${sid} ${host} ${port}`;
      const member = servers.find((it) => it.host === host && it.electionPort === port);
      // The guard itself asks an absent member, but only under its present id.
      if (member !== undefined && (member.sid === sid || !offlineSids.includes(member.sid)))
        continue;
      if (clock.nowMs() < (this.dueAtMs.get(key) ?? 0)) continue;
      this.dueAtMs.set(key, clock.nowMs() + SOLE_VOTER_INTERVAL_MS);
      probe?.askStranger(sid, { host, port }, (report, isRefused) => {
        if (isRefused && member === undefined)
          this.dueAtMs.set(key, clock.nowMs() + SOLE_VOTER_BACKOFF_MS);
        if (report === null || report.ensemble.id !== zab.ensembleId?.id) return;
        this.dueAtMs.delete(key);
        probe.askWith(sid, {}, (it) => it && onReport(it), { host, port });
      });
    }
  }
}
