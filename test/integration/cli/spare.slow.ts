/**
 * `picket spare` as a process: against fake servers that report a fixed ensemble state (a view),
 * and against three real servers that are killed in turn.
 */
import assert from 'node:assert/strict';
import { afterEach, describe, it } from 'node:test';
import type { BoardView, EnsembleView } from '../../../node/core/boards/board-report.ts';
import { APACHE_VERSION } from '../../helpers/admin/server-view.ts';
import { board, boardsView, ensemble, FourLetterStub } from '../../helpers/boards/board-views.ts';
import { picketSpare, spareJson } from '../../helpers/commands/status-command.ts';
import { PicketEnsemble, STABLE_LEADER } from '../../helpers/servers/picket.ts';
import { until } from '../../helpers/system/processes.ts';

const WAIT_MS = 20_000;
const cleanups: (() => Promise<unknown>)[] = [];

afterEach(async () => {
  for (const cleanup of cleanups.splice(0).reverse()) await cleanup();
});

/** Starts a fake server that reports this view. With null, it does not support `brds`. */
async function startServer(view: EnsembleView | null, overrides = {}): Promise<FourLetterStub> {
  const boards = view === null ? {} : { boards: boardsView(view) };
  const stub = await FourLetterStub.start({ ...boards, ...overrides }, view !== null);
  cleanups.push(() => stub.stop());
  return stub;
}

/** Starts a fake leader, server 1, with this view of the others. */
async function startLeader(
  others: readonly Partial<BoardView>[],
  overrides = {},
): Promise<FourLetterStub> {
  const boards = [
    board(1, { role: 'leading', isSpare: true }),
    ...others.map((each, index) => board(index + 2, { host: `board${index + 2}.local`, ...each })),
  ];
  return await startServer(ensemble({ leaderSid: 1, boards }), overrides);
}

