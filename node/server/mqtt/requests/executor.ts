/**
 * Executes one request at a time through the in-process client. Every request starts with a sync,
 * which a quorum confirms. The sync proves that this server still leads, so a deposed leader
 * executes no stale request. It also proves that the local tree is current for reads and checks.
 */

import { MultiError, ZooKeeperError } from '../../../client/session/client-error.ts';
import type { PeerConfig } from '../../../common/config/peer-config.ts';
import { fieldsOf, type JsonObject } from '../../../common/formats/json.ts';
import type { Timers } from '../../../core/clock.ts';
import { ErrorCode } from '../../../core/request/error-code.ts';
import type { MultiOp } from '../../../core/request/requests.ts';
import { SessionId } from '../../../core/session-id.ts';
import { aclBytes } from '../../../core/tree/acl/access.ts';
import type { DataTree } from '../../../core/tree/data-tree.ts';
import { RECEIPTS_PATH, SENDER_ADDRESS } from '../../../core/tree/mqtt-znodes.ts';
import { parentOf } from '../../../core/tree/path.ts';
import { statOf } from '../../../core/tree/table/znode.ts';
import type { TxnResult } from '../../../core/tree/txn-result.ts';
import type { InProcessClient } from '../../sessions/in-process-clients.ts';
import { encodeState } from '../envelope.ts';
import { BRIDGE_LIMITS } from '../limits.ts';
import type { Access } from './access.ts';
import { REQUEST_LIMITS } from './limits.ts';
import { Receipts, type WriteResult } from './receipts.ts';
import { badArguments, isReadRequest, type Request, RequestError } from './request.ts';
import type { WriteBudget } from './write-budget.ts';
import { noNode, planWrite } from './write-plan.ts';

export interface ExecutorOptions {
  readonly config: Pick<PeerConfig, 'extendedTypesEnabled' | 'juteMaxBufferBytes'>;
  readonly access: Access;
  readonly budget: WriteBudget;
  readonly timers: Timers;
  readonly tree: () => DataTree;
  /** Throws ZooKeeperError. */
  readonly client: () => Pick<InProcessClient, 'sync' | 'multi' | 'sessionId'>;
}

const ATTEMPTS_MAX = 3;
/** Retried: a concurrent write invalidated the plan, or another leader wrote the receipt. */
const CONFLICTS: readonly number[] = [ErrorCode.nodeExists, ErrorCode.noNode];
/** An upper bound on the encoded size of an operation's fixed fields. */
const OP_HEADER_BYTES = 48;

export class Executor {
  private readonly options: ExecutorOptions;
  private readonly receipts: Receipts;
  /** The client that submitted the last write. */
  private writer: Pick<InProcessClient, 'sessionId'> | undefined;

  constructor(options: ExecutorOptions) {
    this.options = options;
    this.receipts = new Receipts(options.tree, options.timers);
  }

  isOwnSession(session: SessionId): boolean {
    return this.writer !== undefined && session.equals(SessionId.fromBigInt(this.writer.sessionId));
  }

  /** Why the configuration forbids the request. Check this before `execute`. */
  denialOf(request: Request): RequestError | undefined {
    const { access, config } = this.options;
    if (isReadRequest(request)) return access.readDenial(request.path);
    const denial = access.writeDenial(request);
    if (denial !== undefined || request.id === null || config.extendedTypesEnabled) return denial;
    const message = 'id needs TTL znodes; set extendedTypesEnabled=true, or send no id';
    return new RequestError(ErrorCode.unimplemented, message);
  }

  /**
   * Resolves to the fields of the reply. Rejects with RequestError. A plain set that had to wait
   * passes `isOvertaken`, and resolves to undefined if another client's write has come first.
   */
  async execute(
    request: Request,
    isLeading: () => boolean,
    isOvertaken?: () => boolean,
  ): Promise<JsonObject | undefined> {
    const isRead = isReadRequest(request);
    for (let attempt = 1; ; attempt += 1) {
      const isLast = attempt === ATTEMPTS_MAX;
      const isSynced = await this.sync();
      if (!isLeading() || (isLast && !isSynced)) throw notExecuted();
      if (!isSynced) continue;
      if (isOvertaken?.()) return undefined;
      // The version makes the write fail if a newer one is proposed but not yet committed.
      const { version } = (isOvertaken && this.options.tree().get(request.path)) ?? request;
      try {
        if (isRead) return this.read(request);
        return this.conceal(await this.write({ ...request, version }), request);
      } catch (error) {
        if (error instanceof MultiError && isOvertaken?.()) return undefined;
        const isConflict = error instanceof MultiError && CONFLICTS.includes(error.code);
        if (isLast || !isConflict) throw explain(error, request);
      }
    }
  }

  private async sync(): Promise<boolean> {
    try {
      await this.options.client().sync('/');
      return true;
    } catch (error) {
      if (error instanceof ZooKeeperError) return false;
      throw error;
    }
  }

