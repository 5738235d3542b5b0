/** Edge cases of reads: their replies and the watches that they set. */
import assert from 'node:assert/strict';
import { test } from 'node:test';
import { JuteReader } from '../../../../node/common/jute/reader.ts';
import { decodeReplyHeader } from '../../../../node/common/jute/reply-decoder.ts';
import { JuteWriter } from '../../../../node/common/jute/writer.ts';
import { ErrorCode } from '../../../../node/core/request/error-code.ts';
import { OpCode } from '../../../../node/core/request/op-code.ts';
import type { ReadRequest } from '../../../../node/core/request/requests.ts';
import { NO_SESSION } from '../../../../node/core/session-id.ts';
import { serveRead } from '../../../../node/server/sessions/reads/read-request.ts';
import { Replica } from '../../../../node/storage/replica/replica.ts';
import { create, TreeDriver } from '../../../helpers/tree/tree-driver.ts';

function setUp() {
  const driver = new TreeDriver();
  driver.write(create('/a'));
  const replica = new Replica(driver.tree, null);
  const watcher = { deliver: () => undefined };
  const onWatchLimit = () => undefined;
  const reader = { replica, skipAcl: false, ids: [], session: NO_SESSION, watcher, onWatchLimit };
  const replyTo = (request: ReadRequest): JuteReader => {
    const writer = new JuteWriter();
    serveRead(reader, 1, request, writer);
    return new JuteReader(writer.take(), 4);
  };
  const errorCodeFor = (request: ReadRequest): number => decodeReplyHeader(replyTo(request)).err;
  return { replica, replyTo, errOf: errorCodeFor };
}

test('the operations of a multiRead set no watch, regardless of their flags', () => {
  const { replica, errOf: errorCodeFor } = setUp();
  const ops = [OpCode.getData, OpCode.getChildren].map(
    (type) => ({ type, path: '/a', watch: true }) as const,
  );
  assert.equal(errorCodeFor({ type: OpCode.multiRead, ops }), ErrorCode.ok);
  assert.equal(replica.watches.count, 0);
});

test('an unknown watcher type is a marshalling error, not a missing watch', () => {
  const { errOf: errorCodeFor } = setUp();
  for (const type of [OpCode.removeWatches, OpCode.checkWatches] as const) {
    for (const watcherType of [-1, 0, 6]) {
      assert.equal(errorCodeFor({ type, path: '/a', watcherType }), ErrorCode.marshallingError);
    }
    for (const watcherType of [1, 5]) {
      assert.equal(errorCodeFor({ type, path: '/a', watcherType }), ErrorCode.noWatcher);
    }
  }
});

test('exists with a null character in the path is rejected and sets no watch', () => {
  const { replica, errOf: errorCodeFor } = setUp();
  const request = { type: OpCode.exists, path: '/a\0', watch: true } as const;
  assert.equal(errorCodeFor(request), ErrorCode.badArguments);
  assert.equal(replica.watches.count, 0);
});

test('the empty path is an alias of the root', () => {
  const { replica, replyTo, errOf: errorCodeFor } = setUp();
  const { exists, getData, getChildren, getChildren2, getAcl } = OpCode;
  const buildReads = (path: string): readonly ReadRequest[] => [
    ...[exists, getData, getChildren, getChildren2].map(
      (type) => ({ type, path, watch: false }) as const,
    ),
    { type: getAcl, path },
  ];
  const replies = (path: string): readonly Buffer[] =>
    buildReads(path).map((request) => replyTo(request).rest());
  assert.deepEqual(replies(''), replies('/'));
  for (const request of buildReads('')) assert.equal(errorCodeFor(request), ErrorCode.ok);
  const ops = [{ type: OpCode.getData, path: '', watch: false }] as const;
  const results = replyTo({ type: OpCode.multiRead, ops });
  decodeReplyHeader(results);
  assert.equal(results.int(), OpCode.getData);
  // A watch on the empty path is counted, although it never fires.
  assert.equal(errorCodeFor({ type: OpCode.getData, path: '', watch: true }), ErrorCode.ok);
  assert.equal(replica.watches.count, 1);
});

test('getAllChildrenNumber of the empty path includes the root', () => {
  const { replyTo } = setUp();
  const count = (path: string): number => {
    const reply = replyTo({ type: OpCode.getAllChildrenNumber, path });
    decodeReplyHeader(reply);
    return reply.int();
  };
  // The descendants are /a, /zookeeper, /zookeeper/quota and /zookeeper/config.
  assert.deepEqual([count('/'), count('')], [4, 5]);
});
