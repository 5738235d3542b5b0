/**
 * Requests that grow into large transactions: many ephemerals in one session, `auth` ACLs with
 * large ids, and the ids attached to each request. The ensemble keeps serving other clients, its
 * trees stay equal, and it can restart.
 */
import assert from 'node:assert/strict';
import { after, before, test } from 'node:test';
import { decodeMultiReply } from '../../../node/common/jute/reply-decoder.ts';
import { ErrorCode } from '../../../node/core/request/error-code.ts';
import { OpCode } from '../../../node/core/request/op-code.ts';
import { CreateMode } from '../../../node/core/request/requests.ts';
import { type AclList, OPEN_ACL_UNSAFE } from '../../../node/core/tree/acl/acl.ts';
import { fourLetter, parseMntr } from '../../helpers/admin/four-letter.ts';
import { assertEqualTrees } from '../../helpers/clients/client-tree.ts';
import { WireClient } from '../../helpers/clients/wire-client.ts';
import { awaitLeader, logsOf } from '../../helpers/servers/ensemble.ts';
import { PicketEnsemble, STABLE_LEADER } from '../../helpers/servers/picket.ts';
import { create } from '../../helpers/tree/tree-driver.ts';

const WAIT_MS = 60_000;
const AUTH: AclList = [{ perms: 31, id: { scheme: 'auth', id: '' } }];
const AUTH_XID = -4;

let ensemble: PicketEnsemble;
let leader = 0;
let follower = 0;

before(async () => {
  ensemble = await PicketEnsemble.start(3, {
    tickTimeMs: 2000,
    // On a busy machine, the largest transactions block the leader longer than the default limit.
    config: ['maxSessionTimeout=60000', ...STABLE_LEADER],
  });
  leader = await awaitLeader(ensemble);
  follower = (leader % 3) + 1;
});

after(() => ensemble.stop());

async function openSession(sid: number): Promise<WireClient> {
  const client = await WireClient.open(ensemble.server(sid).clientPort, WAIT_MS);
  assert.ok(((await client.handshake({ timeoutMs: 60_000 }))?.timeoutMs ?? 0) > 0);
  return client;
}

function buildAuth(userBytes: number) {
  const auth = Buffer.from(`${'u'.repeat(userBytes)}:p`);
  return { type: OpCode.auth, scheme: 'digest', auth } as const;
}

/** The error code of the next reply. */
async function nextErrorCode(client: WireClient): Promise<number | undefined> {
  return (await client.reply())?.err;
}

async function assertHealthy(): Promise<void> {
  assert.equal(await awaitLeader(ensemble), leader, logsOf(ensemble));
  const pattern = /closed the link|malformed|"level":"error"/;
  for (const { sid } of ensemble.servers) assert.doesNotMatch(ensemble.log(sid, 100_000), pattern);
}

test('a session with 12,000 long-named ephemerals closes while some are in flight', async () => {
  const client = await openSession(follower);
  const nameOf = (i: number) => `/many/${'n'.repeat(200)}${String(i).padStart(5, '0')}`;
  client.send(1, create('/many'));
  assert.equal(await nextErrorCode(client), ErrorCode.ok);
  let answered = 0;
  for (let i = 0; i < 12_000; i += 3) {
    const ops = [i, i + 1, i + 2].map((n) => create(nameOf(n), CreateMode.ephemeral));
    client.send(2 + i, { type: OpCode.multi, ops });
    for (; i - 3 * answered > 300; answered += 1)
      assert.equal(await nextErrorCode(client), ErrorCode.ok);
  }
  client.send(20_000, { type: OpCode.closeSession });
  for (; answered < 4000; answered += 1) assert.equal(await nextErrorCode(client), ErrorCode.ok);
  assert.equal(await nextErrorCode(client), ErrorCode.ok, logsOf(ensemble));
  const tree = await assertEqualTrees(ensemble);
  assert.deepEqual(
    [...tree.keys()].filter((path) => path.startsWith('/many/')),
    [],
  );
  await assertHealthy();
  await ensemble.kill(follower, 'SIGKILL');
  await ensemble.restart(follower);
  await assertEqualTrees(ensemble);
});

