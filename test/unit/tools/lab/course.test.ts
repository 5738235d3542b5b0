/** Tests the course checkers with synthetic histories that correct servers never produce. */
import assert from 'node:assert/strict';
import { test } from 'node:test';
import { Prng } from '../../../../node/core/prng.ts';
import { PeerState } from '../../../../node/core/zab/election/vote.ts';
import type { CapturedVote } from '../../../../node/tools/lab/boards/boards.ts';
import { findOverlaps } from '../../../../node/tools/lab/course/elected-command.ts';
import { checkCounter, ELECTION } from '../../../../node/tools/lab/course/election.ts';
import type { ClockEvent } from '../../../../node/tools/lab/course/event-log.ts';
import { runCampaign } from '../../../../node/tools/lab/course/oral-messages.ts';
import {
  checkExpiry,
  checkLiveServices,
  checkRenewals,
  type Lookup,
} from '../../../../node/tools/lab/course/registry-guarantees.ts';
import { checkReplicas } from '../../../../node/tools/lab/course/state-machine.ts';
import { checkMoves } from '../../../../node/tools/lab/course/vector.ts';
import type { Cell } from '../../../../node/tools/lab/course/vector-service.ts';
import {
  checkVoteChanges,
  checkWinner,
  createElectionDiagram,
  type ElectionRecord,
} from '../../../../node/tools/lab/course/votes.ts';
import type { WorkloadContext } from '../../../../node/tools/lab/workload.ts';

test('generals always agree if and only if there are more than 3 per traitor', () => {
  for (const traitors of [1, 2]) {
    for (let generals = traitors + 2; generals <= 7; generals += 1) {
      const { battles } = runCampaign(generals, traitors, new Prng(1));
      const isAgreed = battles.every((battle) => battle.hasAgreement);
      assert.equal(isAgreed, generals > 3 * traitors, `${generals} with ${traitors}`);
    }
  }
  const { battles } = runCampaign(4, 1, new Prng(1));
  assert.equal(new Set(battles.map((it) => JSON.stringify(it))).size, 2 * (8 + 3 * 4));
});

test('an acknowledged transfer is lost if its znode version is missing or reused', () => {
  const cells = (version: number): Cell[] => [{ path: '/vector/0', value: 1, version }];
  assert.equal(checkMoves([cells(0), cells(1)], cells(2)).verdict, 'held');
  assert.equal(checkMoves([cells(0), cells(1)], cells(1)).verdict, 'broken');
  assert.equal(checkMoves([cells(0), cells(0)], cells(1)).verdict, 'broken');
  assert.equal(checkMoves([], cells(0)).verdict, 'not tried');
});

test('the replica checker detects reordered, missing and repeated steps', () => {
  const events = (ticks: number[]): ClockEvent[] =>
    ticks.map((tick) => ({ clock: 1, tick, input: 'coin' }));
  const brokenGuarantees = (...all: number[][]): string[] => {
    const replicas = all.map((ticks) => ({ name: 'replica', steps: events(ticks) }));
    const findings = checkReplicas(replicas, { acknowledged: events([1, 2]), resendCount: 0 });
    return Object.keys(findings).filter((guarantee) => findings[guarantee]?.verdict !== 'held');
  };
  assert.deepEqual(brokenGuarantees([1, 2, 3], [1, 2]), []);
  assert.deepEqual(brokenGuarantees([1, 2], [2, 1]), [
    'all replicas take the same steps in the same order',
  ]);
  assert.deepEqual(brokenGuarantees([1, 2], [1]), ['no clock event is lost']);
  assert.deepEqual(brokenGuarantees([1, 2, 2], [1, 2, 2]), ['no clock event is applied twice']);
});

/** `2>3:1` is a vote for board 1, from board 2 to board 3. Board 1 has zxid 6, the others 5. */
function parseElection(votes: string, winner: number): ElectionRecord {
  const received = votes.split(' ').map((vote, atMs): CapturedVote => {
    const [from = 0, to = 0, leader = 0] = vote.split(/[>:]/).map(Number);
    const rest = { peerEpoch: 0, electionEpoch: 1, version: 2, config: '' };
    const notification = { ...rest, leader, zxid: leader === 1 ? 6 : 5, state: PeerState.looking };
    return { atMs, from, to, notification };
  });
  return { boards: [1, 2, 3], received, leader: winner };
}

test('the election checker detects a vote for an older history and a minority winner', () => {
  const verdicts = (votes: string, winner: number): string[] =>
    [checkWinner, checkVoteChanges].map((check) => check(parseElection(votes, winner)).verdict);
  assert.deepEqual(verdicts('2>1:2 1>2:1 2>1:1', 1), ['held', 'held']);
  assert.deepEqual(
    verdicts('3>2:3 2>3:3 1>2:1', 3),
    ['held', 'held'],
    'the vote of board 1 arrived too late',
  );
  assert.deepEqual(verdicts('1>3:1 3>1:3 1>3:3', 3), ['broken', 'broken']);
  assert.deepEqual(verdicts('1>2:1 2>1:2', 1), ['broken', 'held']);
});

