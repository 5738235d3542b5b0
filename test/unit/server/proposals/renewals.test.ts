/** The renewals that a leader must not confirm, and the timeout that it grants for the others. */
import assert from 'node:assert/strict';
import { test } from 'node:test';
import { OpCode } from '../../../../node/core/request/op-code.ts';
import { SYNC_PROBE_PATH } from '../../../../node/core/request/sync-probe.ts';
import { SessionId } from '../../../../node/core/session-id.ts';
import { LeaderHarness } from '../../../helpers/tree/leader-bench.ts';

const SESSION = new SessionId(0x02000000, 1);
const NEW_SESSION = new SessionId(0x02000000, 2);

/** A leader whose proposals stay uncommitted. */
function start() {
  const harness = new LeaderHarness();
  harness.restoreSession(SESSION, 2000);
  const service = harness.lead(true);
  const renew = (session: SessionId) =>
    service.fromLearner(2, 2, { type: 'renew', session, id: 7 });
  return { harness, service, renew };
}

test('a session lasts a full timeout after its renewal', () => {
  const { harness, renew } = start();
  harness.clock.time.runFor(1900);
  renew(SESSION);
  harness.clock.time.runFor(2000);
  assert.deepEqual(harness.closedSessions(), []);
});

test('a session is refused while its creation or its own closeSession is in flight', () => {
  const { harness, renew } = start();
  harness.forward(2, NEW_SESSION, { type: OpCode.createSession, timeoutMs: 2000 });
  harness.forward(2, SESSION, { type: OpCode.closeSession });
  for (const session of [NEW_SESSION, SESSION]) {
    renew(session);
    assert.deepEqual(harness.sent.pop(), { type: 'renewed', session, id: 7, isValid: false });
  }
});

test('a leader that has stopped proposing leaves probes and renewals to its successor', () => {
  const { harness, service, renew } = start();
  service.stop();
  harness.forward(2, SESSION, { type: OpCode.sync, path: SYNC_PROBE_PATH });
  renew(SESSION);
  assert.deepEqual([service.pendingSyncs, harness.sent], [0, []]);
});