test('auth ACLs that would expand to an oversized transaction are rejected', async () => {
  const client = await openSession(leader);
  client.send(1, create('/auth'));
  assert.equal(await nextErrorCode(client), ErrorCode.ok);
  client.send(AUTH_XID, buildAuth(60_000));
  assert.equal(await nextErrorCode(client), ErrorCode.ok);
  for (const count of [60, 200]) {
    const ops = Array.from({ length: count }, (_, i) => create(`/auth/${i}`, 0, AUTH));
    const reply = await client.call(count, { type: OpCode.multi, ops });
    assert.ok(reply !== null);
    const errs = decodeMultiReply(reply.body).map((result) => 'err' in result && result.err);
    assert.ok(errs.includes(ErrorCode.marshallingError), errs.join());
  }
  client.send(300, create('/auth/0', 0, AUTH));
  assert.equal(await nextErrorCode(client), ErrorCode.ok);
  // Delete the znode that only this client can read.
  client.send(301, { type: OpCode.delete, path: '/auth/0', version: -1 });
  assert.equal(await nextErrorCode(client), ErrorCode.ok);
  client.drop();
  const tree = await assertEqualTrees(ensemble);
  assert.deepEqual(
    [...tree.keys()].filter((path) => path.startsWith('/auth/')),
    [],
  );
  await assertHealthy();
});

test('too many or too large auth ids close the connection', async () => {
  const { clientPort } = ensemble.server(follower);
  const bystander = await openSession(follower);
  const failures = async (): Promise<number> => {
    const response = await fourLetter(clientPort, 'mntr');
    return Number(parseMntr(response).get('zk_auth_failed_count'));
  };
  const before = await failures();
  const large = await openSession(follower);
  large.send(AUTH_XID, buildAuth(900_000));
  assert.equal(await nextErrorCode(large), ErrorCode.authFailed);
  assert.equal(await large.reply(), null);

  const many = await openSession(follower);
  let accepted = 0;
  for (let outcome: number | undefined = 0; outcome === 0 && accepted < 200; ) {
    many.send(AUTH_XID, buildAuth(accepted + 1));
    outcome = await nextErrorCode(many);
    if (outcome === 0) accepted += 1;
    else assert.equal(outcome, ErrorCode.authFailed);
  }
  assert.equal(accepted, 127, 'the ip id counts toward the limit of 128');
  assert.equal(await many.reply(), null);

  const cumulative = await openSession(follower);
  for (const [userBytes, outcome] of [
    [60_000, ErrorCode.ok],
    [60_001, ErrorCode.ok],
    [60_002, ErrorCode.ok],
    [60_003, ErrorCode.ok],
    [60_004, ErrorCode.authFailed],
  ] as const) {
    cumulative.send(AUTH_XID, buildAuth(userBytes));
    assert.equal(await nextErrorCode(cumulative), outcome);
  }
  assert.equal(await failures(), before + 3);
  assert.doesNotMatch(ensemble.log(follower, 100_000), /uuuuu/);
  bystander.send(1, { type: OpCode.setData, path: '/', data: Buffer.from('x'), version: -1 });
  assert.equal(await nextErrorCode(bystander), ErrorCode.ok);
  bystander.drop();
  await assertHealthy();
});

test('trailing bytes after a record are ignored, as in ZooKeeper', async () => {
  const client = await WireClient.open(ensemble.server(follower).clientPort, WAIT_MS);
  const connect = Buffer.alloc(4 + 45 + 7);
  connect.writeInt32BE(45 + 7, 0);
  connect.writeInt32BE(30_000, 16);
  connect.writeInt32BE(16, 28);
  client.sendRaw(connect);
  assert.ok(((await client.frame())?.length ?? 0) > 0);
  const root = '000000012f';
  const end = 'ffffffff02ffffffff';
  for (const [opCode, body] of [
    [OpCode.getData, `${root}0200`],
    [OpCode.setData, `${root}00000000ffffffff00`],
    [OpCode.whoAmI, '00'],
    [OpCode.multi, `${end}00`],
    [OpCode.multi, `0000000d00ffffffff${root}ffffffff${end}00`],
    [OpCode.sync, `${root}00`],
    [OpCode.closeSession, '00'],
  ] as const) {
    const frame = Buffer.alloc(12);
    frame.writeInt32BE(8 + body.length / 2, 0);
    frame.writeInt32BE(1, 4);
    frame.writeInt32BE(opCode, 8);
    client.sendRaw(Buffer.concat([frame, Buffer.from(body, 'hex')]));
    assert.equal(await nextErrorCode(client), ErrorCode.ok, `op code ${opCode}`);
  }
  await assertHealthy();
});

test('all servers restart from their data', async () => {
  for (const { sid } of ensemble.servers) await ensemble.kill(sid, 'SIGKILL');
  await Promise.all(ensemble.servers.map(({ sid }) => ensemble.restart(sid)));
  leader = await awaitLeader(ensemble);
  const client = await openSession(leader);
  client.send(1, create('/afterwards', 0, OPEN_ACL_UNSAFE));
  assert.equal(await nextErrorCode(client), ErrorCode.ok);
  client.drop();
  await assertEqualTrees(ensemble);
});
