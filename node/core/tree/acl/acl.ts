/** ACL records, permission bits and well-known ACLs. Enforcement is in `access.ts`. */
export const Perms = { read: 1, write: 2, create: 4, delete: 8, admin: 16, all: 31 } as const;

/** An identity: an authentication scheme and an id within it, such as `ip` and `127.0.0.1`. */
export interface Id {
  readonly scheme: string;
  readonly id: string;
}

export interface Acl {
  readonly perms: number;
  readonly id: Id;
}

/** Immutable, because znodes share it. */
export type AclList = readonly Acl[];

export const ANYONE: Id = { scheme: 'world', id: 'anyone' };
/** The clients on the members' boards, except users. Unlike `ip`, it follows a new address. */
export const BOARDS_ID: Id = { scheme: 'picket', id: 'boards' };
export const OPEN_ACL_UNSAFE: AclList = [{ perms: Perms.all, id: ANYONE }];
export const READ_ACL_UNSAFE: AclList = [{ perms: Perms.read, id: ANYONE }];

export function isOpen(acl: AclList): boolean {
  if (acl === OPEN_ACL_UNSAFE) return true;
  const onlyEntry = acl.length === 1 ? acl[0] : undefined;
  if (onlyEntry === undefined || onlyEntry.perms !== Perms.all) return false;
  return onlyEntry.id.scheme === 'world' && onlyEntry.id.id === 'anyone';
}
