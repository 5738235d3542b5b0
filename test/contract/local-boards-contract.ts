/** Additional contract tests for the two kinds of local boards. */
import assert from 'node:assert/strict';
import { randomBytes } from 'node:crypto';
import { once } from 'node:events';
import fs from 'node:fs';
import path from 'node:path';
import { after, before, describe, it } from 'node:test';
import type { ZooKeeperClient } from '../../node/client/session/zookeeper-client.ts';
import { PeerState, type Vote } from '../../node/core/zab/election/vote.ts';
import { queryElections } from '../../node/server/ensemble/query-elections.ts';
import { ExitCode } from '../../node/server/runtime/exit-codes.ts';
import type { BoardEvent, CapturedVote } from '../../node/tools/lab/boards/boards.ts';
import type { Fault } from '../../node/tools/lab/boards/faults.ts';
import type { LocalBoards } from '../../node/tools/lab/boards/local/local-boards.ts';
import { openLocal } from '../../node/tools/lab/boards/local/open-local.ts';
import {
  awaitLeader,
  boardOf,
  otherSids,
  sendFourLetterWord,
  unwrap,
  WAIT_MS,
  withClient,
  withFault,
} from '../helpers/lab/lab-boards.ts';
import { until } from '../helpers/system/processes.ts';
import { boardsContract } from './boards-contract.ts';

type Kind = 'processes' | 'virtual';

const DAY_MS = 86_400_000;
const METRICS = {
  'metricsProvider.className': 'org.apache.zookeeper.metrics.prometheus.PrometheusMetricsProvider',
};
const METRICS_PORT = 'metricsProvider.httpPort';

export function localBoardsContract(kind: Kind): void {
  describe(`three boards: ${kind}`, { concurrency: false }, () => ensembleContract(kind));
  describe(`one board: ${kind}`, { concurrency: false }, () => boardContract(kind));
  describe(`a slow board: ${kind}`, { concurrency: false }, () => speedContract(kind));
}

function ensembleContract(kind: Kind): void {
  let boards: LocalBoards;
  const votes: CapturedVote[] = [];
  before(async () => {
    const layout = { boards: [{}, {}, {}] };
    boards = await openLocal({ kind, layout, onVote: (vote) => votes.push(vote) });
  });
  after(() => boards.close());

  it('captures votes, and a one-way cut blocks them in one direction', async () => {
    const startMs = performance.now();
    await boards.start();
    const leader = await awaitLeader(boards);
    assert.ok(votes.some(({ notification }) => notification.leader === leader));
    assert.ok(votes.every(({ atMs }) => startMs < atMs && atMs < performance.now()));
    const [isolatedSid = 0, other = 0] = otherSids(leader);
    await withFault(
      boards,
      { kind: 'oneWay', from: [leader, other], to: [isolatedSid] },
      async () => {
        const cutMs = performance.now();
        const first = await until('a vote from the cut-off board', WAIT_MS, () => {
          return votes.find(({ from, atMs }) => from === isolatedSid && atMs > cutMs);
        });
        await awaitLeader(boards, [leader, other]);
        assert.deepEqual(
          votes.filter(({ to, atMs }) => to === isolatedSid && atMs > first.atMs),
          [],
        );
      },
    );
  });

  it('the servers record the votes that the preload captures', async (t) => {
    const dead = await awaitLeader(boards);
    const survivors = otherSids(dead);
    const fromIndex = votes.length;
    await withFault(boards, { kind: 'kill', sids: [dead] }, async () => {
      const leader = await awaitLeader(boards, survivors);
      for (const sid of survivors) {
        const source = await queryElections(sid, boardOf(boards, sid).client, t.signal);
        const record = typeof source === 'string' ? assert.fail(source) : source.at(-1);
        assert.deepEqual([record?.leader, record?.outcome], [leader, 'vote']);
        const round = record?.votes.at(-1)?.round;
        const text = (vote: Vote | null) => `${vote?.leader} ${vote?.zxid} ${vote?.peerEpoch}`;
        const recorded = (sender: number): string[] =>
          (record?.votes ?? [])
            .filter((it) => it.from === sender && it.round === round)
            .map(({ vote }) => text(vote));
        const captured = (sender: number): string[] => {
          const sent = votes.slice(fromIndex).filter(({ from }) => from === sender);
          const ofRound = sent
            .map(({ notification }) => notification)
            .filter((it) => it.state === PeerState.looking && it.electionEpoch === round);
          return [...new Set(ofRound.map(text))];
        };
        await until('the last votes to be captured', WAIT_MS, () => {
          return survivors.every((it) => captured(it).at(-1) === recorded(it).at(-1));
        });
        const other = survivors.find((it) => it !== sid) ?? 0;
        assert.notDeepEqual(recorded(other), []);
        assert.deepEqual(recorded(other), captured(other));
        // A server that already knows a better vote does not send its own.
        assert.deepEqual(recorded(sid).slice(-captured(sid).length), captured(sid));
      }
    });
  });

  boardsContract(() => boards);

  it('a hot server halts, is restarted as by systemd, and rejoins when cool', async () => {
    await withFault(boards, { kind: 'heat', sids: [3], celsius: 108 }, async () => {
      await until('the server to restart after its halt', WAIT_MS, () => {
        return /108 °C[\s\S]*picket is up/.test(unwrap(boards.log(3, 50)).join());
      });
    });
    const sensor = path.join(boards.board(3).files.sensors, 'sys/class/thermal/thermal_zone0/temp');
    assert.equal(fs.readFileSync(sensor, 'utf8'), '45000');
    await awaitLeader(boards);
  });
}

