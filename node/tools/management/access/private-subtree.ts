/**
 * Gives a user a subtree that nobody else can read, change or block. It always gets a quota, if
 * need be without limits: in a closed ensemble, that keeps its root from being deleted and replaced
 * through an open parent.
 */
import { checkPath } from '../../../client/library/arguments.ts';
import { type Acl, type AclEntry, type Client, isError } from '../../../client/library/index.ts';
import { BOARDS_ID } from '../../../core/tree/acl/acl.ts';
import { isInSubtree } from '../../../core/tree/path.ts';
import { formatLimits, NO_LIMITS, parseQuota, quotaZnodesOf } from '../../../core/tree/quota.ts';
import { ExitCode } from '../../../server/runtime/exit-codes.ts';
import { CommandError } from '../command/command-error.ts';

export interface SubtreeRequest {
  readonly user: string;
  readonly path: string;
  /** A limit that is not given stays as it is. */
  readonly maxZnodes?: number | undefined;
  readonly maxBytes?: number | undefined;
  readonly closeParents?: boolean | undefined;
}

export interface SubtreePlan {
  readonly creates: readonly { path: string; data: string; acl: Acl }[];
  /** Undefined unless an existing quota changes. */
  readonly newLimits: { readonly data: string; readonly version: number } | undefined;
  /** The ancestors that anyone may change, with the ACL that closes each. */
  readonly openParents: readonly { path: string; closedAcl: Acl; version: number }[];
  /** A znode in the subtree that its user has opened to others. */
  readonly sharedPath: string | undefined;
  /** The hard limits afterwards; -1 for none. */
  readonly maxZnodes: number;
  readonly maxBytes: number;
  readonly changed: boolean;
}

const ALL = 'cdrwa';
const READABLE: AclEntry = { scheme: 'world', id: 'anyone', perms: 'r' };
const PARENT_ACL: Acl = [READABLE, { ...BOARDS_ID, perms: ALL }];
const BATCH_SIZE = 100;
const ATTEMPTS_MAX = 20;

/** Throws CommandError. */
export function checkSubtreePath(path: string): void {
  try {
    checkPath(path);
  } catch (error) {
    throw isError(error) ? new CommandError(`--subtree: ${error.message}`) : error;
  }
  if (path === '/' || isInSubtree(path, '/zookeeper') || /\/zookeeper_(limits|stats)\b/.test(path))
    throw new CommandError(`--subtree: ${path} is reserved; choose a path such as /users/NAME`);
}

/** Only reads. Throws CommandError if the subtree would not be private. */
export async function planSubtree(client: Client, request: SubtreeRequest): Promise<SubtreePlan> {
  const { user, path } = request;
  const creates: SubtreePlan['creates'][number][] = [];
  const openParents: SubtreePlan['openParents'][number][] = [];
  await client.sync();
  for (const parent of ancestorsOf(path)) {
    if (parent !== '/' && (await client.stat(quotaZnodesOf(parent).limits)))
      throw conflict(`${parent} is a private subtree or has a quota, and those cannot be nested`);
    const found = await findAcl(client, parent);
    if (found === undefined) creates.push({ path: parent, data: '', acl: PARENT_ACL });
    else if (found.stat.ephemeralOwner !== null) throw conflict(`${parent} is ephemeral`);
    else if (found.acl.some(letsAnyoneWrite))
      openParents.push({ path: parent, closedAcl: close(found.acl), version: found.stat.aversion });
  }
  const quota = quotaZnodesOf(path);
  const [root, stored] = [await findAcl(client, path), await client.get(quota.limits)];
  const isOwn = (acl: Acl): boolean => acl.some((it) => it.scheme === 'sasl' && it.id === user);
  if (root === undefined)
    creates.push({ path, data: '', acl: [{ scheme: 'sasl', id: user, perms: ALL }] });
  else if (!isOwn(root.acl) || root.stat.ephemeralOwner !== null)
    throw conflict(`${path} exists, and is ${describeOwners(root.acl)}`);
  // A digest login of the user adds its digest id to an `auth` ACL.
  const isUser = ({ scheme, id }: AclEntry): boolean =>
    scheme === 'sasl' ? id === user : scheme === 'digest' && id.startsWith(`${user}:`);
  const sharedPath = await findInSubtree(client, path, async (it) => {
    return (await findAcl(client, it))?.acl.every(isUser) === false;
  });
  if (sharedPath !== undefined && stored === null)
    throw conflict(`${path} exists, and others than ${user} can use ${sharedPath}`);

  const previous = stored === null ? NO_LIMITS : parseQuota(stored.data);
  const { maxZnodes = previous.countHardLimit, maxBytes = previous.byteHardLimit } = request;
  const data = formatLimits({ ...previous, countHardLimit: maxZnodes, byteHardLimit: maxBytes });
  const isLimits = async (it: string): Promise<boolean> => it.endsWith('/zookeeper_limits');
  const inner = stored ? undefined : await findInSubtree(client, quota.directory, isLimits);
  if (inner !== undefined) throw conflict(`${inner} is a quota, and those cannot be nested`);
  // The server counts the usage when the stats znode is created, so that comes last.
  for (const it of [...ancestorsOf(quota.limits), quota.limits, quota.stats]) {
    const text = { [quota.limits]: data, [quota.stats]: 'count=0,bytes=0' }[it] ?? '';
    if (!(await client.stat(it))) creates.push({ path: it, data: text, acl: [READABLE] });
  }
  const newLimits =
    stored && data !== formatLimits(previous) ? { data, version: stored.stat.version } : undefined;
  const closes = request.closeParents === true && openParents.length > 0;
  const changed = creates.length > 0 || newLimits !== undefined || closes;
  return { creates, newLimits, openParents, sharedPath, maxZnodes, maxBytes, changed };
}

