/**
 * Turns a plan into ordinary requests, in an order that exposes nothing.
 *
 * A multi cannot set an ACL. So a znode whose ACL changes along with its data or children first
 * gets an *interim ACL*, which grants only what both ACLs do, and this client what it needs.
 */
import { createRequest } from '../../client/session/create-request.ts';
import { OpCode } from '../../core/request/op-code.ts';
import { nextVersion } from '../../core/request/prepare.ts';
import { CreateMode, type ExpectedStat, type MultiOp } from '../../core/request/requests.ts';
import { type Acl, type AclList, ANYONE, type Id, isOpen, Perms } from '../../core/tree/acl/acl.ts';
import { ownerKind, ttlOf } from '../../core/tree/owner.ts';
import { childPath, parentOf } from '../../core/tree/path.ts';
import type { Data } from '../../core/tree/txn.ts';
import type { Action, Content, Counter, Plan, Present, Replacement } from './planner.ts';

export type Expected = ExpectedStat & { readonly path: string };

/** Atomic. */
export interface WriteStep {
  readonly path: string;
  readonly expected: readonly Expected[];
  readonly ops: readonly MultiOp[];
}

export interface AclStep {
  readonly path: string;
  readonly expected: readonly Expected[];
  readonly acl: AclList;
  readonly aversion: number;
  /** Replaces the interim ACL instead, if the znode has not got its data. */
  readonly previousAcl?: AclList;
}

export interface Steps {
  readonly interimAcls: readonly AclStep[];
  /**
   * In phases, of which those that free space come first. They share no transaction, because a
   * quota may count only what is committed.
   */
  readonly writes: readonly (readonly WriteStep[])[];
  readonly finalAcls: readonly AclStep[];
}

export interface Caller {
  readonly isSuper: boolean;
  readonly requestBytesMax: number;
  /** The permissions that this client is known to get from an ACL. Default: those of everyone. */
  readonly grantedBy?: (acl: AclList) => number;
}

export const PLACEHOLDER_NAME = 'picket-revert-placeholder';
/** Upper bounds on the encoding overhead of one operation and of one ACL entry. */
const OP_BYTES = 64;
const ENTRY_BYTES = 12;
/** What an interim ACL grants this client. `auth` stands for its logins. */
const OWN_ENTRY: Acl = { perms: Perms.all & ~Perms.read, id: { scheme: 'auth', id: '' } };
/** The super user needs no entry, but an ACL must have one. */
const EMPTY_ENTRY: Acl = { perms: 0, id: ANYONE };

