/**
 * What a client that sets its watches again is to be told at once, and which watches are left: by
 * the tree at the zxid of the answer, and the zxid that the client had seen.
 */
import type { SetWatchesRequest } from '../../core/request/requests.ts';
import type { Zxid } from '../../core/zxid.ts';
import type { ZnodeModel } from './znode-model.ts';

export const EventType = { created: 1, deleted: 2, changed: 3, children: 4 } as const;

export interface Due {
  readonly type: number;
  readonly path: string;
  readonly zxid: Zxid;
}

export interface Restored {
  readonly told: readonly Due[];
  readonly data: readonly string[];
  readonly child: readonly string[];
}

/** Such an event belongs to no transaction. */
const NO_ZXID: Zxid = -1;

export function restoredBy(request: SetWatchesRequest, { nodes }: ZnodeModel): Restored {
  const { relativeZxid } = request;
  const told: Due[] = [];
  const data: string[] = [];
  const child: string[] = [];
  const tell = (type: number, path: string): void => {
    told.push({ type, path, zxid: NO_ZXID });
  };
  for (const path of request.dataWatches) {
    const node = nodes.get(path);
    if (node === undefined) tell(EventType.deleted, path);
    else if (node.mzxid > relativeZxid) tell(EventType.changed, path);
    else data.push(path);
  }
  for (const path of request.existWatches) {
    if (nodes.has(path)) tell(EventType.created, path);
    else data.push(path);
  }
  for (const path of request.childWatches) {
    const node = nodes.get(path);
    if (node === undefined) tell(EventType.deleted, path);
    else if (node.pzxid > relativeZxid) tell(EventType.children, path);
    else child.push(path);
  }
  return { told, data, child };
}
