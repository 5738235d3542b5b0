/** What observers cost, and what their clients see, in virtual time with default timeouts. */
import assert from 'node:assert/strict';
import { test } from 'node:test';
import type { Client } from '../../node/client/library/api.ts';
import { parseServerStats } from '../../node/core/boards/server-stats.ts';
import type { Input } from '../../node/core/zab/inputs.ts';
import { Stage } from './applications/stage.ts';
import { createRequest, READ_ROOT } from './applications/stock-application.ts';
import { Boards } from './boards.ts';
import { ROLE_CHANGES } from './self-care/plans.ts';
import { ClientMachine } from './world/client-machine.ts';
import type { SimBoard } from './world/sim-board.ts';
import type { SimMachine } from './world/sim-machine.ts';

/** The headers of IP, TCP and TLS, and an ACK for every other packet. */
const PACKET_BYTES = 100;
/** The handshakes of TCP and TLS. */
const CONNECTION_BYTES = 3000;
const MONTH_MS = 30 * 86_400_000;

const KINDS = {
  'an observer that never votes': {},
  'a standby': { reconfig: ROLE_CHANGES, voters: { max: 3, delayMs: 600_000, racks: [] } },
} as const;

function newBoards(voters: number, observers: number, plan = {}): Boards {
  const boards = new Boards(voters, [], { observers, plan });
  for (const board of boards.ensemble.boards) board.stats = parseServerStats({ version: '0.7.0' });
  return boards;
}

/** Puts the last board 60 ms away. */
function distant({ ensemble }: Stage): SimBoard {
  const board = ensemble.boards.at(-1) ?? assert.fail();
  ensemble.network.linkOf(board.host).distanceMs = 30;
  return board;
}

/** A client at the board's site, which knows no other server. */
function connectBeside(stage: Stage, board: SimBoard, sessionTimeoutMs: number): Promise<Client> {
  const machine = new ClientMachine(stage.ensemble, 50);
  stage.ensemble.network.linkOf(board.host).localHosts.add(machine.host);
  return machine.connect({ sessionTimeoutMs, learnServers: false }, [board]);
}

async function trafficIn(stage: Stage, forMs: number, only?: SimMachine) {
  const traffic = { bytes: 0, connections: 0 };
  stage.ensemble.network.onTraffic = (from, to, bytes) => {
    if (only !== undefined && from !== only && to !== only) return;
    if (bytes === 'connection') traffic.connections += 1;
    traffic.bytes += bytes === 'connection' ? CONNECTION_BYTES : PACKET_BYTES + bytes;
  };
  await stage.advance(forMs);
  stage.ensemble.network.onTraffic = null;
  return traffic;
}

async function until(stage: Stage, condition: () => boolean, limitMs: number): Promise<void> {
  for (let waitedMs = 0; !condition(); waitedMs += 10) {
    assert.ok(waitedMs < limitMs, `not within ${limitMs} ms`);
    await stage.advance(10);
  }
}

function isLedBy(board: SimBoard, { ensemble: { leader } }: Stage): boolean {
  return board.isServing && board.peer?.peer.leaderSid === leader?.sid;
}

/** Makes the server look like ZooKeeper, which neither announces nor relaxes. */
function disguiseAsOlder(stage: Stage, sid: number): void {
  for (const { peer } of stage.ensemble.boards) {
    const zab = peer?.peer ?? assert.fail();
    const step = zab.step.bind(zab);
    zab.step = (nowMs: number, input: Input) => {
      if (input.type === 'notification' && input.from === sid)
        input = { ...input, notification: { ...input.notification, isEstablished: false } };
      if (input.type === 'message' && input.message.type === 'learnerInfo')
        if (input.message.sid === sid)
          input = { ...input, message: { ...input.message, announcesLeader: false } };
      return step(nowMs, input);
    };
  }
}

