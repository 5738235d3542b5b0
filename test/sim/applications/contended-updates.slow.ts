/** Programs that call `update` on one counter in a loop. */
import assert from 'node:assert/strict';
import { test } from 'node:test';
import type { Client } from '../../../node/client/library/api.ts';
import { Stage } from './stage.ts';

const CONDITIONS = {
  'fast cards': { flushMs: 0, forMs: 4000 },
  'slow cards': { flushMs: 50, forMs: 10_000 },
};

for (const [name, { flushMs, forMs }] of Object.entries(CONDITIONS)) {
  test(`the programs of three boards share a counter on ${name}`, () =>
    Stage.run(async (stage) => {
      const clients: Client[] = [];
      for (const board of stage.ensemble.boards) clients.push((await stage.connect(board))[0]);
      for (const { drive } of stage.ensemble.boards) drive.bytesPerMs = 4096 / flushMs;
      stage.ensemble.network.settings = { delayMaxMs: 0.5, lateOneIn: 0, lateMaxMs: 0 };
      const waits = await Promise.all(clients.map((zk) => count(stage, zk, forMs)));
      const shares = waits.map(({ length }) => length);
      assert.ok(Math.max(...shares) < 3 * Math.min(...shares), `the shares are ${shares}`);
      assert.ok(Math.max(...waits.flat()) < 1800, `a call took ${Math.max(...waits.flat())} ms`);
      const counter = await clients[0]?.get('/counter', { sync: true });
      assert.equal(Number(counter?.text()), waits.flat().length);
    }));
}

for (const rivals of [1, 2]) {
  test(`a program whose change takes 250 ms gets its turn beside ${rivals} fast ones`, () =>
    Stage.run(async (stage) => {
      const clients: Client[] = [];
      for (let i = 0; i <= rivals; i += 1)
        clients.push((await stage.connect(i === 0 ? stage.follower : stage.leader))[0]);
      const [slow = []] = await Promise.all(
        clients.map((zk, i) => count(stage, zk, 8000, '/counter', i === 0 ? 250 : 0)),
      );
      assert.ok(Math.max(...slow) < 5000, `its calls took ${slow} ms`);
    }));
}

test('a program without rivals never rests, although others write elsewhere', () =>
  Stage.run(async (stage) => {
    const [[zk], [other]] = [await stage.connect(stage.leader), await stage.connect(stage.leader)];
    const [waits] = await Promise.all([count(stage, zk, 3200), count(stage, other, 3200, '/b')]);
    assert.ok(Math.max(...waits) < 100, `a call took ${Math.max(...waits)} ms`);
  }));

/** Resolves to the duration of each call. */
async function count(
  stage: Stage,
  zk: Client,
  forMs: number,
  path = '/counter',
  changeMs = 0,
): Promise<number[]> {
  const { time } = stage.ensemble;
  const waits: number[] = [];
  const change = async (old: string | undefined): Promise<string> => {
    if (changeMs > 0) await stage.advance(changeMs);
    return `${Number(old ?? 0) + 1}`;
  };
  for (const endMs = time.nowMs + forMs; time.nowMs < endMs; )
    waits.push(await stage.measure(zk.node(path).update(change)));
  return waits;
}
