/**
 * Why two lists of servers cannot make two ensembles. A board that was away during a change comes
 * back with its old `zoo.cfg`. With others like it, it could be a majority of the old list, while
 * the rest is a majority of the new one: both sides would acknowledge writes.
 *
 * THE RULE: a peer remembers the list of its last leader. Whoever founds an epoch needs a majority
 * of its own list, of each list that it remembers, and of each list that those remember who count
 * in that majority. A peer writes the new leader's list beside the old one before it acknowledges
 * NEWLEADER, and forgets the old one at UPTODATE.
 *
 * Why that is enough: say that list N was established after list O. Those who acknowledged
 * NEWLEADER then were a majority of both, and each had N on its medium. Any later majority of O has
 * a member in common with them, which asks for a majority of N, too; and any two majorities of N
 * have a member in common. So whatever was committed under N is seen.
 *
 * Apache servers, and earlier versions of Picket, neither remember nor say anything: they count,
 * and protect nobody. A new board remembers nothing either, but has no vote of its own
 * (amnesia.ts).
 */
import type { QuorumVerifier } from './quorum-verifier.ts';
import { type VoterList, verifierOf, versionIn, voterListIn, voterListOf } from './voter-list.ts';

/** What peers remember, by sid. */
export type ListsBySid = ReadonlyMap<number, readonly VoterList[]>;

const NOBODY: ListsBySid = new Map();

export class MembershipMemory {
  /** The list of this peer's own configuration. */
  readonly own: VoterList;
  private readonly configured: QuorumVerifier;
  private readonly sid: number;
  private lists: readonly VoterList[];
  private readonly keep: ((lists: readonly VoterList[]) => number) | null;
  /** The write of a list that `joins` has added; null once that is on the medium. */
  private addingToken: number | null = null;
  private onKept: (() => void) | null = null;
  private obstacle: VoterList | null = null;
  private readonly verifiers = new Map<VoterList, QuorumVerifier | null>();
  /** What others have last said to be their list. */
  private readonly heard = new Map<number, VoterList>();
  /** The version of the configuration that each of them has. */
  private readonly versions = new Map<number, number>();

  /**
   * `keep` has the lists written to the medium, and returns the token that says when. Null for a
   * peer that is alone by its configuration, and neither asks others nor remembers them.
   */
  constructor(
    sid: number,
    configured: QuorumVerifier,
    lists: readonly VoterList[],
    keep: ((lists: readonly VoterList[]) => number) | null,
  ) {
    this.sid = sid;
    this.configured = configured;
    this.own = voterListOf(configured);
    this.lists = keep === null ? [] : lists;
    this.keep = keep;
  }

  /**
   * The rule by which this peer elects: a quorum is one of each remembered list, too. An observer
   * that was a voter until now still votes, and can lead, as long as its list is remembered.
   */
  get verifier(): QuorumVerifier {
    const { configured, former } = this;
    const participants = new Set([...configured.participants, ...former.keys()]);
    // While the lists change, a leader may lack just this peer for its majorities. An observer
    // counts on the other former voters as well, or each would wait for the other to join first.
    const isChanging = this.lists.some((list) => list !== this.own);
    const others = configured.isParticipant(this.sid) ? [] : former.keys();
    const changing = isChanging ? [this.sid, ...others] : [];
    // A leader with a shorter list may have too few followers for a majority of this peer's list.
    const joining = (): number[] => (this.differing.size > 0 ? [this.sid, ...changing] : changing);
    return {
      version: configured.version,
      participants,
      observers: new Set([...configured.observers].filter((sid) => !former.has(sid))),
      groups: configured.groups,
      containsQuorum: (sids) => this.areSatisfied(new Set([...joining(), ...sids])),
      weightOf: (sid) => former.get(sid) ?? configured.weightOf(sid),
      isParticipant: (sid) => participants.has(sid),
    };
  }

  /** Observers of the configuration that a remembered list has as voters, with their weight. */
  private get former(): ReadonlyMap<number, number> {
    const former = new Map<number, number>();
    for (const list of this.lists) {
      for (const [sid, weight] of this.weightsIn(list)) {
        if (sid !== this.sid && this.configured.observers.has(sid)) former.set(sid, weight);
      }
    }
    return former;
  }

  /** Whether the server counts in a remembered list, though it is an observer by now. */
  wasVoter(sid: number): boolean {
    return this.former.has(sid);
  }

  /** This peer votes by its own file, but not by the list with which it last served. */
  get isNewVoter(): boolean {
    const [served = this.own] = this.lists;
    return this.configured.isParticipant(this.sid) && this.leavesThisPeerOut(served);
  }

