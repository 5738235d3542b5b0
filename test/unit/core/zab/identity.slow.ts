/** Agreement on the ensemble id, with crashes, partitions and downgrades at each step. */
import assert from 'node:assert/strict';
import { it } from 'node:test';
import { History } from '../../../../node/core/zab/history.ts';
import { lastBeforeLoss } from '../../../../node/core/zab/lost-writes.ts';
import { ZabCluster } from '../../../helpers/zab/zab-cluster.ts';
import { buildHistoryState, type DriverOptions } from '../../../helpers/zab/zab-driver.ts';
import { parseZxid, zxidText } from '../../../helpers/zab/zab-text.ts';

const { PICKET_ID_SEEDS: SEEDS = '120' } = process.env;

/** Returns the ids that were ever proposed. */
function runAgreement(seed: number, participants: number, hasDowngrades: boolean): Set<string> {
  const cluster = new ZabCluster({ seed, participants, observers: seed % 2 });
  const { prng, time, nodes } = cluster;
  const [proposed, settled] = [new Set<string>(), new Set<string>()];
  let areFaultsDisabled = false;
  const randomSid = (): number => 1 + prng.below(nodes.size);
  const restart = (sid: number): void => {
    cluster.crash(sid);
    time.at(time.nowMs + prng.below(2500), () => {
      if (cluster.node(sid).peer !== null) return;
      cluster.node(sid).usesIds = areFaultsDisabled || !hasDowngrades || !prng.oneIn(3);
      cluster.start(sid);
    });
  };
  const injectFault = (sid: number): void => {
    if (areFaultsDisabled) return;
    if (prng.oneIn(8)) for (const memberSid of nodes.keys()) restart(memberSid);
    else if (!prng.oneIn(3)) restart(sid);
    else {
      for (const other of nodes.keys()) if (other !== sid) cluster.partition(sid, other);
      time.at(time.nowMs + prng.below(2500), () => cluster.heal());
    }
  };
  cluster.onStoreId = (sid, { id, isSettled }) => {
    (isSettled ? settled : proposed).add(id);
    if (settled.size > 1) cluster.fail(`${sid} settles on a second id`);
    if (prng.oneIn(4)) return;
    const victim = prng.oneIn(3) ? randomSid() : sid;
    time.at(time.nowMs + prng.below(25), () => injectFault(victim));
  };
  for (const node of nodes.values()) node.usesIds = true;
  cluster.startAll();
  for (let round = 0; round < 8; round += 1) {
    cluster.runFor(1000);
    cluster.propose('write');
    if (hasDowngrades) injectFault(randomSid());
  }
  areFaultsDisabled = true;
  cluster.heal();
  for (const node of nodes.values()) if (!node.usesIds) restart(node.sid);
  const isDone = (): boolean =>
    cluster.isSettled() && [...nodes.values()].every(({ ensemble }) => ensemble?.isSettled);
  cluster.runUntil(isDone, 60_000, 'every member serves with the settled id');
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
