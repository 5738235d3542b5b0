/** API handlers that read the tree: one znode, a page of its children, or a search. */
import { ownerKind, ttlOf } from '../../../../core/tree/owner.ts';
import { formatZxid } from '../../../../core/zxid.ts';
import { HttpError } from '../../../http/http-error.ts';
import type { Children, Rows, ZnodeResponse } from '../api-types.ts';
import { WEB_UI_LIMITS } from '../limits.ts';
import { countHiddenChildren } from '../queries/access-checker.ts';
import { listChildrenPage, type RowOptions } from '../queries/children-page.ts';
import { NATURAL_ORDER, PLAIN_ORDER } from '../queries/name-order.ts';
import { BYTES_PER_UNIT } from '../queries/scan.ts';
import { search } from '../queries/search.ts';
import type { ApiCall } from './call.ts';
import { encodeAcl, encodeContent } from './values.ts';

const { rowsMax, searchCharsMax } = WEB_UI_LIMITS;

export async function getZnode(call: ApiCall): Promise<ZnodeResponse> {
  const { path, access } = call;
  const node = call.requireReadable(path);
  const owner = ownerKind(node.ephemeralOwner);
  const metadata = {
    owner,
    session: owner === 'session' ? String(node.ephemeralOwner) : null,
    ttlMs: owner === 'ttl' ? ttlOf(node.ephemeralOwner) : null,
    perms: access.permsOf(node.acl),
    parentPerms: access.permsOf(node.parent.acl),
  };
  const { client } = call;
  const [{ data, stat }, aclReply] = await Promise.all([client.getData(path), client.getAcl(path)]);
  return {
    path,
    ...metadata,
    czxid: formatZxid(stat.czxid),
    mzxid: formatZxid(stat.mzxid),
    ctime: stat.ctime,
    mtime: stat.mtime,
    version: stat.version,
    aversion: aclReply.stat.aversion,
    acl: encodeAcl(aclReply.acl),
    ...encodeContent(data),
  };
}

export async function getChildren(call: ApiCall): Promise<Children> {
  const { path, access } = call;
  const parent = call.requireReadable(path);
  const [count, pzxid] = [parent.numChildren - countHiddenChildren(parent), parent.pzxid];
  const after = call.query.get('after') ?? '';
  const options = parseRowOptions(call);
  const page = await call.scan(count, (tree) =>
    listChildrenPage(tree, access, path, after, rowsMax, options),
  );
  return { ...page, count, pzxid: formatZxid(pzxid) };
}

export function getSearch(call: ApiCall): Promise<Rows> {
  const { path, access } = call;
  const text = call.requireParam('text');
  if (text.length > searchCharsMax) {
    throw new HttpError(400, `The search text is limited to ${searchCharsMax} characters.`);
  }
  const size = call.tree.nodeCount + call.requireReadable(path).descendantBytes / BYTES_PER_UNIT;
  const options = parseRowOptions(call);
  return call.scan(size, (tree) => search(tree, access, path, text, rowsMax, options));
}

function parseRowOptions(call: ApiCall): RowOptions {
  const isNatural = call.choice('order', 'plain', 'natural') === 'natural';
  return { order: isNatural ? NATURAL_ORDER : PLAIN_ORDER, hasPreviews: call.flag('values') };
}
