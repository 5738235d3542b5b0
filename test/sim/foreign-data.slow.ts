/** Complete servers with foreign, stale or missing data. */
import assert from 'node:assert/strict';
import { describe, it } from 'node:test';
import { ExitCode } from '../../node/server/runtime/exit-codes.ts';
import type { SimDisk } from '../helpers/storage/sim-disk.ts';
import { Boards } from './boards.ts';
import { createForeignCards, generateIdentityPlan } from './foreign-data.ts';
import { run } from './run.ts';
import type { SimBoard } from './world/sim-board.ts';

/** Three servers that have written /own and are stopped. */
async function createStoppedEnsemble(config: readonly string[] = []) {
  const boards = new Boards(3, config);
  const [one, two, three] = boards.ensemble.boards;
  assert.ok(one && two && three);
  for (const board of [one, two, three]) board.start();
  await boards.runFor(1000);
  await boards.create(1, '/own');
  const id = one.peer?.peer.ensembleId?.id ?? '';
  for (const board of [one, two, three]) board.kill();
  return { boards, one, two, three, id };
}

async function foreignCard(sid: number, hasId = true): Promise<SimDisk> {
  const card = (await createForeignCards(3))[sid - 1]?.clone();
  assert.ok(card);
  if (!hasId) card.removeSync('/data/ensemble');
  return card;
}

function hasZnode({ peer }: SimBoard, path: string): boolean {
  return peer?.replica.tree.get(path) !== undefined;
}

function assertOwnTree(...boards: SimBoard[]): void {
  for (const board of boards) {
    const state = [board.isServing, hasZnode(board, '/own'), hasZnode(board, '/foreign')];
    assert.deepEqual(state, [true, true, false], `server ${board.sid}`);
  }
}

function getReason({ sid }: SimBoard, viewer: SimBoard): string {
  return viewer.peer?.boards.view().boards.find((board) => board.sid === sid)?.reason ?? '';
}

describe('an SD card from another ensemble', () => {
  for (const order of ['123', '132', '213', '231', '312', '321']) {
    it(`is excluded when the servers start in the order ${order}`, async () => {
      const { boards, one, two, three, id } = await createStoppedEnsemble();
      three.replaceCard(await foreignCard(3));
      for (const sid of order) {
        boards.ensemble.board(Number(sid)).start();
        await boards.runFor(1000);
      }
      assertOwnTree(one, two);
      assert.deepEqual([three.isServing, hasZnode(three, '/foreign')], [false, true]);
      const advice = `belongs to another ensemble, .* to ${id}; .*: picket set-aside `;
      assert.match(three.peer?.waitReason ?? '', new RegExp(advice));
      assert.deepEqual(
        one.peer?.peer.foreignServers.map(({ sid }) => sid),
        [3],
      );
    });
  }

  it('is not reported as foreign while only two servers are up', async () => {
    const { boards, one, three } = await createStoppedEnsemble();
    three.replaceCard(await foreignCard(3));
    for (const board of [one, three]) board.start();
    await boards.runFor(2000);
    for (const { peer } of [one, three]) {
      assert.match(peer?.waitReason ?? '', /decide which data is misplaced/);
    }
  });

  it('is not served to read-only clients', async () => {
    const { boards, one, two, three } = await createStoppedEnsemble(['readonlymode.enabled=true']);
    three.replaceCard(await foreignCard(3));
    three.start();
    await boards.runFor(4000);
    assert.equal(three.peer?.clients.isReadOnly, true);
    for (const board of [one, two]) board.start();
    await boards.runFor(4000);
    assert.equal(three.peer?.clients.isReadOnly, false);
  });

  it('is excluded despite power cuts at every step of the id agreement', async () => {
    let cards = 0;
    for (let seed = 1; seed <= 3; seed += 1) {
      const { violation, faults, trace } = await run(generateIdentityPlan(seed), { linesMax: 60 });
      assert.equal(violation, null, `seed ${seed}: ${violation?.message}\n${trace.join('\n')}`);
      cards += faults.get('foreignCard') ?? 0;
    }
    assert.ok(cards > 0);
  });
});

