/**
 * Transactions over the size that every follower accepts are rejected without side effects. A
 * closeSession that omits its list of ephemerals has the same effect as one that includes it.
 */
import assert from 'node:assert/strict';
import { test } from 'node:test';
import { decodeTxn, encodeTxn } from '../../../../node/common/jute/txns.ts';
import { JuteWriter } from '../../../../node/common/jute/writer.ts';
import { LIMITS } from '../../../../node/core/limits.ts';
import { ErrorCode } from '../../../../node/core/request/error-code.ts';
import { OpCode } from '../../../../node/core/request/op-code.ts';
import { Preparer } from '../../../../node/core/request/prepare.ts';
import { CreateMode, type Ids, type WriteRequest } from '../../../../node/core/request/requests.ts';
import { NO_SESSION, SessionId } from '../../../../node/core/session-id.ts';
import type { AclList } from '../../../../node/core/tree/acl/acl.ts';
import { DataTree } from '../../../../node/core/tree/data-tree.ts';
import type { Txn } from '../../../../node/core/tree/txn.ts';
import { TxnBuilder } from '../../../../node/server/proposals/txn-builder.ts';
import { quietLog } from '../../../helpers/mqtt/mqtt.ts';
import { VirtualClock } from '../../../helpers/sim/virtual-time.ts';
import { CLOSE, create, dump, multi } from '../../../helpers/tree/tree-driver.ts';

const SESSION = new SessionId(0x01000000, 5);
const AUTH: AclList = [{ perms: 31, id: { scheme: 'auth', id: '' } }];

/** A leader's preparer, and replicas that apply its encoded transactions. */
class TxnHarness {
  readonly tree = new DataTree();
  readonly replica = new DataTree();
  readonly preparer: Preparer;
  private readonly builder: TxnBuilder;
  private readonly uncommitted: Buffer[] = [];
  private zxid = 0x100000000;

  constructor(closeSessionBytesMax = LIMITS.closeSessionBytesMax) {
    const { txnBytesMax } = LIMITS;
    const sizes = { txnBytesMax, closeSessionBytesMax };
    this.preparer = new Preparer(this.tree, { skipAcl: false, sizes });
    const timers = new VirtualClock(0);
    this.builder = new TxnBuilder({ preparer: this.preparer, txnBytesMax, log: quietLog, timers });
    this.applyDirectly({ type: OpCode.createSession, timeoutMs: 30_000 });
  }

  propose(request: WriteRequest, ids: Ids = [], session = SESSION): Txn {
    this.zxid += 1;
    const header = { session, cxid: 1, zxid: this.zxid, timeMs: 7 };
    const bytes = this.builder.build(request, { ...header, ids, sessionError: ErrorCode.ok });
    assert.ok(bytes.length <= LIMITS.txnBytesMax);
    this.uncommitted.push(bytes);
    return decodeTxn(bytes).txn;
  }

  commit(): void {
    for (const bytes of this.uncommitted.splice(0)) this.apply(bytes);
  }

  /** Asserts that the trees are equal, and returns their contents. */
  get state(): unknown {
    assert.deepEqual(dump(this.replica), dump(this.tree));
    return dump(this.tree);
  }

  private applyDirectly(txn: Txn): void {
    const header = { session: SESSION, cxid: 0, zxid: this.zxid, timeMs: 7 };
    this.apply(encodeTxn(new JuteWriter(), header, txn));
  }

  private apply(bytes: Buffer): void {
    for (const tree of [this.tree, this.replica]) {
      const { header, txn } = decodeTxn(bytes);
      tree.apply(header, txn);
    }
    this.preparer.applied(decodeTxn(bytes).header.zxid);
  }
}

function digestIds(id: string): Ids {
  return [{ scheme: 'digest', id }];
}

