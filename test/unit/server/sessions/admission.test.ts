/** Clients that a server cannot keep through a leader change. */
import assert from 'node:assert/strict';
import { test } from 'node:test';
import { MetricsRegistry } from '../../../../node/common/metrics/metrics.ts';
import { systemClock } from '../../../../node/common/system/system-clock.ts';
import { limitsFor } from '../../../../node/core/limits.ts';
import { SessionId } from '../../../../node/core/session-id.ts';
import { Admission } from '../../../../node/server/sessions/limits/admission.ts';
import { NO_THROTTLE } from '../../../helpers/clients/no-throttle.ts';
import { quietLog } from '../../../helpers/mqtt/mqtt.ts';

const SESSION = new SessionId(1, 1);

test('a pending write with the same cxid as one of an earlier connection is ambiguous', () => {
  const admission = new Admission({
    outstandingMax: 1000,
    limits: limitsFor(0xfffff),
    throttle: NO_THROTTLE,
    largeRequests: { thresholdBytes: -1, bytesMax: 0 },
    metrics: new MetricsRegistry(),
    clock: systemClock,
    log: quietLog,
    syncs: () => 0,
    syncBytes: () => 0,
  });
  const sessionWithWrites = (...cxids: number[]) => ({
    id: SESSION,
    pendingWrites: () => cxids.map((cxid) => ({ cxid, bytes: 10 })).values(),
  });
  admission.orphanStarted(SESSION, 2, 10);
  assert.equal(admission.hasAmbiguousXid(sessionWithWrites(1, 2)), true);
  assert.equal(admission.hasAmbiguousXid(sessionWithWrites(1, 3)), false);
  assert.equal(admission.applied(SESSION, 2), true);
  assert.equal(admission.hasAmbiguousXid(sessionWithWrites(1, 2)), false);
});
