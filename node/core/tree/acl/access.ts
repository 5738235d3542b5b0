/**
 * Who may do what: the check of an access control list against the ids that a connection has
 * proven, and what becomes of a list that a client hands in.
 */
import { ErrorCode } from '../../request/error-code.ts';
import type { Ids } from '../../request/requests.ts';
import type { Acl, AclList, Id } from './acl.ts';
import { grantedTo } from './acl-grants.ts';
import { rangeBits } from './ip-match.ts';

/**
 * True when one of `ids` has the permission `perm` (bits of `Perms`; one of them is enough). An
 * empty list, which only an old log can bring, forbids nothing.
 */
export function checkAcl(acl: AclList, perm: number, ids: Ids): boolean {
  if (acl.length === 0 || ids.some((id) => id.scheme === 'super')) return true;
  return (grantedTo(ids, acl) & perm) !== 0;
}

/**
 * The list to store for the list a client sent: without duplicates, and with `auth` replaced by
 * the ids that the connection has proven. `invalidAcl` when it is null or empty, names a scheme
 * or an id that nobody could ever match, or says `auth` on a connection that proved nothing.
 * `marshallingError` when it would take more than `bytesMax`, by `aclBytes`.
 */
export function fixupAcl(
  acl: AclList | null,
  ids: Ids,
  bytesMax = Number.POSITIVE_INFINITY,
): AclList | ErrorCode {
  const fixed: Acl[] = [];
  let bytes = 0;
  for (const entry of withoutDuplicates(acl ?? [])) {
    const { scheme } = entry.id;
    if (scheme === 'auth') {
      const own = ids.filter((id) => !UNPROVEN_SCHEMES.has(id.scheme));
      if (own.length === 0) return ErrorCode.invalidAcl;
      for (const id of own) fixed.push({ perms: entry.perms, id });
      bytes += aclBytes(fixed.slice(-own.length));
      if (bytes > bytesMax) return ErrorCode.marshallingError;
    } else if (isValidId(entry.id)) fixed.push(entry);
    else return ErrorCode.invalidAcl;
  }
  return fixed.length === 0 ? ErrorCode.invalidAcl : fixed;
}

/** What a list takes in a record, at least: texts beyond ASCII take more. */
export function aclBytes(acl: AclList): number {
  return acl.reduce((sum, { id }) => sum + 12 + id.scheme.length + id.id.length, 0);
}

/** The list as getACL shows it to a caller without ADMIN: no password hashes. */
export function maskDigest(acl: AclList): AclList {
  return acl.map(({ perms, id }) => {
    if (id.scheme !== 'digest') return { perms, id };
    return { perms, id: { scheme: id.scheme, id: id.id.replace(/:.*/s, ':x') } };
  });
}

/** Ids of these schemes do not say who somebody is, only where he is or what he may do. */
const UNPROVEN_SCHEMES: ReadonlySet<string> = new Set(['ip', 'world', 'auth', 'super']);

export function isValidId({ scheme, id }: Id): boolean {
  switch (scheme) {
    case 'world':
      return id === 'anyone';
    case 'ip':
      return rangeBits(id) !== null;
    case 'digest':
      // `user:hash`, by the rule of Java's split: empty texts at the end do not count.
      return isUserAndHash(id);
    default:
      return false;
  }
}

function isUserAndHash(id: string): boolean {
  // A regular expression for the colons at the end would take the square of their number.
  let end = id.length;
  while (end > 0 && id[end - 1] === ':') end -= 1;
  const colon = id.indexOf(':');
  return colon !== -1 && colon < end && id.lastIndexOf(':', end - 1) === colon;
}

function withoutDuplicates(acl: AclList): AclList {
  const seen = new Set<string>();
  return acl.filter(({ perms, id }) => {
    const key = `${perms},${id.scheme.length},${id.scheme},${id.id}`;
    if (seen.has(key)) return false;
    seen.add(key);
    return true;
  });
}