  /** Whether a quorum, without the `lost` servers, is known to have this peer as a voter. */
  isElectable(lost: ReadonlySet<number>): boolean {
    const willing = new Set([this.sid]);
    for (const [sid, list] of this.heard) {
      if (!lost.has(sid) && !this.leavesThisPeerOut(list)) willing.add(sid);
    }
    return this.areSatisfied(willing);
  }

  get remembered(): readonly VoterList[] {
    return this.lists;
  }

  /** Whether `sids` are a majority of this peer's lists, and of those that `others` remember. */
  isQuorum(sids: ReadonlySet<number>, others: ListsBySid = NOBODY): boolean {
    if (!this.configured.containsQuorum(sids)) return false;
    const counted = new Set(sids);
    // Whoever does not find its majority does not count, and then others may not find theirs.
    for (let before = 0; before !== counted.size; ) {
      before = counted.size;
      for (const sid of [...counted]) {
        const lists = sid === this.sid ? this.lists : (others.get(sid) ?? []);
        if (!lists.every((list) => this.hasMajority(list, counted))) counted.delete(sid);
      }
    }
    return this.areSatisfied(counted);
  }

  private areSatisfied(counted: ReadonlySet<number>): boolean {
    if (!this.configured.containsQuorum(counted)) return false;
    const missed = this.lists.find((list) => !this.hasMajority(list, counted));
    if (missed !== undefined) this.obstacle = missed;
    return missed === undefined;
  }

  /**
   * The remembered list that last kept servers from deciding that are a majority of this peer's own
   * list; null where none has since this was last asked.
   */
  takeObstacle(): VoterList | null {
    const { obstacle } = this;
    this.obstacle = null;
    return obstacle;
  }

  /** A leader with this list founds an epoch; `onKept` runs once the list is on the medium. */
  joins(list: VoterList, onKept: () => void): void {
    if (this.keep !== null && !this.lists.includes(list)) {
      this.lists = [...this.lists, list];
      this.addingToken = this.keep(this.lists);
    }
    // The list may also be on its way from an earlier leader, which was lost meanwhile.
    if (this.addingToken === null) onKept();
    else this.onKept = onKept;
  }

  /** A leader with this list serves, and a quorum remembers it. */
  serves(list: VoterList): void {
    if (this.keep === null || (this.lists.length === 1 && this.lists[0] === list)) return;
    this.lists = [list];
    this.keep(this.lists);
  }

  kept(token: number): void {
    const { addingToken, onKept } = this;
    if (addingToken === null || token < addingToken) return;
    this.addingToken = null;
    this.onKept = null;
    onKept?.();
  }

  /** This peer leaves its role: what was to follow is void. */
  leaveRole(): void {
    this.onKept = null;
  }

  /** The list in the text that `from` has sent, if it is news that it differs from this peer's. */
  hears(from: number, configText: string): VoterList | null {
    const list = voterListIn(configText);
    if (list === null) return null;
    this.versions.set(from, versionIn(configText));
    if (this.heard.get(from) === list) return null;
    this.heard.set(from, list);
    return list === this.own ? null : list;
  }

  /** Whether the server's last vote named the same voters as this peer's configuration. */
  hasOwnList(sid: number): boolean {
    return this.heard.get(sid) === this.own;
  }

  /**
   * The version of this peer's configuration, as stated to a leader. A leader may refuse a higher
   * version than its own, but Apache servers raise theirs without any change of members.
   */
  versionFor(leader: number): number {
    const { version } = this.configured;
    return this.hasOwnList(leader) ? Math.min(version, this.versions.get(leader) ?? 0) : version;
  }

  /** By sid, the lists of those that have another one than this peer. */
  get differing(): ReadonlyMap<number, VoterList> {
    return new Map([...this.heard].filter(([, list]) => list !== this.own));
  }

  private leavesThisPeerOut(list: VoterList): boolean {
    return this.ruleOf(list)?.isParticipant(this.sid) === false;
  }

  private weightsIn(list: VoterList): [number, number][] {
    const verifier = this.ruleOf(list);
    return [...(verifier?.participants ?? [])].map((sid) => [sid, verifier?.weightOf(sid) ?? 0]);
  }

  private hasMajority(list: VoterList, sids: ReadonlySet<number>): boolean {
    return this.ruleOf(list)?.containsQuorum(sids) ?? true;
  }

  private ruleOf(list: VoterList): QuorumVerifier | null {
    let verifier = this.verifiers.get(list);
    if (verifier === undefined) {
      verifier = verifierOf(list);
      this.verifiers.set(list, verifier);
    }
    return verifier;
  }
}
