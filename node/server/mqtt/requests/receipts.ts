/**
 * Receipts make a write with an id take effect only once. A receipt is a TTL znode named after the
 * id and created in the same multi as the write, so a second attempt fails, even under another
 * leader. It holds a hash of the request, and the result to return if the request is repeated.
 *
 * Receipts are below `/zookeeper`, which no version of the bridge publishes and no MQTT request can
 * access. Every server replicates them as ordinary znodes.
 */
import { createHash } from 'node:crypto';
import { createRequest } from '../../../client/session/create-request.ts';
import { parseFields } from '../../../common/formats/json.ts';
import type { Timers } from '../../../core/clock.ts';
import { ErrorCode } from '../../../core/request/error-code.ts';
import { OpCode } from '../../../core/request/op-code.ts';
import { CreateMode, type MultiOp } from '../../../core/request/requests.ts';
import { type AclList, ANYONE, Perms, READ_ACL_UNSAFE } from '../../../core/tree/acl/acl.ts';
import type { DataTree } from '../../../core/tree/data-tree.ts';
import { RECEIPTS_PATH, SENDER_ADDRESS } from '../../../core/tree/mqtt-znodes.ts';
import { parentOf } from '../../../core/tree/path.ts';
import type { Zxid } from '../../../core/zxid.ts';
import { REQUEST_LIMITS } from './limits.ts';
import { badArguments, type Request, RequestError } from './request.ts';

const SENDER = { scheme: 'ip', id: SENDER_ADDRESS };

export interface WriteResult {
  /** Only for a sequential znode: its path, or null if that is not known. */
  readonly path?: string | null | undefined;
  readonly version?: number | undefined;
  readonly changed?: boolean | undefined;
}

export interface Receipt {
  readonly result: WriteResult;
  /** The stored result was only a prediction; see `Receipts.correction`. */
  readonly needsCorrection: boolean;
}

interface Content {
  readonly request: string;
  readonly result: WriteResult;
}

export class Receipts {
  private readonly tree: () => DataTree;
  private readonly timers: Timers;
  /**
   * Receipts of `set` requests that changed nothing, oldest first. They are kept only in memory, so
   * that such a request causes no write.
   */
  private readonly unwritten = new Map<string, Content & { readonly expiresAtMs: number }>();

  constructor(tree: () => DataTree, timers: Timers) {
    this.tree = tree;
    this.timers = timers;
  }

  /** Throws if the id belongs to another request. */
  find(request: Request): Receipt | undefined {
    const path = receiptPath(request);
    const node = this.tree().get(path);
    const content = node === undefined ? this.findUnwritten(path) : decodeContent(node.dataView);
    if (content === undefined) return undefined;
    if (content.request !== hashOf(request)) {
      throw badArguments('id was already used for another request; use a new id for each write');
    }
    const actual = node && this.recoverResult(request, node.czxid, content.result);
    return { result: actual ?? content.result, needsCorrection: actual !== undefined };
  }

  /** The operations that come first in the write's multi. `isPublic`: anyone may read the data. */
  createOps(request: Request, predicted: WriteResult, isPublic: boolean): MultiOp[] {
    const { receiptsMax, receiptTtlMs: ttlMs } = REQUEST_LIMITS;
    const parent = this.tree().get(RECEIPTS_PATH);
    if ((parent?.numChildren ?? 0) >= receiptsMax) {
      const message = `${receiptsMax} ids are in use; try again when older ones have expired`;
      throw new RequestError(ErrorCode.throttledOp, message);
    }
    // Hide the receipt of private data: its hash would let a reader guess a short value, such as a
    // door code.
    const readers = isPublic ? READ_ACL_UNSAFE : [];
    const receipt = createRequest(OpCode.create, receiptPath(request), encode(request, predicted), {
      acl: [...readers, { perms: Perms.write, id: SENDER }],
      flags: CreateMode.persistentWithTtl,
      ttlMs,
    });
    if (parent !== undefined) return [receipt];
    const acl: AclList = [
      { perms: Perms.read, id: ANYONE },
      { perms: Perms.create, id: SENDER },
    ];
    return [createRequest(OpCode.create, RECEIPTS_PATH, '', { acl }), receipt];
  }

  /**
   * The operation that stores the actual result in a receipt. A receipt starts with a prediction,
   * because the leader assigns a sequential name or a new version only while it prepares the multi.
   * If the prediction was wrong, submit this operation before sending the reply.
   */
  correction(request: Request, actual: WriteResult): MultiOp {
    const data = encode(request, actual);
    return { type: OpCode.setData, path: receiptPath(request), data, version: -1 };
  }

  rememberUnwritten(request: Request, result: WriteResult): void {
    const { unwritten } = this;
    const expiresAtMs = this.timers.nowMs() + REQUEST_LIMITS.receiptTtlMs;
    unwritten.delete(receiptPath(request));
    unwritten.set(receiptPath(request), { request: hashOf(request), result, expiresAtMs });
    const [oldest = ''] = unwritten.keys();
    if (unwritten.size > REQUEST_LIMITS.receiptsMax) unwritten.delete(oldest);
  }

  private findUnwritten(path: string): Content | undefined {
    const content = this.unwritten.get(path);
    return content !== undefined && this.timers.nowMs() < content.expiresAtMs ? content : undefined;
  }

  /**
   * The actual result according to the tree, or undefined if it matches `stored`. They differ if a
   * leader failed before it could correct the receipt.
   */
  private recoverResult(
    request: Request,
    zxid: Zxid,
    stored: WriteResult,
  ): WriteResult | undefined {
    if (stored.path === null) {
      const parent = this.tree().get(parentOf(request.path));
      for (const child of parent?.children() ?? []) {
        if (child.czxid === zxid) return { ...stored, path: child.path };
      }
    }
    const node = request.op === 'set' ? this.tree().get(request.path) : undefined;
    if (node?.mzxid !== zxid || node.version === stored.version) return undefined;
    return { ...stored, version: node.version };
  }
}

/** The name is a hash of the id, so that listing the receipts does not reveal ids. */
function receiptPath({ id }: Request): string {
  return `${RECEIPTS_PATH}/${createHash('sha256').update(String(id)).digest('hex').slice(0, 32)}`;
}

function hashOf({ op, path, version, isSequential, data }: Request): string {
  const hash = createHash('sha256');
  hash.update(JSON.stringify([op, path, version, isSequential, data === null]));
  return hash.update(data ?? '').digest('base64');
}

function encode(request: Request, result: WriteResult): Uint8Array {
  return Buffer.from(JSON.stringify({ request: hashOf(request), ...result }));
}

/** Data that is not a valid receipt decodes to a hash that matches no request. */
function decodeContent(data: Uint8Array | null): Content {
  const { request, path, version, changed } = parseFields(Buffer.from(data ?? []).toString());
  return {
    request: String(request),
    result: {
      path: typeof path === 'string' || path === null ? path : undefined,
      version: typeof version === 'number' ? version : undefined,
      changed: typeof changed === 'boolean' ? changed : undefined,
    },
  };
}
