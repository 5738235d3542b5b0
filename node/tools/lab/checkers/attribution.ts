/**
 * Matches committed transactions to client writes, normally by session and cxid. For a client that
 * restarts its xids on each connection, it uses the zxid in the response, or the request contents
 * if there was no response.
 */

import { type DecodedTxn, decodeTxn } from '../../../common/jute/txns.ts';
import { xidBitsOf } from '../../../core/request/cxid.ts';
import { OpCode } from '../../../core/request/op-code.ts';
import type { MultiOp, Request } from '../../../core/request/requests.ts';
import type { SessionId } from '../../../core/session-id.ts';
import type { Data, Txn } from '../../../core/tree/txn.ts';
import type { HistoryEntry } from '../../../core/zab/history.ts';
import type { Zxid } from '../../../core/zxid.ts';
import type { Operation } from '../clients/history.ts';
import { ANONYMOUS } from '../clients/identity.ts';
import { formatAcl, storedAclFor } from './access-model.ts';

interface CxidGroup {
  readonly writes: Operation[];
  readonly entries: HistoryEntry[];
}

export class Attribution {
  readonly zxids = new Map<Operation, Zxid>();
  readonly writes = new Map<Zxid, Operation>();
  /** Transactions that apply a client write for the second time. */
  readonly duplicates: { readonly zxid: Zxid; readonly write: Operation }[] = [];
  /** Failed transactions that could match several writes. They changed nothing. */
  readonly ambiguous = new Set<Zxid>();

  constructor(operations: readonly Operation[], committed: readonly HistoryEntry[]) {
    const groups = new Map<string, CxidGroup>();
    for (const write of operations) {
      if (!isWrite(write)) continue;
      const key = keyOf(write.session.id, write.xid);
      const known = groups.get(key);
      if (known === undefined) groups.set(key, { writes: [write], entries: [] });
      else known.writes.push(write);
    }
    for (const entry of committed) {
      const { session, cxid } = decodeCached(entry).header;
      if (cxid !== 0) groups.get(keyOf(session, cxid))?.entries.push(entry);
    }
    for (const group of groups.values()) this.match(group);
  }

  private match({ writes, entries }: CxidGroup): void {
    const unmatchedWrites = new Set(writes);
    const unmatchedEntries: HistoryEntry[] = [];
    for (const entry of entries) {
      const answeredWrite = writes.find(({ outcome }) => outcomeZxid(outcome) === entry.zxid);
      if (answeredWrite === undefined || !unmatchedWrites.delete(answeredWrite))
        unmatchedEntries.push(entry);
      else this.recordMatch(answeredWrite, entry.zxid);
    }
    for (const entry of unmatchedEntries) {
      const { txn } = decodeCached(entry);
      const candidates = [...unmatchedWrites].filter(
        (write) => writes.length === 1 || (!('zxid' in write.outcome) && couldProduce(write, txn)),
      );
      const [write] = candidates;
      if (candidates.length > 1 && hasFailed(txn)) this.ambiguous.add(entry.zxid);
      else if (write === undefined) this.recordDuplicate(entry.zxid, writes[0]);
      else {
        unmatchedWrites.delete(write);
        this.writes.set(entry.zxid, write);
        // With several identical candidates, it is unknown which one got this zxid.
        if (candidates.length === 1) this.zxids.set(write, entry.zxid);
      }
    }
  }

  private recordMatch(write: Operation, zxid: Zxid): void {
    this.zxids.set(write, zxid);
    this.writes.set(zxid, write);
  }

  private recordDuplicate(zxid: Zxid, write: Operation | undefined): void {
    if (write !== undefined) this.duplicates.push({ zxid, write });
  }
}

const cache = new WeakMap<readonly Operation[], { count: number; attribution: Attribution }>();

/** Cached, because several checkers call it at the end of a run. */
export function attributeTransactions(
  operations: readonly Operation[],
  committed: readonly HistoryEntry[],
): Attribution {
  const cached = cache.get(operations);
  const count = operations.length + committed.length;
  if (cached?.count === count) return cached.attribution;
  const attribution = new Attribution(operations, committed);
  cache.set(operations, { count, attribution });
  return attribution;
}

const decodedTxns = new WeakMap<HistoryEntry, DecodedTxn>();

/** Caches the result, because several checkers read each transaction at the end of a run. */
export function decodeCached(entry: HistoryEntry): DecodedTxn {
  const decoded = decodedTxns.get(entry) ?? decodeTxn(entry.txn);
  decodedTxns.set(entry, decoded);
  return decoded;
}

const CREATES = [OpCode.create, OpCode.create2, OpCode.createContainer, OpCode.createTtl];
const UPDATES = [OpCode.delete, OpCode.setData, OpCode.setAcl, OpCode.multi, OpCode.closeSession];
const WRITES: ReadonlySet<number> = new Set([...CREATES, ...UPDATES]);

export function isWrite({ request }: Pick<Operation, 'request'>): boolean {
  return WRITES.has(request.type);
}

function keyOf({ hi, lo }: SessionId, cxid: number): string {
  return `${hi},${lo},${xidBitsOf(cxid)}`;
}

function outcomeZxid(outcome: Operation['outcome']): Zxid {
  return 'zxid' in outcome ? outcome.zxid : -1;
}

export function hasFailed(txn: Txn): boolean {
  if (txn.type !== OpCode.multi) return txn.type === OpCode.error;
  return txn.txns.some(({ type }) => type === OpCode.error);
}

function couldProduce({ request, session }: Operation, txn: Txn): boolean {
  if (txn.type === OpCode.error) return request.type !== OpCode.multi;
  if (txn.type === OpCode.multi) {
    if (request.type !== OpCode.multi || request.ops.length !== txn.txns.length) return false;
    return (
      hasFailed(txn) || request.ops.every((op, index) => matchesPathAndData(op, txn.txns[index]))
    );
  }
  if (request.type === OpCode.setAcl && txn.type === OpCode.setAcl) {
    const acl = storedAclFor(request.acl, session.identity ?? ANONYMOUS);
    return txn.path === request.path && formatAcl(txn.acl) === formatAcl(acl);
  }
  return txn.type === request.type && matchesPathAndData(request, txn);
}

/** Whether `txn` came from `request`. Data is unique per request, so it identifies the sender. */
function matchesPathAndData(request: Request | MultiOp, txn: Txn | undefined): boolean {
  if (txn === undefined) return false;
  if ('path' in txn && 'path' in request && txn.path !== request.path) {
    const isSequential = 'flags' in request && txn.path.replace(/\d{10}$/, '') === request.path;
    if (!isSequential) return false;
  }
  return !('data' in txn && 'data' in request) || isSameData(txn.data, request.data);
}

export function isSameData(a: Data, b: Data): boolean {
  return a === null || b === null ? a === b : Buffer.compare(a, b) === 0;
}
