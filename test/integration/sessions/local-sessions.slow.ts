/**
 * Local sessions on an ensemble: on the leader, a follower and an observer, with and without
 * upgrading, and across a leader change.
 */
import assert from 'node:assert/strict';
import { test } from 'node:test';
import { Xid } from '../../../node/common/jute/xids.ts';
import { ErrorCode } from '../../../node/core/request/error-code.ts';
import { OpCode } from '../../../node/core/request/op-code.ts';
import { CreateMode } from '../../../node/core/request/requests.ts';
import { fourLetter } from '../../helpers/admin/four-letter.ts';
import {
  buildCreate,
  newSession,
  resume,
  SessionScenario,
  sessionCounts,
  type WireSession,
} from '../../helpers/clients/session-scenario.ts';
import {
  linesWithoutUpgrading,
  linesWithUpgrading,
} from '../../helpers/clients/session-scenario-lines.ts';
import { awaitLeader } from '../../helpers/servers/ensemble.ts';
import { PicketEnsemble, STABLE_LEADER } from '../../helpers/servers/picket.ts';
import { until } from '../../helpers/system/processes.ts';

const WAIT_MS = 20_000;
const TICK_MS = 400;
const ENABLED = 'localSessionsEnabled=true';
const UPGRADING = 'localSessionsUpgradingEnabled=true';

/** Runs `body` on three voters and an observer. */
async function withEnsemble(
  config: readonly string[],
  body: (ensemble: PicketEnsemble, leader: number, others: readonly number[]) => Promise<void>,
): Promise<void> {
  const ensemble = await PicketEnsemble.start(4, {
    observers: 1,
    tickTimeMs: TICK_MS,
    syncLimit: 20,
    config: [...STABLE_LEADER, 'maxSessionTimeout=20000', ...config],
  });
  try {
    const leader = await awaitLeader(ensemble);
    const others = ensemble.servers.map(({ sid }) => sid).filter((sid) => sid !== leader);
    await body(ensemble, leader, others);
  } finally {
    await ensemble.stop();
  }
}

test('with upgrading, a session becomes global at its first ephemeral and can then move', () =>
  withEnsemble([ENABLED, UPGRADING], async (ensemble, leader, others) => {
    for (const [homeSid, otherSid] of routes(leader, others)) {
      const scenario = new SessionScenario(ensemble, homeSid, otherSid, `/from-${homeSid}`);
      assert.deepEqual(
        await scenario.run(),
        linesWithUpgrading(),
        `from ${homeSid} to ${otherSid}`,
      );
    }
    await assertDeadClientExpires(ensemble, others[0] ?? leader);
    await assertSurviveElection(ensemble, leader, others);
  }));

test('without upgrading, a local session cannot create an ephemeral but stays usable', () =>
  withEnsemble([ENABLED], async (ensemble, leader, others) => {
    for (const [homeSid, otherSid] of routes(leader, others)) {
      const scenario = new SessionScenario(ensemble, homeSid, otherSid, `/from-${homeSid}`);
      assert.deepEqual(
        await scenario.run(),
        linesWithoutUpgrading(),
        `from ${homeSid} to ${otherSid}`,
      );
    }
  }));

/**
 * Pairs of servers for a session to move between. It starts once each on the leader, a follower and
 * the observer.
 */
function routes(leader: number, others: readonly number[]): Array<readonly [number, number]> {
  const [follower = 0] = others;
  const observer = others.at(-1) ?? 0;
  return [
    [leader, follower],
    [follower, observer],
    [observer, leader],
  ];
}

/** Checks that the leader expires an upgraded session, although another server created it. */
async function assertDeadClientExpires(ensemble: PicketEnsemble, homeSid: number): Promise<void> {
  const before = await sessionCounts(ensemble, homeSid);
  const { connection } = await newSession(ensemble, homeSid, 2 * TICK_MS);
  const reply = await connection.call(1, buildCreate('/of-the-dead', CreateMode.ephemeral));
  assert.equal(reply?.err, ErrorCode.ok);
  connection.drop();
  await until('the session to expire', WAIT_MS, async () => {
    const { global } = await sessionCounts(ensemble, homeSid);
    return global === before.global;
  });
  const reader = await newSession(ensemble, homeSid);
  const found = await reader.connection.call(1, {
    type: OpCode.exists,
    path: '/of-the-dead',
    watch: false,
  });
  assert.equal(found?.err, ErrorCode.noNode);
  reader.connection.drop();
}

