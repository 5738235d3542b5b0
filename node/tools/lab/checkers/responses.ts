/**
 * Checks ordered sequential consistency. Zxids give the order of the writes, so there is no need to
 * search for a valid order: the checker replays the requests in zxid order on an independent model,
 * and every response must match it. A write is checked at its own zxid, and a read against the tree
 * at the zxid in its response. A transaction that no client requested is a violation.
 */
import { errorName } from '../../../client/session/client-error.ts';
import { ErrorCode } from '../../../core/request/error-code.ts';
import { OpCode } from '../../../core/request/op-code.ts';
import type { Stat } from '../../../core/tree/stat.ts';
import type { Data, Txn, TxnHeader } from '../../../core/tree/txn.ts';
import type { HistoryEntry } from '../../../core/zab/history.ts';
import { formatZxid, type Zxid } from '../../../core/zxid.ts';
import type { ReplyBody } from '../clients/decode-reply.ts';
import type { ClientHistory, Operation } from '../clients/history.ts';
import { ANONYMOUS } from '../clients/identity.ts';
import { AclBit, formatAcl, isAllowed, visibleAclFor } from './access-model.ts';
import { attributeTransactions, decodeCached, isSameData, isWrite } from './attribution.ts';
import { describeOperation } from './operation-text.ts';
import { type RestoredWatches, restoreWatches } from './restored-watches.ts';
import { Violation } from './violation.ts';
import { type ModelResult, type TreeChange, ZnodeModel } from './znode-model.ts';

export const RULE = 'results';

export interface ResponseCheckerOptions {
  readonly history: ClientHistory;
  /** Every committed transaction since the tree was created. */
  readonly committed: readonly HistoryEntry[];
  readonly model?: ZnodeModel;
  /** Checks creates under a quota, if the clients set any. */
  readonly quotas?: {
    afterTransaction(zxid: Zxid): void;
    findProblem(created: string, err: number, zxid: Zxid): string | null;
  };
  /** Identifies transactions of other clients, which do not touch the recorded clients' znodes. */
  readonly isForeign?: (header: TxnHeader) => boolean;
  /** Disks have filled up, so the leader may have refused writes that add znodes or data. */
  readonly mayBeFull?: boolean;
}

export class ResponseChecker {
  /** The changes made by the committed transactions, in order. Complete after `finish`. */
  changes: readonly TreeChange[] = [];
  /** The expected result of each setWatches request. Complete after `finish`. */
  readonly restored = new Map<Operation, RestoredWatches>();
  /** The zxid of each committed write. Complete after `finish`. */
  readonly zxids = new Map<Operation, Zxid>();
  protected readonly model: ZnodeModel;
  private readonly options: ResponseCheckerOptions;
  private readonly reads = new Map<Zxid, Operation[]>();

  constructor(options: ResponseCheckerOptions) {
    this.options = options;
    this.model = options.model ?? new ZnodeModel();
  }

  finish(): void {
    const { operations } = this.options.history;
    for (const operation of operations) this.indexRead(operation);
    const { writes, ambiguous, zxids } = attributeTransactions(operations, this.options.committed);
    for (const entry of this.options.committed) {
      const { zxid } = entry;
      const { header, txn } = decodeCached(entry);
      const operation = ambiguous.has(zxid) ? null : this.replay(header, txn, writes.get(zxid));
      this.options.quotas?.afterTransaction(zxid);
      if (operation !== null && zxids.has(operation)) this.zxids.set(operation, zxid);
      for (const read of this.reads.get(zxid) ?? []) this.checkRead(read);
      this.reads.delete(zxid);
    }
    this.changes = this.model.changes;
    for (const [zxid, [read]] of this.reads) {
      if (read !== undefined)
        this.fail(
          read,
          `reflects ${formatZxid(zxid)}, which is not among the committed transactions`,
        );
    }
  }