test('the election checker detects a counter that is behind or missing', () => {
  const verdicts = [5, 4, 3, Number.NaN].map((finalValue) => checkCounter(4, finalValue).verdict);
  assert.deepEqual(verdicts, ['held', 'held', 'broken', 'broken']);
});

test('the last board starts only after board 1 has won, even if board 1 led before', async () => {
  const state = (board: number, state: string) => ({ type: 'board', board, state });
  const events = [state(1, 'following'), state(2, 'leading'), state(3, 'following')];
  // These are observed only when the workload has to wait.
  const delayed: typeof events = [];
  const order: string[] = [];
  const context = {
    boardIds: [1, 2, 3],
    events,
    note: () => {},
    connect: async () => ({ create: async () => {}, setData: async () => ({ mzxid: 1 }) }),
    recordRequest: (_client: string, _type: string, response: unknown) => response,
    async inject({ kind, sids }: { kind: string; sids: number[] }) {
      if (kind === 'stop') events.push(state(1, 'leading'));
      else delayed.push(state(1, 'looking'));
      return async () => {
        order.push(`start ${sids}`);
        if (kind === 'stop') delayed.push(state(1, 'leading'));
      };
    },
    async until(_timeoutMs: number, condition: () => unknown) {
      for (;;) {
        const result = await condition();
        if (result) return result;
        const next = delayed.shift() ?? assert.fail('the workload waits forever');
        events.push(next);
        order.push(next.state);
      }
    },
  };
  const workload = await ELECTION.start(context as unknown as WorkloadContext);
  await workload.step?.('make board 1 the leader');
  assert.deepEqual(order, ['looking', 'start 2', 'leading', 'start 3']);
});

test('the election diagram explains each vote once', () => {
  const { steps } = createElectionDiagram(parseElection('2>1:2 2>1:2 3>2:3 1>2:1 2>1:1', 1));
  assert.deepEqual(
    steps.filter(({ from, to }) => from !== to).map(({ label, remark }) => `${label} ${remark}`),
    [
      "(2, 5) Worse than board 1's (1, 6): a lower zxid.",
      "(3, 5) Better than board 2's (2, 5): the same zxid, a higher id.",
      "(1, 6) Better than board 2's (3, 5): a higher zxid.",
      "(1, 6) The same as board 1's vote.",
    ],
  );
});

test('the registry checker detects missing entries, stale entries and renewals that write', () => {
  const service = { name: 'pi1', ttlMs: 6000, lastRenewalMs: 1000 };
  const lookup = (atMs: number, ...names: string[]): Lookup => {
    return { board: 2, requestedMs: atMs, answeredMs: atMs, names };
  };
  assert.equal(checkLiveServices([service], [lookup(900, 'pi1'), lookup(8000)]).verdict, 'held');
  assert.equal(checkLiveServices([service], [lookup(900)]).verdict, 'broken');
  const lateLookups = [lookup(8100, 'pi1'), lookup(9000)];
  assert.equal(checkExpiry(service, [lookup(8000, 'pi1'), lookup(9000)], 500, []).verdict, 'held');
  assert.equal(checkExpiry(service, lateLookups, 500, [0]).verdict, 'broken');
  assert.equal(checkExpiry(service, lateLookups, 500, [0, 3000]).verdict, 'held');
  assert.equal(checkExpiry(service, [lookup(2000, 'pi1')], 500, []).verdict, 'not tried');
  assert.equal(checkRenewals([{ renewals: 6, transactions: 0 }]).verdict, 'held');
  assert.equal(checkRenewals([{ renewals: 6, transactions: 6 }]).verdict, 'broken');
});

test('a command that writes after its successor, or shares its token, is an overlap', () => {
  const overlaps = (...lines: [board: number, token: number][]): string =>
    findOverlaps(lines.map(([board, token], at) => ({ board, token, atMs: at * 1000 }))).join('|');
  assert.equal(overlaps([1, 5], [1, 5], [2, 6], [1, 9]), '');
  assert.match(
    overlaps([1, 5], [2, 6], [1, 5], [1, 5]),
    /^At 2\.0 s, [^|]*board 1 [^|]*board 2\.$/,
  );
  assert.match(overlaps([1, 5], [1, 6], [1, 5]), /^At 2\.0 s/);
  assert.match(overlaps([1, 5], [2, 5]), /^At 1\.0 s/);
});
