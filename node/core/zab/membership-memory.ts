/**
 * Prevents split brain when servers have different voter lists. A board that was offline during a
 * membership change returns with its old `zoo.cfg`. Together with others like it, it could form a
 * majority of the old list while the rest form a majority of the new one, and both sides would
 * acknowledge writes.
 *
 * THE RULE: a peer remembers the voter list of its last leader. To establish an epoch, a leader
 * needs a majority of its own list, of each list that it remembers, and of each list remembered by
 * a peer that counts in that majority. A peer stores the new leader's list in addition to the old
 * one before it acknowledges NEWLEADER, and drops the old one at UPTODATE.
 *
 * This is sufficient. Suppose that list N was established after list O. The peers that acknowledged
 * NEWLEADER at that time were a majority of both lists, and each had N on disk. Any later majority
 * of O includes one of those peers, so the new leader also needs a majority of N. Any two
 * majorities of N share a member, so that leader sees every transaction committed under N.
 *
 * ZooKeeper servers neither remember nor report lists: they count toward majorities but provide no
 * protection. A new board remembers nothing either, but a server without data may not vote (see
 * amnesia.ts).
 *
 * After a dynamic reconfiguration, zoo.cfg no longer decides who votes, and remembered lists are
 * ignored, because their servers may be gone for good. This is safe, because the reconfiguration
 * itself needed a majority of both the old and the new list.
 */
import type { QuorumVerifier } from './quorum-verifier.ts';
import {
  parseConfigVersion,
  parseVoterList,
  type VoterList,
  voterListFromConfig,
  voterListOf,
} from './voter-list.ts';

export type ListsBySid = ReadonlyMap<number, readonly VoterList[]>;

const NO_LISTS: ListsBySid = new Map();

export class MembershipMemory {
  /** The list of this peer's own configuration. */
  own: VoterList;
  private isReconfigured = false;
  private readonly configured: QuorumVerifier;
  private readonly sid: number;
  private lists: readonly VoterList[];
  private readonly store: ((lists: readonly VoterList[]) => number) | null;
  /** The token of the write that added a list; null once that write is durable. */
  private pendingToken: number | null = null;
  private onStored: (() => void) | null = null;
  private blockingList: VoterList | null = null;
  private readonly verifiers = new Map<VoterList, QuorumVerifier | null>();
  /** The list that each other peer last reported. */
  private readonly reported = new Map<number, VoterList>();
  /** The configuration version that each other peer last reported. */
  private readonly versions = new Map<number, number>();

  /**
   * `store` starts writing the lists to disk and returns the completion token. It is null for a
   * standalone peer, which neither checks nor remembers lists.
   */
  constructor(
    sid: number,
    configured: QuorumVerifier,
    lists: readonly VoterList[],
    store: ((lists: readonly VoterList[]) => number) | null,
    own = voterListOf(configured),
  ) {
    this.sid = sid;
    this.configured = configured;
    this.own = own;
    this.lists = store === null ? [] : lists;
    this.store = store;
  }

  /** Call when `verifier`, the result of a dynamic reconfiguration, comes into force. */
  reconfigured(verifier: QuorumVerifier): void {
    this.isReconfigured = true;
    this.own = voterListOf(verifier);
    this.lists = [];
    this.reported.clear();
  }

  /**
   * The quorum rule for elections: a quorum must also be a quorum of each remembered list. An
   * observer that used to be a voter can still vote and lead while its old list is remembered.
   */
  get verifier(): QuorumVerifier {
    const { configured, formerVoters } = this;
    const participants = new Set([...configured.participants, ...formerVoters.keys()]);
    // During a membership change, count this peer as a supporter of any leader, because the leader
    // may need it for a quorum. If this peer is an observer, also count the other observers that
    // used to be voters. Otherwise each of them would wait for the others to join first.
    const isChanging = this.lists.some((list) => list !== this.own);
    const others = configured.isParticipant(this.sid) ? [] : formerVoters.keys();
    const assumedInChange = isChanging ? [this.sid, ...others] : [];
    // Also count this peer if another peer has reported a different voter list. A leader with a
    // shorter list may have too few followers for a majority of this peer's list.
    const assumedSids = (): number[] =>
      this.differingLists.size > 0 ? [this.sid, ...assumedInChange] : assumedInChange;
    return {
      version: configured.version,
      participants,
      observers: new Set([...configured.observers].filter((sid) => !formerVoters.has(sid))),
      groups: configured.groups,
      containsQuorum: (sids) => this.isQuorumOfAllLists(new Set([...assumedSids(), ...sids])),
      weightOf: (sid) => formerVoters.get(sid) ?? configured.weightOf(sid),
      isParticipant: (sid) => participants.has(sid),
    };
  }

  /**
   * The quorum rule for joining a leader that the others have elected. It counts the former voters
   * as supporters, because an observer that has a leader does not respond to votes. This is safe,
   * because the leader still applies THE RULE (see the top of this file).
   */
  get joinVerifier(): QuorumVerifier {
    const { verifier, formerVoters } = this;
    return {
      ...verifier,
      containsQuorum: (sids) => verifier.containsQuorum(new Set([...formerVoters.keys(), ...sids])),
    };
  }

  /** Configured observers that are voters in a remembered list, with their weights. */
  private get formerVoters(): ReadonlyMap<number, number> {
    const former = new Map<number, number>();
    for (const list of this.lists) {
      for (const [sid, weight] of this.weightsOf(list)) {
        if (sid !== this.sid && this.configured.observers.has(sid)) former.set(sid, weight);
      }
    }
    return former;
  }

