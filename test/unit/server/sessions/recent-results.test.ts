/** Which stored replies a session gets, and when they count as complete. */
import assert from 'node:assert/strict';
import { test } from 'node:test';
import { ErrorCode } from '../../../../node/core/request/error-code.ts';
import { OpCode } from '../../../../node/core/request/op-code.ts';
import { SessionId } from '../../../../node/core/session-id.ts';
import {
  errorResult,
  successResult,
  type TxnResult,
} from '../../../../node/core/tree/txn-result.ts';
import { RecentResults } from '../../../../node/server/sessions/recent-results.ts';

const [OWN, OTHER] = [new SessionId(1, 1), new SessionId(1, 2)];
const created = (length = 1) => successResult(OpCode.create, '/'.repeat(length), null);

/** Starts after zxid 10. Each transaction's xid is its zxid. */
function start() {
  const results = new RecentResults(10);
  let zxid = 10;
  const record = (session: SessionId, result: TxnResult): number => {
    zxid += 1;
    results.record({ session, zxid, cxid: zxid, timeMs: 0 }, result);
    return zxid;
  };
  const find = (session: SessionId, since: number) =>
    results.find(session, since)?.map((reply) => reply.readInt32BE(0));
  return { record, find };
}

test('a session gets only its own replies, without the writes that came too late', () => {
  const { record, find } = start();
  for (const session of [OWN, OWN, OTHER]) record(session, created());
  record(OWN, errorResult(ErrorCode.badVersion));
  record(OWN, errorResult(ErrorCode.sessionMoved));
  assert.deepEqual(find(OWN, 11), [12, 14]);
});

test('the time before the start is covered only for a session that was created since', () => {
  const { record, find } = start();
  record(OWN, successResult(OpCode.createSession, null, null));
  assert.deepEqual([find(OWN, 0), find(OTHER, 9), find(OTHER, 10)], [[], undefined, []]);
});

test('it keeps at most 2 MiB, and never returns a part of the replies', () => {
  const { record, find } = start();
  const zxids = Array.from({ length: 500 }, () => record(OWN, created(10_000)));
  const covered = zxids.filter((since) => find(OWN, since) !== undefined);
  assert.ok(covered.length > 150 && covered.length < 210, `${covered.length}`);
  for (const since of covered) assert.equal(find(OWN, since)?.length, 510 - since);
});

test('a reply that is too large leaves only its own session in doubt', () => {
  const { record, find } = start();
  record(OTHER, created());
  const results = Array.from({ length: 300 }, () => created(1000));
  record(OWN, { ...successResult(OpCode.multi, null, null), results });
  assert.deepEqual([find(OWN, 10), find(OWN, 12), find(OTHER, 10)], [undefined, [], [11]]);
});
