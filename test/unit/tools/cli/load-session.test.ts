/** Load generator sessions against a fake server whose bytes the test controls. */
import assert from 'node:assert/strict';
import { afterEach, beforeEach, describe, it } from 'node:test';
import { parseConnectString } from '../../../../node/client/session/connect-string.ts';
import { writeHeaderReply, writeWatcherEvent } from '../../../../node/common/jute/replies.ts';
import { JuteWriter } from '../../../../node/common/jute/writer.ts';
import { ErrorCode } from '../../../../node/core/request/error-code.ts';
import { OpCode } from '../../../../node/core/request/op-code.ts';
import { LoadSession, requestFrame } from '../../../../node/tools/cli/bench/load-session.ts';
import { type FakeConnection, FakeZooKeeper } from '../../../helpers/clients/fake-zookeeper.ts';

const READ = requestFrame({ type: OpCode.getData, path: '/a/17', watch: true });

/** A reply whose data looks like another reply to a misaligned parser. */
function buildNestedReply(xid: number): Buffer {
  const writer = new JuteWriter();
  writeHeaderReply(writer, 999, 1, 0);
  const data = writer.take();
  writeHeaderReply(writer, xid, 1, 0);
  const reply = Buffer.concat([writer.take(), data]);
  reply.writeInt32BE(reply.length - 4);
  return reply;
}

describe('a session under load', () => {
  let server: FakeZooKeeper;
  let session: LoadSession;
  let connection: FakeConnection;
  /** The events since the test last checked. */
  let events: unknown[];
  /** Resolves after the next chunk is processed, or when the connection is lost. */
  let nextChunk: () => Promise<void>;

  beforeEach(async () => {
    server = await FakeZooKeeper.start();
    const [host] = parseConnectString(server.address).hosts;
    assert.ok(host !== undefined);
    events = [];
    let wake = (): void => undefined;
    nextChunk = () => {
      return new Promise((resolve) => {
        wake = resolve;
      });
    };
    session = new LoadSession(host, {
      ready: () => events.push('ready'),
      replies: (...reply) => events.push(reply),
      event: (bytes, end) => events.push(bytes.toString('latin1', end - 5, end)),
      batchDone: () => wake(),
      lost: (reason) => {
        events.push(reason.message);
        wake();
      },
    });
    connection = await server.connection();
    connection.accept(30_000);
    const sync = await connection.next();
    const processed = nextChunk();
    connection.reply(sync.xid);
    await processed;
    assert.deepEqual(events.splice(0), ['ready']);
  });

  afterEach(async () => {
    await Promise.all([session.close(), server.stop()]);
  });

  async function deliver(bytes: Uint8Array): Promise<void> {
    const processed = nextChunk();
    connection.send((writer) => writer.raw(bytes));
    await processed;
  }

  it('reports the same events wherever the reply stream is split', async () => {
    const sendFourReads = async (): Promise<number[]> => {
      session.send(Buffer.concat([READ, READ]), 7);
      session.send(READ, 8);
      session.send(READ, 8);
      session.flush();
      const sentXids: number[] = [];
      while (sentXids.length < 4) sentXids.push((await connection.next()).xid);
      return sentXids;
    };
    for (let splitOffset = 1, length = 2; splitOffset < length; splitOffset += 1) {
      const [first = 0, second = 0, third = 0, fourth = 0] = await sendFourReads();
      assert.deepEqual([second, third, fourth], [first + 1, first + 2, first + 3]);
      const writer = new JuteWriter();
      writeHeaderReply(writer, first, 1, 0);
      writeHeaderReply(writer, second, 1, 0);
      writeWatcherEvent(writer, -1, 3, '/a/17');
      writeHeaderReply(writer, third, 1, ErrorCode.noNode);
      const bytes = Buffer.concat([writer.take(), buildNestedReply(fourth)]);
      length = bytes.length;
      await deliver(bytes.subarray(0, splitOffset));
      await deliver(bytes.subarray(splitOffset));
      const [firstEvent, secondEvent] = [events.shift(), events[0]];
      // Two consecutive replies are reported together unless they arrive in separate chunks.
      if (JSON.stringify(firstEvent) === '[1,7,null]') {
        assert.deepEqual(secondEvent, [1, 7, null], `cut at ${splitOffset}`);
        events.shift();
      } else assert.deepEqual(firstEvent, [2, 7, null], `cut at ${splitOffset}`);
      const remainingEvents = ['/a/17', [1, 8, 'NoNode'], [1, 8, null]];
      assert.deepEqual(events.splice(0), remainingEvents, `cut at ${splitOffset}`);
    }
  });

  it('counts a reply only when its last byte has arrived', async () => {
    session.send(READ, 7);
    session.flush();
    const reply = buildNestedReply((await connection.next()).xid);
    await deliver(reply.subarray(0, 25));
    await deliver(reply.subarray(25, -1));
    assert.deepEqual(events, []);
    await deliver(reply.subarray(-1));
    assert.deepEqual(events, [[1, 7, null]]);
  });

  it('does not overwrite requests that the socket has yet to send', async () => {
    const data = new Uint8Array(100_000);
    const frame = requestFrame({ type: OpCode.setData, path: '/a', data, version: -1 });
    const count = 200;
    for (let i = 1; i <= count; i += 1) {
      session.send(frame, 7);
      if (i % 5 === 0) session.flush();
    }
    const { xid } = await connection.next();
    for (let i = 1; i < count; i += 1) assert.equal((await connection.next()).xid, xid + i);
  });

  it('closes the connection on an unexpected reply', async () => {
    session.send(READ, 7);
    session.flush();
    const { xid } = await connection.next();
    const writer = new JuteWriter();
    writeHeaderReply(writer, xid, 1, 0);
    writeHeaderReply(writer, xid, 1, 0);
    await deliver(writer.take());
    assert.deepEqual(events, [`received reply ${xid}, expected ${xid + 1}`]);
  });

  it('closes the connection on a frame with an invalid length', async () => {
    await deliver(Buffer.from([0xff, 0xff, 0xff, 0xff, ...new Uint8Array(20)]));
    assert.deepEqual(events, ['Len error -1']);
  });
});