for (const [kind, plan] of Object.entries(KINDS)) {
  test(`${kind} finds the next leader although its election connections are dead`, () =>
    Stage.run(
      async (stage) => {
        const board = distant(stage);
        await stage.advance(3000);
        stage.ensemble.linkFaults.begin({ kind: 'routerRestart', target: board.sid }, 1);
        stage.leader.cutPower();
        await until(stage, () => isLedBy(board, stage), 6000);
      },
      newBoards(3, 1, plan),
    ));

  test(`${kind} serves reads through pauses of its uplink, up to syncLimit`, () =>
    Stage.run(
      async (stage) => {
        const board = distant(stage);
        const link = stage.ensemble.network.linkOf(board.host);
        const zk = await connectBeside(stage, board, 10_000);
        await stage.advance(2000);
        const { epoch } = board.peer?.peer ?? assert.fail();
        for (const pauseMs of [3000, 6000]) {
          link.pause(pauseMs);
          for (let readMs = 0; readMs < pauseMs + 5000; readMs += 250) {
            assert.ok((await stage.measure(zk.children('/'))) < 20, `a read ${readMs} ms later`);
            await stage.advance(250);
          }
        }
        assert.ok((board.peer?.roleMs ?? 0) > 20_000 && board.peer?.peer.epoch === epoch);
        link.pause(15_000);
        const knownRoles = () => board.peer?.boards.view().boards.flatMap(({ role }) => role ?? []);
        assert.equal(knownRoles()?.length, 4);
        await stage.advance(3500);
        assert.deepEqual(knownRoles(), ['observing'], 'it vouches for no other server');
        assert.equal(board.peer?.boards.view().mayFail, null);
        const lastSeenMs = board.peer?.boards.view().boards[0]?.sinceMs ?? 0;
        assert.ok(board.clock.wallMs() - lastSeenMs < 5500, 'it dates the silence too early');
        await until(stage, () => !board.isServing, 6600);
        await until(stage, () => board.isServing, 10_000);
      },
      newBoards(3, 1, plan),
    ));

  for (const timeoutMs of [4000, 10_000]) {
    for (const phaseMs of [0, 330, 660, 990, 1320]) {
      test(`sessions on ${kind} outlast its router: ${timeoutMs} ms, +${phaseMs}`, () =>
        Stage.run(
          async (stage) => {
            const board = distant(stage);
            const zk = await connectBeside(stage, board, timeoutMs);
            const lock = await zk.lock('/lock');
            const stock = await stage.connectStock('java', board, timeoutMs);
            const { link } = stock;
            await stage.advance(timeoutMs + phaseMs);
            const { sessions } = stage.leader.peer?.replica.tree ?? assert.fail();
            stage.ensemble.linkFaults.begin({ kind: 'routerRestart', target: board.sid }, 1);
            await stage.advance(2500);
            assert.ok((await stage.measure(zk.sync())) < 200);
            await stage.advance(2 * timeoutMs);
            assert.equal([...sessions.entries()].length, 2);
            if (timeoutMs > 4000) assert.ok(lock.isHeld && stock.link === link);
          },
          newBoards(3, 1, plan),
        ));
    }

    for (const phaseMs of [0, 450, 900]) {
      test(`holders on ${kind} outlast the unplugged leader: ${timeoutMs} ms, +${phaseMs}`, () =>
        Stage.run(
          async (stage) => {
            const board = distant(stage);
            // The next leader restarts, and cannot dial the observer, as if that were behind NAT.
            stage.ensemble.network.blockPort(board.host, 3888, 'dropped');
            for (const voter of stage.ensemble.boards.slice(0, 2)) {
              voter.cutPower();
              await stage.advance(100);
              voter.start();
              await stage.advance(3000);
            }
            const lock = await (await connectBeside(stage, board, timeoutMs)).lock('/lock');
            const stock = await stage.connectStock('java', board, timeoutMs);
            await stock.call(createRequest('/stock'));
            const { link } = stock;
            await stage.advance(timeoutMs + phaseMs);
            stage.leader.cutPower();
            await stage.advance(2 * timeoutMs);
            assert.ok(lock.isHeld && !lock.signal.aborted);
            assert.ok(stock.isConnected && stock.link === link);
          },
          newBoards(3, 1, plan),
        ));
    }
  }
}

test('an observer that never votes costs under 1 GB a month, among five members', () =>
  Stage.run(
    async (stage) => {
      const { host } = distant(stage);
      await stage.advance(5000);
      const { bytes } = await trafficIn(stage, 180_000, host);
      assert.ok((bytes * MONTH_MS) / 180_000 < 1e9, `${bytes / 180} bytes a second`);
    },
    newBoards(3, 2),
  ));