  private indexRead(operation: Operation): void {
    const { outcome } = operation;
    if (isWrite(operation)) return;
    if (outcome.type === 'ok' || outcome.type === 'error') {
      const reads = this.reads.get(outcome.zxid);
      if (reads === undefined) this.reads.set(outcome.zxid, [operation]);
      else reads.push(operation);
    }
  }

  /** Returns the operation behind this transaction; null if there is none or its session moved. */
  private replay(header: TxnHeader, txn: Txn, operation: Operation | undefined): Operation | null {
    const { session, cxid } = header;
    const zxidText = (): string => formatZxid(header.zxid);
    if (this.options.isForeign?.(header)) return null;
    // Skip the no-op that a server with a new disk requests to regain its vote (see amnesia.ts).
    if (session.isNone && txn.type === OpCode.error) return null;
    if (txn.type === OpCode.deleteContainer) {
      const problem = this.model.expire(txn.path, header);
      if (problem === null) return null;
      const text = `the leader deleted ${txn.path} at ${zxidText()}, but it ${problem}`;
      throw new Violation(RULE, text);
    }
    if (txn.type === OpCode.createSession) {
      if (this.model.sessions.has(`${session}`))
        throw new Violation(RULE, `session ${session} was created a second time at ${zxidText()}`);
      this.model.sessions.add(`${session}`);
      return null;
    }
    if (operation === undefined) {
      // The leader closes expired sessions without a client request.
      if (txn.type === OpCode.closeSession && cxid === 0) this.model.closeSession(header);
      else throw new Violation(RULE, `no client requested ${zxidText()}: ${session} ${cxid}`);
      return null;
    }
    const err = errOf(txn);
    if (err === ErrorCode.sessionMoved) {
      if (operation.outcome.type === 'unknown') return null;
      this.fail(operation, 'was rejected by the server to which its session had moved');
    }
    if (!this.model.sessions.has(`${session}`) && operation.request.type !== OpCode.closeSession) {
      if (err === ErrorCode.sessionExpired) return null;
      this.fail(operation, `took effect at ${zxidText()}, after its session ended`);
    }
    const { request } = operation;
    if (err === ErrorCode.systemError && this.options.mayBeFull && mayGrow(request, this.model))
      return null;
    if ('flags' in request) {
      const problem = this.options.quotas?.findProblem(request.path, err, header.zxid) ?? null;
      if (problem !== null) this.fail(operation, `${problem} at ${zxidText()}`);
    }
    const identity = operation.session.identity ?? ANONYMOUS;
    const expected =
      err === ErrorCode.quotaExceeded
        ? { err }
        : this.model.write(request, { ...header, identity });
    if (err !== expected.err)
      this.fail(operation, `is ${errorName(err)} at ${zxidText()}, not ${errorName(expected.err)}`);
    const { outcome } = operation;
    if (outcome.type === 'error') {
      if (outcome.err !== expected.err) this.fail(operation, `returned ${errorName(outcome.err)}`);
    } else if (outcome.type === 'ok') {
      const problem = findProblem(operation, outcome.result, expected);
      if (problem !== null) this.fail(operation, problem);
    }
    return operation;
  }

