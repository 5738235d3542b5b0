/**
 * The znodes that say who may connect. They are children of the config znode, because by default
 * only the super user can create or delete those, whatever the leader's version.
 */
import { type AclList, ANYONE } from './acl/acl.ts';
import { CONFIG_PATH } from './special-znodes.ts';

/** The users and the allowed addresses. Commands write it. */
export const ACCESS_PATH = `${CONFIG_PATH}/access`;
/** The addresses of the members' boards. The leader writes it. */
export const BOARD_ADDRESSES_PATH = `${CONFIG_PATH}/addresses`;

/** An ACL cannot be empty, so this one grants nothing. */
export const SUPER_ONLY_ACL: AclList = [{ perms: 0, id: ANYONE }];

export function isAccessPath(path: string): boolean {
  return path === ACCESS_PATH || path === BOARD_ADDRESSES_PATH;
}
