/** Boards whose own name resolves to an address that the other boards do not dial. */
import assert from 'node:assert/strict';
import fs from 'node:fs';
import { describe, it, type TestContext } from 'node:test';
import { AVAHI, LateBoard, namespacesSkipReason } from '../../helpers/net/late-boards.ts';
import { type Program, until } from '../../helpers/system/processes.ts';

const { PICKET_REQUIRE_INTEROP } = process.env;
const WAIT_MS = 30_000;
const SERVERS = [1, 2, 3].map((sid) => `server.${sid}=board${sid}.local:2888:3888`);
const HEALTHY = /^Healthy.* Tolerates 1 failure/;
const noAvahi = fs.existsSync(AVAHI) ? false : 'needs avahi-daemon and libnss-mdns';
const skip = PICKET_REQUIRE_INTEROP === '1' ? false : (namespacesSkipReason() ?? noAvahi);

describe("a board's own name", { skip, concurrency: true }, () => {
  it('works with Avahi and an idle docker0, and opens no other network', async (t) => {
    const boards = await createBoards(t, 3);
    await Promise.all(
      boards.map(async (board, index) => {
        await board.startAvahi(`board${index + 1}`, ['eth0', 'docker0']);
        await board.sh(`ip link add docker0 up type bridge
        ip address add 172.17.0.1/16 dev docker0`);
        await until('the name to move to docker0', WAIT_MS, async () =>
          (await board.sh(`getent hosts board${index + 1}.local || true`)).includes('172.17.0.1'),
        );
      }),
    );
    const [one] = boards;
    const stranger = await LateBoard.create(one);
    t.after(() => stranger.remove());
    await one.sh('ip link add guests up type bridge');
    await one.addInterface('usb0', '10.97.0.1/24', one, 'guests');
    await stranger.addInterface('usb0', '10.97.0.9/24', one, 'guests');
    const servers = boards.map((board, index) =>
      serve(board, index + 1, [...SERVERS, `clientPortAddress=board${index + 1}.local`]),
    );
    await one.awaitOutput(['status', '--server', '10.99.0.2:2181'], HEALTHY);
    assert.equal(await stranger.sendFourLetterWord('srvr', '10.97.0.1'), '');
    await failOver(boards, servers);
  });

  it('works with Avahi on two shared networks, on either of them', async (t) => {
    const boards = await createBoards(t, 3);
    const [one] = boards;
    await one.sh('ip link add air up type bridge');
    await Promise.all(
      boards.map(async (board, index) => {
        await board.addInterface('wlan0', `10.98.0.${index + 1}/24`, one, 'air');
        await board.startAvahi(`board${index + 1}`, ['eth0', 'wlan0']);
      }),
    );
    const servers = boards.map((board, index) =>
      serve(board, index + 1, [...SERVERS, `clientPortAddress=board${index + 1}.local`]),
    );
    for (const host of ['10.98.0.2', '10.99.0.2', '10.98.0.3', '10.99.0.3'])
      await until(`a leader at ${host}`, WAIT_MS, async () =>
        (await one.sendFourLetterWord('srvr', host)).includes('Mode:'),
      );
    await one.awaitOutput(['status'], HEALTHY);
    await failOver(boards, servers);
  });

  it('lets a single server at 127.0.1.1 be joined, but only with reconfigEnabled', async (t) => {
    const [one, two] = await createBoards(t, 2);
    assert.ok(two);
    one.setHosts(['127.0.1.1 board1', '10.99.0.2 board2']);
    two.setHosts(['127.0.1.1 board2', '10.99.0.1 board1']);
    const alone = ['server.1=board1:2888:3888;board1:2181', 'standaloneEnabled=false'];
    const fixed = serve(one, 1, alone);
    await one.awaitOutput(['status', '--server', 'board1'], /^Healthy/);
    assert.match(await one.sh('ss -Hltn sport 3888'), /127\.0\.1\.1:3888/);
    await fixed.stop('SIGTERM');
    const dynamic = [...alone, 'reconfigEnabled=true', 'skipACL=yes'];
    const line = 'server.2=board2:2888:3888;2181';
    serve(one, 1, dynamic);
    serve(two, 2, [...dynamic, line]);
    await until('server 2 to follow', WAIT_MS, async () =>
      (await two.sendFourLetterWord('srvr')).includes('Mode: follower'),
    );
    assert.equal(await two.sendFourLetterWord('srvr', '10.99.0.1'), '');
    await one.picket(['members', 'add', line, '--server', 'board1']).awaitSuccess(WAIT_MS);
    await until('the client port to leave loopback', WAIT_MS, async () =>
      (await two.sendFourLetterWord('srvr', '10.99.0.1')).includes('Mode: '),
    );
  });
});

async function createBoards(t: TestContext, count: number): Promise<[LateBoard, ...LateBoard[]]> {
  const boards: [LateBoard, ...LateBoard[]] = [await LateBoard.create()];
  t.after(() => Promise.all(boards.map((board) => board.remove())));
  while (boards.length < count) boards.push(await LateBoard.create(boards[0]));
  await Promise.all(boards.map((board, index) => board.assignAddresses(index + 1)));
  return boards;
}

function serve(board: LateBoard, sid: number, lines: readonly string[]): Program {
  board.configure(sid, lines);
  return board.picket(['server', board.home.configFile]);
}

/** Kills the leader, and waits for the next. */
async function failOver(boards: readonly LateBoard[], servers: readonly Program[]): Promise<void> {
  const findLeader = async (): Promise<Program | undefined> => {
    const reports = await Promise.all(boards.map((board) => board.sendFourLetterWord('srvr')));
    return servers[reports.findIndex((report) => report.includes('Mode: leader'))];
  };
  await (await until('a leader', WAIT_MS, findLeader)).stop('SIGKILL');
  await until('the next leader', WAIT_MS, findLeader);
}