export function listSteps(plan: Plan, caller: Caller): Steps {
  const { actions, counters = [], privateParents } = plan;
  const { grantedBy = (acl) => grantedTo(ANYONE, acl) } = caller;
  const own = caller.isSuper ? EMPTY_ENTRY : OWN_ENTRY;
  const parents = new Set(
    actions.filter(({ kind }) => kind !== 'change').map(({ path }) => parentOf(path)),
  );
  const [interimAcls, finalAcls]: [AclStep[], AclStep[]] = [[], []];
  /** Grants this client what it needs after the create, until the final ACL. */
  const create = (wanted: Content, perms = 0): MultiOp => {
    const { path, acl } = wanted;
    const needed = perms | (parents.has(path) ? Perms.create | Perms.delete : 0);
    const wouldInherit = isOpen(acl) && privateParents?.has(parentOf(path));
    if (!wouldInherit && (own.perms & needed & ~grantedBy(acl)) === 0) return createOp(wanted);
    finalAcls.push({ path, expected: [], acl, aversion: 0 });
    return createOp({ ...wanted, acl: [...acl, own] });
  };
  const shrinks: WriteStep[] = actions
    .flatMap((it) => (it.kind === 'delete' ? it.now : []))
    .reverse()
    .map((now) => ({ path: now.path, expected: [now], ops: [deleteOp(now)] }));
  const [recreates, writes]: [WriteStep[], WriteStep[]] = [[], []];
  for (const [path, group] of groupRecreates(actions)) {
    const expected = group.map(({ now }) => now).reverse();
    const ops = [...expected.map(deleteOp), ...group.map(({ wanted }) => create(wanted))];
    recreates.push({ path, expected, ops });
  }
  // Numbers are skipped before a parent's last child. The others keep a container from expiring
  // meanwhile, and after an interruption, the missing one makes the next run plan the rest.
  const creates = actions.filter(({ kind }) => kind === 'create');
  const lastChildren = new Map(creates.map(({ path }) => [parentOf(path), path]));
  const byLastChild = new Map(counters.map((it) => [lastChildren.get(it.path), it]));
  const skipNumbers = (path: string, counter: Counter | undefined): void => {
    if (counter === undefined) return;
    const step = { path, expected: [], ops: placeholderOps(counter.path) };
    for (let i = 0; i < counter.shortfall; i += 1) writes.push(step);
  };
  for (const it of counters) if (!lastChildren.has(it.path)) skipNumbers(it.path, it);
  for (const action of actions) {
    const { path } = action;
    if (action.kind === 'change') {
      const { wanted, now, hasOtherData } = action;
      const { czxid, version } = now;
      let { aversion } = now;
      if (action.hasOtherAcl) {
        const step = { path, expected: [now], acl: wanted.acl, aversion };
        if (hasOtherData || parents.has(path)) {
          interimAcls.push({ ...step, acl: [...intersect(wanted.acl, now.acl), own] });
          aversion = nextVersion(aversion);
          const written = {
            path,
            czxid,
            aversion,
            version: hasOtherData ? nextVersion(version) : version,
          };
          finalAcls.push({ ...step, expected: [written], aversion, previousAcl: now.acl });
        } else finalAcls.push(step);
      }
      const expected = { path, czxid, version, aversion };
      const ops = [{ type: OpCode.setData, path, data: wanted.data, version, expected }];
      const phase = (wanted.data?.length ?? 0) < (now.data?.length ?? 0) ? shrinks : writes;
      if (hasOtherData) phase.push({ path, expected: [expected], ops });
    } else if (action.kind === 'create') {
      const { wanted } = action;
      skipNumbers(path, byLastChild.get(path));
      // A create has an ACL too, so the largest values do not fit into one.
      const ops =
        estimateBytes(wanted) + aclSize([own]) > caller.requestBytesMax
          ? [
              create({ ...wanted, data: null }, Perms.write),
              { type: OpCode.setData, path, data: wanted.data, version: 0 },
            ]
          : [create(wanted)];
      for (const op of ops) writes.push({ path, expected: [], ops: [op] });
    }
  }
  return { interimAcls, writes: [shrinks, recreates, writes], finalAcls };
}

/** An upper bound for a request. */
export function estimateBytes(op: { path: string; data?: Data; acl?: AclList | null }): number {
  return OP_BYTES + Buffer.byteLength(op.path) + (op.data?.length ?? 0) + aclSize(op.acl ?? []);
}

function aclSize(acl: AclList): number {
  return acl.reduce((sum, { id }) => sum + ENTRY_BYTES + Buffer.byteLength(id.scheme + id.id), 0);
}

/** By the top of each subtree, parents first. */
function groupRecreates(actions: readonly Action[]): Map<string, Replacement[]> {
  const groups = new Map<string, Replacement[]>();
  const byMember = new Map<string, Replacement[]>();
  for (const action of actions) {
    if (action.kind !== 'recreate') continue;
    const group = byMember.get(parentOf(action.path)) ?? [];
    if (group.length === 0) groups.set(action.path, group);
    group.push(action);
    byMember.set(action.path, group);
  }
  return groups;
}

function deleteOp(now: Present): MultiOp {
  return { type: OpCode.delete, path: now.path, version: now.version, expected: now };
}

function createOp({ path, data, acl, ephemeralOwner: owner }: Content): MultiOp {
  const kind = ownerKind(owner);
  const mode =
    kind === 'ttl'
      ? { flags: CreateMode.persistentWithTtl, ttlMs: ttlOf(owner) }
      : { flags: kind === 'container' ? CreateMode.container : CreateMode.persistent };
  return createRequest(OpCode.create, path, data, { acl, ...mode });
}

/** Uses up a sequence number. The pair is atomic, so no client ever lists the placeholder. */
function placeholderOps(parent: string): MultiOp[] {
  const path = childPath(parent, PLACEHOLDER_NAME);
  return [
    createRequest(OpCode.create, path, null, { acl: [EMPTY_ENTRY] }),
    { type: OpCode.delete, path, version: -1 },
  ];
}

function intersect(a: AclList, b: AclList): AclList {
  return [...a, ...b]
    .map(({ id }) => ({ id, perms: grantedTo(id, a) & grantedTo(id, b) }))
    .filter(({ perms }) => perms !== 0);
}

function grantedTo({ scheme, id }: Id, acl: AclList): number {
  return acl
    .filter((it) => it.id.scheme === 'world' || (it.id.scheme === scheme && it.id.id === id))
    .reduce((perms, it) => perms | it.perms, 0);
}
