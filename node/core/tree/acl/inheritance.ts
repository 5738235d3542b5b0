/**
 * How a new znode takes its parent's ACL. A client asks for that with the scheme `inherit`, and
 * in a closed ensemble the open ACL below a private parent means the same.
 */
import type { Ids } from '../../request/requests.ts';
import { type AclList, type Id, Perms } from './acl.ts';
import { grantedPermissions } from './acl-grants.ts';

const SCHEME = 'inherit';
const CONTENDER = 'contender';

/** Stands for the parent's ACL. A leader that does not know it answers InvalidACL. */
export const INHERITED_ACL: AclList = [{ perms: Perms.all, id: { scheme: SCHEME, id: '' } }];
/** Also refuses a lock's contender that cannot read the parent, or that nobody could delete. */
export const CONTENDER_ACL: AclList = [{ perms: Perms.all, id: { scheme: SCHEME, id: CONTENDER } }];

export function isInherited(acl: AclList | null): boolean {
  return acl?.length === 1 && acl[0]?.id.scheme === SCHEME;
}

export function isContenderAcl(acl: AclList | null): boolean {
  return isInherited(acl) && acl?.[0]?.id.id === CONTENDER;
}

export function grantsDelete(acl: AclList): boolean {
  return acl.some(({ perms }) => (perms & Perms.delete) !== 0);
}

/** Whether not everyone may create children. */
export function isPrivate(acl: AclList): boolean {
  return acl.length > 0 && (grantedPermissions(NO_IDS, acl) & Perms.create) === 0;
}

/**
 * The parent's ACL with entries that give the creator everything. They name its verified logins if
 * it has any, because a `digest` id shows a password hash to the znode's administrators. Others may
 * share its address, so that is the last resort, and never gets the right to change the ACL.
 */
export function withCreator(acl: AclList, ids: Ids, granted: number): AclList {
  const having = (...schemes: string[]): Id[] => ids.filter((it) => schemes.includes(it.scheme));
  const logins = [having('sasl', 'x509'), having('digest')].find((it) => it.length > 0);
  if (logins !== undefined) return [...acl, ...logins.map((id) => ({ perms: Perms.all, id }))];
  const perms = Perms.all & ~Perms.admin & ~granted;
  if (perms === 0) return acl;
  // An ACL cannot name the interface of a link-local address.
  const addresses = having('ip').map(({ scheme, id }) => ({ scheme, id: id.replace(/%.*/s, '') }));
  return [...acl, ...addresses.map((id) => ({ perms, id }))];
}

const NO_IDS: Ids = [];
