/** `status`, `doctor`, `join`, `restart` and the web UI must count the same ensemble alike. */
import assert from 'node:assert/strict';
import { once } from 'node:events';
import net from 'node:net';
import { type TestContext, test } from 'node:test';
import { readConfig } from '../../../../node/common/config/load-config.ts';
import type { BoardView } from '../../../../node/core/boards/board-report.ts';
import { NO_VOTE_RISK } from '../../../../node/core/boards/failover-risks.ts';
import { classifyMember } from '../../../../node/core/boards/member-state.ts';
import { LAGGING } from '../../../../node/core/zab/leader/catch-up.ts';
import { parseConfiguration } from '../../../../node/core/zab/membership/parse-membership.ts';
import { stateOf } from '../../../../node/server/admin/web-ui/browser/boards/health.ts';
import { type BoardsView, brdsResponse } from '../../../../node/server/admin/words/boards.ts';
import { assess, queryMembers } from '../../../../node/server/ensemble/ensemble-status.ts';
import { judge } from '../../../../node/server/ensemble/health/verdict.ts';
import { queryServer } from '../../../../node/server/ensemble/query-server.ts';
import { HealthMonitor } from '../../../../node/server/main/health-monitor.ts';
import { collectReports } from '../../../../node/tools/cli/doctor/survey-reports.ts';
import { findObstacle } from '../../../../node/tools/cli/restart/readiness.ts';
import type { LocalBoard } from '../../../../node/tools/management/board/local-board.ts';
import type { LocalServer } from '../../../../node/tools/management/board/local-server.ts';
import type { Target } from '../../../../node/tools/management/connection/target.ts';
import { EnsembleAccess } from '../../../../node/tools/management/members/ensemble-access.ts';
import { summarize } from '../../../../node/tools/management/members/ensemble-state.ts';
import { surveyEnsemble } from '../../../../node/tools/management/members/survey.ts';
import {
  board,
  boardsView,
  FourLetterStub,
  UNKNOWN_BOARD,
} from '../../../helpers/boards/board-views.ts';
import { tempDir } from '../../../helpers/system/temp-dir.ts';

/** Three voters. The commands run on server 1, server 2 leads, and server 3 differs. */
interface Case {
  /** Server 3, as a Picket leader reports it. */
  readonly reported?: Partial<BoardView>;
  /** What the server at the address of server 3 says in addition. */
  readonly own?: Partial<BoardsView>;
  readonly isStandalone?: true;
  readonly zooKeeperSids?: readonly number[];
  /** The title of its card in the web UI, which shows only what server 1 knows. */
  readonly card: string;
  readonly isHealthy?: true;
  readonly isOffline?: true;
  readonly lacksVote?: true;
  readonly mayFail: 0 | 1;
}

const dataProblem = 'its journal is damaged';
const CASES: Readonly<Record<string, Case>> = {
  'a healthy voter': { card: 'Healthy', isHealthy: true, mayFail: 1 },
  'fatal damage': { reported: { dataProblem, onRestart: 'fails' }, card: 'Degraded', mayFail: 0 },
  'harmless damage': { reported: { dataProblem }, card: 'Degraded', mayFail: 1 },
  'no vote': {
    reported: { failoverRisk: NO_VOTE_RISK },
    own: { hasVote: false },
    card: 'Degraded',
    lacksVote: true,
    mayFail: 0,
  },
  'a degraded board': { reported: { health: 'degraded' }, card: 'Degraded', mayFail: 1 },
  'a voter that is catching up': {
    reported: { catchUp: LAGGING, failoverRisk: 'it does not keep up' },
    card: 'Catching up',
    mayFail: 0,
  },
  'an outsider': {
    reported: { role: 'offline', health: null },
    own: { leaderSid: 3, boards: [board(3, { role: 'leading' })] },
    isStandalone: true,
    card: 'Offline',
    isOffline: true,
    mayFail: 0,
  },
  'a ZooKeeper follower': {
    reported: { health: null },
    zooKeeperSids: [3],
    card: 'Online',
    isHealthy: true,
    mayFail: 1,
  },
  'a ZooKeeper majority': { zooKeeperSids: [2, 3], card: 'Unknown', isHealthy: true, mayFail: 1 },
  'no vote under a ZooKeeper leader': {
    own: { hasVote: false },
    zooKeeperSids: [2],
    card: 'Unknown',
    lacksVote: true,
    mayFail: 0,
  },
};