  private read({ op, path }: Request): JsonObject {
    const { access, tree } = this.options;
    const node = tree().get(path);
    if (node === undefined || access.hides(node)) throw noNode();
    access.checkReadable(node);
    if (op === 'get') {
      const state = { path, data: node.dataView, stat: statOf(node) };
      return fieldsOf(JSON.parse(encodeState(state, BRIDGE_LIMITS.dataBytesMax)));
    }
    const { childrenMax } = REQUEST_LIMITS;
    if (node.numChildren > childrenMax || node.childNamesLength > BRIDGE_LIMITS.dataBytesMax) {
      const problem = `the znode has over ${childrenMax} children or 1 MiB of names`;
      throw new RequestError(ErrorCode.marshallingError, `${problem}; use a ZooKeeper client`);
    }
    const children = [...node.children()].filter((it) => access.filter.isSelected(it.path));
    return { children: children.map(({ name }) => name).sort() };
  }

  /** Any client may subscribe to replies, so they add nothing about a hidden znode. */
  private conceal(result: WriteResult, request: Request): JsonObject {
    const { access, tree } = this.options;
    const path = result.path ?? request.path;
    const node = tree().get(path);
    // A request gives its znode the parent's ACL, which matters if the znode is gone again.
    const isHidden = node ? access.hides(node) : access.hidesChildrenOf(tree().get(parentOf(path)));
    if (!isHidden) return { ...result };
    return { ...result, path: request.isSequential ? null : undefined, version: undefined };
  }

  private async write(request: Request): Promise<WriteResult> {
    const { receipts } = this;
    const { access, budget, tree } = this.options;
    const hasId = request.id !== null;
    const receipt = hasId ? receipts.find(request) : undefined;
    if (receipt?.needsCorrection && budget.allowsWrite(request))
      await this.correctReceipt(request, receipt.result);
    if (receipt !== undefined) return receipt.result;
    const { ops, predicted, isPublic } = planWrite(request, tree(), access);
    if (ops.length === 0) {
      if (hasId) receipts.rememberUnwritten(request, predicted);
      return predicted;
    }
    // For a plain set (see `Request.isPlain`), the request queue has already checked the budget.
    if (!request.isPlain && !budget.allowsWrite(request)) throw overBudget();
    const receiptOps = hasId ? receipts.createOps(request, predicted, isPublic) : [];
    const { path, stat } = (await this.submit([...receiptOps, ...ops], request)).at(-1) ?? {};
    const actual = {
      ...predicted,
      path: request.isSequential ? path : undefined,
      version: stat?.version ?? predicted.version,
    };
    if (!hasId) return actual;
    // Also charge for the transaction that deletes the receipt when it expires.
    budget.charge(request, 0);
    const isPredicted = actual.path === predicted.path && actual.version === predicted.version;
    if (!isPredicted) await this.correctReceipt(request, actual);
    return actual;
  }

  private async correctReceipt(request: Request, actual: WriteResult): Promise<void> {
    try {
      await this.submit([this.receipts.correction(request, actual)], request);
    } catch (error) {
      // Ignore the failure: the write has succeeded, and a retry recovers its result from the tree.
      if (!(error instanceof ZooKeeperError)) throw error;
    }
  }

  private submit(ops: readonly MultiOp[], request: Request): Promise<TxnResult[]> {
    const { budget, client, config } = this.options;
    const bytes = ops.reduce((sum, op) => sum + estimateBytes(op), 0);
    // Reject an oversized write here, or the server would close the in-process connection.
    if (bytes > config.juteMaxBufferBytes) {
      throw badArguments(`the write is above jute.maxbuffer (${config.juteMaxBufferBytes} bytes)`);
    }
    budget.charge(request, bytes);
    const writer = client();
    this.writer = writer;
    return writer.multi(ops);
  }
}

export function overBudget(): RequestError {
  const message = 'too many writes; try again later, or raise picket.mqtt.writesPerMinute';
  return new RequestError(ErrorCode.throttledOp, message);
}

/** The outcome is unknown (ConnectionLoss): another leader may have received the request too. */
export function notExecuted(): RequestError {
  const message = 'this server can no longer execute the request; send it again with the same id';
  return new RequestError(ErrorCode.connectionLoss, message);
}

/** Converts in-process client errors to RequestErrors. Their messages would reveal a path. */
function explain(error: unknown, { id }: Request): unknown {
  if (error instanceof RequestError || !(error instanceof ZooKeeperError)) return error;
  if (!(error instanceof MultiError)) {
    const remedy = id === null ? 'read the znode' : 'send the request again with the same id';
    const message = `the write may or may not have taken effect (${error.name}); ${remedy}`;
    return new RequestError(ErrorCode.connectionLoss, message);
  }
  if (error.code === ErrorCode.systemError) {
    const message = 'the tree is full; delete znodes, or see picket status';
    return new RequestError(error.code, message);
  }
  if (error.cause instanceof Error) return new RequestError(error.code, error.cause.message);
  const isReceipt = error.code === ErrorCode.noAuth && error.path?.startsWith(RECEIPTS_PATH);
  const remedy = `create ${RECEIPTS_PATH} with the ACL world:anyone:r,ip:${SENDER_ADDRESS}:c`;
  const message = isReceipt
    ? `an ACL forbids the receipt; ${remedy}`
    : 'the leader refused the write';
  return new RequestError(error.code, message);
}

function estimateBytes(op: MultiOp): number {
  const dataBytes = 'data' in op ? (op.data?.length ?? 0) : 0;
  const acl = 'acl' in op ? (op.acl ?? []) : [];
  return OP_HEADER_BYTES + Buffer.byteLength(op.path) + dataBytes + aclBytes(acl);
}
