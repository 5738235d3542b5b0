/**
 * A minimal model of the data tree, written from ZooKeeper's documentation and independent of the
 * server code. It executes requests sequentially and returns the expected response to each.
 * Permissions are modeled in access-model.ts.
 */
import { ErrorCode } from '../../../core/request/error-code.ts';
import { OpCode } from '../../../core/request/op-code.ts';
import type { CreateRequest, MultiOp, Request } from '../../../core/request/requests.ts';
import { CreateMode } from '../../../core/request/requests.ts';
import { NO_SESSION, SessionId } from '../../../core/session-id.ts';
import type { AclList } from '../../../core/tree/acl/acl.ts';
import type { Stat } from '../../../core/tree/stat.ts';
import type { Data } from '../../../core/tree/txn.ts';
import type { Zxid } from '../../../core/zxid.ts';
import { ANONYMOUS, type ClientIdentity } from '../clients/identity.ts';
import { AclBit, isAllowed, storedAclFor } from './access-model.ts';

export interface ModelZnode extends Omit<Stat, 'dataLength' | 'numChildren'> {
  readonly data: Data;
  readonly acl: AclList;
  /** The number of children ever created, which is the next sequence number. */
  readonly createCount: number;
}

export interface ModelResult {
  readonly err: number;
  readonly path?: string;
  readonly stat?: Stat;
  readonly results?: readonly ModelResult[];
}

/** A change that can trigger watches. */
export interface TreeChange {
  readonly type: 'created' | 'deleted' | 'changed';
  readonly path: string;
  readonly zxid: Zxid;
  /** The ACLs of the znode and of its parent, which determine who receives the event. */
  readonly acl?: AclList;
  readonly parentAcl?: AclList;
}

/** The session, zxid and time with which a request executes. */
export interface TxnContext {
  readonly session: SessionId;
  readonly zxid: Zxid;
  readonly timeMs: number;
  /** The identity of the client. Default: anonymous. */
  readonly identity?: ClientIdentity;
}

/** Special ephemeralOwner values that mark containers and TTL znodes. */
const CONTAINER = SessionId.fromBigInt(1n << 63n);
const TTL = 0xffn << 56n;
const OPEN_ACL: AclList = [{ perms: 31, id: { scheme: 'world', id: 'anyone' } }];

export class ZnodeModel {
  readonly nodes = new Map<string, ModelZnode>();
  readonly children = new Map<string, Set<string>>();
  readonly sessions = new Set<string>();
  changes: TreeChange[] = [];
  private undo: (() => void)[] = [];

  constructor() {
    for (const path of ['/', '/zookeeper', '/zookeeper/quota', '/zookeeper/config']) {
      const context = { session: NO_SESSION, zxid: 0, timeMs: 0 };
      this.nodes.set(path, createZnode(context, Buffer.alloc(0), OPEN_ACL));
      this.children.set(path, new Set());
      if (path !== '/') this.children.get(parentOf(path))?.add(nameOf(path));
    }
    // ZooKeeper reports cversion as 2 * creates - children. Built-in znodes count as 0 creates.
    for (const path of ['/', '/zookeeper']) {
      const node = this.nodes.get(path);
      const count = this.children.get(path)?.size ?? 0;
      if (node !== undefined) this.nodes.set(path, { ...node, cversion: -count });
    }
  }

  statOf(path: string): Stat | undefined {
    const node = this.nodes.get(path);
    if (node === undefined) return undefined;
    const { data, createCount: _, acl: __, ...stat } = node;
    const numChildren = this.children.get(path)?.size ?? 0;
    // The stat hides the owner values that mark containers and TTL znodes.
    const ephemeralOwner = isSession(node.ephemeralOwner) ? node.ephemeralOwner : NO_SESSION;
    return { ...stat, ephemeralOwner, dataLength: data?.length ?? 0, numChildren };
  }

  write(request: Request, context: TxnContext): ModelResult {
    this.undo = [];
    switch (request.type) {
      case OpCode.closeSession:
        this.closeSession(context);
        return { err: ErrorCode.ok };
      case OpCode.multi:
        return this.multi(request.ops, context);
      case OpCode.create:
      case OpCode.create2:
      case OpCode.createContainer:
      case OpCode.createTtl:
      case OpCode.delete:
      case OpCode.setData:
        return this.applyOp(request, context);
      case OpCode.setAcl:
        return this.setAcl(request, context);
      default:
        throw new Error(`the model does not support writes of type ${request.type}`);
    }
  }

