/** A learner's clients, while their touches do not reach the leader. */

import assert from 'node:assert/strict';
import { test } from 'node:test';
import { JuteWriter } from '../../../../node/common/jute/writer.ts';
import { Xid } from '../../../../node/common/jute/xids.ts';
import { OpCode } from '../../../../node/core/request/op-code.ts';
import type { ZabMessage } from '../../../../node/core/zab/messages.ts';
import { LearnerService } from '../../../../node/server/proposals/learner-service.ts';
import { ClientServiceHarness, TIMEOUT_MS } from '../../../helpers/clients/client-bench.ts';

const STEP_MS = TIMEOUT_MS / 60;

/** The leader's pings always arrive, but it reads the link only while `isUp`. */
function startLearner(isPicket = true, isOptedIn = false) {
  const bench = new ClientServiceHarness();
  const client = bench.client(isOptedIn);
  const sent: ZabMessage[] = [];
  const learner = new LearnerService((it) => sent.push(it), bench.clients, isPicket, isPicket);
  bench.clients.begin(learner, bench.epoch);
  const run = (ms: number, isUp: boolean): void => {
    for (let leftMs = ms; leftMs > 0; leftMs -= STEP_MS) {
      learner.takeTouched();
      for (const it of isUp ? sent.splice(0) : []) {
        if (it.type === 'renew') learner.fromLeader({ ...it, type: 'renewed', isValid: false });
        if (it.type === 'revalidate')
          learner.fromLeader({ ...it, type: 'revalidated', isValid: false });
      }
      bench.clock.time.runFor(STEP_MS);
    }
  };
  /** Returns the number of replies until the next ping is due. */
  const ping = (isUp: boolean): number => {
    client.send(Xid.ping, { type: OpCode.ping });
    run(TIMEOUT_MS / 4, isUp);
    return client.replies().length;
  };
  return { bench, client, run, ping, sent };
}

for (const leader of ['Picket', 'ZooKeeper']) {
  test(`pings are answered only while a ${leader} leader confirms the touches`, () => {
    const { client, ping } = startLearner(leader === 'Picket');
    const replies = [true, true, false, false, true, true, true].map(ping);
    assert.deepEqual([replies, client.isOpen], [[1, 1, 1, 0, 2, 1, 1], true]);
  });
}

test('so are the pings behind a stalled write', () => {
  const { client, run, ping } = startLearner();
  client.send(1, { type: OpCode.setData, path: '/a', data: null, version: -1 });
  run(STEP_MS, true);
  const replies = [true, true, true, true, false, false].map(ping);
  assert.equal(replies.indexOf(0), 5);
});

test('no reply overtakes a ping reply that is held back', () => {
  for (const opCode of [OpCode.exists, 99]) {
    const { client, ping } = startLearner(true, true);
    assert.deepEqual([true, false, false].map(ping), [1, 1, 0]);
    client.sendBytes(new JuteWriter().int(1).int(opCode).string('/a').boolean(false).take());
    assert.deepEqual(
      client.replies().map((it) => Number.parseInt(it, 10)),
      [Xid.ping, 1],
    );
    assert.equal(ping(true), opCode === OpCode.exists ? 1 : 0);
  }
});

test('nor does a login reply', () => {
  const { client, ping } = startLearner(true, true);
  assert.deepEqual([true, false, false].map(ping), [1, 1, 0]);
  client.send(Xid.auth, { type: OpCode.auth, scheme: 'digest', auth: Buffer.from('a:b') });
  assert.match(client.replies().join(), /^-2@\d+,-4@/);
});

test("a stock client's reads wait while its session is in doubt, and the library's do not", () => {
  for (const isOptedIn of [false, true]) {
    const { client, run } = startLearner(true, isOptedIn);
    for (let xid = 1; xid <= 30; xid += 1) {
      client.send(xid, { type: OpCode.exists, path: '/a', watch: false });
      run(STEP_MS, false);
    }
    const early = client.replies();
    assert.equal(early.length, isOptedIn ? 30 : 21, 'a third of the timeout has 20 steps');
    run(TIMEOUT_MS / 4, true);
    assert.deepEqual(
      [...early, ...client.replies()].map((it) => Number.parseInt(it, 10)),
      Array.from({ length: 30 }, (_, index) => index + 1),
    );
  }
});

test('its write does not wait, because only a quorum can commit that', () => {
  const { client, run, ping, sent } = startLearner();
  ping(false);
  run(TIMEOUT_MS / 4, false);
  client.send(1, { type: OpCode.setData, path: '/a', data: null, version: -1 });
  assert.equal(sent.at(-1)?.type, 'request');
});

test('a client that keeps reading is disconnected before its session can expire', () => {
  const { client, run } = startLearner();
  for (const isUp of [true, true, false]) {
    for (let xid = 1; xid <= 56; xid += 1) {
      client.send(xid, { type: OpCode.exists, path: '/a', watch: false });
      run(STEP_MS, isUp);
    }
    assert.equal(client.isOpen, isUp);
  }
});

test('a learner that becomes the only voter needs no confirmation', () => {
  const { bench, client, ping } = startLearner();
  ping(false);
  bench.loseLeader();
  bench.connectLeader();
  assert.deepEqual([false, false, false, false].map(ping), [1, 1, 1, 1]);
  assert.ok(client.isOpen);
});

test('a session is renewed after a slow handshake', () => {
  const bench = new ClientServiceHarness();
  bench.connect().sendConnectRequest();
  bench.clock.time.runFor(TIMEOUT_MS / 2);
  bench.commitSession();
  assert.equal(bench.touchedAtMs.size, 1);
});
