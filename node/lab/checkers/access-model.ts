/**
 * Who may do what, as ZooKeeper's documentation has it and with nothing of the product's in it: the
 * bits of a permission, the list that is stored for the one that was sent, and what each may see.
 */
import type { Acl, AclList } from '../../core/tree/acl/acl.ts';
import type { Who } from '../clients/who.ts';

export const May = { read: 1, write: 2, create: 4, delete: 8, admin: 16 } as const;

export function isAllowed(acl: AclList, permission: number, who: Who): boolean {
  return acl.some((entry) => (entry.perms & permission) !== 0 && isMeant(entry, who));
}

function isMeant({ id: { scheme, id } }: Acl, { address, user }: Who): boolean {
  if (scheme === 'world') return id === 'anyone';
  return id === (scheme === 'ip' ? address : user);
}

/** `auth` stands for whoever sends the list; null when that is nobody. */
export function storedFor(acl: AclList | null, { user }: Who): AclList | null {
  const stored: Acl[] = [];
  for (const entry of acl ?? []) {
    if (entry.id.scheme !== 'auth') stored.push(entry);
    else if (user === null) return null;
    else stored.push({ perms: entry.perms, id: { scheme: 'digest', id: user } });
  }
  return stored.length === 0 ? null : stored;
}

export function textOfAcl(acl: AclList | null): string {
  return (acl ?? []).map(({ perms, id }) => `${perms} ${id.scheme} ${id.id}`).join();
}

/** Hashes of passwords are for those who may change the list. */
export function shownTo(acl: AclList, who: Who): AclList {
  if (isAllowed(acl, May.admin, who)) return acl;
  return acl.map(({ perms, id: { scheme, id } }) => {
    const [name = ''] = id.split(':');
    return { perms, id: { scheme, id: scheme === 'digest' ? `${name}:x` : id } };
  });
}
