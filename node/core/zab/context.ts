/** State shared by a peer's roles: configuration, history, time and the current step's outputs. */
import { invariant, type LogFields } from '../invariant.ts';
import { formatZxid, type Zxid } from '../zxid.ts';
import { Affiliations } from './election/affiliations.ts';
import type { Notification } from './election/vote.ts';
import { type HeartbeatConfig, Heartbeats } from './heartbeats.ts';
import type { History, WindowLimits } from './history.ts';
import { type EnsembleId, EnsembleIdentity } from './identity.ts';
import type { JournalRecord, StoredMembership } from './journal-record.ts';
import { AheadOfLeader } from './lost-writes.ts';
import type { Configuration, Membership } from './membership/configuration.ts';
import type { Configurations } from './membership/configurations.ts';
import { MembershipMemory } from './membership-memory.ts';
import type {
  LeaderInfoMessage,
  LearnerInfoMessage,
  Successor,
  Trailer,
  ZabMessage,
} from './messages.ts';
import { OutputRules } from './output-rules.ts';
import type { HaltCause, Output } from './outputs.ts';
import type { SuccessorLink } from './successor-link.ts';
import { formatVoters, type VoterList, voterListOf } from './voter-list.ts';

export interface ZabConfig extends HeartbeatConfig {
  readonly sid: number;
  readonly isObserver: boolean;
  /** While this peer is an observer, a leader may promote it (automatic voters). */
  readonly mayBePromoted?: boolean;
  /** The quorum configuration as text, with its `version=` line. */
  readonly configText: string;
  /** How long a learner tries to reach its leader, in ticks. */
  readonly connectLimitTicks: number;
  readonly notificationMinMs: number;
  readonly notificationMaxMs: number;
  readonly finalizeWaitMs: number;
  /** A leader may step down when its journal has stalled for this long. 0 disables this. */
  readonly stallLimitMs: number;
  /** A random id for this run of the process (incarnation). If empty, no dying gasp is sent. */
  readonly boot: string;
  /** Committed transactions kept for learners. A learner that is further behind gets a snapshot. */
  readonly historyWindow: WindowLimits;
  /** A peer without data may take part in the first start of an ensemble (`db.autocreate`). */
  readonly mayStartEmpty: boolean;
  /** The peer is configured as standalone, so it ignores any remembered voter lists. */
  readonly isStandalone: boolean;
  /** The random id to propose if the ensemble has none. If absent, ensemble ids are not used. */
  readonly newEnsembleId?: string;
  /** The members in zoo.cfg. Present only if dynamic reconfiguration is enabled. */
  readonly reconfigurable?: Membership;
}

/** A peer's own copy of its configuration. Each reconfiguration updates these fields. */
interface CurrentConfig extends ZabConfig {
  /** Changes only while this peer is not connected as a learner: see `ZabContext.updateRole`. */
  isObserver: boolean;
  configText: string;
}

/** State loaded from the data directory in addition to the journal. */
export interface StoredState {
  /** The tree may be corrupt; the history is intact. */
  readonly mustResync?: boolean;
  /** The voter lists that the last `storeVoters` output stored. */
  readonly remembered?: readonly VoterList[];
  /** The ensemble id that the last `storeId` output stored. */
  readonly ensemble?: EnsembleId | null;
  /** The operator has declared this peer's data complete, with the file `initialize`. */
  readonly isBootstrapping?: boolean;
  /** The membership stored in the journal. */
  readonly members?: StoredMembership | null;
}

/** The protocol version that learners and leaders send since ZooKeeper 3.4. */
export const PROTOCOL_VERSION = 0x10000;
export const DIGESTS_VERSION = 1;

/** The fields that a Picket peer adds to FOLLOWERINFO and LEADERINFO. */
export function buildTrailer({ heartbeatMs, boot, isTimeoutAdaptive }: ZabConfig): Trailer {
  const heartbeat = heartbeatMs === 0 ? {} : { heartbeatMs, earlyHeartbeats: true };
  const incarnation = boot === '' ? {} : { boot };
  return {
    ...heartbeat,
    ...(isTimeoutAdaptive && { sharesTimeout: true }),
    ...incarnation,
    digests: DIGESTS_VERSION,
    supportsCumulativeAcks: true,
    supportsTransfer: true,
    supportsBoardReports: true,
    replaysResults: true,
  };
}

