/** Checks ACLs against a connection's authenticated ids, and validates submitted ACLs. */
import { ErrorCode } from '../../request/error-code.ts';
import type { Ids } from '../../request/requests.ts';
import { type Acl, type AclList, BOARDS_ID, type Id, OPEN_ACL_UNSAFE } from './acl.ts';
import { grantedPermissions } from './acl-grants.ts';
import { rangeBits } from './ip-match.ts';
import { isX500Name } from './x500-name.ts';

/** An ACL may name these schemes only where they are enabled. */
export const OPTIONAL_SCHEMES: readonly string[] = ['sasl', 'x509'];

/**
 * Whether any of `ids` has any of the `Perms` bits in `perm`. An empty ACL, which can only come
 * from an old transaction log, allows everything. Entries for the SASL name `anySaslUser`
 * (letAnySaslUserDoX) apply to every SASL user.
 */
export function checkAcl(acl: AclList, perm: number, ids: Ids, anySaslUser?: string): boolean {
  if (acl === OPEN_ACL_UNSAFE) return true;
  if (acl.length === 0 || isSuperUser(ids)) return true;
  return (grantedPermissions(ids, acl, anySaslUser) & perm) !== 0;
}

export function isSuperUser(ids: Ids): boolean {
  return ids.some((id) => id.scheme === 'super');
}

/**
 * Returns the ACL to store for the one that a client sent: duplicates are removed, and `auth` is
 * replaced by the connection's authenticated ids. Returns `invalidAcl` if the ACL is null or empty,
 * has a scheme or id that can never match, or uses `auth` on an unauthenticated connection. Returns
 * `marshallingError` if its `aclBytes` would exceed `bytesMax`.
 *
 * An optional scheme is valid if it is in `enabledSchemes` or the caller has an id with that
 * scheme. During a rolling configuration change, a scheme may be enabled on the caller's server but
 * not yet on the leader.
 */
export function fixupAcl(
  acl: AclList | null,
  ids: Ids,
  bytesMax = Number.POSITIVE_INFINITY,
  enabledSchemes: readonly string[] = [],
): AclList | ErrorCode {
  const fixed: Acl[] = [];
  let bytes = 0;
  for (const entry of removeDuplicates(acl ?? [])) {
    const { scheme } = entry.id;
    if (scheme === 'auth') {
      const authenticatedIds = ids.filter((id) => !UNAUTHENTICATED_SCHEMES.has(id.scheme));
      if (authenticatedIds.length === 0) return ErrorCode.invalidAcl;
      for (const id of authenticatedIds) fixed.push({ perms: entry.perms, id });
      bytes += aclBytes(fixed.slice(-authenticatedIds.length));
      if (bytes > bytesMax) return ErrorCode.marshallingError;
    } else if (isValidId(entry.id) && isEnabled(scheme, enabledSchemes, ids)) fixed.push(entry);
    else return ErrorCode.invalidAcl;
  }
  return fixed.length === 0 ? ErrorCode.invalidAcl : fixed;
}

/** A lower bound on the encoded size of an ACL; non-ASCII strings take more. */
export function aclBytes(acl: AclList): number {
  return acl.reduce((sum, { id }) => sum + 12 + id.scheme.length + id.id.length, 0);
}

/** The ACL as getACL returns it to a caller without ADMIN: password hashes are masked. */
export function maskDigest(acl: AclList): AclList {
  return acl.map(({ perms, id }) => {
    if (id.scheme !== 'digest') return { perms, id };
    return { perms, id: { scheme: id.scheme, id: id.id.replace(/:.*/s, ':x') } };
  });
}

/** These schemes describe a location or a privilege, not an authenticated identity. */
const UNAUTHENTICATED_SCHEMES: ReadonlySet<string> = new Set([
  'ip',
  'world',
  'auth',
  'super',
  BOARDS_ID.scheme,
]);

export function isValidId({ scheme, id }: Id): boolean {
  switch (scheme) {
    case 'world':
      return id === 'anyone';
    case BOARDS_ID.scheme:
      return id === BOARDS_ID.id;
    case 'ip':
      return rangeBits(id) !== null;
    case 'digest':
      // `user:hash`, split as in Java: trailing empty strings are ignored.
      return isUserAndHash(id);
    case 'sasl':
      // ZooKeeper parses a name with @ as a Kerberos principal, `user[/host]@REALM`.
      return !id.includes('@') || /^[^/@]*(\/[^/@]*)?@[^/@]*$/.test(id);
    case 'x509':
      return isX500Name(id);
    default:
      return false;
  }
}

function isEnabled(scheme: string, enabledSchemes: readonly string[], ids: Ids): boolean {
  if (!OPTIONAL_SCHEMES.includes(scheme) || enabledSchemes.includes(scheme)) return true;
  return ids.some((id) => id.scheme === scheme);
}

function isUserAndHash(id: string): boolean {
  // A regular expression for the trailing colons would take quadratic time.
  let end = id.length;
  while (end > 0 && id[end - 1] === ':') end -= 1;
  const colon = id.indexOf(':');
  return colon !== -1 && colon < end && id.lastIndexOf(':', end - 1) === colon;
}

function removeDuplicates(acl: AclList): AclList {
  const seen = new Set<string>();
  return acl.filter(({ perms, id }) => {
    const key = `${perms},${id.scheme.length},${id.scheme},${id.id}`;
    if (seen.has(key)) return false;
    seen.add(key);
    return true;
  });
}
