/**
 * Writes through the caller's in-process client in as few transactions as possible. Each
 * transaction is atomic. If a later one fails, the error reports how many znodes were written.
 */
import { ZooKeeperError } from '../../../../client/session/client-error.ts';
import type { MultiOp } from '../../../../core/request/requests.ts';
import type { AclList } from '../../../../core/tree/acl/acl.ts';
import type { Data } from '../../../../core/tree/txn.ts';
import { toHttpError } from '../../../http/client-errors.ts';
import { HttpError } from '../../../http/http-error.ts';
import { WEB_UI_LIMITS } from '../limits.ts';
import type { ApiCall } from './call.ts';

/** Upper bounds on the encoding overhead of one operation and of one ACL entry. */
const OP_BYTES = 64;
const ENTRY_BYTES = 12;

interface Sized {
  readonly path: string;
  readonly data?: Data;
  readonly acl?: AclList | null;
}

export async function writeAll(call: ApiCall, ops: readonly MultiOp[]): Promise<void> {
  let writtenCount = 0;
  for (const batch of splitIntoBatches(call, ops)) {
    try {
      await call.client.multi(batch);
    } catch (error) {
      const httpError = error instanceof ZooKeeperError ? toHttpError(error) : error;
      if (writtenCount === 0 || !(httpError instanceof HttpError)) throw httpError;
      const progress = `Only the first ${writtenCount} of ${ops.length} znodes were processed.`;
      throw new HttpError(httpError.status, `${progress} ${httpError.message}`);
    }
    writtenCount += batch.length;
  }
}

/** Returns the encoded size. Throws if it exceeds jute.maxbuffer, as on the client port. */
export function checkRequestSize(call: ApiCall, { path, data, acl }: Sized): number {
  const bytesMax = call.ui.runtime.config.juteMaxBufferBytes;
  let bytes = OP_BYTES + Buffer.byteLength(path) + (data?.length ?? 0);
  for (const { id } of acl ?? []) bytes += ENTRY_BYTES + Buffer.byteLength(id.scheme + id.id);
  if (bytes <= bytesMax) return bytes;
  throw new HttpError(413, `Writing ${path} needs ${bytes} bytes; jute.maxbuffer is ${bytesMax}.`);
}

function splitIntoBatches(call: ApiCall, ops: readonly MultiOp[]): MultiOp[][] {
  const batches: MultiOp[][] = [];
  let bytesLeft = 0;
  for (const op of ops) {
    const bytes = checkRequestSize(call, op);
    if (bytes > bytesLeft || batches.at(-1)?.length === WEB_UI_LIMITS.batchZnodesMax) {
      batches.push([]);
      bytesLeft = call.ui.runtime.config.juteMaxBufferBytes;
    }
    batches.at(-1)?.push(op);
    bytesLeft -= bytes;
  }
  return batches;
}