/** A single board cannot recover data from other boards, so any loss is visible. */
function boardContract(kind: Kind): void {
  let boards: LocalBoards;
  const sids = [1];
  const events: BoardEvent[] = [];
  const create = (znode: string) => withClient(boardOf(boards, 1), (it) => it.create2(znode, ''));
  const lastExit = () => events.findLast((event) => event.type === 'ended');
  before(async () => {
    const layout = { boards: [{ config: METRICS }], portKeys: [METRICS_PORT] };
    boards = await openLocal({ kind, layout, onEvent: (event) => events.push(event) });
    await boards.start();
  });
  after(() => boards.close());

  it('shifts and restores the wall clock', async () => {
    const daysAhead = async (znode: string): Promise<number> => {
      return Math.abs(Math.round(((await create(znode)).stat.ctime - Date.now()) / DAY_MS));
    };
    await withFault(boards, { kind: 'clock', sids, byMs: 3 * DAY_MS }, async () => {
      assert.equal(await daysAhead('/future'), 3);
    });
    assert.equal(await daysAhead('/today'), 0);
  });

  it('exposes an additional port, which a pulled cable also disconnects', async () => {
    const { host, port } = boardOf(boards, 1).ports.get(METRICS_PORT) ?? assert.fail();
    const get = (ms: number) =>
      fetch(`http://${host}:${port}/metrics`, { signal: AbortSignal.timeout(ms) });
    assert.match(await (await get(WAIT_MS)).text(), /znode_count/);
    await withFault(boards, { kind: 'cable', sids }, () => assert.rejects(get(300), /timeout/));
  });

  it('resumes a frozen server and restarts a killed one', async () => {
    const startIndex = events.length;
    const newEvents = () =>
      events.slice(startIndex).map((it) => (it.type === 'ended' ? it.how : it.type));
    await withFault(boards, { kind: 'hang', sids }, () => undefined);
    await create('/thawed');
    assert.deepEqual(newEvents(), []);
    await withFault(boards, { kind: 'kill', sids }, () => undefined);
    await create('/restarted');
    assert.deepEqual(newEvents(), ['SIGKILL', 'started']);
  });

  it('delays each write on a slow card', async () => {
    // Keep the server's startup time out of the measurement.
    await create('/fast');
    await withFault(boards, { kind: 'slowCard', sids, delayMs: 300 }, async () => {
      const startMs = performance.now();
      // Opening and closing the session are writes, too.
      await create('/slow');
      assert.ok(performance.now() - startMs > 850);
    });
  });

  it('loses unflushed data at a power cut, or reports partial support', async () => {
    const file = path.join(unwrap(boards.dataDir(1)), 'unflushed');
    fs.writeFileSync(file, 'text');
    await withFault(boards, { kind: 'power', sids }, () => undefined);
    const hasSurvived = fs.existsSync(file) && fs.readFileSync(file, 'utf8') === 'text';
    assert.equal(boards.support({ kind: 'power', sids }).level, hasSurvived ? 'partial' : 'full');
    assert.equal(hasSurvived, kind === 'processes');
  });

  it('loses only the writes made while the card was silently dropping them', async () => {
    await create('/kept');
    await withFault(boards, { kind: 'forgetfulCard', sids }, async () => {
      await create('/forgotten');
      await withFault(boards, { kind: 'power', sids }, () => undefined);
    });
    const names = await withClient(boardOf(boards, 1), (client) => client.getChildren('/'));
    assert.deepEqual([names.includes('kept'), names.includes('forgotten')], [true, false]);
  });

  it('a read-only card makes the server exit, and undo repairs the card', async () => {
    await withClient(boardOf(boards, 1), async (client) => {
      await withFault(boards, { kind: 'readOnlyCard', sids }, async () => {
        await assert.rejects(client.create('/refused', ''));
        await until('the server to exit', WAIT_MS, () => lastExit()?.isRequested === false);
        assert.equal(lastExit()?.how, ExitCode.journalIo);
      });
    });
    await create('/repaired');
  });

  it('stops a server gracefully, reads its journal, and removes all files', async () => {
    await boards.inject({ kind: 'stop', sids });
    assert.deepEqual([lastExit()?.how, lastExit()?.isRequested], [ExitCode.ok, true]);
    const { entries } = unwrap((await boards.journals()).get(1));
    assert.ok(entries.some(({ txn }) => Buffer.from(txn).includes('/repaired')));
    await boards.close();
    assert.equal(fs.existsSync(path.dirname(boards.board(1).files.dir)), false);
    await assert.rejects(boards.start(), /the run is over/);
  });
}