for (const [name, expected] of Object.entries(CASES)) {
  test(`all commands agree on ${name}`, async (t) => {
    const { view, read, endpoint, access, current, leader } = await startEnsemble(t, expected);
    const { mayFail, isHealthy = false, isOffline, lacksVote } = expected;
    const tolerance = mayFail === 0 ? 'Tolerates no failures.' : 'Tolerates 1 failure.';
    const headline = `${isHealthy ? 'Healthy' : 'Degraded'}. Leader: server 2. ${tolerance}`;
    const first = brdsResponse(view);
    const local = { config: read.config, sid: 1, isRunning: true, listeners: [] };
    const survey = await surveyEnsemble(local as unknown as LocalServer, endpoint, []);
    const { reports } = await collectReports(local as unknown as LocalServer, survey);
    const states = reports.boards.map(classifyMember);
    const status = judge(assess(first, await queryMembers(first, endpoint, 'all'), 0));
    const web = await new HealthMonitor(read.config, () => view).awaitVerdict(true);
    assert.deepEqual(
      {
        status: `${status.title}. ${status.text}`,
        doctor: [
          states.filter((it) => it.isHealthy).length,
          states.filter((it) => it.isDependable).length,
        ],
        join: (await summarize({ read: () => read } as LocalBoard, access))[0],
        online: [...(await access.survey(current, leader)).online],
        restart: (await findObstacle(1, [endpoint], 0)) === undefined,
        web: `${web.title}. ${web.text}`,
        card: stateOf(first.boards[2] ?? assert.fail(), first).title,
      },
      {
        status: headline,
        doctor: [isHealthy ? 3 : 2, 2 + mayFail],
        join: `Voters: servers 1, 2 and 3. ${isOffline ? 'Offline: server 3. ' : ''}${tolerance}`,
        online: isOffline || lacksVote ? [1, 2] : [1, 2, 3],
        restart: mayFail > 0,
        web: headline,
        card: expected.card,
      },
    );
  });
}

async function startEnsemble(t: TestContext, spec: Case) {
  const { reported, own, isStandalone, zooKeeperSids = [], mayFail } = spec;
  const servers = await Promise.all(
    [1, 2, 3].map(async (sid) => {
      const stub = await FourLetterStub.start({}, !zooKeeperSids.includes(sid));
      t.after(() => stub.stop());
      const address = `127.0.0.1:${await listen(t)}:${await listen(t)}`;
      return { sid, stub, line: `server.${sid}=${address}:participant;${stub.clientPort}` };
    }),
  );
  const isLeaderSilent = zooKeeperSids.includes(2);
  for (const { sid: askedSid, stub } of servers) {
    const boards = servers.map(({ sid, stub: { clientPort } }) =>
      board(sid, {
        clientPort,
        isSpare: isLeaderSilent ? null : mayFail > 0,
        ...(sid === 2 && { role: 'leading' }),
        ...(sid === 3 && reported),
        ...(isLeaderSilent && sid !== askedSid && UNKNOWN_BOARD),
      }),
    );
    const ensemble = { askedSid, leaderSid: 2, boards, mayFail: isLeaderSilent ? null : mayFail };
    stub.view = {
      ...stub.view,
      mode: askedSid === 2 ? 'leader' : 'follower',
      boards: boardsView(ensemble, askedSid === 3 ? own : {}),
      ...(askedSid === 3 && isStandalone && { mode: 'standalone', sharedSettings: { a: 'b' } }),
    };
  }
  const [first = assert.fail(), second = assert.fail()] = servers.map(({ stub }) => stub);
  const endpoint = { host: '127.0.0.1', port: first.clientPort };
  const lines = servers.map(({ line }) => line).join('\n');
  const read = readConfig(`dataDir=${tempDir()}\ninitLimit=10\nsyncLimit=5\n${lines}`, {
    file: 'zoo.cfg',
    readText: (file) => (file.endsWith('myid') ? '1' : undefined),
  });
  const current = parseConfiguration(`${lines}\nversion=0`) ?? assert.fail();
  const access = new EnsembleAccess('join', { hosts: [endpoint] } as unknown as Target);
  const leader = { ...endpoint, port: second.clientPort };
  // The stubs accept no sessions.
  access.findLeader = async () => ({ current, leader });
  return { view: first.view, read, endpoint, access, current, leader };
}

/** An election or quorum port, for doctor's probes. */
async function listen(t: TestContext): Promise<number> {
  const server = net.createServer((socket) => socket.destroy());
  await once(server.listen(0, '127.0.0.1'), 'listening');
  t.after(() => server.close());
  return (server.address() as net.AddressInfo).port;
}

test('the report of the largest ensemble is read whole', async (t) => {
  const boards = Array.from({ length: 129 }, (_, sid) =>
    board(sid, {
      card: 'x'.repeat(300),
      reason: 'y'.repeat(300),
      host: 'z'.repeat(253),
      dataProblem: 'd'.repeat(300),
    }),
  );
  const view = boardsView({ askedSid: 1, leaderSid: 2, boards, mayFail: 1 });
  const stub = await FourLetterStub.start({ boards: view });
  t.after(() => stub.stop());
  const response = await queryServer({ host: '127.0.0.1', port: stub.clientPort });
  assert.equal(response.kind === 'boards' && response.boards.boards.length, 129);
});
