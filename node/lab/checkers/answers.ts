/**
 * The witness of ordered sequential consistency, without a search: zxids say in which order the
 * writes happened, so the requests of the clients are carried out once more in that order on an
 * independent model, and every answer must be the model's. Each write has its answer at its own
 * zxid, each read shows the tree of the zxid in its answer. What nobody has asked for does not
 * happen.
 */
import { errorName } from '../../client/client-error.ts';
import { ErrorCode } from '../../core/request/error-code.ts';
import { OpCode } from '../../core/request/op-code.ts';
import type { Stat } from '../../core/tree/stat.ts';
import type { Data, Txn, TxnHeader } from '../../core/tree/txn.ts';
import type { HistoryEntry } from '../../core/zab/history.ts';
import { formatZxid, type Zxid } from '../../core/zxid.ts';
import type { ReplyBody } from '../clients/decode-reply.ts';
import type { ClientHistory, Operation } from '../clients/history.ts';
import { NOBODY } from '../clients/who.ts';
import { isAllowed, May, shownTo, textOfAcl } from './access-model.ts';
import { attributionOf, isWrite } from './attribution.ts';
import { decodedOf } from './decoded.ts';
import { nameOf } from './operation-text.ts';
import { type Restored, restoredBy } from './restored.ts';
import { Violation } from './violation.ts';
import { type Change, type ModelResult, ZnodeModel } from './znode-model.ts';

export const RULE = 'results';

export interface AnswersOptions {
  readonly history: ClientHistory;
  /** Every committed transaction since the tree was new. */
  readonly committed: readonly HistoryEntry[];
  readonly model?: ZnodeModel;
  /** Judges creates below a quota, if the clients set any. */
  readonly quotas?: {
    stepped(zxid: Zxid): void;
    problemOf(created: string, err: number, zxid: Zxid): string | null;
  };
  /** Tells transactions of other clients, which leave the znodes of the recorded ones alone. */
  readonly isForeign?: (header: TxnHeader) => boolean;
}

export class Answers {
  /** What the committed transactions have changed, in order. Complete after `finished`. */
  changes: readonly Change[] = [];
  /** What became of watches that were set again. Complete after `finished`. */
  readonly restored = new Map<Operation, Restored>();
  /** The writes that took their turn. Complete after `finished`. */
  readonly zxids = new Map<Operation, Zxid>();
  protected readonly model: ZnodeModel;
  private readonly options: AnswersOptions;
  private readonly reads = new Map<Zxid, Operation[]>();

  constructor(options: AnswersOptions) {
    this.options = options;
    this.model = options.model ?? new ZnodeModel();
  }

  finished(): void {
    const { operations } = this.options.history;
    for (const operation of operations) this.sort(operation);
    const { writes, unclear, zxids: known } = attributionOf(operations, this.options.committed);
    for (const entry of this.options.committed) {
      const { zxid } = entry;
      const { header, txn } = decodedOf(entry);
      const operation = unclear.has(zxid) ? null : this.replay(header, txn, writes.get(zxid));
      this.options.quotas?.stepped(zxid);
      if (operation !== null && known.has(operation)) this.zxids.set(operation, zxid);
      for (const read of this.reads.get(zxid) ?? []) this.checkRead(read);
      this.reads.delete(zxid);
    }
    this.changes = this.model.changes;
    for (const [zxid, [read]] of this.reads) {
      if (read !== undefined)
        this.fail(
          read,
          `is as of ${formatZxid(zxid)}, which is not among the committed transactions`,
        );
    }
  }

  private sort(operation: Operation): void {
    const { outcome } = operation;
    if (isWrite(operation)) return;
    if (outcome.type === 'ok' || outcome.type === 'error') {
      const reads = this.reads.get(outcome.zxid);
      if (reads === undefined) this.reads.set(outcome.zxid, [operation]);
      else reads.push(operation);
    }
  }

  /** The operation that took its place in the order here; null when it is nobody's or moved. */
  private replay(header: TxnHeader, txn: Txn, operation: Operation | undefined): Operation | null {
    const { session, cxid } = header;
    const at = (): string => formatZxid(header.zxid);
    if (this.options.isForeign?.(header)) return null;
    // A peer without a vote has asked for a transaction, whatever it is.
    if (session.isNone && txn.type === OpCode.error) return null;
    if (txn.type === OpCode.deleteContainer) {
      const problem = this.model.expire(txn.path, header);
      if (problem === null) return null;
      throw new Violation(RULE, `${txn.path} is deleted by the leader at ${at()} and ${problem}`);
    }
    if (txn.type === OpCode.createSession) {
      if (this.model.sessions.has(`${session}`))
        throw new Violation(RULE, `two ${session} at ${at()}`);
      this.model.sessions.add(`${session}`);
      return null;
    }
    if (operation === undefined) {
      // The leader itself closes a session whose time is up.
      if (txn.type === OpCode.closeSession && cxid === 0) this.model.closeSession(header);
      else throw new Violation(RULE, `nobody asked for ${at()}: ${session} ${cxid}`);
      return null;
    }
    const err = errOf(txn);
    if (err === ErrorCode.sessionMoved) {
      if (operation.outcome.type === 'unknown') return null;
      this.fail(operation, 'was refused by the server to which its session had moved');
    }
    if (!this.model.sessions.has(`${session}`) && operation.request.type !== OpCode.closeSession) {
      if (err === ErrorCode.sessionExpired) return null;
      this.fail(operation, `took effect at ${at()}, after the end of its session`);
    }
    const { request } = operation;
    if ('flags' in request) {
      const problem = this.options.quotas?.problemOf(request.path, err, header.zxid) ?? null;
      if (problem !== null) this.fail(operation, `${problem} at ${at()}`);
    }
    const who = operation.session.who ?? NOBODY;
    const expected =
      err === ErrorCode.quotaExceeded ? { err } : this.model.write(request, { ...header, who });
    if (err !== expected.err)
      this.fail(operation, `is ${errorName(err)} at ${at()}, not ${errorName(expected.err)}`);
    const { outcome } = operation;
    if (outcome.type === 'error') {
      if (outcome.err !== expected.err)
        this.fail(operation, `was answered ${errorName(outcome.err)}`);
    } else if (outcome.type === 'ok') {
      const problem = problemOf(operation, outcome.result, expected);
      if (problem !== null) this.fail(operation, problem);
    }
    return operation;
  }