test('slow pings come twice per tick, and a touch does not wait for one', () =>
  Stage.run(
    async (stage) => {
      const board = distant(stage);
      const { learners } = stage.leader.peer?.peer.leading ?? assert.fail();
      const handler = [...learners].find(({ sid }) => sid === board.sid) ?? assert.fail();
      const answers = new Set<number>();
      for (let waitedMs = 0; waitedMs < 10_000; waitedMs += 50) {
        await stage.advance(50);
        answers.add(handler.lastReceivedMs);
      }
      assert.ok(answers.size >= 10 && answers.size <= 12, `${answers.size} answers`);

      // Its server withholds a reply while the touch of the one before is unconfirmed for long.
      const client = await stage.connectStock('java', board, 4000);
      for (let round = 0; round < 10; round += 1) {
        for (const pauseMs of [1100, 450]) {
          await stage.advance(pauseMs);
          assert.ok((await stage.measure(client.call(READ_ROOT))) < 70);
        }
      }
    },
    newBoards(3, 1),
  ));

test('each voter probes an absent observer every 5 s, and no observer does', () =>
  Stage.run(
    async (stage) => {
      const { boards, network } = stage.ensemble;
      const absent = stage.ensemble.board(5);
      network.blockPort(stage.leader.host, 2888, 'refused');
      absent.peer?.step({ type: 'resign', reason: 'test' });
      await stage.advance(15_000);
      const callers: SimMachine[] = [];
      network.onTraffic = (from, to, bytes) => {
        if (bytes === 'connection' && to === absent.host) callers.push(from);
      };
      await stage.advance(20_000);
      const counts = boards.map(({ host }) => callers.filter((it) => it === host).length);
      assert.deepEqual(counts, [4, 4, 4, 0, 0]);
    },
    newBoards(3, 2),
  ));

test('a standby that was relaxed still replaces a dead voter', () =>
  Stage.run(
    async (stage) => {
      const standby = distant(stage);
      stage.follower.cutPower();
      await until(stage, () => standby.peer?.role === 'following', 20_000);
      stage.leader.cutPower();
      await until(stage, () => isLedBy(standby, stage), 2000);
    },
    newBoards(3, 1, { reconfig: ROLE_CHANGES, voters: { max: 3, delayMs: 2000, racks: [] } }),
  ));

test('observers watch the leader themselves while a voter would not announce itself', () =>
  Stage.run(
    async (stage) => {
      const observer = stage.ensemble.board(4);
      disguiseAsOlder(stage, 2);
      const older = stage.ensemble.board(2).peer ?? assert.fail();
      older.step({ type: 'resign', reason: 'downgraded' });
      await stage.advance(2000);
      stage.leader.cutPower();
      await until(stage, () => isLedBy(observer, stage), 1500);
      assert.equal(stage.leader.sid, 2);
    },
    newBoards(3, 1),
  ));

test('among 30 members, a failover costs under 1.5 MB, and no quorum under 60 kB/s', () =>
  Stage.run(
    async (stage) => {
      const { boards } = stage.ensemble;
      await stage.advance(10_000);
      stage.leader.kill();
      const failover = await trafficIn(stage, 6000);
      assert.ok(failover.bytes < 1.5e6 && failover.connections < 120, JSON.stringify(failover));
      for (const { peer } of boards.filter(({ isRunning }) => isRunning)) {
        const roles = peer?.boards.view().boards.map(({ role }) => role);
        assert.equal(roles?.filter((role) => role === 'observing').length, 25);
      }

      const lost = [stage.leader, stage.follower];
      for (const board of lost) board.kill();
      await stage.advance(5000);
      const { bytes } = await trafficIn(stage, 30_000);
      assert.ok(bytes / 30 < 60_000, `${bytes / 30} bytes a second`);

      lost[0]?.start();
      const running = boards.filter(({ isRunning }) => isRunning);
      await until(stage, () => running.every((it) => isLedBy(it, stage)), 3000);
    },
    newBoards(5, 25, { reconfig: ROLE_CHANGES, voters: { max: 5, delayMs: 600_000, racks: [] } }),
  ));
