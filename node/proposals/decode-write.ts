/** A write as a client or a learner sends it: only what changes the tree or the sessions. */
import { Buffer } from 'node:buffer';
import { ErrorCode } from '../core/request/error-code.ts';
import { isWrite, type WriteOpCode } from '../core/request/op-code.ts';
import type { Request, WriteRequest } from '../core/request/requests.ts';
import { JuteError, UnknownOpCodeError } from '../jute/errors.ts';
import { JuteReader } from '../jute/reader.ts';
import { decodeRequest } from '../jute/requests.ts';

/** Decodes a write request, or returns the error code to reply with. */
export function decodeWrite(opCode: number, body: Uint8Array): WriteRequest | ErrorCode {
  let request: Request;
  try {
    request = decodeRequest(opCode, new JuteReader(asBuffer(body)));
  } catch (error) {
    if (error instanceof UnknownOpCodeError) return ErrorCode.unimplemented;
    if (error instanceof JuteError) return ErrorCode.marshallingError;
    throw error;
  }
  return isWriteRequest(request) ? request : ErrorCode.unimplemented;
}

function isWriteRequest(request: Request): request is Extract<Request, { type: WriteOpCode }> {
  return isWrite(request.type);
}

function asBuffer(bytes: Uint8Array): Buffer {
  if (Buffer.isBuffer(bytes)) return bytes;
  return Buffer.from(bytes.buffer, bytes.byteOffset, bytes.byteLength);
}
