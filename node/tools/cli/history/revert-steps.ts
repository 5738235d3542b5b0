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
import type { Action, RevertPlan } from './revert-plan.ts';

/** A request checks only one version, which also matches a znode that was created again. */
export type Expected = Pick<ZnodeRecord, 'czxid' | 'version' | 'aversion'>;

export interface WriteStep {
  readonly path: string;
  readonly expected?: Expected;
  /** The step is skipped if this znode is. */
  readonly requires?: string;
  readonly ops: readonly MultiOp[];
}

export interface AclStep {
  readonly path: string;
  readonly expected?: Expected;
  readonly acl: AclList;
  readonly aversion: number;
  /** Replaces the interim ACL instead, if the znode does not have its old data. */
  readonly previousAcl?: AclList;
}

export interface RevertSteps {
  readonly interimAcls: readonly AclStep[];
  readonly writes: readonly WriteStep[];
  readonly finalAcls: readonly AclStep[];
}

export interface Caller {
  readonly isSuper: boolean;
  readonly requestBytesMax: number;
}

const PLACEHOLDER_NAME = 'picket-revert-placeholder';
/** What an interim ACL grants this client. `auth` stands for its logins. */
const OWN_ENTRY: Acl = { perms: Perms.all & ~Perms.read, id: { scheme: 'auth', id: '' } };
/** The super user needs no entry, but an ACL must have one. */
const EMPTY_ENTRY: Acl = { perms: 0, id: ANYONE };

export function listSteps({ actions, counters }: RevertPlan, caller: Caller): RevertSteps {
  const own = caller.isSuper ? EMPTY_ENTRY : OWN_ENTRY;
  const parents = new Set(
    actions.filter(({ kind }) => kind !== 'change').map(({ path }) => parentOf(path)),
  );
  const creates = actions.filter(({ kind }) => kind === 'create' || kind === 'recreate');
  const lastChildren = new Map(creates.map(({ path }) => [parentOf(path), path]));
  // An earlier child keeps a container from expiring meanwhile. The last one is still missing after
  // an interruption, so the next run plans the rest.
  const shortfalls = new Map(counters.map((it) => [lastChildren.get(it.path), it.shortfall]));
  const [interimAcls, finalAcls]: [AclStep[], AclStep[]] = [[], []];
  const writes = listDeletes(actions);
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
          const expected = {
            czxid,
            version: hasOtherData ? nextVersion(version) : version,
            aversion,
          };
          finalAcls.push({ ...step, expected, aversion, previousAcl: now.acl });
        } else finalAcls.push(step);
      }
      const ops = [{ type: OpCode.setData, path, data: old.data, version }];
      if (hasOtherData) writes.push({ path, expected: { czxid, version, aversion }, ops });
    } else if (action.kind !== 'delete') {
      const ops = placeholderOps(parentOf(path), [EMPTY_ENTRY]);
      for (let i = shortfalls.get(path) ?? 0; i > 0; i -= 1) writes.push({ path, ops });
      const { old } = action;
      // A create has an ACL too, so the largest values do not fit into one.
      const isTooLarge = estimateBytes(old) > caller.requestBytesMax;
      const needed =
        (parents.has(path) ? Perms.create | Perms.delete : 0) | (isTooLarge ? Perms.write : 0);
      const needsGrant = (own.perms & needed & ~grantedTo(ANYONE, old.acl)) !== 0;
      const acl = needsGrant ? [...old.acl, own] : old.acl;
      if (needsGrant) finalAcls.push({ path, acl: old.acl, aversion: 0 });
      writes.push({ path, ops: [createOp({ ...old, acl, data: isTooLarge ? null : old.data })] });
      if (isTooLarge)
        writes.push({ path, ops: [{ type: OpCode.setData, path, data: old.data, version: 0 }] });
    }
  }
  return { interimAcls, writes, finalAcls };
}

/** Children first. A subtree that is to be recreated goes only once its ACLs have been tried. */
function listDeletes(actions: readonly Action[]): WriteStep[] {
  const tops = new Map<string, string>();
  const trials = new Map<string, WriteStep>();
  const deletes: WriteStep[] = [];
  for (const action of actions) {
    if (action.kind === 'create' || action.kind === 'change') continue;
    const { path, now } = action;
    const ops = [{ type: OpCode.delete, path, version: now.version }];
    const top = action.kind === 'recreate' ? (tops.get(parentOf(path)) ?? path) : path;
    deletes.push({ path, expected: now, requires: top, ops });
    if (action.kind === 'delete') continue;
    tops.set(path, top);
    const { acl } = action.old;
    trials.set(JSON.stringify([top, acl]), { path: top, ops: placeholderOps(parentOf(top), acl) });
  }
  return [...trials.values(), ...deletes.sort((a, b) => b.path.length - a.path.length)];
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

/** Uses up a sequence number. The pair is atomic, so no client ever lists the placeholder. */
function placeholderOps(parent: string, acl: AclList): MultiOp[] {
  const path = childPath(parent, PLACEHOLDER_NAME);
  return [
    createRequest(OpCode.create, path, null, { acl }),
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
