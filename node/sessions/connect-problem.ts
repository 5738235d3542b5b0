/**
 * Decides whether this server can accept a connect request. If not, the connection is closed
 * without a response, so that the client keeps its session and tries another server.
 */
import type { DataTree } from '../core/tree/data-tree.ts';
import { formatZxid, makeZxid } from '../core/zxid.ts';
import { type ConnectRequest, decodeConnectRequest } from '../jute/connect.ts';
import { JuteError } from '../jute/errors.ts';

export interface ServingState {
  readonly tree: DataTree;
  /** The last epoch in which this server served clients. */
  readonly epoch: number;
  readonly isReadOnly: boolean;
}

/** Why the client must use another server, or null. */
export function connectProblem(request: ConnectRequest, state: ServingState): string | null {
  const { tree, epoch, isReadOnly } = state;
  if (isReadOnly && !request.readOnly) {
    return 'this server is read-only, and the client does not allow read-only mode';
  }
  // As in ZooKeeper: without a leader, it is unknown whether the session has moved or expired.
  if (isReadOnly && tree.sessions.has(request.session)) {
    return 'this server is read-only and cannot validate global sessions';
  }
  // A ZooKeeper leader reports (e, 0) to its clients before the first transaction of its epoch.
  const lastZxid = Math.max(tree.lastZxid, makeZxid(epoch, 0));
  if (request.lastZxidSeen <= lastZxid) return null;
  const [seen, last] = [formatZxid(request.lastZxidSeen), formatZxid(lastZxid)];
  return `the client has seen zxid ${seen}, which is ahead of this server's ${last}`;
}

/** The request, or an error message. */
export function parseConnectRequest(frame: Buffer): ConnectRequest | string {
  try {
    return decodeConnectRequest(frame);
  } catch (error) {
    if (error instanceof JuteError) return error.message;
    throw error;
  }
}
