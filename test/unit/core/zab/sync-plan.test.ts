/**
 * Checks the choice of DIFF, TRUNC or SNAP against a slow oracle. Histories are grown epoch by
 * epoch as in Zab, and applying the plan to the learner's list must yield the leader's list.
 */
import assert from 'node:assert/strict';
import { describe, it } from 'node:test';
import { Prng } from '../../../../node/core/prng.ts';
import { History } from '../../../../node/core/zab/history.ts';
import { planSync } from '../../../../node/core/zab/leader/sync-plan.ts';
import { counterOf, makeZxid, type Zxid } from '../../../../node/core/zxid.ts';
import { buildHistoryState } from '../../../helpers/zab/zab-driver.ts';
import { entry, parseZxid, zxidText } from '../../../helpers/zab/zab-text.ts';

interface PeerHistory {
  list: Zxid[];
  ancestry: { epoch: number; base: Zxid }[];
}

/** Runs six peers through up to five epochs. Each epoch's leader continues from its own history. */
function generateHistories(prng: Prng): PeerHistory[] {
  const peers: PeerHistory[] = Array.from({ length: 6 }, () => ({ list: [], ancestry: [] }));
  const epochs = 1 + prng.below(5);
  for (let epoch = 1; epoch <= epochs; epoch += 1) {
    const { list, ancestry } = prng.pick(peers);
    const joined = [...ancestry, { epoch, base: list.at(-1) ?? 0 }];
    const proposed = Array.from({ length: prng.below(4) }, (_, i) => makeZxid(epoch, i + 1));
    for (const peer of peers) {
      if (prng.oneIn(2)) continue;
      // A peer that joins an epoch has its initial history and a prefix of its proposals.
      peer.list = [...list, ...proposed.slice(0, prng.below(proposed.length + 1))];
      peer.ancestry = [...joined];
    }
  }
  return peers;
}

/** The leader's history, with a window that starts after `evictedCount` transactions. */
function buildHistory(
  { list, ancestry }: PeerHistory,
  evictedCount: number,
  usesEpochZxid: boolean,
): History {
  let base = list[evictedCount - 1] ?? 0;
  // A snapshot that a ZooKeeper leader sends before its first transaction has zxid (epoch, 0).
  const matchingEpoch = ancestry.findLast((joined) => joined.base === base);
  if (usesEpochZxid && matchingEpoch !== undefined) base = makeZxid(matchingEpoch.epoch, 0);
  const entries = list.slice(evictedCount).map((zxid) => entry(zxid));
  return new History({
    acceptedEpoch: 9,
    currentEpoch: ancestry.at(-1)?.epoch ?? 0,
    ancestry: ancestry.filter((joined) => joined.base >= base || usesEpochZxid),
    committed: base,
    confirmed: base,
    base,
    entries,
    hasVote: true,
  });
}

function commonLength(a: readonly Zxid[], b: readonly Zxid[]): number {
  let i = 0;
  while (i < a.length && i < b.length && a[i] === b[i]) i += 1;
  return i;
}

/** The zxid that the learner reports: its last one, or the start of its epoch if that is empty. */
function lastZxidOf({ list, ancestry }: PeerHistory, usesEpochZxid: boolean): Zxid {
  const joined = ancestry.at(-1);
  const last = list.at(-1) ?? 0;
  if (usesEpochZxid && joined !== undefined && joined.base === last) {
    return makeZxid(joined.epoch, 0);
  }
  return last;
}

function checkPair(
  prng: Prng,
  leader: PeerHistory,
  learner: PeerHistory,
  counts: Map<string, number>,
): void {
  const evictedCount = prng.below(leader.list.length + 1);
  const history = buildHistory(leader, evictedCount, prng.oneIn(3));
  const syncIndex = evictedCount + prng.below(leader.list.length - evictedCount + 1);
  const syncPoint =
    syncIndex === evictedCount ? history.windowBase : (leader.list[syncIndex - 1] ?? 0);
  const lastZxid = lastZxidOf(learner, prng.oneIn(3));
  const plan = planSync(history, lastZxid, syncPoint);
  counts.set(plan.type, (counts.get(plan.type) ?? 0) + 1);
  const context =
    `leader [${leader.list.map(zxidText)}] from ${evictedCount}, ` +
    `learner [${learner.list.map(zxidText)}] at ${zxidText(lastZxid)}, ` +
    `sync point ${zxidText(syncPoint)}: ${JSON.stringify(plan)}`;
  const common = commonLength(leader.list, learner.list);
  if (plan.type === 'snap') {
    // A snapshot is never sent if a few transactions would do.
    const isNeeded = !history.contains(lastZxid) || history.windowBase > lastZxid;
    const isCutToEpochStart = counterOf(Math.min(lastZxid, syncPoint)) === 0;
    assert.ok(isNeeded || isCutToEpochStart, context);
    return;
  }
  const kept = plan.type === 'trunc' ? learner.list.filter((it) => it <= plan.zxid) : learner.list;
  assert.ok(kept.length <= common, `keeps what the leader does not have: ${context}`);
  assert.ok(plan.from <= syncPoint || plan.type === 'diff', `commits too much: ${context}`);
  if (plan.type === 'trunc') {
    assert.ok(
      learner.list.includes(plan.zxid),
      `truncates to a zxid that the learner lacks: ${context}`,
    );
  } else assert.equal(plan.zxid, syncPoint, context);
  const sent = history.entriesAfter(plan.from).map(({ zxid }) => zxid);
  assert.deepEqual([...kept, ...sent], leader.list, context);
}

