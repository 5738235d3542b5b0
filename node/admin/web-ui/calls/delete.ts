/** Recursive delete. The subtree must be unchanged since it was counted, and fully deletable. */
import { OpCode } from '../../../core/request/op-code.ts';
import type { DeleteRequest } from '../../../core/request/requests.ts';
import { Perms } from '../../../core/tree/acl/acl.ts';
import { containsDigest } from '../../../core/tree/acl/acl-table.ts';
import { SPECIAL_PATHS } from '../../../core/tree/special-znodes.ts';
import { formatZxid } from '../../../core/zxid.ts';
import { HttpError } from '../../../http/http-error.ts';
import type { SubtreeCount } from '../api-types.ts';
import { writeAll } from './batches.ts';
import type { ApiCall } from './call.ts';
import { walkSubtree } from './subtree-walk.ts';

export function countSubtree(call: ApiCall): Promise<SubtreeCount> {
  return call.runLimited('subtrees', async () => {
    const { ops, ...plan } = await planDelete(call);
    return { count: ops.length, ...plan };
  });
}

export function deleteSubtree(call: ApiCall): Promise<void> {
  const countedZxid = call.requireParam('zxid');
  return call.runLimited('subtrees', async () => {
    const { ops, zxid } = await planDelete(call);
    if (zxid === countedZxid) return await writeAll(call, ops);
    throw new HttpError(409, 'Nothing was deleted: the subtree has changed since it was counted.');
  });
}

interface Plan extends Omit<SubtreeCount, 'count'> {
  /** The deletes, with children before their parents. */
  readonly ops: readonly DeleteRequest[];
}

async function planDelete(call: ApiCall): Promise<Plan> {
  if (SPECIAL_PATHS.includes(call.path)) {
    throw new HttpError(400, `The znode ${call.path} is internal and cannot be deleted.`);
  }
  const ops: DeleteRequest[] = [];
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
    canRecreate &&= call.access.allows(node.parent.acl, Perms.create);
    if (login !== undefined && containsDigest(node.acl, login.id)) loginUses += 1;
    return true;
  });
  const isUndoable = canRecreate && changes.canHold(ops.length, bytes);
  const endsLogin = loginUses > 0 && loginUses >= call.tree.countDigestUses(login?.id ?? '');
  return { ops: ops.reverse(), ephemerals, isUndoable, endsLogin, zxid: formatZxid(zxid) };
}
