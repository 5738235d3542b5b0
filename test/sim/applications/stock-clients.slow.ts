/** Scripted faults, as a stock client sees them. */
import assert from 'node:assert/strict';
import { test } from 'node:test';
import { OpCode } from '../../../node/core/request/op-code.ts';
import { CreateMode } from '../../../node/core/request/requests.ts';
import { Boards } from '../boards.ts';
import type { Reply, StockClient } from '../world/stock-client.ts';
import { Stage } from './stage.ts';
import { createRequest, READ_ROOT } from './stock-application.ts';
import { StockFault } from './stock-faults.ts';

const STALLS = { stallMs: 500, everyMs: 750, isUnplugged: true };

test('a client that pairs by order gets its own replies while the cards stall', () =>
  Stage.run(async (stage) => {
    const client = await stage.connectStock('rust', stage.follower, 10_000);
    const paths = ['/a', '/b', '/c'];
    for (const path of paths) await client.call(createRequest(path, CreateMode.persistent, path));
    for (const { drive } of stage.ensemble.boards) drive.stall(4000);
    const [, ...texts] = await Promise.all([
      set(client, 'value'),
      ...paths.map((path) => get(client, path)),
    ]);
    assert.deepEqual(texts, paths);
  }));

test('no reply overtakes that to a ping which a server holds back', () =>
  Stage.run(
    async (stage) => {
      const client = await stage.connectStock('rust', stage.follower, 4000);
      stage.leader.freeze();
      await client.call(READ_ROOT);
      await new Promise<void>((resolve) => {
        client.onPing = resolve;
      });
      await client.call(READ_ROOT);
    },
    new Boards(3, ['picket.heartbeat.limitMs=8000']),
  ));

for (const [on, voters] of [
  ['leader', 3],
  ['follower of a stalling leader', 5],
] as const) {
  for (const name of ['java', 'kazoo'] as const) {
    for (const timeoutMs of [4000, 10_000]) {
      test(`${name} distrusts its lock in time on an unplugged ${on}, at ${timeoutMs} ms`, () =>
        Stage.run(async (stage) => {
          const client = await stage.connectStock(name, stage.leader, timeoutMs);
          const { session } = client;
          await client.call(createRequest('/lock'));
          await client.call(createRequest('/lock/lock-', CreateMode.ephemeralSequential));
          const [rival, machine] = await stage.connect(stage.follower);
          const taken = rival.lock('/lock');
          new StockFault(stage.ensemble, client).stall({ ...STALLS, on }, [machine]);
          await taken;
          for (let waitedMs = 0; waitedMs < 10_000; waitedMs += 50) {
            assert.ok(!client.trusts(session), `two holders after ${waitedMs} ms`);
            await stage.advance(50);
          }
        }, new Boards(voters)));
    }
  }
}

for (const stallMs of [2500, 3800]) {
  test(`a holder that reads distrusts its lock in time, through stalls of ${stallMs} ms`, () =>
    Stage.run(async (stage) => {
      const client = await stage.connectStock('kazoo', stage.leader, 10_000);
      const { session } = client;
      await client.call(createRequest('/lock'));
      await client.call(createRequest('/lock/lock-', CreateMode.ephemeralSequential));
      const [rival, machine] = await stage.connect(stage.follower);
      const taken = rival.lock('/lock');
      const keepReading = async (): Promise<void> => {
        for (;;) await client.call(READ_ROOT).then(() => stage.advance(200));
      };
      keepReading().catch(() => undefined);
      const stalls = { ...STALLS, stallMs, everyMs: stallMs + 250, on: 'leader' } as const;
      new StockFault(stage.ensemble, client).stall(stalls, [machine]);
      await taken;
      assert.ok(!client.trusts(session));
    }));
}

test("kazoo's write does not get the result of an abandoned one with the same xid", () =>
  Stage.run(async (stage) => {
    const client = await stage.connectStock('kazoo', stage.leader, 10_000);
    const replies: Promise<Reply>[] = [];
    const write = () => replies.push(set(client, replies.length === 0 ? 'old' : 'new'));
    const fault = new StockFault(stage.ensemble, client);
    fault.strandWrite(write, 1000);
    await stage.advance(3000);
    fault.heal();
    assert.equal(replies.length, 2);
    let reply = await replies[1];
    while (reply?.err !== 0) {
      await stage.advance(500);
      reply = await set(client, 'new');
    }
    await client.call({ type: OpCode.sync, path: '/' });
    assert.equal(await get(client, '/'), 'new');
  }));

function set(client: StockClient, text: string): Promise<Reply> {
  return client.call({ type: OpCode.setData, path: '/', data: Buffer.from(text), version: -1 });
}

async function get(client: StockClient, path: string): Promise<string> {
  const reply = await client.call({ type: OpCode.getData, path, watch: false });
  return `${Buffer.from(reply?.data ?? [])}`;
}
