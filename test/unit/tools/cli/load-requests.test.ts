/** The load generator's requests, as a server decodes them. */
import assert from 'node:assert/strict';
import { after, before, describe, it } from 'node:test';
import { parseConnectString } from '../../../../node/client/session/connect-string.ts';
import { OpCode } from '../../../../node/core/request/op-code.ts';
import type { Request } from '../../../../node/core/request/requests.ts';
import { LoadSession } from '../../../../node/tools/cli/bench/load-session.ts';
import {
  CreateRequests,
  createMixedFactory,
  createReadFactory,
  createWriteFactory,
  EncodedRequests,
  type Requests,
} from '../../../../node/tools/cli/bench/requests.ts';
import { type FakeConnection, FakeZooKeeper } from '../../../helpers/clients/fake-zookeeper.ts';

const PATHS = ['/load/0', '/load/1', '/load/2'];

describe('requests of the load generator', () => {
  let server: FakeZooKeeper;
  let session: LoadSession;
  let connection: FakeConnection;
  let xid = 0;

  before(async () => {
    server = await FakeZooKeeper.start();
    const [host] = parseConnectString(server.address).hosts;
    assert.ok(host !== undefined);
    session = new LoadSession(host, {
      ready: () => undefined,
      replies: () => undefined,
      event: () => undefined,
      batchDone: () => undefined,
      lost: () => undefined,
    });
    connection = await server.connection();
    connection.accept(30_000);
    ({ xid } = await connection.next());
  });

  after(async () => {
    await Promise.all([session.close(), server.stop()]);
  });

  /** Sends `count` requests in one flush and returns what the server received. */
  async function sendAndReceive(requests: Requests, count: number): Promise<Request[]> {
    requests.send(session, count, 0);
    session.flush();
    const receivedRequests: Request[] = [];
    while (receivedRequests.length < count) {
      const received = await connection.next();
      xid += 1;
      assert.equal(received.xid, xid);
      receivedRequests.push(received.request);
    }
    return receivedRequests;
  }

  it('are sent in the requested number, across all znodes', async () => {
    for (const count of [1, 16, 1000]) {
      for (const request of await sendAndReceive(
        new EncodedRequests(createReadFactory(PATHS)),
        count,
      )) {
        assert.equal(request.type, OpCode.getData);
      }
    }
    const receivedRequests = await sendAndReceive(
      new EncodedRequests(createWriteFactory(PATHS, 100)),
      1000,
    );
    const paths = receivedRequests.map((request) => {
      assert.ok(request.type === OpCode.setData && request.data?.length === 100);
      return request.path;
    });
    assert.deepEqual([...new Set(paths)].sort(), PATHS);
  });

  it('mix reads and writes in exactly the requested ratio', () => {
    let writeCount = 0;
    const count = (): Buffer => {
      writeCount += 1;
      return Buffer.alloc(1);
    };
    const createFrame = createMixedFactory(0.9, () => Buffer.alloc(1), count);
    for (let block = 1; block <= 20; block += 1) {
      for (let i = 0; i < 100; i += 1) createFrame();
      assert.equal(writeCount, 10 * block);
    }
  });

  it('create consecutively numbered znodes', async () => {
    const requests = new CreateRequests('/load', 100);
    const numbers: number[] = [];
    const data = new Set<string>();
    for (const count of [9, 16, 200]) {
      for (const request of await sendAndReceive(requests, count)) {
        assert.ok(request.type === OpCode.create && request.data?.length === 100);
        data.add(Buffer.from(request.data).toString('latin1'));
        numbers.push(Number(/^\/load\/(\d{10})$/.exec(request.path)?.[1]));
      }
    }
    assert.deepEqual(numbers, [...numbers.keys()]);
    // Repeated data would make snapshots compress unrealistically well.
    assert.equal(data.size, numbers.length);
  });
});