/** Asserts only minimum times, which hold on a busy machine too. */
function speedContract(kind: Kind): void {
  let boards: LocalBoards;
  const sids = [1];
  const value = randomBytes(200_000);
  const write = (client: ZooKeeperClient) => client.setData('/', value);
  const read = (client: ZooKeeperClient) => client.getData('/');
  const assertSlowed = (fault: Fault, work: (client: ZooKeeperClient) => Promise<unknown>) =>
    withClient(boards.board(1), (client) =>
      withFault(boards, fault, async () => {
        const startMs = performance.now();
        await work(client);
        assert.ok(performance.now() - startMs > 300);
      }),
    );
  before(async () => {
    const layout = { boards: [{}], hasTimedCards: true, config: { tickTime: '2000' } };
    boards = await openLocal({ kind, layout });
    await boards.start();
    await until('the server', WAIT_MS, async () =>
      /Mode/.test(await sendFourLetterWord(boards, 1)),
    );
  });
  after(() => boards.close());

  it('limits both directions of a link', async () => {
    for (const work of [write, read])
      await assertSlowed({ kind: 'linkRate', sids, bytesPerSecond: 400_000 }, work);
  });

  it('adds jitter to an open connection', async () => {
    await assertSlowed({ kind: 'jitter', sids, medianMs: 8 }, async (client) => {
      for (let trip = 0; trip < 30; trip += 1) await client.exists('/');
    });
  });

  it('limits a card, which keeps its data through a power cut', async () => {
    await assertSlowed({ kind: 'cardRate', sids, bytesPerSecond: 500_000 }, write);
    await withFault(boards, { kind: 'power', sids }, () => undefined);
    assert.deepEqual((await withClient(boards.board(1), read)).data, value);
  });

  it('holds writes on a busy card, and leaves nothing behind if closed meanwhile', async () => {
    const board = boards.board(1);
    await withClient(board, async (client) => {
      await boards.inject({ kind: 'busyCard', sids });
      const timeout = once(AbortSignal.timeout(500), 'abort').then(() => 'waiting');
      assert.equal(await Promise.race([write(client), timeout]), 'waiting');
      await boards.close();
    });
    assert.ok(!fs.existsSync(board.files.dir));
  });
}
