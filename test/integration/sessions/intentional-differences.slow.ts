/** Pins intentional differences from ZooKeeper 3.9 that the comparisons leave out. */
import assert from 'node:assert/strict';
import { after, before, test } from 'node:test';
import { ZooKeeperClient } from '../../../node/client/session/zookeeper-client.ts';
import { JuteWriter } from '../../../node/common/jute/writer.ts';
import { ErrorCode } from '../../../node/core/request/error-code.ts';
import { OpCode } from '../../../node/core/request/op-code.ts';
import { WireClient } from '../../helpers/clients/wire-client.ts';
import { picketOutput } from '../../helpers/commands/run-picket.ts';
import { PicketEnsemble } from '../../helpers/servers/picket.ts';

let ensemble: PicketEnsemble;
let client: ZooKeeperClient;

before(async () => {
  ensemble = await PicketEnsemble.start(1);
  client = new ZooKeeperClient({ connectString: ensemble.connectString });
  await client.connect();
});
after(async () => {
  await client.close();
  await ensemble.stop();
});

function shell(...commands: string[]): Promise<string> {
  const input = `${commands.join('\n')}\n`;
  return picketOutput(['cli', '-server', ensemble.connectString], { input });
}

test('a null ACL in a multi fails only its own operation', async () => {
  const create = { type: OpCode.create, path: '/n', data: null, acl: null, flags: 0, ttlMs: 0 };
  await assert.rejects(client.multi([{ type: OpCode.check, path: '/', version: -1 }, create]), {
    code: ErrorCode.invalidAcl,
    index: 1,
  });
});

test('a write that cannot be decoded takes a new zxid', async (t) => {
  const wire = await WireClient.open(ensemble.server(1).clientPort);
  t.after(() => wire.drop());
  await wire.handshake();
  const earlier = await wire.call(1, { type: OpCode.exists, path: '/', watch: false });
  // A setData with a header and no body.
  wire.sendRaw(new JuteWriter().int(8).int(2).int(OpCode.setData).take());
  const reply = await wire.reply();
  assert.equal(reply?.err, ErrorCode.marshallingError);
  assert.ok(earlier !== null && reply.zxid > earlier.zxid);
});

test('deleteall deletes each znode in a transaction of its own', async () => {
  const { stat } = await client.create2('/all', '');
  for (const name of ['a', 'b', 'c']) await client.create(`/all/${name}`, '');
  await shell('deleteall /all');
  // Three creates, the shell's session, and four deletes.
  assert.equal((await client.exists('/'))?.pzxid, stat.czxid + 8);
});

test('addWatch without -m is recursive, whatever the previous mode', async () => {
  const output = await shell(
    'create /w',
    'create /w/child',
    'addWatch -m PERSISTENT /other',
    'addWatch /w',
    'set /w/child x',
    'sync /',
  );
  assert.match(output, /type:NodeDataChanged path:\/w\/child$/m);
});