/** Plans anew if another command or client got in between. Resolves to the applied plan. */
export async function createSubtree(client: Client, request: SubtreeRequest): Promise<SubtreePlan> {
  for (let attempt = 1; ; attempt += 1) {
    const plan = await planSubtree(client, request);
    try {
      const transaction = client.transaction();
      for (const { path, data, acl } of plan.creates) transaction.create(path, data, { acl });
      const { newLimits } = plan;
      if (newLimits) {
        const { data, version } = newLimits;
        transaction.set(quotaZnodesOf(request.path).limits, data, { version });
      }
      if (plan.creates.length > 0 || newLimits) await transaction.commit();
      if (!request.closeParents) return plan;
      for (const { path, closedAcl, version } of plan.openParents)
        await client.setAcl(path, closedAcl, { version });
      return plan;
    } catch (error) {
      if (attempt === ATTEMPTS_MAX || !isError(error)) throw error;
      const isRace = ['NodeExists', 'NoNode', 'BadVersion'].includes(error.code);
      if (!isRace && error.outcome !== 'unknown') throw error;
    }
  }
}

/** From `/` down. */
function ancestorsOf(path: string): string[] {
  return Array.from(path.matchAll(/\//g), ({ index }) => path.slice(0, index) || '/');
}

function letsAnyoneWrite({ scheme, perms }: AclEntry): boolean {
  return scheme === 'world' && /[cdwa]/.test(perms);
}

/** The boards' programs keep what everyone had. */
function close(acl: Acl): Acl {
  return acl.flatMap((entry) => {
    if (!letsAnyoneWrite(entry)) return entry;
    return [...(entry.perms.includes('r') ? [READABLE] : []), { ...entry, ...BOARDS_ID }];
  });
}

function findAcl(client: Client, path: string) {
  return client.getAcl(path).catch(ignoreMissing);
}

async function findInSubtree(
  client: Client,
  root: string,
  isMatch: (path: string) => Promise<boolean>,
): Promise<string | undefined> {
  for (const stack = [root]; stack.length > 0; ) {
    const batch = stack.splice(-BATCH_SIZE);
    const match = batch[(await Promise.all(batch.map(isMatch))).indexOf(true)];
    if (match !== undefined) return match;
    const lists = await Promise.all(batch.map((it) => client.children(it).catch(ignoreMissing)));
    for (const [index, names = []] of lists.entries())
      for (const name of names) stack.push(`${batch[index]}/${name}`);
  }
  return undefined;
}

function ignoreMissing(error: unknown): undefined {
  if (!isError(error, 'NoNode')) throw error;
}

function describeOwners(acl: Acl): string {
  const users = acl.flatMap(({ scheme, id }) => (scheme === 'sasl' ? id : []));
  if (users.length > 0) return `for ${users.join(', ')}`;
  return acl.some(({ scheme }) => scheme === 'world') ? 'open to everyone' : "another client's";
}

function conflict(problem: string): CommandError {
  return new CommandError(`--subtree: ${problem}; choose a new path`, ExitCode.conflict);
}
