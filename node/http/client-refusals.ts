/** The errors of the inner client as HTTP refusals, for sites that have nothing better to say. */
import type { ZooKeeperError } from '../client/client-error.ts';
import { ErrorCode } from '../core/request/error-code.ts';
import { HttpError } from './http-error.ts';

export function refusalOf(error: ZooKeeperError): HttpError {
  const znode = error.path === undefined ? 'the znode' : error.path;
  const reason = error.cause instanceof Error ? error.cause.message : error.message;
  switch (error.code) {
    case ErrorCode.noNode:
      return new HttpError(404, `Cannot find ${znode} or its parent.`);
    case ErrorCode.noAuth:
      return new HttpError(403, `An ACL forbids this for ${znode}; log in as somebody who may.`);
    case ErrorCode.badVersion:
      return new HttpError(409, `Somebody has changed ${znode} meanwhile; read it again.`);
    case ErrorCode.nodeExists:
      return new HttpError(409, `Cannot create ${znode}: it exists already.`);
    case ErrorCode.notEmpty:
      return new HttpError(409, `Cannot delete ${znode}: delete its children first.`);
    case ErrorCode.noChildrenForEphemerals:
      return new HttpError(409, `Cannot create ${znode}: its parent is ephemeral.`);
    case ErrorCode.invalidAcl:
      return new HttpError(400, 'An ACL needs entries for world:anyone, an ip or a digest id.');
    case ErrorCode.badArguments:
      return new HttpError(400, `The request is not valid: ${reason}.`);
    case ErrorCode.marshallingError:
      return new HttpError(413, 'The request or its answer is too large; ask for less at a time.');
    case ErrorCode.quotaExceeded:
      return new HttpError(507, `A quota or the size of the tree leaves no room for ${znode}.`);
    case ErrorCode.throttledOp:
      return new HttpError(503, `This peer is busy: ${reason}.`, { 'Retry-After': '1' });
    case ErrorCode.notReadOnly:
      return new HttpError(503, 'This peer has no quorum and only serves reads; try another one.');
    case ErrorCode.connectionLoss:
    case ErrorCode.operationTimeout:
    case ErrorCode.requestTimeout:
    case ErrorCode.sessionExpired:
    case ErrorCode.sessionMoved:
      return new HttpError(
        503,
        'This peer has lost its quorum, so a change may or may not have happened; try another one.',
      );
    default:
      return new HttpError(500, `The request has failed: ${reason}.`);
  }
}
