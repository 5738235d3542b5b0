/** A server's offer to report interrupted writes, and its answers to the question. */
import assert from 'node:assert/strict';
import { test } from 'node:test';
import { RENEWAL } from '../../../../node/client/session/zookeeper-session.ts';
import { decodeConnectResponse } from '../../../../node/common/jute/connect.ts';
import { JuteReader } from '../../../../node/common/jute/reader.ts';
import { decodeReplay, replayRequest } from '../../../../node/common/jute/replay.ts';
import { decodeReplyHeader } from '../../../../node/common/jute/reply-decoder.ts';
import { Xid } from '../../../../node/common/jute/xids.ts';
import { ErrorCode } from '../../../../node/core/request/error-code.ts';
import { OpCode } from '../../../../node/core/request/op-code.ts';
import { NO_SESSION } from '../../../../node/core/session-id.ts';
import type { Zxid } from '../../../../node/core/zxid.ts';
import { ClientServiceHarness, type TestClient } from '../../../helpers/clients/client-bench.ts';

const SET = { type: OpCode.setData, path: '/a', data: null, version: -1 } as const;

function nextFrame({ connection, socket }: TestClient): Buffer {
  connection.flush();
  return Buffer.from(socket.parser.next() ?? assert.fail('the server has sent nothing'));
}

/** Resumes the session of `previous`, or else opens a local one. */
function connect(harness: ClientServiceHarness, previous?: TestClient, wantsReplay = true) {
  const client = harness.connect();
  client.sendConnectRequest(false, previous, wantsReplay);
  if (previous !== undefined) harness.clients.revalidated(previous.session, true);
  const response = decodeConnectResponse(nextFrame(client));
  client.session = response.session;
  harness.clock.time.runFor(0);
  return { client, isOffered: response.canReplay === true };
}

/** A session whose write with the xid 1 was applied after `sinceZxid`. */
function start() {
  const harness = new ClientServiceHarness();
  harness.clients.setReplay(true);
  const previous = harness.client();
  previous.socket.destroy();
  // The zxid's hexadecimal digits then differ from its decimal ones.
  for (let version = 1; version <= 10; version += 1)
    harness.apply(NO_SESSION, 0, { ...SET, version });
  const sinceZxid = harness.replica.tree.lastZxid;
  harness.commitSetData(previous, 1, 11);
  return { harness, previous, sinceZxid };
}

/** The xids of the returned replies, or undefined for the ordinary result of the multi. */
function ask(
  harness: ClientServiceHarness,
  client: TestClient,
  xid: number,
  sinceZxid: Zxid,
  err: ErrorCode = ErrorCode.noNode,
): number[] | undefined {
  client.send(xid, replayRequest(sinceZxid));
  assert.deepEqual(client.replies(), [], 'the question is answered only once it is applied');
  const cxid = Number.parseInt(harness.forwarded.at(-1) ?? '', 10);
  harness.apply(client.session, cxid, { type: OpCode.multi, txns: [{ type: OpCode.error, err }] });
  const body = new JuteReader(nextFrame(client));
  assert.equal(decodeReplyHeader(body).xid, xid);
  const replies = decodeReplay(body);
  return replies && [...replies.keys()];
}

test('the answer has the replies after the zxid, and asking again loses none', () => {
  const { harness, previous, sinceZxid } = start();
  assert.deepEqual(ask(harness, connect(harness, previous).client, 2, sinceZxid), [1, 2]);
  assert.deepEqual(ask(harness, connect(harness, previous).client, 3, sinceZxid), [1, 2, 3]);
});

test('the answer has the writes that were applied while the server had no leader', () => {
  const { harness, previous, sinceZxid } = start();
  harness.loseLeader();
  harness.commitSetData(previous, 2, 12);
  harness.connectLeader();
  assert.deepEqual(ask(harness, connect(harness, previous).client, 3, sinceZxid), [1, 2, 3]);
});

test('a question that the leader has refused is no fence, and gets no replies', () => {
  const { harness, previous, sinceZxid } = start();
  const { client } = connect(harness, previous);
  assert.equal(ask(harness, client, 2, sinceZxid, ErrorCode.sessionExpired), undefined);
});

test('only the first write of a connection may ask', () => {
  const { harness, previous, sinceZxid } = start();
  const { client } = connect(harness, previous);
  ask(harness, client, 2, sinceZxid);
  assert.equal(ask(harness, client, 3, sinceZxid), undefined);
});

test('a server with a gap returns no replies', () => {
  const { harness, previous, sinceZxid } = start();
  harness.clients.results.skipTo(harness.replica.tree.lastZxid);
  assert.equal(ask(harness, connect(harness, previous).client, 2, sinceZxid), undefined);
});

test('a server offers and answers only if the client opts in and the ensemble supports it', () => {
  for (const [wantsReplay, isSupported] of [
    [true, true],
    [true, false],
    [false, true],
  ] as const) {
    const { harness, previous, sinceZxid } = start();
    harness.clients.setReplay(isSupported);
    const { client, isOffered } = connect(harness, previous, wantsReplay);
    const isAnswered = ask(harness, client, 2, sinceZxid) !== undefined;
    const isExpected = wantsReplay && isSupported;
    assert.deepEqual([isOffered, isAnswered], [isExpected, isExpected]);
  }
});

test('a local session gets no offer', () => {
  const harness = new ClientServiceHarness(['localSessionsEnabled=true']);
  harness.clients.setReplay(true);
  assert.equal(connect(harness).isOffered, false);
});

test('only clients that have opted in are notified of a change', () => {
  const { harness, previous } = start();
  const [{ client }, stockClient] = [connect(harness, previous), harness.client()];
  for (const isSupported of [false, true]) {
    harness.clients.setReplay(isSupported);
    const body = new JuteReader(nextFrame(client));
    assert.deepEqual([decodeReplyHeader(body).xid, body.boolean()], [Xid.ping, isSupported]);
  }
  assert.deepEqual(stockClient.replies(), []);
});

test("a renewal shows an idle holder the server's zxid, so that its question stays recent", () => {
  const { harness, previous } = start();
  const { client } = connect(harness, previous);
  client.send(Xid.renewal, RENEWAL);
  harness.clients.renewed(client.session, 1, true);
  const { zxid } = decodeReplyHeader(new JuteReader(nextFrame(client)));
  assert.equal(zxid, harness.replica.tree.lastZxid);
});

test("the fence closes an abandoned connection, even while that awaits a write's result", () => {
  const harness = new ClientServiceHarness();
  const client = harness.client();
  client.send(1, SET);
  harness.commitSetData(client, 2, 1);
  assert.equal(client.isOpen, false);
});

test('a handshake closes the earlier connection to the same server', () => {
  const harness = new ClientServiceHarness();
  const previous = harness.client();
  harness.resume(previous);
  assert.equal(previous.isOpen, false);
});
