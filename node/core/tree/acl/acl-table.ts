/**
 * One copy of each access control list, shared by the znodes that carry it. Most trees know a
 * handful of lists, and every transaction brings its own decoded copy. Entries are counted, so a
 * list goes away with the last znode that uses it.
 */
import { invariant } from '../../invariant.ts';
import { TextMap } from '../../text-map.ts';
import { type AclList, OPEN_ACL_UNSAFE, Perms } from './acl.ts';

interface Entry {
  readonly key: string;
  readonly acl: AclList;
  uses: number;
}

/** The open list, which has no entry: nearly every znode carries it. */
const OPEN = 0;

export class AclTable {
  private readonly byKey = new TextMap<number>();
  /** By number; null where a number is free. */
  private readonly entries: (Entry | null)[] = [null];
  private readonly free: number[] = [];
  /** How often the lists in use name each id of scheme `digest`. */
  private readonly digests = new TextMap<number>();

  get size(): number {
    return this.entries.length - 1 - this.free.length;
  }

  /** Every list in use, as they are now. */
  lists(): readonly AclList[] {
    const inUse = this.entries.filter((entry) => entry !== null);
    return [OPEN_ACL_UNSAFE, ...inUse.map(({ acl }) => acl)];
  }

  namesDigest(id: string): boolean {
    return this.digests.get(id) !== undefined;
  }

  /** How many znodes have a list that names this id of scheme `digest`. Reads every list. */
  usesOfDigest(digest: string): number {
    let uses = 0;
    for (const entry of this.entries) {
      if (entry !== null && namesDigest(entry.acl, digest)) uses += entry.uses;
    }
    return uses;
  }

  /** The number of the shared list equal to `acl`, with one more use. */
  acquire(acl: AclList): number {
    if (isOpen(acl)) return OPEN;
    const key = keyOf(acl);
    const known = this.byKey.get(key);
    const number = known ?? this.free.pop() ?? this.entries.length;
    if (known === undefined) {
      this.byKey.set(key, number);
      this.entries[number] = { key, acl, uses: 0 };
      this.countDigests(acl, 1);
    }
    this.entryOf(number).uses += 1;
    return number;
  }

  /** The list of a number that `acquire` gave and `release` has not taken back. */
  get(number: number): AclList {
    return number === OPEN ? OPEN_ACL_UNSAFE : this.entryOf(number).acl;
  }

  /** Gives one use back. */
  release(number: number): void {
    if (number === OPEN) return;
    const entry = this.entryOf(number);
    entry.uses -= 1;
    if (entry.uses > 0) return;
    this.byKey.delete(entry.key);
    this.entries[number] = null;
    this.free.push(number);
    this.countDigests(entry.acl, -1);
  }

  private countDigests(acl: AclList, step: number): void {
    for (const { id } of acl) {
      if (id.scheme !== 'digest') continue;
      const count = (this.digests.get(id.id) ?? 0) + step;
      if (count > 0) this.digests.set(id.id, count);
      else this.digests.delete(id.id);
    }
  }

  private entryOf(number: number): Entry {
    const entry = this.entries[number];
    invariant(entry !== undefined && entry !== null, 'the number of an ACL is in use', { number });
    return entry;
  }
}

export function namesDigest(acl: AclList, digest: string): boolean {
  return acl.some(({ id }) => id.scheme === 'digest' && id.id === digest);
}

function isOpen(acl: AclList): boolean {
  if (acl === OPEN_ACL_UNSAFE) return true;
  const only = acl.length === 1 ? acl[0] : undefined;
  if (only === undefined || only.perms !== Perms.all) return false;
  return only.id.scheme === 'world' && only.id.id === 'anyone';
}

/** Equal for equal lists and for no others: the texts carry their lengths. */
function keyOf(acl: AclList): string {
  let key = '';
  for (const { perms, id } of acl) {
    key += `${perms},${id.scheme.length},${id.scheme},${id.id.length},${id.id};`;
  }
  return key;
}
