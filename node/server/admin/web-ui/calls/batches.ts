/**
 * Writes through the caller's in-process client in as few transactions as possible. Each
 * transaction is atomic. If a later one fails, the error reports how many znodes were written.
 */
import { ZooKeeperError } from '../../../../client/session/client-error.ts';
import type { MultiOp } from '../../../../core/request/requests.ts';
import { estimateBytes, type WriteStep } from '../../../changes/steps.ts';
import { Writer } from '../../../changes/writer.ts';
import { toHttpError } from '../../../http/client-errors.ts';
import { HttpError } from '../../../http/http-error.ts';
import { WEB_UI_LIMITS } from '../limits.ts';
import type { ApiCall } from './call.ts';

export function writeAll(call: ApiCall, ops: readonly MultiOp[]): Promise<void> {
  return writeSteps(
    call,
    ops.map((op) => ({ path: op.path, expected: [], ops: [op] })),
  );
}

export async function writeSteps(call: ApiCall, steps: readonly WriteStep[]): Promise<void> {
  for (const { ops } of steps) for (const op of ops) checkRequestSize(call, op);
  const writer = new Writer(call.client, {
    batchStepsMax: WEB_UI_LIMITS.batchZnodesMax,
    batchBytesMax: call.ui.runtime.config.juteMaxBufferBytes,
    isStrict: true,
  });
  const error = await writer.run({ interimAcls: [], writes: [steps], finalAcls: [] }).then(
    () => writer.firstError,
    (error) => (error instanceof ZooKeeperError ? error : Promise.reject(error)),
  );
  if (error === undefined) return;
  const httpError = toHttpError(error);
  const { writtenCount } = writer;
  if (writtenCount === 0) throw httpError;
  const progress = `Only the first ${writtenCount} of ${steps.length} znodes were processed.`;
  throw new HttpError(httpError.status, `${progress} ${httpError.message}`);
}

/** Returns the encoded size. Throws if it exceeds jute.maxbuffer, as on the client port. */
export function checkRequestSize(call: ApiCall, op: Parameters<typeof estimateBytes>[0]): number {
  const [bytes, bytesMax] = [estimateBytes(op), call.ui.runtime.config.juteMaxBufferBytes];
  if (bytes <= bytesMax) return bytes;
  const problem = `Writing ${op.path} needs ${bytes} bytes; jute.maxbuffer is ${bytesMax}.`;
  throw new HttpError(413, problem);
}