  closeSession(context: TxnContext): void {
    for (const [path, { ephemeralOwner }] of [...this.nodes]) {
      if (!ephemeralOwner.isNone && ephemeralOwner.equals(context.session))
        this.removeNode(path, context);
    }
    this.sessions.delete(`${context.session}`);
  }

  /** Deletes a container or TTL znode. Returns the reason if it must not be deleted, else null. */
  expire(path: string, context: TxnContext): string | null {
    const node = this.nodes.get(path);
    if (node === undefined) return 'does not exist';
    if (this.childrenOf(path).size > 0) return 'has children';
    if (node.ephemeralOwner.isNone || isSession(node.ephemeralOwner)) return 'must not expire';
    if (node.ephemeralOwner.equals(CONTAINER) && node.createCount === 0)
      return 'never had children';
    this.undo = [];
    this.removeNode(path, context);
    return null;
  }

  private setAcl(
    { path, acl, version }: Extract<Request, { type: typeof OpCode.setAcl }>,
    { identity = ANONYMOUS }: TxnContext,
  ): ModelResult {
    const stored = storedAclFor(acl, identity);
    if (stored === null) return { err: ErrorCode.invalidAcl };
    const node = this.nodes.get(path);
    if (node === undefined) return { err: ErrorCode.noNode };
    if (!isAllowed(node.acl, AclBit.admin, identity)) return { err: ErrorCode.noAuth };
    if (version !== -1 && version !== node.aversion) return { err: ErrorCode.badVersion };
    this.put(path, { ...node, acl: stored, aversion: node.aversion + 1 });
    return this.successResult(path);
  }

  private multi(ops: readonly MultiOp[], context: TxnContext): ModelResult {
    const results: ModelResult[] = [];
    const changeCount = this.changes.length;
    for (const op of ops) {
      const result = this.applyOp(op, context);
      if (result.err !== ErrorCode.ok) {
        for (const undo of this.undo.reverse()) undo();
        this.changes.length = changeCount;
        const failedAt = results.length;
        return {
          err: result.err,
          results: ops.map((_, index) => ({ err: errOf(index, failedAt, result.err) })),
        };
      }
      results.push(result);
    }
    return { err: ErrorCode.ok, results };
  }

  private applyOp(op: MultiOp, context: TxnContext): ModelResult {
    const { identity = ANONYMOUS } = context;
    switch (op.type) {
      case OpCode.delete:
      case OpCode.setData:
      case OpCode.check: {
        const node = this.nodes.get(op.path);
        const aclNode = op.type === OpCode.delete ? this.nodes.get(parentOf(op.path)) : node;
        if (aclNode === undefined) return { err: ErrorCode.noNode };
        if (!isAllowed(aclNode.acl, PERMISSIONS[op.type], identity))
          return { err: ErrorCode.noAuth };
        if (node === undefined) return { err: ErrorCode.noNode };
        if (op.version !== -1 && op.version !== node.version) return { err: ErrorCode.badVersion };
        if (op.type === OpCode.check) return { err: ErrorCode.ok };
        if (op.type === OpCode.delete) return this.delete(op.path, context);
        const { zxid, timeMs } = context;
        const { data } = op;
        const version = node.version + 1;
        this.put(op.path, { ...node, data, version, mzxid: zxid, mtime: timeMs });
        this.changes.push({ type: 'changed', path: op.path, zxid, acl: node.acl });
        return this.successResult(op.path);
      }
      default:
        return this.create(op, context);
    }
  }