/** Builds LEADERINFO. A learner whose history ends before `acknowledged` has lost data. */
export function buildLeaderInfo(
  { config, configurations }: ZabContext,
  epoch: number,
  acknowledged: Zxid | undefined,
): LeaderInfoMessage {
  const protocolVersion = PROTOCOL_VERSION;
  const extra = { confirmsSyncs: true, ...(acknowledged === undefined ? {} : { acknowledged }) };
  return {
    type: 'leaderInfo',
    epoch,
    protocolVersion,
    ...buildTrailer(config),
    ...extra,
    renewsSessions: true,
    inheritsAcls: true,
    acceptsProgress: true,
    ...(configurations && { committedConfig: configurations.committed.text }),
  };
}

export function isOnlyVoter({ config }: ZabContext): boolean {
  return config.verifier.participants.size === 1 && config.verifier.isParticipant(config.sid);
}

/** Appends within this interval share one entry in `appends`. Far below `stallLimitMs`. */
const COALESCE_MS = 5;

export class ZabContext {
  /** While a reconfiguration is pending, its verifier needs a quorum of both configurations. */
  readonly config: CurrentConfig;
  /** Null unless dynamic reconfiguration is enabled. */
  readonly configurations: Configurations | null;
  readonly history: History;
  readonly heartbeats: Heartbeats;
  nowMs = 0;
  /** For how long a pause of this process has delayed the current tick. */
  pausedMs = 0;
  hasHalted = false;
  private outputs: Output[] = [];
  private readonly rules = new OutputRules(this);
  private lastDurableMs = Number.NEGATIVE_INFINITY;
  private lastToken = 0;
  private lastAttempt = 0;
  /** The successor of the last leadership transfer in which this peer accepted the new epoch. */
  successor: Successor | null = null;
  /** The link to the successor during a leadership transfer. */
  successorLink: SuccessorLink | null = null;
  /** The tree may be corrupt. A snapshot must replace it before this peer serves or leads. */
  mustResync: boolean;
  /** The known voter lists. This peer needs a majority of each before it follows or leads. */
  readonly members: MembershipMemory;
  readonly identity: EnsembleIdentity;
  readonly affiliations = new Affiliations(this);
  readonly aheadOfLeader = new AheadOfLeader(this);
  /** See StoredState; false once this peer has served. */
  isBootstrapping: boolean;
  /** Why the last leader rejected this peer, if an operator must act; otherwise null. */
  refusal: string | null = null;
  /** This peer has no transactions and has not seen a peer that has any: see amnesia.ts. */
  assumesFirstStart: boolean;
  /** For each voter, the last committed zxid that it acknowledged while this peer was leader. */
  readonly acknowledged = new Map<number, Zxid>();
  /** Why each learner's last attempt to catch up with this peer failed, until one succeeds. */
  readonly catchUpFailures = new Map<number, { readonly reason: string; readonly atMs: number }>();
  /** Appends that are not durable yet, oldest first. */
  private readonly appends: { token: number; readonly sinceMs: number }[] = [];
  /** The current role's callbacks for appends that are not durable yet, oldest first. */
  private readonly durableCallbacks: { readonly token: number; readonly onDurable: () => void }[] =
    [];

  constructor(
    initial: ZabConfig,
    history: History,
    stored: StoredState,
    configurations: Configurations | null,
  ) {
    const config = { ...initial, verifier: configurations?.verifier ?? initial.verifier };
    this.configurations = configurations;
    const { mustResync = false, remembered = [], ensemble = null } = stored;
    this.mustResync = mustResync;
    this.identity = new EnsembleIdentity(ensemble, (id) => this.storeId(id));
    this.isBootstrapping = stored.isBootstrapping ?? false;
    this.config = config;
    this.heartbeats = new Heartbeats(this);
    const store = config.isStandalone
      ? null
      : (lists: readonly VoterList[]) => this.storeLists(lists);
    const own = voterListOf(initial.verifier);
    this.members = new MembershipMemory(config.sid, config.verifier, remembered, store, own);
    this.history = history;
    this.assumesFirstStart = config.mayStartEmpty && !history.hasVote && history.last === 0;
    if (configurations === null) return;
    configurations.onChange = (previous) => this.membershipChanged(configurations, previous);
    if (configurations.isReconfigured) this.useCommitted(configurations.committed);
    this.updateRole();
  }

