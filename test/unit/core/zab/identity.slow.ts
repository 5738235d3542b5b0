/** Agreement on the ensemble id, with crashes, partitions and downgrades at each step. */
import assert from 'node:assert/strict';
import { it } from 'node:test';
import { Prng } from '../../../../node/core/prng.ts';
import { History } from '../../../../node/core/zab/history.ts';
import { lastBeforeLoss } from '../../../../node/core/zab/lost-writes.ts';
import {
  buildHistoryState,
  type DriverOptions,
  PeerDriver,
} from '../../../helpers/zab/zab-driver.ts';
import { ZabLab } from '../../../helpers/zab/zab-lab.ts';
import { expectThat } from '../../../helpers/zab/zab-lab-expectations.ts';
import { parseZxid, zxidText } from '../../../helpers/zab/zab-text.ts';

const { PICKET_ID_SEEDS: SEEDS = '120' } = process.env;
const ROUNDS = 80;
const ROUND_MS = 100;

/** Returns the ids that were ever proposed. */
function runAgreement(seed: number, participants: number, hasDowngrades: boolean): Set<string> {
  const prng = new Prng(seed);
  const voters = Array.from({ length: participants }, (_, index) => index + 1);
  const lab = new ZabLab({ participants, observers: seed % 2, voters, prng });
  const nodes = [...lab.nodes.values()];
  const [proposed, settled] = [new Set<string>(), new Set<string>()];
  const downgraded = new Set<number>();
  let storingSid: number | null = null;
  lab.onOutput = (sid, output) => {
    assert.notEqual(output.type, 'halt', `seed ${seed}: ${sid} halts`);
    if (output.type !== 'storeId') return;
    (output.ensemble.isSettled ? settled : proposed).add(output.ensemble.id);
    assert.ok(settled.size <= 1, `seed ${seed}: ${sid} settles on a second id`);
    if (!prng.oneIn(4)) storingSid = sid;
  };
  const start = (sid: number, isDowngraded: boolean): void => {
    if (isDowngraded) downgraded.add(sid);
    else downgraded.delete(sid);
    lab.start(sid, isDowngraded ? {} : { newEnsembleId: `${sid}.${lab.node(sid).incarnation}` });
  };
  const injectFault = (sid: number): void => {
    if (prng.oneIn(8)) for (const node of nodes) lab.crash(node.sid);
    else if (!prng.oneIn(3)) lab.crash(sid);
    else lab.cutPairs(nodes.map((node) => [sid, node.sid]));
  };
  for (const { sid } of nodes) start(sid, false);
  for (let round = 0; round < ROUNDS; round += 1) {
    for (const node of nodes) {
      if (node.peer !== null && node.peer.deadlineMs <= lab.nowMs)
        lab.input(node, { type: 'tick', pausedMs: 0 });
    }
    while (lab.next()) {
      if (storingSid === null || !prng.oneIn(3)) continue;
      injectFault(prng.oneIn(3) ? prng.pick(nodes).sid : storingSid);
      storingSid = null;
    }
    if (prng.oneIn(10)) for (const sid of lab.leaders) lab.write(sid, 'write');
    if (hasDowngrades && prng.oneIn(10)) injectFault(prng.pick(nodes).sid);
    if (prng.oneIn(12)) lab.heal();
    for (const { sid, peer } of nodes) {
      if (peer === null && prng.oneIn(12)) start(sid, hasDowngrades && prng.oneIn(3));
    }
    lab.nowMs += ROUND_MS;
  }
  lab.heal();
  for (const sid of downgraded) lab.crash(sid);
  for (const { sid, peer } of nodes) if (peer === null) start(sid, false);
  const isDone = (): boolean =>
    nodes.every(({ peer, ensemble }) => peer?.isServing && ensemble?.isSettled);
  assert.ok(lab.waitUntil(isDone), `seed ${seed}: every member serves with the settled id`);
  expectThat(lab, 'one history');
  assert.deepEqual(lab.brokenRules, []);
  return proposed;
}

for (const hasDowngrades of [false, true]) {
  it(`all members settle on one id${hasDowngrades ? ', even across downgrades' : ''}`, () => {
    let contestedRuns = 0;
    for (let seed = 1; seed <= Number(SEEDS); seed += 1) {
      if (runAgreement(seed, seed % 5 === 0 ? 5 : 3, hasDowngrades).size > 1) contestedRuns += 1;
    }
    assert.ok(contestedRuns > Number(SEEDS) / 20, `leaders competed in only ${contestedRuns} runs`);
  });
}

it('a downgraded voter, which may have an id that it cannot report, completes no quorum', () => {
  const driver = new PeerDriver({ config: { newEnsembleId: 'new' } });
  driver.establish();
  assert.equal(driver.peer.ensembleId, null);
  driver.connectLearner(30, 3, 0, false, { ensemble: null });
  driver.ackEpoch(30, 0, '0.0');
  assert.deepEqual(driver.peer.ensembleId, { id: 'new', isSettled: false, epoch: 1 });
});

it('a leader detects lost writes from its history, or from the epochs that it joined', () => {
  const findLoss = (committed: string, options: DriverOptions): string | null => {
    const zxid = lastBeforeLoss(new History(buildHistoryState(options)), parseZxid(committed));
    return zxid === null ? null : zxidText(zxid);
  };
  const epoch = (number: number, base: string) => ({ epoch: number, base: parseZxid(base) });
  assert.equal(findLoss('1.3', { log: '1.1-3 3.1' }), null);
  assert.equal(findLoss('1.4', { log: '1.1-3 3.1' }), '1.3');
  assert.equal(findLoss('2.1', { log: '1.1-3 3.1' }), '1.3');
  assert.equal(findLoss('2.0', { log: '1.1-3 3.1' }), null);
  const purged = { base: '3.9', committed: '3.9', log: '3.10' };
  assert.equal(findLoss('1.4', { ...purged, ancestry: [epoch(3, '1.3')] }), '1.3');
  assert.equal(findLoss('1.4', { ...purged, ancestry: [epoch(2, '1.3'), epoch(3, '2.5')] }), '1.3');
  assert.equal(findLoss('1.3', { ...purged, ancestry: [epoch(3, '1.3')] }), null);
  assert.equal(findLoss('1.4', { ...purged, ancestry: [epoch(2, '1.3'), epoch(3, '1.4')] }), null);
});
