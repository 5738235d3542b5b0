/**
 * Boards that start before their network, with IPv4 and IPv6 names. The network comes up once each
 * has logged that it is waiting; PICKET_LATE_SECONDS delays it and readdresses a second board.
 */
import assert from 'node:assert/strict';
import fs from 'node:fs';
import path from 'node:path';
import { after, describe, it } from 'node:test';
import { ExitCode } from '../../../node/server/runtime/exit-codes.ts';
import { apacheClassPath, apacheUnavailableReason } from '../../helpers/apache/apache.ts';
import { hostLines, LateBoard, namespacesSkipReason } from '../../helpers/net/late-boards.ts';
import { awaitExit } from '../../helpers/servers/server-home.ts';
import { NotifySocket, notifySkipReason } from '../../helpers/system/notify-socket.ts';
import { type Program, until } from '../../helpers/system/processes.ts';

const { PICKET_REQUIRE_INTEROP, PICKET_LATE_SECONDS = '0' } = process.env;
const LATE_MS = Number(PICKET_LATE_SECONDS) * 1000;
const WAIT_MS = 60_000;
const MOSQUITTO = '/usr/sbin/mosquitto';
const SERVERS = [1, 2, 3].map((sid) => `server.${sid}=board${sid}:2888:3888`);
const noBroker = fs.existsSync(MOSQUITTO) ? undefined : 'needs mosquitto';
const missing =
  namespacesSkipReason() ?? apacheUnavailableReason() ?? notifySkipReason() ?? noBroker;
const skip = PICKET_REQUIRE_INTEROP === '1' ? false : (missing ?? false);

describe('a network that comes up late', { skip, concurrency: true }, () => {
  const createdBoards: LateBoard[] = [];
  after(() => Promise.all(createdBoards.map((board) => board.remove())));

  async function newBoard(first?: LateBoard): Promise<LateBoard> {
    const board = await LateBoard.create(first);
    createdBoards.push(board);
    return board;
  }

  /** Board 1 has Debian's 127.0.1.1 entry, board 2 lacks its address, board 3 lacks all names. */
  async function createThreeBoards(): Promise<ThreeBoards> {
    const one = await newBoard();
    const boards = [one, await newBoard(one), await newBoard(one)] as const;
    writeHosts(boards, [1, 2, 3]);
    boards[2].setHosts([]);
    return boards;
  }

  it('three boards with a broker serve, receive a dying gasp and follow an address change', async (t) => {
    const boards = await createThreeBoards();
    const [one, two, three] = boards;
    const shared = [...SERVERS, keyLine(one), 'picket.mqtt.url=mqtt://board2', 'picket.trial=true'];
    one.configure(1, [...shared, 'clientPortAddress=board1']);
    two.configure(2, [...shared, 'clientPortAddress=board2', ...metricsAt('board2')]);
    three.configure(3, [...shared, 'clientPortAddress=localhost']);
    const [first, second, third] = [
      serve(one),
      two.picket(['host', two.home.configFile]),
      serve(three),
    ];
    await first.waitFor(/board1 leads to 127\.0\.1\.1 .* listening on all addresses/);
    await first.waitFor(/not serving: 1 of 3 servers reachable; a new ensemble waits for all/);
    // On a busy machine, startup does not wait for the lookup, so these appear in either order.
    await second.waitFor(
      /^(?=.*picket is up).*board2 \(10\.99\.0\.2, fd99::2\) is not an address/s,
    );
    await third.waitFor(/^(?=.*picket is up).*the name board3 is not known/s);
    assert.match(
      await three.sendFourLetterWord('srvr'),
      /requests\nReason: waiting for the address of server 3 \(from myid\): the name/,
    );

    t.diagnostic(`served ${await plugAll(boards)} ms after the network came up`);
    assertWarnsOncePerReason(third, 1);
    // The host agent and its server share this output.
    assertWarnsOncePerReason(second, 2);
    await until('the host agent and metrics ports to open', WAIT_MS, async () => {
      return (
        second.output.match(/(host|metrics) port \d+ now listens on 10\.99\.0\.2/g)?.length === 2
      );
    });
    const settings = path.join(two.home.dir, 'mosquitto.conf');
    fs.writeFileSync(settings, 'listener 1883 10.99.0.2\nallow_anonymous true\n');
    await two.start([MOSQUITTO, '-c', settings]).waitFor(/running/);
    await three.picket(['cli', '-server', 'board1', 'create', '/late', 'tea']).awaitSuccess();
    const received = one.sh('mosquitto_sub -h 10.99.0.2 -t picket/state/late -C 1 -F %t');

    const numbers = LATE_MS > 0 ? [11, 2, 13] : [11, 2, 3];
    writeHosts(boards, numbers);
    assert.match(await received, /state\/late/);
    await one.assignAddresses(11);
    if (LATE_MS > 0) await three.assignAddresses(13);
    await until(
      'board 1 to lose the others',
      WAIT_MS,
      async () => !/Mode/.test(await one.sendFourLetterWord('srvr')),
    );
    await awaitServing(boards);

    // A leader logs any server's dying gasp, a follower only its leader's.
    const [stoppedServer, receiver] = /leader/.test(await three.sendFourLetterWord('srvr'))
      ? [third, first]
      : [first, third];
    assert.doesNotMatch(first.output + second.output + third.output, /key differs/);
    await stoppedServer.stop('SIGPWR');
    await until('the dying gasp', WAIT_MS, async () =>
      /\d is stopping: SIGPWR/.test(receiver.output + second.output),
    );
  });

  it('a ZooKeeper server among them connects to the Picket servers', async (t) => {
    const boards = await createThreeBoards();
    const [one, two, three] = boards;
    const key = keyLine(one);
    one.configure(1, [...SERVERS, key]);
    two.configure(2, [...SERVERS, 'admin.enableServer=false']);
    three.configure(3, [...SERVERS, key]);
    two.start([
      ...['java', '-Xmx64m', '-XX:TieredStopAtLevel=1', '-Dzookeeper.electionPortBindRetry=0'],
      ...[`-Dzookeeper.log.dir=${two.home.dir}`, '-cp', apacheClassPath()],
      ...['org.apache.zookeeper.server.quorum.QuorumPeerMain', two.home.configFile],
    ]);
    const servers = [serve(three), serve(one)];
    for (const server of servers) await server.waitFor(/picket is up/);
    await until('ZooKeeper to start without a quorum', WAIT_MS, async () =>
      /not currently/.test(await two.sendFourLetterWord('srvr')),
    );
    t.diagnostic(`served ${await plugAll(boards)} ms after the network came up`);
    await one.picket(['cli', '-server', 'board2', 'create', '/mixed']).awaitSuccess();
    assert.match(servers[0]?.output ?? '', /election port 3888 now listens on 10\.99\.0\.3/);
    for (const server of servers) assert.doesNotMatch(server.output, /key differs/);
  });

  it('a waiting server reports READY to systemd, feeds its watchdog and exits on SIGTERM', async (t) => {
    const [board, systemd] = [await newBoard(), await NotifySocket.listen()];
    t.after(() => systemd.close());
    board.configure(1, SERVERS);
    const server = board.picket(['server', board.home.configFile], systemd.environment(900));
    // Startup does not wait for a slow lookup, so its result may precede or follow READY.
    await systemd.listener.waitFor(
      /^(?=.*STATUS=Waiting to open a port: the name board1 is not known).*READY=1/s,
    );
    await systemd.listener.waitFor(/WATCHDOG=1.*WATCHDOG=1/s);
    assert.equal((await server.stop('SIGTERM')).code, ExitCode.ok);
    assert.doesNotMatch(server.output, /looking for a leader/);
  });

  it('a client reports a refused connection for every address of a name', async () => {
    const board = await newBoard();
    board.setHosts(hostLines('board1', 1));
    await board.assignAddresses(1);
    const client = board.picket(['cli', '-server', 'board1', 'ls', '/']);
    const [line] = await client.waitFor(/Cannot connect.*\n/);
    assert.match(line, /board1:2181: connect ECONNREFUSED .*, connect ECONNREFUSED/);
  });

  for (const [port, lines, code] of [
    [2888, SERVERS, ExitCode.quorumPort],
    [2181, ['clientPortAddress=board1'], ExitCode.clientPort],
    [7000, metricsAt('board1'), ExitCode.adminPort],
  ] as const) {
    it(`port ${port}, found in use when the address appears, causes exit code ${code}`, async () => {
      const board = await newBoard();
      board.setHosts(hostLines('board1', 1));
      board.configure(1, lines);
      const occupyPort = `net.createServer().listen(${port}, () => console.log('there'))`;
      await board.start([process.execPath, '-e', occupyPort]).waitFor(/there/);
      const server = serve(board);
      await server.waitFor(/picket is up/);
      await board.assignAddresses(1);
      assert.equal((await awaitExit(server)).code, code, server.output);
      assert.match(server.output, new RegExp(`port ${port} on board1 is in use`));
    });
  }
});