  /** Whether the server is now an observer but still a voter in a remembered list. */
  wasVoter(sid: number): boolean {
    return this.formerVoters.has(sid);
  }

  /** This peer is a voter in its zoo.cfg, but not in the list with which it last served. */
  get isNewVoter(): boolean {
    const [lastServedList = this.own] = this.lists;
    return this.configured.isParticipant(this.sid) && this.excludesSelf(lastServedList);
  }

  /** Whether a quorum, excluding the `lost` servers, is known to list this peer as a voter. */
  isElectable(lost: ReadonlySet<number>): boolean {
    const supporters = new Set([this.sid]);
    for (const [sid, list] of this.reported) {
      if (!lost.has(sid) && !this.excludesSelf(list)) supporters.add(sid);
    }
    return this.isQuorumOfAllLists(supporters);
  }

  get remembered(): readonly VoterList[] {
    return this.lists;
  }

  /** Whether `sids` are a majority of this peer's lists, and of those that `others` remember. */
  isQuorum(sids: ReadonlySet<number>, others: ListsBySid = NO_LISTS): boolean {
    if (!this.configured.containsQuorum(sids)) return false;
    if (this.isReconfigured) return true;
    const counted = new Set(sids);
    // Drop each peer that remembers a list of which `counted` is not a majority. Repeat, because
    // dropping a peer can break the majority of another list.
    for (let previousSize = 0; previousSize !== counted.size; ) {
      previousSize = counted.size;
      for (const sid of [...counted]) {
        const lists = sid === this.sid ? this.lists : (others.get(sid) ?? []);
        if (!lists.every((list) => this.hasMajority(list, counted))) counted.delete(sid);
      }
    }
    return this.isQuorumOfAllLists(counted);
  }

  private isQuorumOfAllLists(counted: ReadonlySet<number>): boolean {
    if (!this.configured.containsQuorum(counted)) return false;
    const unsatisfiedList = this.lists.find((list) => !this.hasMajority(list, counted));
    if (unsatisfiedList !== undefined) this.blockingList = unsatisfiedList;
    return unsatisfiedList === undefined;
  }

  /** Returns and clears the remembered list that most recently prevented a quorum. */
  takeBlockingList(): VoterList | null {
    const { blockingList } = this;
    this.blockingList = null;
    return blockingList;
  }

  /** Stores the list of a leader that is establishing an epoch, then calls `onStored`. */
  rememberList(leaderList: VoterList, onStored: () => void): void {
    const list = this.isReconfigured ? this.own : leaderList;
    if (this.store !== null && !this.lists.includes(list)) {
      this.lists = [...this.lists, list];
      this.pendingToken = this.store(this.lists);
    }
    // A known list may not be durable yet: its write may have started under the previous leader.
    if (this.pendingToken === null) onStored();
    else this.onStored = onStored;
  }

  /** Forgets all other lists: a leader with this list is serving, and a quorum remembers it. */
  forgetOtherLists(leaderList: VoterList): void {
    const list = this.isReconfigured ? this.own : leaderList;
    if (this.store === null || (this.lists.length === 1 && this.lists[0] === list)) return;
    this.lists = [list];
    this.store(this.lists);
  }

  stored(token: number): void {
    const { pendingToken, onStored } = this;
    if (pendingToken === null || token < pendingToken) return;
    this.pendingToken = null;
    this.onStored = null;
    onStored?.();
  }

  leaveRole(): void {
    this.onStored = null;
  }

  /**
   * Records the voter list that `from` sent. Returns the list if it differs from both that peer's
   * previous list and this peer's own.
   */
  recordConfig(from: number, configText: string): VoterList | null {
    const list = voterListFromConfig(configText);
    if (list === null) return null;
    this.versions.set(from, parseConfigVersion(configText));
    if (this.reported.get(from) === list) return null;
    this.reported.set(from, list);
    return list === this.own ? null : list;
  }

  /** Whether the server's last vote named the same voters as this peer's configuration. */
  hasOwnList(sid: number): boolean {
    return this.reported.get(sid) === this.own;
  }

  /**
   * The configuration version to send to a leader. A leader may reject a version higher than its
   * own. ZooKeeper raises the version even without a membership change, so if the voters match,
   * send at most the leader's version.
   */
  versionFor(leader: number): number {
    const { version } = this.configured;
    return this.hasOwnList(leader) ? Math.min(version, this.versions.get(leader) ?? 0) : version;
  }

  /** The lists that differ from this peer's, by sid. */
  get differingLists(): ReadonlyMap<number, VoterList> {
    return new Map([...this.reported].filter(([, list]) => list !== this.own));
  }

  private excludesSelf(list: VoterList): boolean {
    return this.verifierFor(list)?.isParticipant(this.sid) === false;
  }

  private weightsOf(list: VoterList): [number, number][] {
    const verifier = this.verifierFor(list);
    return [...(verifier?.participants ?? [])].map((sid) => [sid, verifier?.weightOf(sid) ?? 0]);
  }

  private hasMajority(list: VoterList, sids: ReadonlySet<number>): boolean {
    return this.verifierFor(list)?.containsQuorum(sids) ?? true;
  }

  private verifierFor(list: VoterList): QuorumVerifier | null {
    let verifier = this.verifiers.get(list);
    if (verifier === undefined) {
      verifier = parseVoterList(list);
      this.verifiers.set(list, verifier);
    }
    return verifier;
  }
}