describe('the synchronization plan', () => {
  it("gives the learner the leader's history, for all generated histories", () => {
    const prng = new Prng(11);
    const counts = new Map<string, number>();
    for (let round = 0; round < 4000; round += 1) {
      const peers = generateHistories(prng);
      checkPair(prng, prng.pick(peers), prng.pick(peers), counts);
    }
    for (const type of ['diff', 'trunc', 'snap']) assert.ok((counts.get(type) ?? 0) > 100, type);
  });

  /** The plan for a learner whose last zxid is `last`. */
  function plan(log: string, last: string, syncPoint: string, options: object = {}): string {
    const history = new History(buildHistoryState({ log, ...options }));
    const result = planSync(history, parseZxid(last), parseZxid(syncPoint));
    if (result.type === 'snap') return 'SNAP';
    return `${result.type.toUpperCase()} ${zxidText(result.zxid)} from ${zxidText(result.from)}`;
  }

  it("is a DIFF from the learner's last zxid", () => {
    assert.equal(plan('1.1-5', '1.3', '1.5'), 'DIFF 1.5 from 1.3');
    assert.equal(plan('1.1-5', '1.5', '1.5'), 'DIFF 1.5 from 1.5');
    assert.equal(plan('1.1-5', '0.0', '1.5'), 'DIFF 1.5 from 0.0');
    assert.equal(plan('1.3-5', '1.2', '1.5', { base: '1.2' }), 'DIFF 1.5 from 1.2');
  });

  it('is a TRUNC to the last shared zxid of the same epoch', () => {
    assert.equal(plan('1.1-3 3.1', '1.9', '3.1'), 'TRUNC 1.3 from 1.3');
  });

  it('is a SNAP for a zxid from an epoch that the leader lacks (ZOOKEEPER-1154)', () => {
    // 2.1 is numerically between 1.3 and 3.1, but the leader never had it.
    assert.equal(plan('1.1-3 3.1', '2.1', '3.1'), 'SNAP');
    assert.equal(plan('1.1-3', '2.1', '1.3'), 'SNAP');
  });

  it('is a SNAP before the window, for an empty learner (ZOOKEEPER-1319) and on request', () => {
    assert.equal(plan('1.3-5', '1.1', '1.5', { base: '1.2' }), 'SNAP');
    assert.equal(plan('1.3-5', '0.0', '1.5', { base: '1.2' }), 'SNAP');
    assert.equal(plan('1.1-5', 'none', '1.5'), 'SNAP');
  });

  it('truncates uncommitted proposals and sends them again', () => {
    assert.equal(plan('1.1-5', '1.5', '1.3'), 'TRUNC 1.3 from 1.3');
    assert.equal(plan('1.1-3 2.1', '2.1', '1.3'), 'TRUNC 1.3 from 1.3');
  });

  it("treats (epoch, 0) as that epoch's initial history, if the leader joined it", () => {
    const ancestry = [{ epoch: 2, base: parseZxid('1.3') }];
    assert.equal(plan('1.1-3 2.1', '2.0', '2.1', { ancestry }), 'DIFF 2.1 from 1.3');
    assert.equal(plan('1.1-3 3.1', '2.0', '3.1'), 'SNAP');
  });

  it('is never a TRUNC to (epoch, 0), where ZooKeeper would keep one transaction too many', () => {
    // ZooKeeper truncates by reading up to a record at or above the zxid, and keeps that record.
    assert.equal(plan('', '2.3', '2.0', { base: '2.0' }), 'SNAP');
    assert.equal(plan('1.1-2', '1.2', '0.0'), 'SNAP');
  });
});
