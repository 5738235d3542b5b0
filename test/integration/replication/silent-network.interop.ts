/**
 * Real servers in network namespaces: a router that drops established connections, a cloned SD card
 * and NAT. The simulator checks the exact time limits; here, waiting for TCP timeouts would outlast
 * the test.
 */
import assert from 'node:assert/strict';
import { spawnSync } from 'node:child_process';
import fs from 'node:fs';
import { describe, it, type TestContext } from 'node:test';
import { LateBoard, namespacesSkipReason } from '../../helpers/net/late-boards.ts';
import { type Program, until } from '../../helpers/system/processes.ts';

const WAIT_MS = 30_000;
const LINES = [
  ...[1, 2, 3].map((sid) => `server.${sid}=10.99.0.${sid}:2888:3888`),
  'quorumListenOnAllIPs=true',
  'admin.enableServer=false',
  '4lw.commands.whitelist=*',
];
const noNft = spawnSync('nft', ['--version']).status === 0 ? undefined : 'needs nftables';
const { PICKET_REQUIRE_INTEROP } = process.env;
const skip = PICKET_REQUIRE_INTEROP === '1' ? false : (namespacesSkipReason() ?? noNft ?? false);

describe('a misbehaving network', { skip }, () => {
  it('a leader is elected after all established connections are silently dropped', async (t) => {
    const boards = await newBoards(t, 3);
    const servers = boards.map(serve);
    await awaitAllServing(boards);
    const startMs = performance.now();
    const offsets = servers.map((server) => server.output.length);
    await Promise.all(boards.map(blackholeConnections));
    // Which timeout a server logs depends on which side of a connection notices the silence first.
    const rejoined = /looking for a leader.*"msg":"(leading|following)/s;
    await until('all servers to rejoin', WAIT_MS, () =>
      servers.every((server, index) => rejoined.test(server.output.slice(offsets[index]))),
    );
    await awaitAllServing(boards);
    t.diagnostic(`all serve after ${Math.round(performance.now() - startMs)} ms`);
  });

  it('two servers keep serving next to a clone of their dead leader, and report it', async (t) => {
    const [one, two, three, fourth] = await newBoards(t, 4);
    assert.ok(one && two && three && fourth);
    const [first, , third] = [serve(one), serve(two), serve(three)];
    await awaitAllServing([one, two, three]);
    const filter = (file: string): boolean => !/(lock|sock)$/.test(file);
    fs.cpSync(three.home.dataDir, fourth.home.dataDir, { recursive: true, filter });
    serve(fourth);
    await first.waitFor(/two servers have the id 3: .*10\.99\.0\.3:3888.*10\.99\.0\.4:3888.*myid/);
    await third.stop();
    await first.waitFor(/10\.99\.0\.4:3888 has the id 3, .*10\.99\.0\.3:3888.*myid/);
    await awaitAllServing([one, two]);
    const status = one.picket(['status', '--server', '127.0.0.1:2181']);
    await status.exited;
    assert.match(status.output, /Error: a server at 10\.99\.0\.4:3888 has the id 3.*10\.99\.0\.3/s);
  });

  it('a server that connects from a different source address can lead', async (t) => {
    const boards = await newBoards(t, 3);
    await boards[2]?.sh(`ip address add 10.99.0.33/24 dev eth0
      ip route replace 10.99.0.0/24 dev eth0 src 10.99.0.33`);
    const servers = boards.map(serve);
    await awaitAllServing(boards);
    // Server 3 should lead. With equal histories the highest id wins, but another server may have
    // been elected before 3 was up. If so, stop that server.
    for (const [index, board] of boards.slice(0, 2).entries()) {
      if (/Mode: leader/.test(await board.sendFourLetterWord('srvr'))) await servers[index]?.stop();
    }
    await servers[2]?.waitFor(/"msg":"leading"/);
    for (const { output } of servers) assert.doesNotMatch(output, /the id/);
  });
});

async function newBoards(t: TestContext, count: number): Promise<LateBoard[]> {
  const boards: LateBoard[] = [];
  t.after(() => Promise.all(boards.map((board) => board.remove())));
  for (let number = 1; number <= count; number += 1) {
    const board = await LateBoard.create(boards[0]);
    boards.push(board);
    await board.assignAddresses(number);
    board.configure(Math.min(number, 3), LINES);
  }
  return boards;
}

function serve(board: LateBoard): Program {
  return board.picket(['server', board.home.configFile]);
}

async function awaitAllServing(boards: readonly LateBoard[]): Promise<void> {
  await until('all servers to serve', WAIT_MS, async () => {
    const responses = await Promise.all(boards.map((board) => board.sendFourLetterWord('srvr')));
    return responses.every((response) => /Mode: /.test(response));
  });
}

/** Drops packets on the established connections between servers, and allows new ones. */
async function blackholeConnections(board: LateBoard): Promise<void> {
  const sockets = await board.sh('ss -Htn state established');
  const rules = [...sockets.matchAll(/10\.99\.0\.\d+\]?:(\d+)\s+\S+:(\d+)/g)].map(
    ([, own, other]) => `add rule inet router input tcp sport ${other} tcp dport ${own} drop`,
  );
  const chain = 'add chain inet router input { type filter hook input priority 0; }';
  await board.start(['nft', ['add table inet router', chain, ...rules].join('; ')]).awaitSuccess();
}
