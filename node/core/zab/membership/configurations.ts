/**
 * Dynamic reconfiguration: the committed and the pending configuration of one peer. The server
 * lines of zoo.cfg are in force until the first reconfiguration. After that, the committed
 * configuration with the highest version is in force.
 *
 * THE RULE: a reconfiguration R is a transaction, and its zxid is the version of the new
 * configuration. From the moment that a peer's history contains R until the peer knows that R is
 * committed, every quorum must be a quorum of both the old and the new configuration. That includes
 * the quorum that commits R, whether by ACKs or by establishing an epoch. A leader proposes R only
 * when no other reconfiguration is pending.
 *
 * This is sufficient. Once R is committed, a quorum of each configuration holds it. A candidate
 * without R needs a quorum of the old configuration, or of the new one if another peer told it
 * about the commit. Either way, it finds a more recent history in discovery and gives up. A
 * candidate with R needs a quorum of the new configuration, which overlaps the quorum of every
 * commit after R, including that of the next reconfiguration. If R is never committed, nothing was
 * committed without the old configuration.
 *
 * A peer must therefore never hold R without knowing it, not even inside a snapshot. Each change is
 * stored at the start of the next append, ahead of the records that caused it.
 *
 * A ZooKeeper server stores a pending configuration before it logs R. If it crashes in between and
 * then leads, it completes the reconfiguration without any transaction, by NEWLEADER alone. Such a
 * configuration is part of the epoch's initial history: a peer that has acknowledged NEWLEADER
 * keeps it until another leader synchronizes it, and passes it on if it leads.
 */
import { counterOf, type Zxid } from '../../zxid.ts';
import type { HistoryEntry, HistoryState } from '../history.ts';
import type { JournalRecord, StoredMembership } from '../journal-record.ts';
import { parseConfigVersion } from '../voter-list.ts';
import {
  type Configuration,
  haveSameMembers,
  isReconfiguration,
  type Membership,
  toConfiguration,
} from './configuration.ts';
import { JointVerifier } from './joint-verifier.ts';
import { parseConfiguration } from './parse-membership.ts';
import { configurationIn } from './reconfig-txn.ts';
import type { ServerSpec } from './server-line.ts';

const NOTHING_STORED: StoredMembership = { committed: null, pending: null };

/** The stored configuration if it overrides that of zoo.cfg; otherwise null. */
export function storedInForce(
  file: Membership,
  stored: StoredMembership | null,
): Configuration | null {
  const committed = parseConfiguration(stored?.committed ?? '');
  return committed !== null && committed.configVersion >= file.configVersion ? committed : null;
}

export class Configurations {
  /** The configuration from zoo.cfg or its dynamic configuration file. */
  readonly file: Configuration;
  committed: Configuration;
  pending: Configuration | null = null;
  /**
   * A pending configuration that another peer reported during the current election. It changes no
   * quorum, but one of its new voters may have the most recent history and must be electable.
   */
  reported: Configuration | null = null;
  readonly verifier: JointVerifier;
  /** False if the stored configuration was only adopted from a peer, without its history. */
  readonly startedInSync: boolean;
  /** Called after each change, with the configuration that was in force before it. */
  onChange: (previous: Configuration) => void = () => undefined;
  /**
   * The higher version that ZooKeeper servers assigned to `file` (see `isReconfiguration`). Never
   * stored.
   */
  private raisedVersion = 0;
  /** The last pending configuration that had no transaction in the history. */
  private unlogged: Configuration | null = null;
  private stored: StoredMembership;

  constructor(file: Membership, stored: StoredMembership | null, history: HistoryState) {
    this.file = toConfiguration(file);
    this.stored = stored ?? NOTHING_STORED;
    this.committed = storedInForce(file, stored) ?? this.file;
    this.verifier = new JointVerifier(this.committed.verifier);
    // After a crash, the journal may have the membership record without the transaction or
    // truncation that caused it. A stored pending configuration therefore counts only if its
    // transaction is already in the tree, or if it never had one.
    const pending = parseConfiguration(this.stored.pending ?? '');
    if (pending !== null && pending.configVersion <= history.committed) this.propose(pending);
    else if (pending !== null && this.stored.isUnlogged) this.proposeUnlogged(pending);
    for (const entry of history.entries) if (entry.zxid > history.committed) this.logged(entry);
    this.commitTo(history.confirmed);
    const { configVersion } = this.committed;
    const lastZxid = history.entries.at(-1)?.zxid ?? history.committed;
    // The offline commands assign a version with counter 1, which no transaction has yet.
    this.startedInSync = configVersion <= lastZxid || counterOf(configVersion) === 1;
  }

  /** Whether the server lines of zoo.cfg are no longer in force. */
  get isReconfigured(): boolean {
    return this.committed !== this.file;
  }

  get latest(): Configuration {
    return this.pending ?? this.committed;
  }

  /** Whether the history has no transaction for the pending configuration. */
  get isUnlogged(): boolean {
    return this.pending !== null && this.pending === this.unlogged;
  }

  /** The version that clients see. It matches the one that ZooKeeper servers report. */
  get visibleVersion(): number {
    return Math.max(this.committed.configVersion, this.isReconfigured ? 0 : this.raisedVersion);
  }

  /** Whether the journal does not have the current state yet. */
  get isUnstored(): boolean {
    const { stored, pending } = this;
    if (stored.committed !== this.storedText || stored.pending !== (pending?.text ?? null))
      return true;
    return (stored.isUnlogged ?? false) !== this.isUnlogged;
  }

