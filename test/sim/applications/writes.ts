/**
 * Compares the applications' writes with the committed history: each takes effect at most once and
 * in its session's order, every reported outcome is true, and no `update` is lost. A lock holder's
 * write takes effect only in the session of that lock.
 */
import { OpCode } from '../../../node/core/request/op-code.ts';
import type { SingleTxn, TxnHeader } from '../../../node/core/tree/txn.ts';
import type { HistoryEntry } from '../../../node/core/zab/history.ts';
import { formatZxid } from '../../../node/core/zxid.ts';
import { decodeCached } from '../../../node/tools/lab/checkers/attribution.ts';
import { Violation } from '../../../node/tools/lab/checkers/violation.ts';
import { CHROOT, COUNTER, type Write } from './application.ts';

export function checkWrites(
  applications: readonly { readonly writes: readonly Write[] }[],
  committed: readonly HistoryEntry[],
): void {
  const writes = applications.flatMap((it) => it.writes);
  const commits = new Map<string, TxnHeader[]>(writes.map(({ id }) => [id, []]));
  for (const entry of committed) {
    const { header, txn } = decodeCached(entry);
    for (const part of txn.type === OpCode.multi ? txn.txns : [txn]) {
      const [id = '', count] = textOf(part).split(/[ :]/, 2);
      commits.get(id)?.push(header);
      const isUpdate = part.type === OpCode.setData && part.path === CHROOT + COUNTER;
      if (isUpdate && Number(count) !== part.version)
        throw new Violation('update', `${id} has counted ${count} of ${part.version} updates`);
    }
  }
  const lastBySession = new Map<string, { readonly id: string; readonly zxid: number }>();
  for (const { id, outcome, zxid, lockSession, isUnordered } of writes) {
    const [commit, second] = commits.get(id) ?? [];
    if (second !== undefined) throw new Violation('at most once', `${id} took effect twice`);
    if (commit === undefined) {
      if (outcome === 'done')
        throw new Violation('outcomes', `${id} was acknowledged, but is lost`);
      continue;
    }
    const text = `${id} took effect at ${formatZxid(commit.zxid)}`;
    if (outcome === 'not-done') throw new Violation('outcomes', `${text}, but was "not-done"`);
    if (zxid !== undefined && zxid !== commit.zxid)
      throw new Violation('outcomes', `${text}, but got the result of ${formatZxid(zxid)}`);
    if (lockSession !== undefined && lockSession !== `${commit.session}`)
      throw new Violation("holders' writes", `${text}, after the session of its lock had ended`);
    if (isUnordered) continue;
    const last = lastBySession.get(`${commit.session}`);
    if (last !== undefined && last.zxid > commit.zxid)
      throw new Violation('write order', `${text}, before the earlier ${last.id}`);
    lastBySession.set(`${commit.session}`, { id, zxid: commit.zxid });
  }
}

function textOf(txn: SingleTxn): string {
  if (txn.type === OpCode.delete) return txn.path;
  if (txn.type === OpCode.setAcl) return txn.acl[0]?.id.id ?? '';
  return 'data' in txn ? `${Buffer.from(txn.data ?? [])}` : '';
}
