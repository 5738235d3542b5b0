/** Reads what a file concerns, and decides what `picket apply` changes, or refuses all of it. */
import type { Connection } from '../../../client/library/connection.ts';
import { unmask } from '../../../client/library/parent-acls.ts';
import type { ZooKeeperClient } from '../../../client/session/zookeeper-client.ts';
import { maskDigest } from '../../../core/tree/acl/access.ts';
import { type AclList, type Id, Perms } from '../../../core/tree/acl/acl.ts';
import { grantedPermissions } from '../../../core/tree/acl/acl-grants.ts';
import { INHERITED_ACL } from '../../../core/tree/acl/inheritance.ts';
import { parentOf } from '../../../core/tree/path.ts';
import { type Action, Planner, type Present } from '../../../server/changes/planner.ts';
import { type Expected, listSteps, type Steps } from '../../../server/changes/steps.ts';
import { ExitCode } from '../../../server/runtime/exit-codes.ts';
import { computeAuthDigest } from '../../../server/sessions/authentication.ts';
import { isEphemeral, isSameAcl } from '../../../storage/history/subtree.ts';
import { CommandError } from '../../management/command/command-error.ts';
import type { Progress } from '../../management/command/progress.ts';
import { LOGIN_OPTIONS } from '../../management/connection/login-hint.ts';
import { listPaths, note } from '../history/revert-text.ts';
import { SKIP_TAG } from './dump-format.ts';
import type { Entry } from './dump-parser.ts';
import { isMasked, type Place, readSubtree, toAbsence } from './subtree-reader.ts';
import { fileError, type WantedFile } from './wanted-file.ts';

export interface ApplyPlan {
  readonly actions: readonly Action[];
  readonly steps: Steps;
  /** The znodes to change or delete, and the parents whose ACL the new ones get. */
  readonly expected: readonly Expected[];
  /** What stays although it differs. */
  readonly notes: readonly string[];
}

/** The default of `jute.maxbuffer`. A client cannot ask for a server's. */
export const REQUEST_BYTES_MAX = 0xfffff;
/** What a lone `setData` needs besides its path and data. */
const SET_DATA_BYTES = 20;

export async function planApply(
  connection: Connection,
  { root, target }: Place,
  file: WantedFile,
  deletes: boolean,
  progress: Progress,
): Promise<ApplyPlan> {
  const { entries, skipped } = file;
  const unlisted: string[] = [];
  const includes = (path: string): boolean => {
    if (skipped.has(path)) return false;
    if (deletes || entries.has(path)) return true;
    unlisted.push(path);
    return false;
  };
  const options = { hasAcls: true, includes };
  const { znodes, unreadable } = await readSubtree(connection, root, options, progress);
  if (unreadable.size > 0) {
    const paths = listPaths([...unreadable]);
    const remedy = `Log in with ${LOGIN_OPTIONS}, or give each the value ${SKIP_TAG} in a dump`;
    const problem = `nothing was changed, because an ACL does not allow reading ${paths}`;
    throw new CommandError(problem, ExitCode.denied, remedy);
  }
  const present = new Map(znodes);
  const missing = znodes.has(root) ? [] : await readAncestors(connection, root, present);
  const inherited = new Set<AclList>();
  const planner = new Planner(
    (path) => present.get(path),
    (acl) => {
      // Only Picket's leader can copy what this client cannot see.
      const copy = (acl.length > 0 ? unmask(acl, connection.logins) : null) ?? INHERITED_ACL;
      inherited.add(copy);
      return copy;
    },
  );
  const ignoredAcls: string[] = [];
  for (const path of missing) planner.add({ path });
  for (const entry of entries.values()) {
    const { path, data, acl } = entry;
    const now = present.get(path);
    const keepsAcl = now !== undefined && file.isExport;
    if (keepsAcl && acl && !isSameAcl(hideUsers(acl), hideUsers(now.acl))) ignoredAcls.push(path);
    const wanted = keepsAcl ? { path, data } : { ...entry, acl: checkAcl(file, entry, now) };
    // It would stand for the login that this run makes up for interim ACLs.
    if (!keepsAcl && isAnonymous(target) && acl?.some(({ id }) => id.scheme === 'auth')) {
      const message = `the ACL of ${path} has auth, which needs a login; add ${LOGIN_OPTIONS}`;
      throw fileError(file.name, entry, message, ExitCode.denied);
    }
    const action = planner.add(wanted);
    if (planner.blocked.size > 0) {
      const message = `${path} or its parent is ephemeral; stop its owner, or remove the entry`;
      throw fileError(file.name, entry, message, ExitCode.conflict);
    }
    const bytes = SET_DATA_BYTES + Buffer.byteLength(path) + (data?.length ?? 0);
    if (action !== undefined && bytes > REQUEST_BYTES_MAX) {
      const message = `${path} needs over ${REQUEST_BYTES_MAX} bytes; store the value elsewhere`;
      throw fileError(file.name, entry, message);
    }
  }
  const others = [...znodes.values()].filter(({ path }) => !entries.has(path));
  const ephemerals = others.filter(isEphemeral).map(({ path }) => path);
  const inUse = planner.delete(
    others.filter((it) => !isEphemeral(it)),
    ephemerals,
  );
  const { actions } = planner;
  const ids = idsOf(target);
  // Who may create a znode that inherits may also create its children.
  const grantedBy = (acl: AclList) =>
    inherited.has(acl) ? Perms.all : grantedPermissions(ids, acl);
  const caller = { isSuper: false, requestBytesMax: REQUEST_BYTES_MAX, grantedBy };
  return {
    actions,
    steps: listSteps(planner, caller),
    expected: listExpected(actions, present),
    notes: [
      ...note(unlisted.sort(), 'Not in the file, and kept without --delete'),
      ...note(inUse.sort(), 'Not in the file, but kept for the ephemeral znodes below'),
      ...note([...skipped], `Left alone, because the file has ${SKIP_TAG}`),
      ...note(ignoredAcls, 'An export does not change the ACL of an existing znode'),
    ],
  };
}

