/**
 * Compares the digests that peers report for a zxid. Once a quorum reports the same digest, any
 * peer with a different one has diverged, possibly this peer. If no digest can reach a quorum any
 * more, or a disputed comparison is evicted by a newer one, the verdict is `undecided`.
 *
 * Observers do not count toward the quorum, but are checked like voters. Peers that report nothing
 * (ZooKeeper servers) neither support nor contradict a digest.
 */
import type { Zxid } from '../zxid.ts';
import type { QuorumVerifier } from './quorum-verifier.ts';

export type Ruling =
  | {
      readonly type: 'diverged';
      readonly zxid: Zxid;
      /** The quorum's digest. */
      readonly digest: string;
      readonly sids: readonly number[];
    }
  | {
      readonly type: 'undecided';
      readonly zxid: Zxid;
      /** The reported digests by sid. */
      readonly digests: ReadonlyMap<number, string>;
    };

interface Case {
  readonly digests: Map<number, string>;
  /** The quorum's digest, or null if there is none yet. */
  verdict: string | null;
  isSaidUndecided: boolean;
}

/** Reports for one zxid arrive within a round trip, so old comparisons can be evicted. */
const CASES_MAX = 64;

export class DigestJury {
  private readonly verifier: QuorumVerifier;
  /** Oldest first. */
  private readonly cases = new Map<Zxid, Case>();

  constructor(verifier: QuorumVerifier) {
    this.verifier = verifier;
  }

  /** Records a report and returns the resulting verdicts. */
  report(sid: number, zxid: Zxid, digest: string): readonly Ruling[] {
    const rulings: Ruling[] = [];
    const { open, dropped } = this.caseOf(zxid);
    if (dropped !== null) rulings.push(dropped);
    open.digests.set(sid, digest);
    if (open.verdict !== null) {
      if (digest !== open.verdict) rulings.push(divergedOf(zxid, open.verdict, [sid]));
      return rulings;
    }
    const counted = this.supportersOf(open, digest);
    if (this.verifier.containsQuorum(counted)) {
      open.verdict = digest;
      const others = [...open.digests].filter(([, other]) => other !== digest).map(([one]) => one);
      if (others.length > 0) rulings.push(divergedOf(zxid, digest, others));
    } else if (isDisputed(open) && !open.isSaidUndecided && !this.canBeDecided(open)) {
      open.isSaidUndecided = true;
      rulings.push({ type: 'undecided', zxid, digests: open.digests });
    }
    return rulings;
  }

  private caseOf(zxid: Zxid): { readonly open: Case; readonly dropped: Ruling | null } {
    const known = this.cases.get(zxid);
    if (known !== undefined) return { open: known, dropped: null };
    const open: Case = { digests: new Map(), verdict: null, isSaidUndecided: false };
    this.cases.set(zxid, open);
    if (this.cases.size <= CASES_MAX) return { open, dropped: null };
    return { open, dropped: this.dropOldest() };
  }

  private dropOldest(): Ruling | null {
    for (const [zxid, { verdict, isSaidUndecided, digests }] of this.cases) {
      this.cases.delete(zxid);
      const isNews = verdict === null && !isSaidUndecided && isDisputed({ digests });
      return isNews ? { type: 'undecided', zxid, digests } : null;
    }
    return null;
  }

  private supportersOf({ digests }: Case, digest: string): Set<number> {
    const sids = [...digests].filter(([, other]) => other === digest).map(([sid]) => sid);
    return new Set(sids.filter((sid) => this.verifier.isParticipant(sid)));
  }

  /** Whether a reported digest can still reach a quorum with the remaining voters. */
  private canBeDecided(open: Case): boolean {
    const silent = [...this.verifier.participants].filter((sid) => !open.digests.has(sid));
    return [...new Set(open.digests.values())].some((digest) =>
      this.verifier.containsQuorum(new Set([...this.supportersOf(open, digest), ...silent])),
    );
  }
}

function divergedOf(zxid: Zxid, digest: string, sids: readonly number[]): Ruling {
  return { type: 'diverged', zxid, digest, sids };
}

function isDisputed({ digests }: Pick<Case, 'digests'>): boolean {
  return new Set(digests.values()).size > 1;
}