describe('picket spare', () => {
  it('reports the remaining servers and the failure that would break the quorum', async () => {
    const { clientPort } = await startLeader([{}, {}]);
    for (const name of ['2', 'board2', 'Board2.local']) {
      const { code, output } = await picketSpare(name, clientPort);
      assert.equal(code, 0);
      assert.equal(
        output,
        'Yes. Servers 1 and 3 continue without server 2 (board2.local). ' +
          'A failure of server 1 or 3 would then break the quorum.\n',
      );
    }
  });

  it('explains how to take the leader down', async () => {
    const { clientPort } = await startLeader([{}, {}]);
    const { code, output } = await picketSpare(1, clientPort);
    assert.equal(code, 0);
    assert.match(
      output,
      / Server 1 is the leader: stop it first, so that it transfers leadership\.\n$/,
    );
  });

  it('exits with code 35 and lists offline servers if the others are not a quorum', async () => {
    const { clientPort } = await startLeader([{ isSpare: false }, { role: 'offline' }]);
    const { code, output } = await picketSpare(2, clientPort);
    assert.equal(code, 35);
    assert.equal(
      output,
      'No. Without server 2 (board2.local), only server 1 would be left, and 2 are needed. ' +
        'Server 3 is offline.\n',
    );
  });

  it('trusts the leader when a server is online but not in sync', async () => {
    const { clientPort } = await startLeader([{ isSpare: false }, {}]);
    const { code, output } = await picketSpare(2, clientPort);
    assert.equal(code, 35);
    assert.match(output, /^No\. Some of the other servers are not in sync yet, /);
  });

  it('names the shared failure domain when one more failure is tolerated', async () => {
    const { clientPort } = await startLeader([{}, {}, {}, {}]);
    assert.match(
      (await picketSpare(2, clientPort)).output,
      /tolerate 1 more failure; a failure of servers 1 and 3 together would break the quorum\.$/m,
    );
    const view = boardsView(
      ensemble({
        leaderSid: 1,
        boards: [1, 2, 3, 4, 5].map((sid) => board(sid, sid === 1 ? { role: 'leading' } : {})),
      }),
      {
        domains: {
          lethal: [{ domain: 'power=ups1', sids: [2, 4, 5], remedy: '' }],
          shared: [],
        },
      },
    );
    const stub = await FourLetterStub.start({ boards: view });
    cleanups.push(() => stub.stop());
    assert.match(
      (await picketSpare(2, stub.clientPort)).output,
      /a failure of power=ups1 \(servers 4 and 5\) would break the quorum\.$/m,
    );
  });

  it('queries the leader, whose view is current', async () => {
    const currentViews = [board(1), board(2, { role: 'leading' }), board(3, { isSpare: false })];
    const second = await startServer(ensemble({ askedSid: 2, boards: currentViews }));
    const boards = [
      board(1),
      board(2, { role: 'leading', clientPort: second.clientPort }),
      board(3),
    ];
    const { clientPort } = await startServer(ensemble({ boards }));
    assert.equal((await spareJson(3, clientPort)).code, 35);
    await second.stop();
    assert.equal((await spareJson(3, clientPort)).code, 0);
  });

  it('refuses while there is no leader', async () => {
    const boards = [1, 2, 3].map((sid) => board(sid, { role: 'looking', isSpare: true }));
    const { clientPort } = await startServer(ensemble({ leaderSid: null, mayFail: null, boards }));
    const { code, output } = await picketSpare(3, clientPort);
    assert.equal(code, 35);
    assert.match(output, /^No\. The ensemble has no leader/);
  });

  it('counts ZooKeeper servers by `srvr`, and unreachable ones as missing', async () => {
    const zooKeeper = { version: APACHE_VERSION };
    const leaderStub = await startServer(null, { ...zooKeeper, mode: 'leader' });
    const follower = await startServer(null, { ...zooKeeper, mode: 'follower' });
    const unknown = { role: null, health: null, isSpare: null };
    const boards = [
      board(1, { isSpare: null }),
      board(2, { ...unknown, clientPort: leaderStub.clientPort }),
      board(3, { ...unknown, clientPort: follower.clientPort }),
    ];
    const { clientPort } = await startServer(ensemble({ boards, mayFail: null }));
    assert.equal((await spareJson(1, clientPort)).code, 0);
    await follower.stop();
    const { code, left, missing } = await spareJson(1, clientPort);
    assert.deepEqual([code, left, missing], [35, [2], [3]]);
    assert.equal((await spareJson(3, clientPort)).code, 0);
  });

  it('exits with code 32 if no server lists the others, and 2 for an unknown board', async () => {
    const zooKeeper = await startServer(null, { version: APACHE_VERSION, mode: 'leader' });
    const { code, output } = await picketSpare(1, zooKeeper.clientPort);
    assert.equal(code, 32);
    assert.match(output, /cannot list the other servers/);
    const { clientPort } = await startServer(ensemble());
    const unknownResult = await picketSpare('board9', clientPort);
    assert.equal(unknownResult.code, 2);
    assert.match(
      unknownResult.output,
      /unknown board board9: the boards are 1 \(127\.0\.0\.1\), 2 /,
    );
    const shared = await picketSpare('127.0.0.1', clientPort);
    assert.equal(shared.code, 2);
    assert.match(shared.output, /is the host of servers 1, 2 and 3; specify the server id/);
  });
});

describe('three servers', () => {
  it('allow any one to be taken down, but not a second', async () => {
    const cluster = await PicketEnsemble.start(3, {
      clientAddresses: true,
      config: [...STABLE_LEADER, 'picket.trial=true'],
    });
    cleanups.push(() => cluster.stop());
    const [first = 0, second = 0, third = 0] = cluster.clientPorts;
    for (const sid of [1, 2, 3]) assert.equal((await spareJson(sid, second)).code, 0);
    await cluster.kill(3);
    await until('server 3 to be offline', WAIT_MS, async () => {
      return (await spareJson(1, second)).code === 35;
    });
    assert.equal((await spareJson(3, first)).code, 0);
    await cluster.restart(3);
    await until('server 3 to be in sync', WAIT_MS, async () => {
      return (await spareJson(1, third)).code === 0;
    });
  });
});
