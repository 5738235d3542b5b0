/** Keyed sessions: who can resume them, at each stage and through key rotations. */
import assert from 'node:assert/strict';
import { test } from 'node:test';
import { decodeConnectResponse } from '../../../../node/common/jute/connect.ts';
import type { ClusterKey } from '../../../../node/core/boards/key-forms.ts';
import { OpCode } from '../../../../node/core/request/op-code.ts';
import { sessionPassword } from '../../../../node/core/tree/sessions/session-password.ts';
import {
  ClientServiceHarness,
  type Credentials,
  TIMEOUT_MS,
} from '../../../helpers/clients/client-bench.ts';
import { clusterKey, NEW_KEY, OLD_KEY, rotation } from '../../../helpers/net/cluster-keys.ts';

const STAGES = ['off', 'accept', 'prefer', 'require'];

function server(
  stage: string,
  key = clusterKey(OLD_KEY),
  ...lines: string[]
): ClientServiceHarness {
  const config = ['picket.cluster.keyFile=/key', `picket.cluster.tls=${stage}`, ...lines];
  return new ClientServiceHarness(config, key);
}

/** Returns what the client keeps from the response, or null if it is told that it has expired. */
function resume(harness: ClientServiceHarness, credentials: Credentials): Credentials | null {
  const client = harness.connect();
  client.sendConnectRequest(false, credentials);
  harness.clients.revalidated(credentials.session, true);
  client.connection.flush();
  const frame = client.socket.parser.next() ?? assert.fail('no response');
  const { timeoutMs, session, password } = decodeConnectResponse(Buffer.from(frame));
  assert.ok(password !== null);
  if (timeoutMs > 0) return { session, password };
  assert.deepEqual([...password], new Array(16).fill(0), 'a refusal carries no password');
  return null;
}

function derive({ session }: Credentials): Credentials {
  return { session, password: sessionPassword(session) };
}

test("before `require`, a new session has ZooKeeper's password, which every stage accepts", () => {
  for (const created of ['off', 'accept', 'prefer']) {
    const client = server(created).client();
    for (const stage of STAGES) {
      const { password } = resume(server(stage), client) ?? assert.fail(`${created} at ${stage}`);
      assert.deepEqual([...password], [...sessionPassword(client.session)]);
    }
  }
});

test('at every stage, only its own password opens a keyed session', () => {
  const origin = server('require');
  const [{ session, password }, other] = [origin.client(), origin.client()];
  const wrongPasswords = [
    sessionPassword(session),
    other.password,
    password.subarray(0, 15),
    Buffer.concat([password, Buffer.alloc(1)]),
    Buffer.alloc(0),
    ...Array.from(password, (_, at) => Uint8Array.from(password, (it, i) => it ^ Number(i === at))),
  ];
  for (const stage of STAGES) {
    const harness = server(stage);
    for (const wrong of wrongPasswords)
      assert.equal(resume(harness, { session, password: wrong }), null, stage);
    assert.deepEqual(harness.forwarded, [], 'a wrong password does not reach the leader');
    assert.deepEqual(resume(harness, { session, password }), { session, password }, stage);
  }
});

test('the derivable password does not disconnect a global, local or in-process session', () => {
  const global = server('require');
  const local = server('require', undefined, 'localSessionsEnabled=true');
  const localClient = local.connect();
  localClient.sendConnectRequest();
  localClient.readConnectResponse();
  for (const [harness, client] of [
    [global, global.client()],
    [global, global.inProcessClient()],
    [local, localClient],
  ] as const) {
    assert.equal(resume(harness, derive(client)), null);
    assert.ok(client.isOpen);
    assert.notEqual(resume(harness, client), null);
  }
});

test('a session survives two rotations, and a removed key no longer opens it', () => {
  const first: Credentials = server('require').client();
  const steps: ClusterKey[] = [...rotation(), ...rotation(NEW_KEY, 'a third cluster key').slice(1)];
  let client = first;
  for (const [step, key] of steps.entries()) {
    // During a rolling restart, the client also meets servers that have not restarted yet.
    for (const each of [key, steps[step - 1] ?? key, key])
      client = resume(server('require', each), client) ?? assert.fail(`lost in step ${step}`);
  }
  assert.equal(resume(server('require', clusterKey(NEW_KEY)), first), null);
});

test('a server without a key sends the client of a keyed session to another server', () => {
  const owner = server('require').client();
  const keyless = new ClientServiceHarness();
  keyless.apply(owner.session, 0, { type: OpCode.createSession, timeoutMs: TIMEOUT_MS });
  for (const credentials of [owner, derive(owner)]) {
    const client = keyless.connect();
    client.sendConnectRequest(false, credentials);
    assert.deepEqual([client.isOpen, client.replies()], [false, []]);
  }
  assert.equal(resume(new ClientServiceHarness(), owner), null, 'an expired session is reported');
});

test('a restart at the same clock reading does not repeat keyed ids', () => {
  assert.notDeepEqual(server('require').client().session, server('require').client().session);
});
