/** API handlers that modify one znode. */
import { isDeepStrictEqual } from 'node:util';
import { createRequest } from '../../../../client/session/create-request.ts';
import { OpCode } from '../../../../core/request/op-code.ts';
import type { ExpectedStat } from '../../../../core/request/requests.ts';
import { fixupAcl, OPTIONAL_SCHEMES } from '../../../../core/tree/acl/access.ts';
import { type AclList, Perms } from '../../../../core/tree/acl/acl.ts';
import { parentOf } from '../../../../core/tree/path.ts';
import type { Znode } from '../../../../core/tree/table/znode.ts';
import { formatZxid } from '../../../../core/zxid.ts';
import { HttpError } from '../../../http/http-error.ts';
import { checkRequestSize, writeAll } from './batches.ts';
import type { ApiCall } from './call.ts';
import { encodeAcl, parseAcl, parseData } from './values.ts';

/** The znode inherits its parent's ACL, so that a protected subtree stays protected. */
export async function createZnode(call: ApiCall): Promise<void> {
  const { path } = call;
  const data = parseData(await call.body('text', 'base64'), 'The body');
  const { acl } = call.requireZnode(parentOf(path));
  await writeAll(call, [createRequest(OpCode.create, path, data, { acl })]);
}

export async function setData(call: ApiCall): Promise<void> {
  const { path, version } = call;
  const data = parseData(await call.body('text', 'base64'), 'The body');
  const expected = expectSameZnode(call);
  await writeAll(call, [{ type: OpCode.setData, path, data, version, expected }]);
}

export async function setAcl(call: ApiCall): Promise<void> {
  const { path, version, caller } = call;
  const { acl: entries } = await call.body('acl');
  const acl = parseAcl(entries, 'acl', call.ui.runtime.config.digestAlgorithm);
  checkRequestSize(call, { path, acl });
  // Allow all optional schemes: the leader may accept one that is disabled on this server, and
  // rejecting it here would skip the lockout check.
  const stored = fixupAcl(acl, caller.ids, undefined, OPTIONAL_SCHEMES);
  if (typeof stored !== 'number') checkNoLockout(call, stored);
  const expected = expectSameZnode(call);
  if (typeof stored !== 'number' && isRepeatedAcl(call, stored)) return;
  await call.client.setAcl(path, acl, version, expected);
}

export function checkNoLockout({ access }: ApiCall, acl: AclList): void {
  if (access.allows(acl, Perms.read) && access.allows(acl, Perms.admin)) return;
  const remedy = 'it needs an entry that lets you read the znode and change its ACL';
  throw new HttpError(400, `This ACL would lock you out; ${remedy}.`);
}

/** After a lost reply, a caller who sent passwords cannot tell whether the stored ACL is theirs. */
function isRepeatedAcl({ tree, path, version }: ApiCall, acl: AclList): boolean {
  const node = tree.get(path);
  return node?.aversion === version + 1 && isDeepStrictEqual(encodeAcl(node.acl), encodeAcl(acl));
}

/** Makes a write fail if the leader has already replaced this znode, or changed its ACL. */
export function expectedStatOf({ czxid, aversion }: Znode): ExpectedStat {
  return { czxid, aversion, version: -1 };
}

/** A deleted and recreated znode can have the same version, so compare czxid too. */
function expectSameZnode(call: ApiCall): ExpectedStat | undefined {
  const { path, query } = call;
  if (!query.has('czxid')) return undefined;
  const node = call.requireReadable(path);
  if (query.get('czxid') === formatZxid(node.czxid)) return expectedStatOf(node);
  throw new HttpError(409, `The znode ${path} was deleted and recreated; reload it.`);
}
