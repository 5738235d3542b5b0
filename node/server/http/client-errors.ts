/** Default mapping from in-process client errors to HTTP errors. */
import type { ZooKeeperError } from '../../client/session/client-error.ts';
import { ErrorCode } from '../../core/request/error-code.ts';
import { HttpError } from './http-error.ts';

export const VALID_ACL_RULE =
  'needs entries for world:anyone, an ip or a digest id; sasl and x509 ids need SASL or TLS on ' +
  'the servers';

export function toHttpError(error: ZooKeeperError): HttpError {
  const znode = error.path === undefined ? 'the znode' : error.path;
  const reason = error.cause instanceof Error ? error.cause.message : error.message;
  switch (error.code) {
    case ErrorCode.noNode:
      return new HttpError(404, `Cannot find ${znode} or its parent.`);
    case ErrorCode.noAuth:
      return new HttpError(403, `Permission denied for ${znode}; log in as a user with access.`);
    case ErrorCode.badVersion:
      return new HttpError(409, `Another client has changed ${znode}; read it again.`);
    case ErrorCode.nodeExists:
      return new HttpError(409, `Cannot create ${znode}: it already exists.`);
    case ErrorCode.notEmpty:
      return new HttpError(409, `Cannot delete ${znode}: delete its children first.`);
    case ErrorCode.noChildrenForEphemerals:
      return new HttpError(409, `Cannot create ${znode}: its parent is ephemeral.`);
    case ErrorCode.invalidAcl:
      return new HttpError(400, `An ACL ${VALID_ACL_RULE}.`);
    case ErrorCode.badArguments:
      return new HttpError(400, `Invalid request: ${reason}.`);
    case ErrorCode.marshallingError:
      return new HttpError(413, 'The request or response is too large; use smaller requests.');
    case ErrorCode.quotaExceeded:
      return new HttpError(507, `Writing ${znode} would exceed a quota or the tree size limit.`);
    case ErrorCode.throttledOp:
      return new HttpError(503, `This server is busy: ${reason}.`, { 'Retry-After': '1' });
    case ErrorCode.notReadOnly:
      return new HttpError(503, 'This server has no quorum and is read-only; try another server.');
    case ErrorCode.connectionLoss:
    case ErrorCode.operationTimeout:
    case ErrorCode.requestTimeout:
    case ErrorCode.sessionExpired:
    case ErrorCode.sessionMoved:
      return new HttpError(
        503,
        'This server lost its quorum, so a change may or may not have been applied; try ' +
          'another server.',
      );
    default:
      return new HttpError(500, `The request failed: ${reason}.`);
  }
}