/** ZooKeeper drops local sessions at an election; Picket keeps them on their server. */
async function assertSurviveElection(
  ensemble: PicketEnsemble,
  leader: number,
  others: readonly number[],
): Promise<void> {
  const sessions: Array<readonly [sid: number, session: WireSession, isUpgraded: boolean]> = [];
  for (const sid of others) {
    for (const isUpgraded of [false, true]) {
      const session = await newSession(ensemble, sid, 20_000);
      const flags = isUpgraded ? CreateMode.ephemeral : CreateMode.persistent;
      const path = `/spared-${sid}-${isUpgraded ? 'upgraded' : 'local'}`;
      const reply = await session.connection.call(1, buildCreate(path, flags));
      assert.equal(reply?.err, ErrorCode.ok);
      sessions.push([sid, session, isUpgraded]);
    }
  }
  const [sid = 0] = others;
  const closed = await newSession(ensemble, sid);
  await closed.connection.call(1, buildCreate('/over', CreateMode.ephemeral));
  await closed.connection.call(2, { type: OpCode.closeSession });
  await ensemble.kill(leader);
  const next = await awaitLeader(ensemble, leader);
  await ensemble.awaitServing([...others]);
  for (const [sid, { credentials, connection }, isUpgraded] of sessions) {
    const path = `/spared-${sid}-${isUpgraded ? 'upgraded' : 'local'}`;
    const request = { type: OpCode.setData, path, data: null, version: -1 } as const;
    assert.equal((await connection.call(2, request))?.err, ErrorCode.ok, 'on the same connection');
    connection.drop();
    const otherSid = others.find((other) => other !== sid) ?? 0;
    const resumed = await resume(ensemble, isUpgraded ? otherSid : sid, credentials);
    const what = `${isUpgraded ? 'upgraded' : 'local'} session of ${sid}, ${next} leads`;
    assert.ok(resumed !== null, what);
    assert.equal((await resumed.call(3, request))?.err, ErrorCode.ok, what);
    resumed.drop();
  }
  assert.equal(
    await resume(ensemble, sid, closed.credentials),
    null,
    'a closed session stays closed',
  );
  await ensemble.restart(leader);
}

test('dump, cons and mntr report local and global sessions', () =>
  withEnsemble([ENABLED, UPGRADING], async (ensemble, leader, others) => {
    for (const sid of [leader, others[0] ?? 0]) {
      const { clientPort } = ensemble.server(sid);
      const [local, global] = [await newSession(ensemble, sid), await newSession(ensemble, sid)];
      const id = String(local.credentials.session);
      const globalId = String(global.credentials.session);
      assert.match(
        await fourLetter(clientPort, 'cons'),
        new RegExp(`sid=${id},lop=SESS,est=\\d+,to=10000,lcxid=0x0,lzxid=0x`),
      );
      const create = buildCreate(`/dumped-${sid}`, CreateMode.ephemeral);
      assert.equal((await global.connection.call(1, create))?.err, ErrorCode.ok);
      const dump = await fourLetter(clientPort, 'dump');
      const isLeader = sid === leader;
      const globals = isLeader
        ? `Global Session Sets \\(1\\)/\\(1\\):\n1 expire at .*:\n\t${globalId}\n`
        : `Global Sessions\\(1\\):\n${globalId}\t10000ms\n`;
      const locals = `Local Session Sets \\(1\\)/\\(1\\):\n1 expire at .*:\n\t${id}\n`;
      const owners = `Sessions with Ephemerals \\(1\\):\n${globalId}:\n\t/dumped`;
      assert.match(
        dump,
        new RegExp(`^SessionTracker dump:\n${locals}${globals}ephemeral nodes dump:\n${owners}`),
      );
      assert.deepEqual(await sessionCounts(ensemble, sid), { local: 1, global: 1 });
      for (const { connection } of [local, global]) {
        assert.ok((await connection.call(Xid.ping, { type: OpCode.ping })) !== null);
        await connection.call(3, { type: OpCode.closeSession });
        await connection.awaitClosed();
      }
    }
  }));

test('pings keep a local session alive, and requests after closeSession are ignored', () =>
  withEnsemble([ENABLED], async (ensemble, _leader, others) => {
    const [sid = 0] = others;
    const { connection } = await newSession(ensemble, sid, 2 * TICK_MS);
    const idle = await newSession(ensemble, sid, 2 * TICK_MS);
    while (idle.connection.isOpen) {
      const pong = await connection.call(Xid.ping, { type: OpCode.ping });
      assert.equal(pong?.xid, Xid.ping);
    }
    connection.send(1, buildCreate('/before-the-end'));
    connection.send(2, { type: OpCode.closeSession });
    connection.send(3, buildCreate('/after-the-end'));
    const xids: number[] = [];
    // A write that waits for a slow disk causes unasked ping replies.
    for (let reply = await connection.reply(); reply !== null; reply = await connection.reply())
      if (reply.xid !== Xid.ping) xids.push(reply.xid);
    assert.deepEqual(xids, [1, 2]);
    const reader = await newSession(ensemble, sid);
    await reader.connection.call(1, { type: OpCode.sync, path: '/' });
    const exists = { type: OpCode.exists, path: '/after-the-end', watch: false } as const;
    assert.equal((await reader.connection.call(2, exists))?.err, ErrorCode.noNode);
  }));
