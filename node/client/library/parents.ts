/** Chooses the kind and the ACL of the missing parents of a new znode. */
import { CreateMode } from '../../core/request/requests.ts';
import { type AclList, Perms } from '../../core/tree/acl/acl.ts';
import { isInSubtree, parentOf } from '../../core/tree/path.ts';
import type { RecipeOptions, RegisterOptions } from './api.ts';
import type { Connection } from './connection.ts';
import { toWireAcl } from './records.ts';

/** The default base path of service discovery, which all applications share. */
export const SERVICES_PATH = '/services';

const warnedClients = new WeakSet<Connection>();

export interface Parent {
  readonly flags: number;
  /** Undefined inherits the ACL of the nearest ancestor. */
  readonly acl: AclList | undefined;
  /** Receives the ACL that the parent was created with. */
  readonly onCreated?: (acl: AclList) => void;
}

/** Describes the parent at `path`, given the new znode's ACL and the client's default. */
export type ParentPolicy = (path: string, acl: AclList, defaultAcl: AclList | undefined) => Parent;

/**
 * A value's parents get its ACL, because a parent decides who can delete and replace the value. An
 * ACL that allows no children is of no use for a parent.
 */
export const plainParents: ParentPolicy = (_path, acl, defaultAcl) => ({
  flags: CreateMode.persistent,
  acl: [acl, defaultAcl].find((list) => list?.some(({ perms }) => (perms & Perms.create) !== 0)),
});

/**
 * Only `root` and its descendants are containers, because an ancestor may get a value. Ancestors
 * do get the ACL: the application's other znodes inherit it from them.
 */
export function recipeParents(root: string, { containerAncestors }: RecipeOptions): ParentPolicy {
  const flags = containerAncestors ? CreateMode.container : CreateMode.persistent;
  return (path, acl) => ({ flags: isInSubtree(path, root) ? CreateMode.container : flags, acl });
}

/** Other applications register below the same base path. They need no access to its ancestors. */
export function serviceParents(
  connection: Connection,
  root: string,
  options: RegisterOptions,
): ParentPolicy {
  const ofRecipe = recipeParents(root, options);
  const basePathAcl = options.basePathAcl && toWireAcl(options.basePathAcl, 'basePathAcl');
  return (path, acl, defaultAcl) => {
    const parent = ofRecipe(path, acl, defaultAcl);
    if (path !== parentOf(root)) return parent;
    if (basePathAcl !== undefined) return { ...parent, acl: basePathAcl };
    if (path === '/') return parent;
    if (path === SERVICES_PATH) return { ...parent, acl: undefined };
    const onCreated = (created: AclList): void => {
      const isMoreOpen = (publicPerms(created) & ~publicPerms(acl)) !== 0;
      if (options.acl !== undefined && isMoreOpen) warnOfOpenBasePath(connection, path);
    };
    return { ...parent, acl: defaultAcl, onCreated };
  };
}

function publicPerms(acl: AclList): number {
  return acl.reduce((all, { id, perms }) => (id.scheme === 'world' ? all | perms : all), 0);
}

/** Bypasses `onError`, whose handler may end the program. */
function warnOfOpenBasePath(connection: Connection, path: string): void {
  if (warnedClients.has(connection)) return;
  warnedClients.add(connection);
  process.emitWarning(
    `register created the base path ${JSON.stringify(path)} open to everyone, because the option ` +
      'acl does not apply to it; restrict it with setAcl, and pass basePathAcl to choose its ACL',
    { code: 'PICKET_OPEN_BASE_PATH' },
  );
}
