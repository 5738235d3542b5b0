/**
 * Compares the digests that peers report for a zxid. Once a quorum reports the same digest, any
 * peer with a different one has diverged, possibly this peer. The verdict is `undecided` if the
 * digests differ and none can reach a quorum, or if the comparison is evicted before one does.
 *
 * Observers do not count toward the quorum, but are checked like voters. Peers that report nothing
 * (ZooKeeper servers) neither support nor contradict a digest.
 */
import type { Zxid } from '../zxid.ts';
import type { QuorumVerifier } from './quorum-verifier.ts';

export type DigestVerdict =
  | {
      readonly type: 'diverged';
      readonly zxid: Zxid;
      readonly digest: string;
      readonly sids: readonly number[];
    }
  | {
      readonly type: 'undecided';
      readonly zxid: Zxid;
      readonly digests: ReadonlyMap<number, string>;
    };

interface Comparison {
  readonly digests: Map<number, string>;
  /** Null until a quorum has reported the same digest. */
  quorumDigest: string | null;
  isReportedUndecided: boolean;
}

/** Reports for one zxid arrive within a round trip, so old comparisons can be evicted. */
const COMPARISONS_MAX = 64;

export class DigestQuorum {
  private readonly verifier: QuorumVerifier;
  /** Oldest first. */
  private readonly comparisons = new Map<Zxid, Comparison>();

  constructor(verifier: QuorumVerifier) {
    this.verifier = verifier;
  }

  report(sid: number, zxid: Zxid, digest: string): readonly DigestVerdict[] {
    const verdicts: DigestVerdict[] = [];
    const { comparison, evicted } = this.comparisonFor(zxid);
    if (evicted !== null) verdicts.push(evicted);
    comparison.digests.set(sid, digest);
    if (comparison.quorumDigest !== null) {
      if (digest !== comparison.quorumDigest)
        verdicts.push(divergedVerdict(zxid, comparison.quorumDigest, [sid]));
      return verdicts;
    }
    const supporters = this.supportersOf(comparison, digest);
    if (this.verifier.containsQuorum(supporters)) {
      comparison.quorumDigest = digest;
      const others = [...comparison.digests]
        .filter(([, other]) => other !== digest)
        .map(([otherSid]) => otherSid);
      if (others.length > 0) verdicts.push(divergedVerdict(zxid, digest, others));
    } else if (
      isDisputed(comparison) &&
      !comparison.isReportedUndecided &&
      !this.canBeDecided(comparison)
    ) {
      comparison.isReportedUndecided = true;
      verdicts.push({ type: 'undecided', zxid, digests: comparison.digests });
    }
    return verdicts;
  }

  private comparisonFor(zxid: Zxid): {
    readonly comparison: Comparison;
    readonly evicted: DigestVerdict | null;
  } {
    const existing = this.comparisons.get(zxid);
    if (existing !== undefined) return { comparison: existing, evicted: null };
    const comparison: Comparison = {
      digests: new Map(),
      quorumDigest: null,
      isReportedUndecided: false,
    };
    this.comparisons.set(zxid, comparison);
    if (this.comparisons.size <= COMPARISONS_MAX) return { comparison, evicted: null };
    return { comparison, evicted: this.evictOldest() };
  }

  private evictOldest(): DigestVerdict | null {
    for (const [zxid, { quorumDigest, isReportedUndecided, digests }] of this.comparisons) {
      this.comparisons.delete(zxid);
      const isUnreported = quorumDigest === null && !isReportedUndecided && isDisputed({ digests });
      return isUnreported ? { type: 'undecided', zxid, digests } : null;
    }
    return null;
  }

  private supportersOf({ digests }: Comparison, digest: string): Set<number> {
    const sids = [...digests].filter(([, other]) => other === digest).map(([sid]) => sid);
    return new Set(sids.filter((sid) => this.verifier.isParticipant(sid)));
  }

  /** Whether a reported digest can still reach a quorum with the remaining voters. */
  private canBeDecided(comparison: Comparison): boolean {
    const outstanding = [...this.verifier.participants].filter(
      (sid) => !comparison.digests.has(sid),
    );
    return [...new Set(comparison.digests.values())].some((digest) =>
      this.verifier.containsQuorum(
        new Set([...this.supportersOf(comparison, digest), ...outstanding]),
      ),
    );
  }
}

function divergedVerdict(zxid: Zxid, digest: string, sids: readonly number[]): DigestVerdict {
  return { type: 'diverged', zxid, digest, sids };
}

function isDisputed({ digests }: Pick<Comparison, 'digests'>): boolean {
  return new Set(digests.values()).size > 1;
}
