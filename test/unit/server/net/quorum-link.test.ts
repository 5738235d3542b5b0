/** A link delivers a chunk's messages in order, and batches consecutive proposals or requests. */

import assert from 'node:assert/strict';
import { it } from 'node:test';
import { encodeMessage } from '../../../../node/common/jute/quorum-packet.ts';
import { JuteWriter } from '../../../../node/common/jute/writer.ts';
import { OpCode } from '../../../../node/core/request/op-code.ts';
import { NO_SESSION } from '../../../../node/core/session-id.ts';
import type { ZabMessage } from '../../../../node/core/zab/messages.ts';
import { QuorumLink } from '../../../../node/server/net/peer/quorum-link.ts';
import { FakeSocket } from '../../../helpers/clients/client-bench.ts';

const TXN = new Uint8Array(20);

function proposal(zxid: number): ZabMessage {
  return { type: 'proposal', zxid, txn: TXN };
}

/** Like a real socket, it does not emit `close` synchronously. */
class AsyncCloseSocket extends FakeSocket {
  override destroy(): void {
    this.destroyed = true;
  }
}

/** Feeds the bytes to a link and returns what it delivers; `onMessage` may close it. */
function feedLink(
  bytes: Uint8Array | readonly Uint8Array[],
  onMessage: (link: QuorumLink) => void = () => undefined,
  sender: 'leader' | 'learner' = 'leader',
): string[] {
  const events: string[] = [];
  const unexpected = (): never => assert.fail('unexpected');
  const socket = new AsyncCloseSocket();
  const stream = { from: sender, packetBytesMax: 1000, newImage: unexpected } as const;
  const limits = { outboundBytesMax: 1000, packetBytesMax: 1000 };
  new QuorumLink(1, socket, stream, limits, {
    onMessage: (from, message) => {
      const batch = message.type === 'proposal' ? message.batch : undefined;
      const zxids = batch?.map(({ zxid }) => zxid) ?? ('zxid' in message ? [message.zxid] : []);
      const cxids = message.type === 'request' && (message.batch ?? [message]).map((it) => it.cxid);
      events.push(`${message.type} ${(cxids || zxids).join(' ')}`);
      onMessage(from);
    },
    onFail: (_link, reason) => events.push(reason.replace(/:.*/, '')),
    onDown: () => undefined,
    onActive: () => events.push('active'),
    onDirty: unexpected,
    onClosed: () => undefined,
    afterIteration: unexpected,
    nowMs: () => 0,
  });
  for (const chunk of [bytes].flat()) socket.emit('data', Buffer.from(chunk));
  return events;
}

function packets(...messages: readonly ZabMessage[]): Buffer {
  const writer = new JuteWriter();
  for (const message of messages) encodeMessage(writer, message);
  return writer.take();
}

it('proposals that arrive together are delivered as a batch, in order', () => {
  const commit = { type: 'commit', zxid: 2 } as const;
  const all = packets(proposal(1), proposal(2), commit, proposal(3), commit, proposal(4));
  const parts = ['proposal 1 2', 'commit 2', 'proposal 3', 'commit 2', 'proposal 4'];
  assert.deepEqual(feedLink(all), parts);
  assert.deepEqual(feedLink(all.subarray(0, -1)), parts.slice(0, -1));
});

it('the parts of a packet that arrives slowly show that the peer is alive', () => {
  const packet = packets(proposal(2));
  const parts = [packet.subarray(0, 10), packet.subarray(10, 20), packet.subarray(20)];
  assert.deepEqual(feedLink([...parts, ...parts]), [
    'proposal 2',
    'active',
    'active',
    'proposal 2',
  ]);
});

it('messages before a malformed packet are delivered', () => {
  const bytes = Buffer.concat([packets(proposal(1), proposal(2)), Buffer.alloc(40, 0x99)]);
  assert.deepEqual(feedLink(bytes), ['malformed stream', 'proposal 1 2']);
});

it('a link that is closed delivers nothing more', () => {
  const bytes = packets({ type: 'commit', zxid: 1 }, proposal(2), proposal(3));
  assert.deepEqual(
    feedLink(bytes, (link) => link.close()),
    ['commit 1'],
  );
});

it('a proposal inside a batch is checked like the first', () => {
  const after = (packet: Buffer) =>
    feedLink(Buffer.concat([packets(proposal(1)), packet, packets(proposal(3))]));
  const header = () => new JuteWriter().int(2).long(2);
  assert.deepEqual(after(packets(proposal(7))), ['proposal 1 7 3']);
  const inform = packets({ type: 'inform', zxid: 2, txn: TXN });
  assert.deepEqual(after(inform), ['proposal 1', 'inform 2', 'proposal 3']);
  const withIds = header().buffer(TXN).int(1).string('ip').string('::1');
  assert.deepEqual(after(withIds.take()), ['proposal 1 2 3']);
  for (const data of [null, new Uint8Array(981)]) {
    const packet = header().buffer(data).int(-1).take();
    assert.deepEqual(after(packet), ['malformed stream', 'proposal 1']);
  }
});

it('requests that arrive together are delivered as a batch, except a reconfig', () => {
  const { setData, sync, reconfig } = OpCode;
  const requests = [setData, sync, reconfig, setData, setData].map((opCode, cxid): ZabMessage => {
    return { type: 'request', session: NO_SESSION, cxid, opCode, body: TXN, ids: [] };
  });
  const events = feedLink(packets(...requests, { type: 'ack', zxid: 9 }), undefined, 'learner');
  assert.deepEqual(events, ['request 0 1', 'request 2', 'request 3 4', 'ack 9']);
});

it('a ping is written at once, unless other messages wait for the end of the iteration', (t) => {
  const ping = { type: 'ping', zxid: 1, sessions: [] } as const;
  const unexpected = (): never => assert.fail('unexpected');
  const socket = new FakeSocket();
  const { mock } = t.mock.method(socket, 'write');
  const written = () => mock.calls.map((call) => Buffer.from(call.arguments[0]));
  const onDirty = t.mock.fn();
  const stream = { from: 'learner', packetBytesMax: 1000, newImage: unexpected } as const;
  const limits = { outboundBytesMax: 1000, packetBytesMax: 1000 };
  const link = new QuorumLink(1, socket, stream, limits, {
    onMessage: unexpected,
    onFail: unexpected,
    onDown: unexpected,
    onActive: unexpected,
    onDirty,
    onClosed: unexpected,
    afterIteration: unexpected,
    nowMs: () => 0,
  });
  link.send(ping);
  assert.equal(onDirty.mock.callCount(), 0);
  link.send(proposal(1));
  link.send(ping);
  assert.deepEqual(written(), [packets(ping)]);
  link.flush();
  assert.deepEqual(written(), [packets(ping), packets(proposal(1), ping)]);
});