type ThreeBoards = readonly [LateBoard, LateBoard, LateBoard];

function serve(board: LateBoard): Program {
  return board.picket(['server', board.home.configFile]);
}

/**
 * Asserts that each process logs each reason for waiting at most once. A slow lookup is a separate
 * reason, which may precede the one that the test set up.
 */
function assertWarnsOncePerReason({ output }: Program, processes: number): void {
  const reasons = output.match(/is waiting: [^;]*/g) ?? [];
  assert.ok(reasons.length >= processes, output);
  for (const reason of reasons) {
    assert.ok(reasons.filter((each) => each === reason).length <= processes, output);
  }
}

/** Writes the addresses of all boards to each board's hosts file. */
function writeHosts([one, ...others]: ThreeBoards, numbers: readonly number[]): void {
  const lines = numbers.map((number, index) => hostLines(`board${index + 1}`, number));
  one.setHosts(['127.0.1.1 board1', ...lines.slice(1).flat()]);
  for (const board of others) board.setHosts(lines.flat());
}

/** Resolves to the milliseconds from connecting the last board until all are serving. */
async function plugAll(boards: ThreeBoards): Promise<number> {
  const dueMs = Date.now() + LATE_MS;
  await until('the network delay to pass', LATE_MS + WAIT_MS, async () => Date.now() >= dueMs);
  await Promise.all(boards.map((board, index) => board.assignAddresses(index + 1)));
  writeHosts(boards, [1, 2, 3]);
  const pluggedMs = Date.now();
  await awaitServing(boards);
  return Date.now() - pluggedMs;
}

async function awaitServing(boards: ThreeBoards): Promise<void> {
  for (const [index, board] of boards.entries()) {
    const host = index === 1 ? '10.99.0.2' : '127.0.0.1';
    await until(`board ${index + 1} to serve`, WAIT_MS, async () =>
      /Mode/.test(await board.sendFourLetterWord('srvr', host)),
    );
  }
}

function keyLine({ home }: LateBoard): string {
  const file = path.join(home.dir, 'key');
  fs.writeFileSync(file, 'one key for all three boards', { mode: 0o600 });
  return `picket.cluster.keyFile=${file}`;
}

function metricsAt(host: string): string[] {
  const provider = 'org.apache.zookeeper.metrics.prometheus.PrometheusMetricsProvider';
  return [`metricsProvider.className=${provider}`, `metricsProvider.httpHost=${host}`];
}