  private checkRead(read: Operation): void {
    const { request, outcome } = read;
    if (outcome.type !== 'ok' && outcome.type !== 'error') return;
    switch (request.type) {
      case OpCode.exists:
      case OpCode.getData:
      case OpCode.getChildren2:
      case OpCode.getAcl:
        break;
      case OpCode.setWatches:
        this.restored.set(read, restoredBy(request, this.model));
        return;
      default:
        return;
    }
    const node = this.model.nodes.get(request.path);
    const who = read.session.who ?? NOBODY;
    const needed = request.type === OpCode.getAcl ? May.read | May.admin : May.read;
    if (node !== undefined && !isAllowed(node.acl, needed, who)) {
      if (outcome.type === 'error' && outcome.err === ErrorCode.noAuth) return;
      this.fail(read, 'is answered to somebody who may not read it');
    }
    if (outcome.type === 'error') {
      if (node === undefined && outcome.err === ErrorCode.noNode) return;
      this.fail(read, `of a znode that is ${node === undefined ? 'not ' : ''}there`);
    }
    if (node === undefined) this.fail(read, 'found a znode that is not there');
    const { stat, data = null, children = [], acl = [] } = outcome.result;
    const difference = stat && differenceOf(stat, this.model.statOf(request.path));
    if (difference) this.fail(read, difference);
    if (request.type === OpCode.getData && !isSame(data, node.data)) {
      this.fail(read, `has data ${textOf(data)}, not ${textOf(node.data)}`);
    }
    if (request.type === OpCode.getAcl && textOfAcl(acl) !== textOfAcl(shownTo(node.acl, who))) {
      this.fail(read, `has the list ${JSON.stringify(acl)}, not ${JSON.stringify(node.acl)}`);
    }
    if (request.type !== OpCode.getChildren2) return;
    const names = this.model.children.get(request.path) ?? new Set();
    if (children.length === names.size && children.every((name) => names.has(name))) return;
    this.fail(read, `lists ${children.join()}, not ${[...names].join()}`);
  }

  private fail(operation: Operation, text: string): never {
    throw new Violation(RULE, `${nameOf(operation)} ${text}`, operation.doneMs);
  }
}

function errOf(txn: Txn): number {
  if (txn.type === OpCode.error) return txn.err;
  if (txn.type !== OpCode.multi) return ErrorCode.ok;
  const failed = txn.txns.find((one) => one.type === OpCode.error && one.err !== ErrorCode.ok);
  return failed?.type === OpCode.error ? failed.err : ErrorCode.ok;
}

/** What is wrong with the answer to a write, if anything. */
function problemOf(
  { request }: Operation,
  answer: ReplyBody,
  expected: ModelResult,
): string | null {
  if (request.type === OpCode.multi) {
    const { results = [] } = answer;
    if (results.length !== request.ops.length) return `has ${results.length} results`;
    for (const [index, result] of results.entries()) {
      const due = expected.results?.[index];
      if (result.err !== due?.err) return `has ${result.err} as result ${index}, not ${due?.err}`;
      if (result.path !== null && result.path !== due.path) return `made ${result.path}`;
      const difference = result.stat && differenceOf(result.stat, due.stat);
      if (difference) return difference;
    }
    return null;
  }
  if (expected.err !== ErrorCode.ok)
    return `was answered without the error ${errorName(expected.err)}`;
  if (answer.path !== expected.path) return `made ${answer.path}, not ${expected.path}`;
  return answer.stat ? differenceOf(answer.stat, expected.stat) : null;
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

export function differenceOf(stat: Stat, expected: Stat | undefined): string | null {
  if (expected === undefined) return 'has a stat';
  for (const field of FIELDS) {
    if (stat[field] !== expected[field])
      return `has ${field} ${stat[field]}, not ${expected[field]}`;
  }
  if (stat.ephemeralOwner.equals(expected.ephemeralOwner)) return null;
  return `belongs to ${stat.ephemeralOwner}, not ${expected.ephemeralOwner}`;
}

export function isSame(a: Data, b: Data): boolean {
  return a === null || b === null ? a === b : Buffer.compare(a, b) === 0;
}

function textOf(data: Data): string {
  return data === null ? 'null' : Buffer.from(data).toString();
}
