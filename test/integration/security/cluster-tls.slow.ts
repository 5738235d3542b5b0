/** `picket.cluster.tls` with real servers: every change of stage, and servers that do not fit. */
import assert from 'node:assert/strict';
import { after, before, test } from 'node:test';
import tls from 'node:tls';
import { encodeInitialMessage, encodeProbe } from '../../../node/common/jute/initial-message.ts';
import { encodeMessage } from '../../../node/common/jute/quorum-packet.ts';
import { JuteWriter } from '../../../node/common/jute/writer.ts';
import { HANDSHAKES_MAX } from '../../../node/server/net/peer/security/pending-handshakes.ts';
import { encodeAlert } from '../../../node/server/net/peer/security/refusals.ts';
import { connectClient, readTree } from '../../helpers/clients/client-tree.ts';
import { LIGHT_MS, LOAD, Writer } from '../../helpers/clients/writer.ts';
import { picketStatus, statusJson } from '../../helpers/commands/status-command.ts';
import { RawSocket } from '../../helpers/net/raw-sockets.ts';
import { awaitEqualZxids, awaitLeader } from '../../helpers/servers/ensemble.ts';
import { PicketEnsemble, STABLE_LEADER } from '../../helpers/servers/picket.ts';
import {
  awaitWaitReason,
  countLogLines,
  restartWith,
  stageLines,
} from '../../helpers/servers/secured-ensemble.ts';
import { until } from '../../helpers/system/processes.ts';

const WAIT_MS = 60_000;
const SIDS = [1, 2, 3];

let ensemble: PicketEnsemble;

before(async () => {
  // Only eviction can end an idle handshake within this timeout.
  const config = [...STABLE_LEADER, ...stageLines('off'), 'cnxTimeout=600000'];
  ensemble = await PicketEnsemble.start(3, { config, clientAddresses: true });
});

after(() => ensemble.stop());

async function awaitStatus(expected: string): Promise<void> {
  await until(`the status ${expected}`, WAIT_MS, async () => {
    const { boards } = await statusJson(ensemble.server(1).clientPort);
    return boards.map((it) => `${it.clusterTls} ${it.isEncrypted}`).join() === expected;
  });
}

async function statusText(): Promise<string> {
  return (await picketStatus(ensemble.server(1).clientPort)).output.replaceAll('\n', ' ');
}

async function transferLeadership(): Promise<void> {
  const leader = await awaitLeader(ensemble);
  await ensemble.kill(leader, 'SIGUSR2');
  await awaitLeader(ensemble, leader);
  await ensemble.awaitServing();
}

test('rolling restarts through all stages lose no write and no session', async () => {
  const admin = await connectClient(ensemble, SIDS);
  await admin.create(LOAD, '');
  const writer = new Writer('stages', ensemble.connectString);
  await writer.start();
  let isDone = false;
  const writes = writer.run(() => !isDone, LIGHT_MS);
  try {
    for (const stage of ['accept', 'prefer', 'require']) {
      // The leader is last, so the new stage dials the old one; then the old stage dials the new.
      const leader = await awaitLeader(ensemble);
      const [first = 0, second = 0] = SIDS.filter((sid) => sid !== leader);
      await restartWith(ensemble, first, stageLines(stage));
      await restartWith(ensemble, second, stageLines(stage));
      await transferLeadership();
      if (stage === 'prefer') {
        const expected = /Cluster TLS: accept on server \d; prefer on servers \d and \d\. Unenc/;
        await until('mixed stages', WAIT_MS, async () => expected.test(await statusText()));
      }
      await restartWith(ensemble, leader, stageLines(stage));
    }
  } finally {
    isDone = true;
    await writes.finally(() => writer.client.close());
  }
  writer.assertAllApplied(await readTree(admin));
  await admin.close();
  for (const sid of SIDS) assert.equal(countLogLines(ensemble, sid, /refused a|cannot connect/), 0);
  await awaitStatus('require true,require true,require true');
  assert.match(await statusText(), /require on all servers\. Links are encrypted on all servers\./);
});

test('a caller without the key cannot vote, probe or observe', async () => {
  const { electionPort, quorumPort } = ensemble.server(await awaitLeader(ensemble));
  const observerInfo = new JuteWriter();
  encodeMessage(observerInfo, {
    type: 'learnerInfo',
    sid: 9,
    isObserver: true,
    acceptedEpoch: 0,
    protocolVersion: 0x10000,
    configVersion: 0,
  });
  const attempts = [
    [electionPort, encodeInitialMessage(9, '127.0.0.1:1')],
    [electionPort, encodeProbe()],
    [quorumPort, observerInfo.take()],
  ] as const;
  for (const [port, bytes] of attempts) {
    const caller = await RawSocket.connect(port);
    caller.write(bytes);
    await caller.awaitClosed();
    assert.deepEqual(caller.received, encodeAlert('insufficientSecurity'));
  }
});

test('the leader fails over while idle callers fill every handshake slot', async () => {
  const idle: RawSocket[] = [];
  for (const { electionPort, quorumPort } of ensemble.servers) {
    for (let i = 0; i < HANDSHAKES_MAX; i += 1)
      idle.push(await RawSocket.connect(i % 2 === 0 ? electionPort : quorumPort));
  }
  const leader = await awaitLeader(ensemble);
  await ensemble.kill(leader);
  await awaitLeader(ensemble, leader);
  await ensemble.restart(leader);
  await awaitEqualZxids(ensemble);
  for (const { socket } of idle) socket.destroy();
});

test('a server with another key stays out, and both sides say why once', async () => {
  await restartWith(ensemble, 3, stageLines('require', 'other'), false);
  await awaitWaitReason(ensemble, 3, /cannot connect to servers 1 and 2: the cluster key differs/);
  assert.equal(countLogLines(ensemble, 3, /cannot connect to server 1: the cluster key diff/), 1);
  const countRefusals = () =>
    countLogLines(ensemble, 1, /refused a .* it has a different cluster key/);
  await until('the refusal', WAIT_MS, () => countRefusals() > 0);
  assert.equal(countRefusals(), 1);
  assert.equal(await ensemble.mode(3), undefined);
  await ensemble.awaitServing([1, 2]);
});

test('a server that skips a stage stays out, and says why', async () => {
  await restartWith(ensemble, 3, stageLines('off'), false);
  const countDowns = (): number => countLogLines(ensemble, 3, /connection to server \d is down/);
  const downsBefore = countDowns();
  await awaitWaitReason(ensemble, 3, /cannot connect to servers 1 and 2: TLS is required there/);
  assert.equal(countDowns(), downsBefore, 'a refusal is one line, not one for each retry');
  await restartWith(ensemble, 2, stageLines('off'), false);
  await ensemble.awaitServing([2, 3]);
  // Only now: as the leader, server 1 would dial nobody, and `prefer` accepts plain connections.
  await restartWith(ensemble, 1, stageLines('prefer'), false);
  await awaitWaitReason(ensemble, 1, /TLS with the cluster key is not accepted there/);
  // Server 1 does not dial the election port of a server that has connected to it first.
  tls.connect(ensemble.server(2).electionPort, '127.0.0.1').on('error', () => undefined);
  await until('a refusal', WAIT_MS, () => countLogLines(ensemble, 2, /it uses TLS, but/) > 0);
  await restartWith(ensemble, 1, stageLines('accept'));
  await awaitStatus('accept false,off false,off false');
});
