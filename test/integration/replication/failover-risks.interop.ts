/** The stated failure tolerance of real servers, which follow but could not elect a leader. */
import assert from 'node:assert/strict';
import { randomBytes } from 'node:crypto';
import fs from 'node:fs';
import path from 'node:path';
import { describe, it, type TestContext } from 'node:test';
import { LateBoard, namespacesSkipReason } from '../../helpers/net/late-boards.ts';
import { type Program, until } from '../../helpers/system/processes.ts';

const WAIT_MS = 60_000;
const SERVERS = [1, 2, 3].map((sid) => `server.${sid}=10.99.0.${sid}:2888:3888`);
const HEALTHY = /^Healthy.* Tolerates 1 failure/;
const skip = namespacesSkipReason() ?? false;

describe('a follower that cannot be dialed', { skip, concurrency: true }, () => {
  for (const [name, port] of [
    ['quorum', 2888],
    ['election', 3888],
  ]) {
    it(`does not count while the other follower cannot reach its ${name} port`, async (t) => {
      const boards = await createBoards(t);
      const servers = boards.map((board, index) => serve(board, index + 1, SERVERS));
      const [one, two, three] = boards;
      const leader = Number(
        /Leader: server (\d)/.exec(await one.awaitOutput(['status'], HEALTHY))?.[1],
      );
      const [dialer, from] = leader === 1 ? [two, 2] : [one, 1];
      const [target, to] = leader === 3 ? [two, 2] : [three, 3];
      // Drop the replies, so that a dial times out as it does at a firewall.
      const rule = `to 10.99.0.${from} ipproto tcp sport ${port} blackhole`;
      await target.sh(`ip rule add ${rule}`);
      const cause = `server ${to}, because server ${from} cannot connect to it: the ${name} port`;
      await dialer.awaitOutput(['status'], new RegExp(`^Degraded.* no failures.*${cause}`));
      assert.match(await one.output(['spare', `${leader}`]), new RegExp(`^No.*${cause}`));
      assert.match(await one.output(['spare', `${to}`]), /^Yes/);
      assert.match(await target.output(['doctor', target.home.configFile]), new RegExp(cause));
      await target.sh(`ip rule delete ${rule}`);
      await servers[from - 1]?.waitFor(/accepts connections again/);
      await one.awaitOutput(['status'], HEALTHY);
    });
  }

  it('does not count while it has only the old key', async (t) => {
    const [one, two, three] = await createBoards(t);
    const { oldOnly, swapped } = rotationLines(one);
    serve(one, 1, [...SERVERS, ...swapped]);
    serve(two, 2, [...SERVERS, ...swapped]);
    const first = serve(three, 3, [...SERVERS, ...swapped]);
    await one.awaitOutput(['status'], HEALTHY);
    await first.stop('SIGTERM');
    await one.awaitOutput(['status'], /Leader: server [12]/);
    const second = serve(three, 3, [...SERVERS, ...oldOnly]);
    await one.awaitOutput(['status'], /^Degraded.* no failures.*server 3, because .* key differs/);
    await second.stop('SIGTERM');
    serve(three, 3, [...SERVERS, ...swapped]);
    await one.awaitOutput(['status'], HEALTHY);
  });

  it('may be taken down for repair although the other follower is undialable too', async (t) => {
    const boards = await createBoards(t);
    for (const [index, board] of boards.entries()) serve(board, index + 1, SERVERS);
    const [one] = boards;
    const leader = /Leader: server (\d)/.exec(await one.awaitOutput(['status'], HEALTHY))?.[1];
    for (const [index, board] of boards.entries())
      if (`${index + 1}` !== leader) await board.sh('ip rule add ipproto tcp sport 2888 blackhole');
    await one.awaitOutput(['status'], /(because servers \d and \d cannot connect to it.*){2}/);
    for (const sid of ['1', '2', '3'])
      assert.match(await one.output(['spare', sid]), sid === leader ? /^No/ : /^Yes/);
  });

  it('is reported by the leader before it is a member, if it has only the old key', async (t) => {
    const [one, two] = await createBoards(t);
    const { oldOnly, swapped } = rotationLines(one);
    const dynamic = ['reconfigEnabled=true', 'standaloneEnabled=false'];
    serve(one, 1, [...SERVERS.slice(0, 1), ...dynamic, ...swapped]);
    await one.awaitOutput(['status'], /^Healthy/);
    serve(two, 2, [...SERVERS.slice(0, 2), ...dynamic, ...oldOnly]);
    await until('the report', WAIT_MS, async () =>
      (await one.sendFourLetterWord('brds')).includes('"otherKeySids":[2]'),
    );
  });
});

