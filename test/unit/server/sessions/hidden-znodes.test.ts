/** No listing or watch shows the access znodes, and only the super user reads them. */
import assert from 'node:assert/strict';
import { test } from 'node:test';
import { JuteReader } from '../../../../node/common/jute/reader.ts';
import { decodeReplyHeader } from '../../../../node/common/jute/reply-decoder.ts';
import { ErrorCode } from '../../../../node/core/request/error-code.ts';
import { OpCode } from '../../../../node/core/request/op-code.ts';
import { AddWatchMode, type Request } from '../../../../node/core/request/requests.ts';
import { NO_SESSION } from '../../../../node/core/session-id.ts';
import { BOARD_ADDRESSES_PATH } from '../../../../node/core/tree/access-znodes.ts';
import { CONFIG_PATH } from '../../../../node/core/tree/special-znodes.ts';
import { computeAuthDigest } from '../../../../node/server/sessions/authentication.ts';
import { ClientServiceHarness, OPEN } from '../../../helpers/clients/client-bench.ts';

const SUPER = 'super:secret';

function setUp() {
  const digest = computeAuthDigest(SUPER, 'sha1');
  const superDigest = `DigestAuthenticationProvider.superDigest=${digest}`;
  const bench = new ClientServiceHarness(['skipACL=yes', superDigest]);
  const client = bench.client();
  const create = (path: string): void => {
    const txn = { path, data: null, acl: OPEN, ephemeral: false, parentCversion: -1 };
    bench.apply(NO_SESSION, 0, { type: OpCode.create, ...txn });
  };
  const ask = (request: Request) => {
    client.send(1, request);
    for (;;) {
      bench.clock.time.runFor(1);
      client.connection.flush();
      const frame = client.socket.parser.next();
      if (frame === null) continue;
      const body = new JuteReader(Buffer.from(frame));
      return { err: decodeReplyHeader(body).err, rest: body.rest() };
    }
  };
  return { client, create, ask };
}

test('listings omit them, also when they are long', () => {
  const { create, ask } = setUp();
  create(BOARD_ADDRESSES_PATH);
  assert.equal(
    ask({ type: OpCode.getAllChildrenNumber, path: '/zookeeper' }).rest.readInt32BE(),
    2,
  );
  const list = { type: OpCode.getChildren, path: CONFIG_PATH, watch: false } as const;
  let count = 0;
  for (const wanted of [1, 30_000]) {
    while (count < wanted) create(`${CONFIG_PATH}/other${count++}`);
    assert.equal(ask(list).rest.readInt32BE(), count);
    assert.equal(ask({ ...list, type: OpCode.getChildren2 }).rest.readInt32BE(), count);
    const { rest } = ask({ type: OpCode.multiRead, ops: [list] });
    assert.deepEqual([rest.includes('other0'), rest.includes('addresses')], [true, false]);
  }
});

test('neither skipACL nor their own ACL lets others read or watch them', () => {
  const { client, create, ask } = setUp();
  ask({ type: OpCode.getChildren, path: CONFIG_PATH, watch: true });
  ask({ type: OpCode.addWatch, path: '/', mode: AddWatchMode.persistentRecursive });
  create(BOARD_ADDRESSES_PATH);
  assert.deepEqual(client.replies(), []);
  create(`${CONFIG_PATH}/other`);
  assert.equal(client.replies().length, 2);
  const errors = () =>
    [OpCode.getData, OpCode.exists, OpCode.getAcl].map(
      (type) => ask({ type, path: BOARD_ADDRESSES_PATH, watch: false }).err,
    );
  assert.deepEqual(errors(), Array(3).fill(ErrorCode.noAuth));
  ask({ type: OpCode.auth, scheme: 'digest', auth: Buffer.from(SUPER) });
  assert.deepEqual(errors(), Array(3).fill(ErrorCode.ok));
});
