/**
 * Writes through the caller's in-process client in as few transactions as possible. Each
 * transaction is atomic. If a later one fails, the error reports how many znodes were written.
 */
import { ZooKeeperError } from '../../../client/client-error.ts';
import type { MultiOp } from '../../../core/request/requests.ts';
import type { AclList } from '../../../core/tree/acl/acl.ts';
import type { Data } from '../../../core/tree/txn.ts';
import { refusalOf } from '../../../http/client-refusals.ts';
import { HttpError } from '../../../http/http-error.ts';
import { PAGE_LIMITS } from '../limits.ts';
import type { Call } from './call.ts';

/** Upper bounds on the encoding overhead of one operation and of one ACL entry. */
const OP_BYTES = 64;
const ENTRY_BYTES = 12;

interface Sized {
  readonly path: string;
  readonly data?: Data;
  readonly acl?: AclList | null;
}

export async function writeAll(call: Call, ops: readonly MultiOp[]): Promise<void> {
  let done = 0;
  for (const batch of batchesOf(call, ops)) {
    try {
      await call.client.multi(batch);
    } catch (error) {
      const refusal = error instanceof ZooKeeperError ? refusalOf(error) : error;
      if (done === 0 || !(refusal instanceof HttpError)) throw refusal;
      const progress = `Only the first ${done} of ${ops.length} znodes were processed.`;
      throw new HttpError(refusal.status, `${progress} ${refusal.message}`);
    }
    done += batch.length;
  }
}

/** Returns the encoded size. The client port would close the connection on a larger request. */
export function expectFits(call: Call, { path, data, acl }: Sized): number {
  const bytesMax = call.page.runtime.config.juteMaxBufferBytes;
  let bytes = OP_BYTES + Buffer.byteLength(path) + (data?.length ?? 0);
  for (const { id } of acl ?? []) bytes += ENTRY_BYTES + Buffer.byteLength(id.scheme + id.id);
  if (bytes <= bytesMax) return bytes;
  throw new HttpError(413, `Writing ${path} needs ${bytes} bytes; jute.maxbuffer is ${bytesMax}.`);
}

function batchesOf(call: Call, ops: readonly MultiOp[]): MultiOp[][] {
  const batches: MultiOp[][] = [];
  let room = 0;
  for (const op of ops) {
    const bytes = expectFits(call, op);
    if (bytes > room || batches.at(-1)?.length === PAGE_LIMITS.batchZnodesMax) {
      batches.push([]);
      room = call.page.runtime.config.juteMaxBufferBytes;
    }
    batches.at(-1)?.push(op);
    room -= bytes;
  }
  return batches;
}