  /** Whether this peer must connect again, as a follower instead of an observer or vice versa. */
  get hasWrongRole(): boolean {
    const { config, configurations } = this;
    return configurations !== null && configurations.isObserver(config.sid) !== config.isObserver;
  }

  updateRole(): void {
    if (this.hasWrongRole) this.config.isObserver = !this.config.isObserver;
  }

  /** Writes a membership change to the journal, unless an earlier append already included it. */
  storeMembership(): void {
    if (this.configurations?.isUnstored === true) this.append([]);
  }

  private membershipChanged({ committed }: Configurations, previous: Configuration): void {
    this.put({ type: 'membership' });
    if (committed === previous) return;
    this.useCommitted(committed);
    this.members.forgetOtherLists(this.members.own);
    const voters = formatVoters(voterListOf(committed.verifier));
    const version = formatZxid(committed.configVersion);
    this.log('info', `the ensemble was reconfigured; its voters are ${voters}`, { version });
  }

  private useCommitted({ text, verifier }: Configuration): void {
    this.config.configText = text;
    this.members.reconfigured(verifier);
    this.assumesFirstStart = false;
  }

  /** Whether this peer takes part in elections, and its promises (ACKEPOCH) may count. */
  get mayVote(): boolean {
    return this.history.hasVote || this.assumesFirstStart;
  }

  /** False if this peer has lost the right to vote, or its tree may be corrupt. */
  get mayLead(): boolean {
    return this.mayVote && !this.mustResync;
  }

  /** Includes the voters of a pending reconfiguration that another peer has reported. */
  isVoter(sid: number): boolean {
    return (
      this.config.verifier.isParticipant(sid) ||
      this.configurations?.reported?.verifier.isParticipant(sid) === true
    );
  }

  get neverVotes(): boolean {
    return this.config.isObserver && this.config.mayBePromoted !== true;
  }

  get initLimitMs(): number {
    return this.config.initLimitTicks * this.config.tickTimeMs;
  }

  get syncLimitMs(): number {
    return this.config.syncLimitTicks * this.config.tickTimeMs;
  }

  /** The FOLLOWERINFO or OBSERVERINFO to send to `leader`. */
  learnerInfo(leader: number): LearnerInfoMessage {
    const { config, history, members, identity } = this;
    const { currentEpoch, last: lastZxid, confirmed: committed } = history;
    const data = { ensemble: identity.current, history: { currentEpoch, lastZxid, committed } };
    return {
      type: 'learnerInfo',
      isObserver: config.isObserver,
      acceptedEpoch: history.acceptedEpoch,
      sid: config.sid,
      protocolVersion: PROTOCOL_VERSION,
      configVersion: members.versionFor(leader),
      ...buildTrailer(config),
      ...(config.newEnsembleId === undefined ? {} : data),
      announcesLeader: true,
      ...(this.neverVotes && { neverVotes: true }),
      voters: members.own,
      rememberedVoters: members.remembered,
      ...(history.hasVote ? {} : { hasVote: false }),
      ...(this.configurations === null ? {} : { supportsReconfig: true }),
    };
  }

  put(output: Output): void {
    this.outputs.push(output);
  }

  send(link: number, message: ZabMessage): void {
    this.rules.checkSend(message);
    this.outputs.push({ type: 'send', link, message });
  }

  /** Sends `vote` on the election port, with the fields that Picket adds to every notification. */
  notify(to: number, vote: Notification): void {
    const ensemble = this.identity.current;
    const pending = this.configurations?.pending;
    const timeout = this.heartbeats.raised;
    const notification = {
      ...vote,
      ...(timeout && { timeout }),
      ...(ensemble && { ensemble }),
      ...(pending && { pendingConfig: pending.text }),
    };
    this.outputs.push({ type: 'notify', to, notification });
  }

  close(link: number, reason: string): void {
    this.outputs.push({ type: 'close', link, reason });
  }

