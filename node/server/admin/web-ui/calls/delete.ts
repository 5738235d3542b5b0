/**
 * Recursive delete, and its immediate undo. The subtree must have the znodes that `countSubtree`
 * previewed, whatever their data, and the caller must be allowed to delete all of them.
 */
import { isTwin } from '../../../../core/locks/twins.ts';
import { OpCode } from '../../../../core/request/op-code.ts';
import type { CreateRequest, DeleteRequest } from '../../../../core/request/requests.ts';
import { Perms } from '../../../../core/tree/acl/acl.ts';
import { containsDigest } from '../../../../core/tree/acl/acl-table.ts';
import { SPECIAL_PATHS } from '../../../../core/tree/special-znodes.ts';
import { formatZxid, type Zxid } from '../../../../core/zxid.ts';
import { HttpError } from '../../../http/http-error.ts';
import type { DeleteResponse, Restoration, SubtreeCount } from '../api-types.ts';
import type { DeletedSubtree } from '../history/deleted-subtrees.ts';
import { WEB_UI_LIMITS } from '../limits.ts';
import { undoTokenOf } from '../undo-token.ts';
import { writeAll } from './batches.ts';
import type { ApiCall } from './call.ts';
import { recreateRequest } from './changes.ts';
import { walkSubtree } from './subtree-walk.ts';

export function countSubtree(call: ApiCall): Promise<SubtreeCount> {
  return call.runLimited('subtrees', async () => {
    // A long walk can miss a znode that is created meanwhile, so it vouches for no later change.
    const { lastZxid } = call.tree;
    const { preview, zxid } = await planDelete(call, false);
    return { ...preview, zxid: formatZxid(Math.min(zxid, lastZxid)) };
  });
}

export function deleteSubtree(call: ApiCall): Promise<DeleteResponse> {
  const countedZxid = call.requireParam('zxid');
  const shouldKeep = call.flag('keep');
  return call.runLimited('subtrees', async () => {
    const { ops, preview, zxid, copy } = await planDelete(call, shouldKeep);
    if (formatZxid(zxid) !== countedZxid) {
      const reason = 'znodes were added to or removed from the subtree since it was counted';
      throw new HttpError(409, `Nothing was deleted: ${reason}.`);
    }
    await writeAll(call, ops);
    if (!shouldKeep || !preview.isRestorable) return {};
    const token = undoTokenOf(call.path, countedZxid);
    call.ui.deleted.add(token, copy);
    return { token };
  });
}

export function previewRestore(call: ApiCall): Restoration {
  return planRestore(call).restoration;
}

export function restoreSubtree(call: ApiCall): Promise<Restoration> {
  const { ops, restoration } = planRestore(call);
  if (ops.length === 0) throw new HttpError(409, 'The subtree has already been recreated.');
  return call.runLimited('subtrees', async () => {
    await writeAll(call, ops);
    call.ui.deleted.remove(call.requireParam('token'));
    return restoration;
  });
}

function planRestore(call: ApiCall): { ops: CreateRequest[]; restoration: Restoration } {
  const { creates } = call.ui.deleted.find(call.requireParam('token'), call.caller.user) ?? {};
  if (creates === undefined) {
    throw new HttpError(404, 'This server no longer has a copy of the subtree; try the history.');
  }
  const { tree } = call;
  const ops: CreateRequest[] = [];
  const existing: string[] = [];
  for (const create of creates) {
    if (tree.get(create.path) === undefined) ops.push(create);
    else existing.push(create.path);
  }
  return { ops, restoration: { missing: ops.length, existing } };
}

interface Plan {
  /** The deletes, with children before their parents. */
  readonly ops: readonly DeleteRequest[];
  readonly preview: Omit<SubtreeCount, 'zxid'>;
  readonly zxid: Zxid;
  /** The data for `restoreSubtree`. Complete only with `shouldCopy` and `isRestorable`. */
  readonly copy: DeletedSubtree;
}

async function planDelete(call: ApiCall, shouldCopy: boolean): Promise<Plan> {
  if (SPECIAL_PATHS.includes(call.path)) {
    throw new HttpError(400, `The znode ${call.path} is internal and cannot be deleted.`);
  }
  const ops: DeleteRequest[] = [];
  const creates: CreateRequest[] = [];
  const ephemerals: string[] = [];
  const { changes } = call.ui;
  let count = 0;
  let zxid = 0;
  let bytes = 0;
  let canRecreate = true;
  const login = call.caller.isSuper
    ? undefined
    : call.caller.ids.find((it) => it.scheme === 'digest');
  let loginUses = 0;
  await walkSubtree(call, 'use deleteall in picket cli', (node, isReadable) => {
    const { path } = node;
    if (!isReadable || !call.access.allows(node.parent.acl, Perms.delete)) {
      const verb = isReadable ? 'delete' : 'read';
      throw new HttpError(403, `Nothing was deleted: you lack permission to ${verb} ${path}.`);
    }
    ops.push({ type: OpCode.delete, path, version: -1 });
    const isHidden = node.isEphemeral && isTwin(path) && path !== call.path;
    if (!isHidden) count += 1;
    if (!isHidden && node.isEphemeral) ephemerals.push(path);
    zxid = Math.max(zxid, node.czxid, node.pzxid);
    bytes += changes.sizeOf(path, node.dataLength, node.acl);
    if (shouldCopy && !node.isEphemeral && bytes <= WEB_UI_LIMITS.subtreeBytesMax) {
      const data = node.dataView && new Uint8Array(node.dataView);
      creates.push(recreateRequest(path, data, node.acl, node.ephemeralOwner));
    }
    canRecreate &&= call.access.allows(node.parent.acl, Perms.create);
    if (login !== undefined && containsDigest(node.acl, login.id)) loginUses += 1;
    return true;
  });
  const isUndoable = canRecreate && changes.canHold(ops.length, bytes);
  const endsLogin = loginUses > 0 && loginUses >= call.tree.countDigestUses(login?.id ?? '');
  const isRestorable =
    canRecreate && bytes <= WEB_UI_LIMITS.subtreeBytesMax && ephemerals.length < count;
  return {
    ops: ops.reverse(),
    preview: { count, ephemerals, isUndoable, isRestorable, endsLogin },
    zxid,
    copy: { user: call.caller.user, creates, bytes },
  };
}
