/**
 * Finds the boards to move so that an ensemble survives the loss of any one failure domain (a power
 * supply, rack or site). Two domains are never enough: each would have to hold a quorum by itself,
 * which is impossible because any two quorums intersect.
 */
import type { QuorumVerifier } from '../zab/quorum-verifier.ts';

export interface Move {
  readonly sid: number;
  /** The name of an existing domain, or the number (from 1) of a domain that must be added. */
  readonly to: string | number;
}

/** The search budget. An ensemble with equal weights needs far fewer steps. */
const STEPS_MAX = 5000;
/** With fewer domains, the loss of one of them is always fatal. */
const DOMAINS_MIN = 3;

export function survivesLossOf(verifier: QuorumVerifier, lost: ReadonlySet<number>): boolean {
  const rest = [...verifier.participants].filter((sid) => !lost.has(sid));
  return verifier.containsQuorum(new Set(rest));
}

/**
 * Returns the shortest list of moves that lets the ensemble survive the loss of any one domain. If
 * the existing domains are not enough, it adds as few new ones as possible. A voter missing from
 * `domainOf` counts as being alone in its own domain. Returns null if the search budget runs out.
 */
export function findMoves(
  verifier: QuorumVerifier,
  domainOf: ReadonlyMap<number, string>,
): readonly Move[] | null {
  const names = [...new Set(domainOf.values())];
  const isEveryVoterPlaced = domainOf.size === verifier.participants.size;
  const newDomainsMin = isEveryVoterPlaced ? Math.max(0, DOMAINS_MIN - names.length) : 0;
  const budget = { steps: STEPS_MAX };
  for (let added = newDomainsMin; budget.steps > 0; added++) {
    const domains = [...names, ...Array.from({ length: added }, (_, index) => index + 1)];
    const moves = new MoveSearch(verifier, domainOf, domains, budget).run();
    if (moves !== null) return moves;
  }
  return null;
}

/** Tries one move, then two, and so on. Voters move only out of domains whose loss is fatal. */
class MoveSearch {
  private readonly verifier: QuorumVerifier;
  private readonly domains: readonly Move['to'][];
  private readonly budget: { steps: number };
  /** The voters in each domain, in the order of `domains`. */
  private readonly members: readonly Set<number>[];
  /** No voter moves twice, because it could have moved directly to its final domain. */
  private readonly movedSids = new Set<number>();

  constructor(
    verifier: QuorumVerifier,
    domainOf: ReadonlyMap<number, string>,
    domains: readonly Move['to'][],
    budget: { steps: number },
  ) {
    this.verifier = verifier;
    this.domains = domains;
    this.budget = budget;
    this.members = domains.map((domain) => {
      return new Set([...domainOf].filter(([, name]) => name === domain).map(([sid]) => sid));
    });
  }

  run(): readonly Move[] | null {
    for (let count = 0; count <= this.verifier.participants.size; count++) {
      const moves = this.searchToDepth(count);
      if (moves !== null) return moves;
    }
    return null;
  }

  private searchToDepth(count: number): readonly Move[] | null {
    this.budget.steps -= 1;
    const from = this.members.find((voters) => !survivesLossOf(this.verifier, voters));
    if (from === undefined) return [];
    if (count === 0) return null;
    for (const sid of this.candidates(from)) {
      for (const [index, target] of this.members.entries()) {
        if (target === from || this.budget.steps <= 0) continue;
        this.move(sid, from, target);
        const nextMoves = this.searchToDepth(count - 1);
        this.move(sid, target, from);
        if (nextMoves !== null) return [{ sid, to: this.domains[index] ?? '' }, ...nextMoves];
      }
    }
    return null;
  }

  /** Voters of equal weight in a group are interchangeable, so only the highest sid is tried. */
  private candidates(from: ReadonlySet<number>): number[] {
    const kinds = new Map<string, number>();
    for (const sid of from) {
      const weight = this.verifier.weightOf(sid);
      if (weight === 0 || this.movedSids.has(sid)) continue;
      const group = this.verifier.groups.findIndex(({ members }) => members.includes(sid));
      const kind = `${group} ${weight}`;
      kinds.set(kind, Math.max(sid, kinds.get(kind) ?? 0));
    }
    return [...kinds.values()];
  }

  /** Calling it again with the domains swapped undoes the move. */
  private move(sid: number, from: Set<number>, to: Set<number>): void {
    from.delete(sid);
    to.add(sid);
    if (!this.movedSids.delete(sid)) this.movedSids.add(sid);
  }
}