  /**
   * The servers that this peer may have to reach, at their committed addresses. A peer without a
   * leader also asks the servers in zoo.cfg, in case all the other known servers have left the
   * ensemble.
   */
  knownServers(hasLeader: boolean): ServerSpec[] {
    const sources = [hasLeader ? null : this.file, this.reported, this.pending, this.committed];
    const servers = sources.flatMap((source) => source?.servers ?? []);
    return [...new Map(servers.map((server) => [server.sid, server])).values()];
  }

  /**
   * Whether the server connects as an observer. An unlisted server connects as a non-voting
   * follower. So does an observer that a pending or reported configuration makes a voter.
   */
  isObserver(sid: number): boolean {
    const isFutureVoter = [this.pending, this.reported].some((it) =>
      it?.verifier.isParticipant(sid),
    );
    return this.committed.verifier.observers.has(sid) && !isFutureVoter;
  }

  /** Whether `text` has the version of a reconfiguration that is not committed here. */
  isNewer(text: string): boolean {
    const version = parseConfigVersion(text);
    return isReconfiguration(version) && version > this.committed.configVersion;
  }

  /** Whether the sender of `text` has missed a reconfiguration. */
  isOutdated(text: string): boolean {
    const { configVersion } = this.committed;
    return isReconfiguration(configVersion) && parseConfigVersion(text) < configVersion;
  }

  /** Adopts the committed configuration of another peer. Returns false unless it is newer. */
  adopt(text: string): boolean {
    const configuration = this.isNewer(text) ? parseConfiguration(text) : null;
    if (configuration !== null) this.activate(configuration);
    return configuration !== null;
  }

  /**
   * Records the pending configuration of another peer. Returns false unless it is valid and new.
   */
  recordReported(text: string): boolean {
    const version = parseConfigVersion(text);
    const isKnown = version === this.pending?.configVersion;
    if (!this.isNewer(text) || isKnown || version <= (this.reported?.configVersion ?? 0)) {
      return false;
    }
    const configuration = parseConfiguration(text);
    if (configuration === null) return false;
    this.reported = configuration;
    this.onChange(this.committed);
    return true;
  }

  /** Records that ZooKeeper raised the version without changing the members. */
  recordRaisedVersion(text: string): void {
    const version = parseConfigVersion(text);
    if (isReconfiguration(version) || version <= this.visibleVersion) return;
    const other = parseConfiguration(text);
    if (other !== null && haveSameMembers(other, this.file)) this.raisedVersion = version;
  }

  /** Call for each transaction that enters the history, in order. */
  logged(entry: HistoryEntry): void {
    const configuration = configurationIn(entry);
    if (configuration === null) return;
    if (entry.zxid === this.unlogged?.configVersion) this.unlogged = null;
    this.propose(configuration);
  }

  /** Like `propose`, for a configuration in NEWLEADER whose transaction the leader did not send. */
  proposeUnlogged(configuration: Configuration): void {
    this.unlogged = configuration;
    this.propose(configuration);
  }

  /**
   * Makes `configuration` the pending one. It must be the newest one in the history, and any
   * configuration that is already pending must precede it there.
   */
  propose(configuration: Configuration): void {
    if (configuration.configVersion <= this.latest.configVersion) return;
    // No leader proposes a reconfiguration before it has committed the previous one.
    if (this.pending !== null) this.activate(this.pending);
    this.set(this.committed, configuration);
  }

  /** Everything up to `zxid` is committed. Returns whether that includes a reconfiguration. */
  commitTo(zxid: Zxid): boolean {
    const { pending } = this;
    if (pending === null || pending.configVersion > zxid) return false;
    this.activate(pending);
    return true;
  }

  /** A leader has replaced the history above `zxid`. */
  truncateTo(zxid: Zxid): void {
    if (this.isUnlogged || (this.pending?.configVersion ?? 0) > zxid)
      this.set(this.committed, null);
  }

  /** Call when an established leader has confirmed the history up to `confirmed`. */
  startServing(confirmed: Zxid): void {
    this.commitTo(this.isUnlogged ? this.latest.configVersion : confirmed);
    if (this.reported === null) return;
    this.reported = null;
    this.onChange(this.committed);
  }

  /** Returns `records`, extended with the membership if it has changed since it was last stored. */
  withMembership(records: readonly JournalRecord[]): readonly JournalRecord[] {
    for (const record of records) if (record.type === 'txn') this.logged(record);
    if (!this.isUnstored) return records;
    const texts = { committed: this.storedText, pending: this.pending?.text ?? null };
    const members: StoredMembership = this.isUnlogged ? { ...texts, isUnlogged: true } : texts;
    this.stored = members;
    const [first, ...rest] = records;
    if (first?.type === 'snapshot') return [{ ...first, members }, ...rest];
    return [{ type: 'members', members }, ...records];
  }

  private get storedText(): string | null {
    return this.isReconfigured ? this.committed.text : null;
  }

  private activate(configuration: Configuration): void {
    const isLater = (other: Configuration | null): boolean =>
      (other?.configVersion ?? 0) > configuration.configVersion;
    if (!isLater(this.reported)) this.reported = null;
    this.set(configuration, isLater(this.pending) ? this.pending : null);
  }

  private set(committed: Configuration, pending: Configuration | null): void {
    const previous = this.committed;
    this.committed = committed;
    this.pending = pending;
    this.verifier.update(committed.verifier, pending?.verifier ?? null);
    this.onChange(previous);
  }
}