/** Closes a session with twelve ephemerals: applied, in flight, in a multi, and one deleted. */
function closeSession(harness: TxnHarness): Txn {
  for (const name of ['/a', '/a/b']) harness.propose(create(name), [], NO_SESSION);
  const ephemeral = (path: string) => create(path, CreateMode.ephemeral);
  for (let i = 0; i < 4; i += 1) harness.propose(ephemeral(`/a/e${i}`));
  harness.commit();
  for (let i = 0; i < 4; i += 1) harness.propose(ephemeral(`/a/b/f${i}`));
  harness.propose({ type: OpCode.delete, path: '/a/e1', version: -1 });
  harness.propose(multi(...Array.from({ length: 4 }, (_, i) => ephemeral(`/a/m${i}`))));
  const txn = harness.propose(CLOSE);
  // Later requests see the deletions while the closeSession is still in flight.
  assert.equal(harness.propose(create('/a/e0'), [], NO_SESSION).type, OpCode.create2);
  return txn;
}

test('a closeSession deletes the same znodes whether or not it lists its ephemerals', () => {
  const [listed, unlisted] = [new TxnHarness(), new TxnHarness(0)];
  const [long, short] = [closeSession(listed), closeSession(unlisted)];
  assert.ok(long.type === OpCode.closeSession && short.type === OpCode.closeSession);
  assert.equal(long.paths?.length, 11);
  assert.equal(short.paths, null);
  for (const harness of [listed, unlisted]) harness.commit();
  assert.deepEqual(unlisted.state, listed.state);
  assert.deepEqual(unlisted.tree.ephemeralsOf(SESSION), []);
  assert.equal(unlisted.preparer.pendingChanges, 0);
});

test('a closeSession omits its ephemerals exactly when the list could exceed its limit', () => {
  for (const [closeSessionBytesMax, isListed] of [
    [10, true],
    [9, false],
  ] as const) {
    const harness = new TxnHarness(closeSessionBytesMax);
    harness.propose(create('/e', CreateMode.ephemeral));
    const txn = harness.propose(CLOSE);
    assert.ok(txn.type === OpCode.closeSession);
    assert.equal(txn.paths !== null, isListed);
  }
});

test('auth ACLs cannot expand beyond the limit, individually or in a multi', () => {
  const ids = digestIds('u'.repeat(300_000));
  const harness = new TxnHarness();
  const op = (i: number) => create(`/m${i}`, 0, AUTH);
  const failed = harness.propose(multi(...Array.from({ length: 10 }, (_, i) => op(i))), ids);
  assert.ok(failed.type === OpCode.multi);
  const errs = failed.txns.map((txn) => (txn.type === OpCode.error ? txn.err : null));
  assert.deepEqual(errs.slice(4, 8), [0, 0, ErrorCode.marshallingError, -2]);
  const perms = Array.from({ length: 60_000 }, (_, i) => ({
    perms: i,
    id: { scheme: 'auth', id: '' },
  }));
  const one = harness.propose(create('/one', 0, perms), ids);
  assert.deepEqual(one, { type: OpCode.error, err: ErrorCode.marshallingError });
  assert.equal(harness.preparer.pendingChanges, 0);
  harness.commit();
  assert.deepEqual(harness.tree.get('/')?.numChildren, new DataTree().get('/')?.numChildren);
});

test('a transaction that is too large after encoding is withdrawn without side effects', () => {
  // Three bytes per UTF-16 code unit, which the size estimate does not account for.
  const ids = digestIds('\u20ac'.repeat(70_000));
  const harness = new TxnHarness();
  const ops = Array.from({ length: 20 }, (_, i) =>
    create(`/q${i}-`, CreateMode.persistentSequential, AUTH),
  );
  const refused = harness.propose(multi(...ops), ids);
  assert.deepEqual(refused, { type: OpCode.error, err: ErrorCode.marshallingError });
  assert.equal(harness.preparer.pendingChanges, 0);
  const next = harness.propose(create('/q0-', CreateMode.persistentSequential), ids);
  assert.ok(next.type === OpCode.create2);
  assert.equal(next.path, '/q0-0000000000');
  harness.commit();
  assert.equal(harness.tree.get('/')?.numChildren, 2);
});