  /**
   * Appends to the journal. The `durable` input later returns the token and triggers `onDurable`,
   * unless this peer has left its role by then.
   */
  append(contents: readonly JournalRecord[], onDurable?: () => void): number {
    const records = this.configurations?.withMembership(contents) ?? contents;
    this.lastToken += 1;
    const token = this.lastToken;
    this.rules.appended(records, token);
    // Appends issued at about the same time share an entry in `appends`.
    const newest = this.appends[this.appends.length - 1];
    if (newest !== undefined && this.nowMs - newest.sinceMs < COALESCE_MS) newest.token = token;
    else this.appends.push({ token, sinceMs: this.nowMs });
    this.outputs.push({ type: 'append', records, committed: this.history.confirmed, token });
    if (onDurable !== undefined) this.durableCallbacks.push({ token, onDurable });
    return token;
  }

  /** The append with this token and all earlier ones are durable. */
  durable(token: number): void {
    this.rules.durable(token);
    this.lastDurableMs = this.nowMs;
    let count = 0;
    while ((this.appends[count]?.token ?? Number.POSITIVE_INFINITY) <= token) count += 1;
    this.appends.splice(0, count);
    for (let next = this.durableCallbacks[0]; next !== undefined && next.token <= token; ) {
      this.durableCallbacks.shift();
      next.onDurable();
      next = this.durableCallbacks[0];
    }
  }

  /** Resets the state that only applies until a peer first serves. */
  markServed(): void {
    this.isBootstrapping = false;
    this.refusal = null;
    this.affiliations.endStartupWait();
  }

  leaveRole(): void {
    this.durableCallbacks.length = 0;
    this.members.leaveRole();
    this.identity.leaveRole();
  }

  /** Since when the journal has made no progress, or null if no append is pending. */
  get flushPendingSinceMs(): number | null {
    const oldest = this.appends[0];
    return oldest === undefined ? null : Math.max(oldest.sinceMs, this.lastDurableMs);
  }

  /** When the journal will count as stalled. One that is working through a backlog does not. */
  get stalledAtMs(): number {
    return Math.max(this.appendOverdueAtMs, this.lastDurableMs + this.config.stallLimitMs);
  }

  /** When the oldest pending append reaches the stall limit; Infinity if there is none. */
  get appendOverdueAtMs(): number {
    const { stallLimitMs } = this.config;
    const oldest = this.appends[0];
    if (oldest === undefined || stallLimitMs === 0 || isOnlyVoter(this))
      return Number.POSITIVE_INFINITY;
    return oldest.sinceMs + stallLimitMs;
  }

  /** Numbers a dial attempt, so that the result of an earlier one can be recognized as stale. */
  nextAttempt(): number {
    this.lastAttempt += 1;
    return this.lastAttempt;
  }

  closeSuccessorLink(reason: string): void {
    this.successorLink?.close(reason);
    this.successorLink = null;
  }

  nextToken(): number {
    this.lastToken += 1;
    return this.lastToken;
  }

  /** Stores `epoch` as acceptedEpoch: the promise not to follow a leader of an earlier epoch. */
  promise(epoch: number, onDurable: () => void): void {
    invariant(epoch > this.history.acceptedEpoch, 'an epoch is promised only once', { epoch });
    this.history.acceptedEpoch = epoch;
    this.append([{ type: 'promise', epoch }], onDurable);
  }

  /** This peer has no vote until it has been synchronized: see amnesia.ts. */
  giveUpVote(): void {
    this.history.hasVote = false;
    this.append([{ type: 'vote', hasVote: false }]);
  }

  private storeLists(lists: readonly VoterList[]): number {
    const token = this.nextToken();
    this.put({ type: 'storeVoters', lists, token });
    return token;
  }

  private storeId(ensemble: EnsembleId): number {
    const token = this.nextToken();
    this.put({ type: 'storeId', ensemble, token });
    return token;
  }

  commitTo(zxid: Zxid): void {
    const entries = this.history.commitTo(zxid);
    if (entries.length > 0) this.outputs.push({ type: 'apply', entries });
    this.configurations?.commitTo(this.history.confirmed);
  }

  log(level: 'debug' | 'info' | 'warn' | 'error', text: string, facts: LogFields = {}): void {
    this.outputs.push({ type: 'log', level, text, facts });
  }

  halt(cause: HaltCause, text: string, facts: LogFields): void {
    this.hasHalted = true;
    this.outputs.push({ type: 'halt', cause, text, facts });
  }

  takeOutputs(): Output[] {
    const outputs = this.outputs;
    this.outputs = [];
    return outputs;
  }
}