describe('foreign data without an id', () => {
  it('does not depose a leader that has a quorum, and halts', async () => {
    const { boards, one, two, three } = await createStoppedEnsemble();
    for (const board of [one, two]) board.start();
    await boards.runFor(2000);
    const epoch = two.peer?.peer.epoch;
    three.replaceCard(await foreignCard(3, false));
    three.start();
    await boards.runFor(5000);
    assert.match(three.peer?.waitReason ?? '', /its history is ahead of leader 2/);
    assert.match(getReason(three, one), /its history is ahead of a leader that has a quorum/);
    await boards.runFor(15_000);
    assert.equal(three.halts[0]?.exitCode, ExitCode.lostWrites);
    assert.equal(two.peer?.peer.epoch, epoch);
    assertOwnTree(one, two);
  });

  for (const order of ['312', '132', '123']) {
    it(`loses the election when the boards boot in the order ${order}`, async () => {
      const { boards, one, two, three } = await createStoppedEnsemble();
      three.replaceCard(await foreignCard(3, false));
      for (const sid of order) {
        boards.ensemble.board(Number(sid)).start();
        await boards.runFor(1500);
      }
      await boards.runFor(15_000);
      assertOwnTree(one, two);
      assert.equal(three.halts[0]?.exitCode, ExitCode.lostWrites);
    });
  }

  it("is recognized even if the member's `ensemble` file remains", async () => {
    const { one, three } = await createStoppedEnsemble();
    const card = await foreignCard(3);
    card.poke('/data/ensemble', three.drive.disk.peek('/data/ensemble'));
    three.replaceCard(card);
    for (const board of [one, three]) board.start();
    assert.equal(one.peer?.peer.ensembleId?.isSettled, true);
    assert.equal(three.peer?.peer.ensembleId, null);
  });
});

describe('a member without an id', () => {
  it('is elected when it is needed, and the ensemble keeps its id', async () => {
    const { boards, one, three, id } = await createStoppedEnsemble();
    three.drive.disk.poke('/data/ensemble', Buffer.from('damaged'));
    for (const board of [one, three]) board.start();
    await boards.runFor(7000);
    assertOwnTree(one, three);
    assert.equal(boards.ensemble.leader, three);
    assert.equal(three.peer?.peer.ensembleId?.id, id);
  });
});

describe('writes that a quorum has lost through a stale SD card', () => {
  for (const elections of [0, 1, 6]) {
    it(`are kept by the one server that has them, after ${elections} more elections`, async () => {
      const { boards, one, two, three } = await createStoppedEnsemble();
      const staleCard = two.drive.disk.clone();
      for (let round = 0; round <= elections; round += 1) {
        for (const board of [one, two]) board.kill();
        for (const board of [one, two]) board.start();
        await boards.runFor(1000);
        // The first round establishes the epoch that the others will reuse.
        if (round === 0) staleCard.restore(two.drive.disk);
      }
      await boards.create(1, '/lost');
      await boards.create(1, '/after');
      for (const board of [one, two]) board.cutPower();
      two.replaceCard(staleCard);
      for (let round = 0; round < 2; round += 1) {
        for (const board of [two, three]) board.kill();
        for (const board of [two, three]) board.start();
        await boards.runFor(1000);
      }
      await boards.create(2, '/new');
      one.start();
      await boards.runFor(20_000);
      assert.equal(one.halts[0]?.exitCode, ExitCode.lostWrites);
      assert.match(
        one.halts[0]?.reason ?? '',
        /picket log dump \/data --after 0x.*picket set-aside/,
      );
      for (const viewer of [two, three])
        assert.match(getReason(one, viewer), /writes that .* lost/);
      for (const board of [one, two, three]) board.kill();
      one.start();
      assert.ok(hasZnode(one, '/lost'));
    });
  }
});

describe('the `initialize` file', () => {
  function wipe(board: SimBoard, isMarked: boolean): void {
    board.cutPower();
    board.replaceCard(null);
    if (!isMarked) return;
    board.drive.disk.makeDirectorySync('/data');
    board.drive.disk.openSync('/data/initialize', 'create').closeSync();
  }
  const isMarked = ({ drive }: SimBoard) => drive.disk.listSync('/data').includes('initialize');

  async function createServingEnsemble() {
    const all = await createStoppedEnsemble();
    for (const board of all.boards.ensemble.boards) board.start();
    await all.boards.runFor(1000);
    assert.equal(all.boards.ensemble.leader, all.three);
    return all;
  }

  it('stays until the server has served; its status names the leader to restart', async () => {
    const { boards, one, two, three, id } = await createServingEnsemble();
    wipe(one, true);
    wipe(two, false);
    for (const board of [one, two]) board.start();
    await boards.runFor(20_000);
    assert.match(one.peer?.waitReason ?? '', /restart server 3/);
    assert.ok(isMarked(one));
    three.kill();
    three.start();
    await boards.runFor(10_000);
    assertOwnTree(one, two, three);
    assert.deepEqual([isMarked(one), two.peer?.peer.ensembleId?.id], [false, id]);
  });

  it('does not block a server whose ensemble has a quorum without it', async () => {
    const { boards, one } = await createServingEnsemble();
    wipe(one, true);
    await boards.runFor(3000);
    one.start();
    await boards.runFor(5000);
    assertOwnTree(one);
    assert.ok(!isMarked(one));
  });
});
