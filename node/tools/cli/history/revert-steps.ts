/**
 * Turns the plan of a revert into ordinary requests, in an order that exposes nothing.
 *
 * A multi cannot set an ACL. So a znode whose ACL changes along with its data or children first
 * gets an *interim ACL*, which grants only what both ACLs do, and this client what it needs.
 */
import { createRequest } from '../../../client/session/create-request.ts';
import { OpCode } from '../../../core/request/op-code.ts';
import { nextVersion } from '../../../core/request/prepare.ts';
import { CreateMode, type MultiOp } from '../../../core/request/requests.ts';
import { type Acl, type AclList, ANYONE, type Id, Perms } from '../../../core/tree/acl/acl.ts';
import { ownerKind, ttlOf } from '../../../core/tree/owner.ts';
import { childPath, parentOf } from '../../../core/tree/path.ts';
import type { ZnodeRecord } from '../../../core/tree/table/znode.ts';
import { isSameAcl, isSameData } from '../../../storage/history/subtree.ts';
import type { Counter, RevertPlan } from './revert-plan.ts';

/** A request checks only one version, which also matches a znode that was created again. */
export type Expected = Partial<Pick<ZnodeRecord, 'czxid' | 'version' | 'aversion'>>;

export interface WriteStep {
  readonly path: string;
  readonly expected?: Expected;
  readonly ops: readonly MultiOp[];
}

export interface AclStep {
  readonly path: string;
  readonly expected?: Expected;
  readonly acl: AclList;
  readonly aversion: number;
  /** Replaces the interim ACL if the znode's write was skipped. */
  readonly previousAcl?: AclList;
}

export interface RevertSteps {
  readonly interimAcls: readonly AclStep[];
  readonly writes: readonly WriteStep[];
  readonly finalAcls: readonly AclStep[];
}

export interface Caller {
  /** As `whoAmI` reports them. */
  readonly ids: readonly Id[];
  readonly requestBytesMax: number;
}

const PLACEHOLDER_NAME = 'picket-revert-placeholder';

export function listSteps({ actions, counters }: RevertPlan, caller: Caller): RevertSteps {
  const own = ownEntry(caller.ids);
  const parents = new Set(
    actions.filter(({ kind }) => kind !== 'change').map(({ path }) => parentOf(path)),
  );
  const pendingCounters = new Map(counters.map((it) => [it.path, it]));
  const [interimAcls, finalAcls]: [AclStep[], AclStep[]] = [[], []];
  const [deletes, writes]: [WriteStep[], WriteStep[]] = [[], []];
  for (const action of actions) {
    const { path } = action;
    if (action.kind === 'change') {
      const { old, now } = action;
      const { czxid, version } = now;
      let { aversion } = now;
      const hasOtherData = !isSameData(old.data, now.data);
      if (!isSameAcl(old.acl, now.acl)) {
        const step = { path, expected: { czxid, version, aversion }, acl: old.acl, aversion };
        if (hasOtherData || parents.has(path)) {
          interimAcls.push({ ...step, acl: [...intersect(old.acl, now.acl), own] });
          aversion = nextVersion(aversion);
          finalAcls.push({ ...step, expected: { czxid }, aversion, previousAcl: now.acl });
        } else finalAcls.push(step);
      }
      const ops = [{ type: OpCode.setData, path, data: old.data, version }];
      if (hasOtherData) writes.push({ path, expected: { czxid, version, aversion }, ops });
      continue;
    }
    if (action.kind !== 'create') {
      const { czxid, version, aversion } = action.now;
      const ops = [{ type: OpCode.delete, path, version }];
      deletes.push({ path, expected: { czxid, version, aversion }, ops });
    }
    if (action.kind === 'delete') continue;
    // Before the first child, so that a run that finishes an interrupted one plans the rest.
    const counter = pendingCounters.get(parentOf(path));
    pendingCounters.delete(parentOf(path));
    if (counter !== undefined) writes.push(...skipNumbers(counter, own));
    const { old } = action;
    const isTooLarge = estimateBytes(old) > caller.requestBytesMax;
    const needed =
      (parents.has(path) ? Perms.create | Perms.delete : 0) | (isTooLarge ? Perms.write : 0);
    const needsGrant = (own.perms & needed & ~grantedTo(ANYONE, old.acl)) !== 0;
    const acl = needsGrant ? [...old.acl, own] : old.acl;
    if (needsGrant) finalAcls.push({ path, acl: old.acl, aversion: 0 });
    // A create has an ACL too, so the largest values do not fit into one.
    writes.push({ path, ops: [createOp({ ...old, acl, data: isTooLarge ? null : old.data })] });
    if (isTooLarge)
      writes.push({ path, ops: [{ type: OpCode.setData, path, data: old.data, version: 0 }] });
  }
  deletes.sort((a, b) => b.path.length - a.path.length);
  return { interimAcls, writes: [...deletes, ...writes], finalAcls };
}

/** An upper bound for a request. */
export function estimateBytes(op: MultiOp | ZnodeRecord): number {
  const aclBytes = 'acl' in op ? Buffer.byteLength(JSON.stringify(op.acl)) : 0;
  const dataBytes = 'data' in op ? (op.data?.length ?? 0) : 0;
  return 64 + Buffer.byteLength(op.path) + aclBytes + dataBytes;
}

function createOp({ path, data, acl, ephemeralOwner: owner }: ZnodeRecord): MultiOp {
  const kind = ownerKind(owner);
  const mode =
    kind === 'ttl'
      ? { flags: CreateMode.persistentWithTtl, ttlMs: ttlOf(owner) }
      : { flags: kind === 'container' ? CreateMode.container : CreateMode.persistent };
  return createRequest(OpCode.create, path, data, { acl, ...mode });
}

/** Each pair is atomic, so no client ever lists the placeholder. */
function skipNumbers({ path: parent, shortfall }: Counter, own: Acl): WriteStep[] {
  const path = childPath(parent, PLACEHOLDER_NAME);
  const ops = [
    createRequest(OpCode.create, path, null, { acl: [own] }),
    { type: OpCode.delete, path, version: -1 },
  ];
  return Array(shortfall).fill({ path, ops });
}

/** What this client needs in an interim ACL. That is nothing for the super user. */
function ownEntry(ids: readonly Id[]): Acl {
  const address = ids.find(({ scheme }) => scheme === 'ip');
  const isLoggedIn = ids.some(({ scheme }) => scheme !== 'ip' && scheme !== 'world');
  const id = isLoggedIn ? { scheme: 'auth', id: '' } : address;
  if (id === undefined || ids.some(({ scheme }) => scheme === 'super'))
    return { perms: 0, id: ANYONE };
  return { perms: Perms.all & ~Perms.read, id };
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
