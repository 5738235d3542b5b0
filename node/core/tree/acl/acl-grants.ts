/**
 * Indexes an ACL by identity, so that a check does not scan its entries. An ACL can have tens of
 * thousands of entries and one request can need as many checks, which would block the event loop
 * and delay the leader's heartbeats. The index is cached for the lifetime of the ACL.
 */
import type { Ids } from '../../request/requests.ts';
import type { AclList, Id } from './acl.ts';
import { addressBits, rangeBits } from './ip-match.ts';

/** The permission bits that `acl` grants to a caller with these ids. */
export function grantedTo(ids: Ids, acl: AclList): number {
  let known = grants.get(acl);
  if (known === undefined) {
    known = new Grants(acl);
    grants.set(acl, known);
  }
  return known.to(ids);
}

const grants = new WeakMap<AclList, Grants>();

class Grants {
  private anyone = 0;
  /** By scheme, then by id. */
  private readonly exact = new Map<string, Map<string, number>>();
  /** Keyed by the bit prefix of the address range. */
  private readonly ranges = new Map<string, number>();
  private readonly rangeLengths = new Set<number>();
  /** Caches the last result, because one request checks the same ids many times. */
  private lastIds: Ids | null = null;
  private lastPerms = 0;

  constructor(acl: AclList) {
    for (const { perms, id } of acl) this.add(id, perms);
  }

  to(ids: Ids): number {
    if (ids !== this.lastIds) {
      this.lastPerms = ids.reduce((perms, id) => perms | this.toOne(id), this.anyone);
      this.lastIds = ids;
    }
    return this.lastPerms;
  }

  private add({ scheme, id }: Id, perms: number): void {
    if (scheme === 'world') {
      if (id === 'anyone') this.anyone |= perms;
    } else if (scheme === 'ip') {
      const bits = rangeBits(id);
      if (bits === null) return;
      this.ranges.set(bits, (this.ranges.get(bits) ?? 0) | perms);
      this.rangeLengths.add(bits.length);
    } else {
      const ofScheme = this.exact.get(scheme) ?? new Map<string, number>();
      this.exact.set(scheme, ofScheme);
      ofScheme.set(id, (ofScheme.get(id) ?? 0) | perms);
    }
  }

  private toOne({ scheme, id }: Id): number {
    if (scheme !== 'ip') return this.exact.get(scheme)?.get(id) ?? 0;
    const bits = this.ranges.size === 0 ? null : addressBits(id);
    if (bits === null) return 0;
    let perms = 0;
    for (const length of this.rangeLengths) {
      if (length <= bits.length) perms |= this.ranges.get(bits.slice(0, length)) ?? 0;
    }
    return perms;
  }
}
