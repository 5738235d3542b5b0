/**
 * A model of ACLs, written from ZooKeeper's documentation and independent of the server code. It
 * covers permission bits, the ACL that is stored for a request, and what getAcl reveals.
 */
import type { Acl, AclList } from '../../../core/tree/acl/acl.ts';
import type { ClientIdentity } from '../clients/identity.ts';

export const AclBit = { read: 1, write: 2, create: 4, delete: 8, admin: 16 } as const;

export function isAllowed(acl: AclList, permission: number, identity: ClientIdentity): boolean {
  return acl.some((entry) => (entry.perms & permission) !== 0 && matchesIdentity(entry, identity));
}

function matchesIdentity({ id: { scheme, id } }: Acl, { address, user }: ClientIdentity): boolean {
  if (scheme === 'world') return id === 'anyone';
  return id === (scheme === 'ip' ? address : user);
}

/** Expands `auth` entries to the sender's user. Null if the ACL is invalid. */
export function storedAclFor(acl: AclList | null, { user }: ClientIdentity): AclList | null {
  const stored: Acl[] = [];
  for (const entry of acl ?? []) {
    if (entry.id.scheme !== 'auth') stored.push(entry);
    else if (user === null) return null;
    else stored.push({ perms: entry.perms, id: { scheme: 'digest', id: user } });
  }
  return stored.length === 0 ? null : stored;
}

export function formatAcl(acl: AclList | null): string {
  return (acl ?? []).map(({ perms, id }) => `${perms} ${id.scheme} ${id.id}`).join();
}

/** Password hashes are visible only with the admin permission. */
export function visibleAclFor(acl: AclList, identity: ClientIdentity): AclList {
  if (isAllowed(acl, AclBit.admin, identity)) return acl;
  return acl.map(({ perms, id: { scheme, id } }) => {
    const [name = ''] = id.split(':');
    return { perms, id: { scheme, id: scheme === 'digest' ? `${name}:x` : id } };
  });
}