  private create(op: CreateRequest, context: TxnContext): ModelResult {
    const { identity = ANONYMOUS } = context;
    const acl = storedAclFor(op.acl, identity);
    if (acl === null) return { err: ErrorCode.invalidAcl };
    const parentPath = parentOf(op.path);
    const parent = this.nodes.get(parentPath);
    if (parent === undefined) return { err: ErrorCode.noNode };
    if (!isAllowed(parent.acl, AclBit.create, identity)) return { err: ErrorCode.noAuth };
    const { flags } = op;
    const isSequential =
      flags === CreateMode.persistentSequential || flags === CreateMode.ephemeralSequential;
    const path = isSequential ? op.path + String(parent.createCount).padStart(10, '0') : op.path;
    if (this.nodes.has(path)) return { err: ErrorCode.nodeExists };
    if (isSession(parent.ephemeralOwner)) return { err: ErrorCode.noChildrenForEphemerals };
    const { zxid } = context;
    const cversion = parent.cversion + 1;
    const createCount = parent.createCount + 1;
    this.put(parentPath, { ...parent, cversion, createCount, pzxid: zxid });
    this.put(path, { ...createZnode(context, op.data, acl), ephemeralOwner: ownerOf(op, context) });
    const siblings = this.childrenOf(parentPath);
    siblings.add(nameOf(path));
    this.undo.push(() => siblings.delete(nameOf(path)));
    this.changes.push({ type: 'created', path, zxid, acl, parentAcl: parent.acl });
    return { ...this.successResult(path), path };
  }

  private delete(path: string, context: TxnContext): ModelResult {
    if (this.childrenOf(path).size > 0) return { err: ErrorCode.notEmpty };
    this.removeNode(path, context);
    return { err: ErrorCode.ok };
  }

  private removeNode(path: string, { zxid }: TxnContext): void {
    const parentPath = parentOf(path);
    const parent = this.nodes.get(parentPath);
    const acl = this.nodes.get(path)?.acl ?? OPEN_ACL;
    if (parent === undefined) throw new Error(`the model has lost the parent of ${path}`);
    this.put(parentPath, { ...parent, cversion: parent.cversion + 1, pzxid: zxid });
    const siblings = this.childrenOf(parentPath);
    siblings.delete(nameOf(path));
    this.undo.push(() => siblings.add(nameOf(path)));
    this.put(path, undefined);
    this.changes.push({ type: 'deleted', path, zxid, acl, parentAcl: parent.acl });
  }

  private successResult(path: string): ModelResult {
    const stat = this.statOf(path);
    return stat === undefined ? { err: ErrorCode.ok } : { err: ErrorCode.ok, stat };
  }

  private put(path: string, node: ModelZnode | undefined): void {
    const previous = this.nodes.get(path);
    this.undo.push(() => this.set(path, previous));
    this.set(path, node);
  }

  private set(path: string, node: ModelZnode | undefined): void {
    if (node === undefined) this.nodes.delete(path);
    else this.nodes.set(path, node);
  }

  private childrenOf(path: string): Set<string> {
    let names = this.children.get(path);
    if (names === undefined) {
      names = new Set();
      this.children.set(path, names);
    }
    return names;
  }
}

const PERMISSIONS = {
  [OpCode.delete]: AclBit.delete,
  [OpCode.setData]: AclBit.write,
  [OpCode.check]: AclBit.read,
} as const;

function isSession(owner: SessionId): boolean {
  return !owner.isNone && !owner.equals(CONTAINER) && owner.hi >>> 24 !== 0xff;
}

function ownerOf({ type, flags, ttlMs }: CreateRequest, { session }: TxnContext): SessionId {
  if (type === OpCode.createContainer) return CONTAINER;
  if (type === OpCode.createTtl) return SessionId.fromBigInt(TTL | BigInt(ttlMs));
  const isEphemeral = flags === CreateMode.ephemeral || flags === CreateMode.ephemeralSequential;
  return isEphemeral ? session : NO_SESSION;
}

function createZnode({ zxid, timeMs }: TxnContext, data: Data, acl: AclList): ModelZnode {
  return {
    data,
    acl,
    czxid: zxid,
    mzxid: zxid,
    pzxid: zxid,
    ctime: timeMs,
    mtime: timeMs,
    version: 0,
    cversion: 0,
    aversion: 0,
    ephemeralOwner: NO_SESSION,
    createCount: 0,
  };
}

/** The error code of operation `index` in a multi that failed at operation `failedAt`. */
function errOf(index: number, failedAt: number, err: number): number {
  if (index < failedAt) return ErrorCode.ok;
  return index === failedAt ? err : ErrorCode.runtimeInconsistency;
}

export function parentOf(path: string): string {
  return path.slice(0, path.lastIndexOf('/')) || '/';
}

export function nameOf(path: string): string {
  return path.slice(path.lastIndexOf('/') + 1);
}
