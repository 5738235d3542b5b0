/** Probes and renewals on a learner: only its leader's confirmation reaches the client as one. */
import assert from 'node:assert/strict';
import { test } from 'node:test';
import { RENEWAL } from '../../../../node/client/session/zookeeper-session.ts';
import { JuteReader } from '../../../../node/common/jute/reader.ts';
import { decodePathReply, decodeReplyHeader } from '../../../../node/common/jute/reply-decoder.ts';
import { Xid } from '../../../../node/common/jute/xids.ts';
import { SYNC_CONFIRMED_PATH, SYNC_PROBE_PATH } from '../../../../node/core/request/sync-probe.ts';
import type { ZabMessage } from '../../../../node/core/zab/messages.ts';
import { LearnerService } from '../../../../node/server/proposals/learner-service.ts';
import { ClientServiceHarness } from '../../../helpers/clients/client-bench.ts';

/** A client that has sent a renewal. A ZooKeeper leader neither confirms syncs nor renews. */
function start(isLeaderPicket = true) {
  const harness = new ClientServiceHarness();
  const client = harness.client();
  const sent: ZabMessage[] = [];
  const toLeader = (message: ZabMessage): void => void sent.push(message);
  const learner = new LearnerService(toLeader, harness.clients, isLeaderPicket, isLeaderPicket);
  harness.loseLeader();
  harness.clients.begin(learner, harness.epoch + 1);
  harness.clock.time.runFor(0);
  client.send(Xid.renewal, RENEWAL);
  /** The types of the messages that the leader has got since the last call. */
  const takeSent = (): string[] => {
    harness.clock.time.runFor(0);
    return sent.splice(0).map(({ type }) => type);
  };
  const nextPath = (): string | null => {
    client.connection.flush();
    const frame = client.socket.parser.next();
    if (frame === null) return null;
    const body = new JuteReader(Buffer.from(frame));
    assert.equal(decodeReplyHeader(body).xid, Xid.renewal);
    return decodePathReply(body);
  };
  const respond = (id: number, isValid: boolean): void =>
    learner.fromLeader({ type: 'renewed', session: client.session, id, isValid });
  return { client, learner, takeSent, nextPath, respond };
}

test('a response confirms only the renewal that it belongs to', () => {
  const { client, nextPath, respond } = start();
  assert.equal(nextPath(), null);
  respond(1, true);
  assert.equal(nextPath(), SYNC_CONFIRMED_PATH);
  client.send(Xid.renewal, RENEWAL);
  respond(1, true);
  assert.equal(nextPath(), null);
  respond(2, true);
  assert.equal(nextPath(), SYNC_CONFIRMED_PATH);
});

test('a second renewal in flight is an ordinary probe', () => {
  const { client, takeSent } = start();
  client.send(Xid.renewal, RENEWAL);
  assert.deepEqual(takeSent(), ['renew', 'request']);
});

test('a renewal that the leader refuses waits as an ordinary probe', () => {
  const { takeSent, nextPath, respond } = start();
  respond(1, false);
  assert.deepEqual([takeSent(), nextPath()], [['renew', 'request'], null]);
});

test("under a ZooKeeper leader, a renewal's path comes back unchanged", () => {
  const { learner, takeSent, nextPath } = start(false);
  assert.deepEqual([takeSent(), nextPath()], [['request'], null]);
  learner.fromLeader({ type: 'sync' });
  assert.equal(nextPath(), SYNC_PROBE_PATH);
});

test('a renewal is repeated with the next leader', () => {
  const harness = new ClientServiceHarness();
  harness.client().send(Xid.renewal, RENEWAL);
  harness.loseLeader();
  harness.connectLeader();
  assert.deepEqual(harness.forwarded, ['renew 1']);
});