describe('a leader that cannot be dialed', { skip }, () => {
  it('transfers leadership once it keeps a restarted member out', async (t) => {
    const boards = await createBoards(t);
    const [one, two, three] = boards;
    const servers = boards.map((board, index) => serve(board, index + 1, SERVERS));
    // The server with the higher id dials the election connection, so server 3 must not lead.
    if ((await one.awaitOutput(['status'], HEALTHY)).includes('Leader: server 3'))
      process.kill(servers[2]?.pid ?? assert.fail(), 'SIGUSR2');
    const status = await one.awaitOutput(['status'], /^Healthy. Leader: server [12]/);
    const [leader, sid] = status.includes('Leader: server 1') ? [one, 1] : [two, 2];
    await leader.sh('ip rule add ipproto tcp sport 3888 blackhole');
    await leader.awaitOutput(
      ['status'],
      new RegExp(`Leader: server ${sid}.* rely on server ${sid}`),
    );
    await servers[2]?.stop('SIGTERM');
    serve(three, 3, SERVERS);
    await until('server 3 to serve', WAIT_MS, async () =>
      (await three.sendFourLetterWord('srvr')).includes('Mode: '),
    );
  });
});

describe('followers with an outdated zoo.cfg', { skip }, () => {
  it('do not count, and may be restarted to correct it', async (t) => {
    const boards = await createBoards(t);
    const servers = boards.map((board, index) => serve(board, index + 1, SERVERS));
    const status = await boards[0].awaitOutput(['status'], HEALTHY);
    const leaderSid = Number(/Leader: server (\d)/.exec(status)?.[1]);
    const leader = boards[leaderSid - 1] ?? assert.fail();
    const followers = [1, 2, 3].filter((sid) => sid !== leaderSid);
    const restart = async (sid: number, lines: readonly string[]): Promise<void> => {
      await servers[sid - 1]?.stop('SIGTERM');
      servers[sid - 1] = serve(boards[sid - 1] ?? assert.fail(), sid, lines);
    };
    const riskOf = (sid: number) => `rely on server ${sid}, because its zoo.cfg`;
    for (const sid of followers) {
      await restart(
        sid,
        SERVERS.filter((_, index) => [sid, leaderSid].includes(index + 1)),
      );
      await leader.awaitOutput(['status'], new RegExp(`^Degraded.* no failures.*${riskOf(sid)}`));
    }
    assert.match(await leader.output(['spare', `${leaderSid}`]), /^No/);
    for (const sid of followers) {
      await leader.awaitOutput(['spare', `${sid}`], /^Yes\. Servers \d and \d continue/);
      await restart(sid, SERVERS);
    }
    await leader.awaitOutput(['status'], HEALTHY);
  });
});

describe('picket spare without a leader', { skip }, () => {
  it('distinguishes running servers from offline ones', async (t) => {
    const [one, two] = await createBoards(t);
    // A new ensemble waits for all its servers.
    const servers = [serve(one, 1, SERVERS), serve(two, 2, SERVERS)];
    await Promise.all(servers.map((server) => server.waitFor(/picket is up/)));
    assert.match(await one.output(['spare', '1']), /Server 3 is offline\. Server 2 is running/);
  });
});

async function createBoards(t: TestContext): Promise<readonly [LateBoard, LateBoard, LateBoard]> {
  const one = await LateBoard.create();
  const boards = [one, await LateBoard.create(one), await LateBoard.create(one)] as const;
  t.after(() => Promise.all(boards.map((board) => board.remove())));
  await Promise.all(boards.map((board, index) => board.assignAddresses(index + 1)));
  return boards;
}

function serve(board: LateBoard, sid: number, lines: readonly string[]): Program {
  board.configure(sid, lines);
  return board.picket(['server', board.home.configFile]);
}

/** The zoo.cfg lines before a key rotation, and after its second step. */
function rotationLines({ home }: LateBoard): { oldOnly: string[]; swapped: string[] } {
  const [oldKey, newKey] = ['old.key', 'new.key'].map((name) => {
    const file = path.join(home.dir, name);
    fs.writeFileSync(file, randomBytes(32).toString('hex'), { mode: 0o600 });
    return file;
  });
  const tls = 'picket.cluster.tls=require';
  return {
    oldOnly: [tls, `picket.cluster.keyFile=${oldKey}`],
    swapped: [tls, `picket.cluster.keyFile=${newKey}`, `picket.cluster.secondKeyFile=${oldKey}`],
  };
}