  private checkRead(read: Operation): void {
    const { request, outcome } = read;
    if (outcome.type !== 'ok' && outcome.type !== 'error') return;
    const identity = read.session.identity ?? ANONYMOUS;
    switch (request.type) {
      case OpCode.exists:
      case OpCode.getData:
      case OpCode.getChildren2:
      case OpCode.getAcl:
        break;
      case OpCode.setWatches:
        this.restored.set(read, restoreWatches(request, this.model, identity));
        return;
      default:
        return;
    }
    const node = this.model.nodes.get(request.path);
    const perms = request.type === OpCode.getAcl ? AclBit.read | AclBit.admin : AclBit.read;
    if (node !== undefined && !isAllowed(node.acl, perms, identity)) {
      if (outcome.type === 'error' && outcome.err === ErrorCode.noAuth) return;
      this.fail(read, 'succeeded without read permission');
    }
    if (outcome.type === 'error') {
      if (node === undefined && outcome.err === ErrorCode.noNode) return;
      this.fail(read, `failed for ${node === undefined ? 'a missing' : 'an existing'} znode`);
    }
    if (node === undefined) this.fail(read, 'found a znode that does not exist');
    const { stat, data = null, children = [], acl = [] } = outcome.result;
    const difference = stat && describeStatDifference(stat, this.model.statOf(request.path));
    if (difference) this.fail(read, difference);
    if (request.type === OpCode.getData && !isSameData(data, node.data)) {
      this.fail(read, `has data ${formatData(data)}, not ${formatData(node.data)}`);
    }
    if (
      request.type === OpCode.getAcl &&
      formatAcl(acl) !== formatAcl(visibleAclFor(node.acl, identity))
    ) {
      this.fail(read, `has ACL ${JSON.stringify(acl)}, not ${JSON.stringify(node.acl)}`);
    }
    if (request.type !== OpCode.getChildren2) return;
    const names = this.model.children.get(request.path) ?? new Set();
    if (children.length === names.size && children.every((name) => names.has(name))) return;
    this.fail(read, `lists ${children.join()}, not ${[...names].join()}`);
  }

  private fail(operation: Operation, text: string): never {
    throw new Violation(RULE, `${describeOperation(operation)} ${text}`, operation.doneMs);
  }
}

function errOf(txn: Txn): number {
  if (txn.type === OpCode.error) return txn.err;
  if (txn.type !== OpCode.multi) return ErrorCode.ok;
  const failed = txn.txns.find((one) => one.type === OpCode.error && one.err !== ErrorCode.ok);
  return failed?.type === OpCode.error ? failed.err : ErrorCode.ok;
}

/** Describes how the response to a write differs from the model; null if it matches. */
function findProblem(
  { request }: Operation,
  reply: ReplyBody,
  expected: ModelResult,
): string | null {
  if (request.type === OpCode.multi) {
    const { results = [] } = reply;
    if (results.length !== request.ops.length) return `has ${results.length} results`;
    for (const [index, result] of results.entries()) {
      const expectedResult = expected.results?.[index];
      if (result.err !== expectedResult?.err)
        return `has ${result.err} as result ${index}, not ${expectedResult?.err}`;
      if (result.path !== null && result.path !== expectedResult.path)
        return `created ${result.path}`;
      const difference = result.stat && describeStatDifference(result.stat, expectedResult.stat);
      if (difference) return difference;
    }
    return null;
  }
  if (expected.err !== ErrorCode.ok)
    return `succeeded instead of failing with ${errorName(expected.err)}`;
  if (reply.path !== expected.path) return `created ${reply.path}, not ${expected.path}`;
  return reply.stat ? describeStatDifference(reply.stat, expected.stat) : null;
}

const FIELDS = [
  'czxid',
  'mzxid',
  'pzxid',
  'ctime',
  'mtime',
  'version',
  'cversion',
  'aversion',
  'dataLength',
  'numChildren',
] as const;

export function describeStatDifference(stat: Stat, expected: Stat | undefined): string | null {
  if (expected === undefined) return 'has an unexpected stat';
  for (const field of FIELDS) {
    if (stat[field] !== expected[field])
      return `has ${field} ${stat[field]}, not ${expected[field]}`;
  }
  if (stat.ephemeralOwner.equals(expected.ephemeralOwner)) return null;
  return `belongs to ${stat.ephemeralOwner}, not ${expected.ephemeralOwner}`;
}

function formatData(data: Data): string {
  return data === null ? 'null' : Buffer.from(data).toString();
}

/** Within a multi, an earlier operation may have shortened the data. */
function mayGrow(request: Operation['request'], model: ZnodeModel): boolean {
  if ('ops' in request) return request.ops.some((it) => 'data' in it);
  if (request.type !== OpCode.setData) return 'acl' in request;
  return (request.data?.length ?? 0) > (model.statOf(request.path)?.dataLength ?? Infinity);
}
