/**
 * Recursive delete, and its immediate undo. The subtree must be unchanged since `countSubtree`
 * previewed it, and the caller must be allowed to delete all of it.
 */
import { OpCode } from '../../../../core/request/op-code.ts';
import type { CreateRequest, DeleteRequest } from '../../../../core/request/requests.ts';
import { Perms } from '../../../../core/tree/acl/acl.ts';
import { containsDigest } from '../../../../core/tree/acl/acl-table.ts';
import { SPECIAL_PATHS } from '../../../../core/tree/special-znodes.ts';
import { formatZxid } from '../../../../core/zxid.ts';
import { HttpError } from '../../../http/http-error.ts';
import type { DeleteResponse, SubtreeCount } from '../api-types.ts';
import type { DeletedSubtree } from '../history/deleted-subtrees.ts';
import { WEB_UI_LIMITS } from '../limits.ts';
import { writeAll } from './batches.ts';
import type { ApiCall } from './call.ts';
import { recreateRequest } from './changes.ts';
import { walkSubtree } from './subtree-walk.ts';

export function countSubtree(call: ApiCall): Promise<SubtreeCount> {
  return call.runLimited('subtrees', async () => {
    const { ops, preview } = await planDelete(call, false);
    return { count: ops.length, ...preview };
  });
}

export function deleteSubtree(call: ApiCall): Promise<DeleteResponse> {
  const countedZxid = call.requireParam('zxid');
  const shouldKeep = call.flag('keep');
  return call.runLimited('subtrees', async () => {
    const { ops, preview, copy } = await planDelete(call, shouldKeep);
    if (preview.zxid !== countedZxid) {
      const reason = 'the subtree has changed since it was counted';
      throw new HttpError(409, `Nothing was deleted: ${reason}.`);
    }
    await writeAll(call, ops);
    return shouldKeep && preview.isRestorable ? { token: call.ui.deleted.add(copy) } : {};
  });
}

export function restoreSubtree(call: ApiCall): Promise<void> {
  const token = call.requireParam('token');
  const { creates } = call.ui.deleted.find(token, call.caller.user) ?? {};
  if (creates === undefined) {
    throw new HttpError(404, 'This server no longer has a copy of the subtree; try the history.');
  }
  return call.runLimited('subtrees', async () => {
    await writeAll(call, creates);
    call.ui.deleted.remove(token);
  });
}

interface Plan {
  /** The deletes, with children before their parents. */
  readonly ops: readonly DeleteRequest[];
  readonly preview: Omit<SubtreeCount, 'count'>;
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
  let zxid = 0;
  let bytes = 0;
  let canRecreate = true;
  const login = call.caller.isSuper
    ? undefined
    : call.caller.ids.find((it) => it.scheme === 'digest');
  let loginUses = 0;
  await walkSubtree(call, 'use deleteall in picket cli', (node, isReadable) => {
    const { path, version } = node;
    if (!isReadable || !call.access.allows(node.parent.acl, Perms.delete)) {
      const verb = isReadable ? 'delete' : 'read';
      throw new HttpError(403, `Nothing was deleted: you lack permission to ${verb} ${path}.`);
    }
    ops.push({ type: OpCode.delete, path, version });
    if (node.isEphemeral) ephemerals.push(path);
    zxid = Math.max(zxid, node.mzxid, node.pzxid);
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
    canRecreate && bytes <= WEB_UI_LIMITS.subtreeBytesMax && ephemerals.length < ops.length;
  return {
    ops: ops.reverse(),
    preview: { ephemerals, isUndoable, isRestorable, endsLogin, zxid: formatZxid(zxid) },
    copy: { user: call.caller.user, creates, bytes },
  };
}
