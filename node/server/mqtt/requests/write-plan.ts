/**
 * Turns a write request into the operations of a multi. It checks the local tree first, in
 * ZooKeeper's order, because a write that the leader rejects is still journaled on every server.
 * The leader checks again, so a concurrent change cannot get past these checks.
 */
import { createRequest } from '../../../client/session/create-request.ts';
import { ErrorCode } from '../../../core/request/error-code.ts';
import { OpCode } from '../../../core/request/op-code.ts';
import { nextVersion } from '../../../core/request/prepare.ts';
import { CreateMode, type MultiOp } from '../../../core/request/requests.ts';
import type { DataTree } from '../../../core/tree/data-tree.ts';
import { parentOf } from '../../../core/tree/path.ts';
import type { Znode } from '../../../core/tree/table/znode.ts';
import type { Data } from '../../../core/tree/txn.ts';
import { type Access, isPublic } from './access.ts';
import { REQUEST_LIMITS } from './limits.ts';
import type { WriteResult } from './receipts.ts';
import { badArguments, type Request, RequestError } from './request.ts';

export interface WritePlan {
  /** The request's own operation is the last. Empty for a set that changes nothing. */
  readonly ops: readonly MultiOp[];
  /** The result, unless another client's write comes first. */
  readonly predicted: WriteResult;
  /** Anyone may read the data that is written. */
  readonly isPublic: boolean;
}

/** Throws RequestError. */
export function planWrite(request: Request, tree: DataTree, access: Access): WritePlan {
  const node = request.isSequential ? undefined : tree.get(request.path);
  if (request.op === 'create' || (request.isPlain && node === undefined)) {
    return planCreate(request, tree, access);
  }
  if (node === undefined) throw noNode();
  return request.op === 'delete'
    ? planDelete(request, node, access)
    : planSet(request, node, access);
}

export function noNode(): RequestError {
  return new RequestError(ErrorCode.noNode, 'the znode does not exist');
}

function planCreate(request: Request, tree: DataTree, access: Access): WritePlan {
  const { path, data, isSequential, isPlain } = request;
  const { missingParentsMax } = REQUEST_LIMITS;
  const missing: string[] = [];
  let ancestor = tree.get(parentOf(path));
  while (ancestor === undefined) {
    if (!isPlain)
      throw new RequestError(ErrorCode.noNode, 'the parent does not exist; create it first');
    if (missing.length === missingParentsMax) {
      throw badArguments(
        `over ${missingParentsMax} parents are missing; create some of them first`,
      );
    }
    const parent = parentOf(missing[0] ?? path);
    missing.unshift(parent);
    ancestor = tree.get(parentOf(parent));
  }
  access.checkPermission(ancestor, 'create');
  if (!isSequential && tree.get(path) !== undefined) {
    throw new RequestError(ErrorCode.nodeExists, 'the znode already exists');
  }
  if (ancestor.isEphemeral) {
    throw new RequestError(ErrorCode.noChildrenForEphemerals, 'the parent is an ephemeral znode');
  }
  const { acl } = ancestor;
  const flags = isSequential ? CreateMode.persistentSequential : CreateMode.persistent;
  const parents = missing.map((parent) => createRequest(OpCode.create, parent, '', { acl }));
  return {
    ops: [...parents, createRequest(OpCode.create, path, data, { acl, flags })],
    predicted: {
      path: isSequential ? null : undefined,
      version: 0,
      changed: isPlain ? true : undefined,
    },
    isPublic: isPublic(acl),
  };
}

function planSet({ path, data, version }: Request, node: Znode, access: Access): WritePlan {
  access.checkPermission(node, 'write');
  checkVersion(node, version, access);
  // Always write if the data is unpublished, or `changed: false` would confirm a client's guess.
  const changed = !access.isPublished(node) || !isSame(node.dataView, data);
  return {
    ops: changed ? [{ type: OpCode.setData, path, data, version }] : [],
    predicted: { version: changed ? nextVersion(node.version) : node.version, changed },
    isPublic: isPublic(node.acl),
  };
}

function planDelete({ path, version }: Request, node: Znode, access: Access): WritePlan {
  if (path === '/') throw badArguments('the root cannot be deleted');
  access.checkPermission(node.parent, 'delete');
  checkVersion(node, version, access);
  if (node.numChildren > 0) {
    throw new RequestError(ErrorCode.notEmpty, 'the znode has children; delete them first');
  }
  return { ops: [{ type: OpCode.delete, path, version }], predicted: {}, isPublic: true };
}

function checkVersion(node: Znode, version: number, access: Access): void {
  if (version === -1 || version === node.version) return;
  const actual = access.hides(node) ? 'another' : `version ${node.version}`;
  const message = `version is ${version}, but the znode has ${actual}`;
  throw new RequestError(ErrorCode.badVersion, message);
}

function isSame(a: Data, b: Data): boolean {
  return a === null || b === null ? a === b : Buffer.compare(a, b) === 0;
}