export function isAnonymous({ logins, isRoot }: Place['target']): boolean {
  return !(logins.digest || logins.sasl || isRoot);
}

/** Returns the missing ones, parents first, and adds the nearest other one to `present`. */
async function readAncestors(
  connection: Connection,
  root: string,
  present: Map<string, Present>,
): Promise<string[]> {
  const missing: string[] = [];
  for (let path = parentOf(root); ; path = parentOf(path)) {
    const read = (client: ZooKeeperClient) => client.getAcl(path).catch(toAbsence);
    const result = await connection.read(path, connection.deadline({}), read);
    if (typeof result === 'object')
      present.set(path, { ...result.stat, path, data: null, acl: result.acl });
    if (result !== 'missing') return missing;
    missing.unshift(path);
  }
}

/** Returns the ACL to set, if any. A hidden hash can be neither written nor compared. */
function checkAcl(file: WantedFile, entry: Entry, now: Present | undefined): AclList | undefined {
  const { path, acl } = entry;
  if (acl === undefined) return undefined;
  if (isMasked(acl)) {
    if (now !== undefined && isSameAcl(acl, maskDigest(now.acl))) return undefined;
    const remedy = 'dump it with the admin permission, or remove its acl';
    throw fileError(file.name, entry, `the ACL of ${path} has x for a password hash; ${remedy}`);
  }
  if (now === undefined || !isMasked(now.acl)) return acl;
  const message = `the ACL of ${path} needs the admin permission; log in with ${LOGIN_OPTIONS}`;
  throw fileError(file.name, entry, message, ExitCode.denied);
}

/** An export may have `auth` in place of a `digest` entry. */
function hideUsers(acl: AclList): AclList {
  const id = { scheme: 'auth', id: '' };
  return acl.map((it) => (it.id.scheme === 'digest' ? { ...it, id } : it));
}

/** The server may know more, such as an address. That costs an interim ACL, but is no error. */
function idsOf({ logins: { digest, sasl } }: Place['target']): Id[] {
  const hashed = digest && computeAuthDigest(`${digest.user}:${digest.password}`, 'sha1');
  return [
    ...(hashed ? [{ scheme: 'digest', id: hashed }] : []),
    ...(sasl ? [{ scheme: 'sasl', id: sasl.user }] : []),
  ];
}

function listExpected(actions: readonly Action[], present: Map<string, Present>): Expected[] {
  const expected = new Map<string, Expected>();
  for (const action of actions) {
    const parent = present.get(parentOf(action.path));
    if (action.kind !== 'create') expected.set(action.path, action.now);
    else if (parent && !expected.has(parent.path))
      expected.set(parent.path, { ...parent, version: -1 });
  }
  return [...expected.values()];
}
