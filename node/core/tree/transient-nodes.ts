/**
 * Which containers and TTL znodes are due to go: a container that has had children and has none any
 * more, a TTL znode without children that was not modified for its time to live. The leader asks
 * now and then and proposes their deletion.
 */
import type { Zxid } from '../zxid.ts';
import type { DataTree } from './data-tree.ts';
import { ownerKind, ttlOf } from './owner.ts';
import type { Znode } from './table/znode.ts';

export interface TransientRules {
  /** A container that never had a child goes after this long; 0 for never. */
  readonly neverUsedMs: number;
}

/** Milliseconds since a transaction was applied; never by the wall clock, which may be set. */
export type AgeOf = (zxid: Zxid) => number;

/** Looks at all containers and TTL znodes in turn, oldest first, a portion with each call. */
export class TransientScan {
  private readonly tree: DataTree;
  private readonly rules: TransientRules;
  private rest: Iterator<Znode> | null = null;

  constructor(tree: DataTree, rules: TransientRules) {
    this.tree = tree;
    this.rules = rules;
  }

  /** The paths of those that are due, up to `dueMax`, among the next `looksMax`. */
  next(ageOf: AgeOf, dueMax: number, looksMax: number): readonly string[] {
    const due: string[] = [];
    this.rest ??= this.tree.transientNodes();
    for (let looks = 0; looks < looksMax && due.length < dueMax; looks += 1) {
      const { value: node, done } = this.rest.next();
      if (done === true) {
        this.rest = null;
        break;
      }
      if (node.numChildren === 0 && isDue(node, ageOf, this.rules)) due.push(node.path);
    }
    return due;
  }
}

function isDue(node: Znode, ageOf: AgeOf, rules: TransientRules): boolean {
  const owner = node.ephemeralOwner;
  if (ownerKind(owner) === 'ttl') return ageOf(node.mzxid) > ttlOf(owner);
  // The stored cversion counts creations: 0 is a container that was never used.
  if (node.cversion > 0) return true;
  return rules.neverUsedMs > 0 && ageOf(node.czxid) > rules.neverUsedMs;
}
