/** Tests the lab's verdicts (held, broken, not tried) on synthetic runs. */
import assert from 'node:assert/strict';
import { test } from 'node:test';
import { createRequest } from '../../../../node/client/session/create-request.ts';
import { OpCode } from '../../../../node/core/request/op-code.ts';
import type { Journal } from '../../../../node/tools/lab/boards/boards.ts';
import { sidsOf } from '../../../../node/tools/lab/boards/faults.ts';
import { checkJournalsAgree, findCommitted } from '../../../../node/tools/lab/checkers/journals.ts';
import { ZnodeModel } from '../../../../node/tools/lab/checkers/znode-model.ts';
import { findTreeDifferences } from '../../../../node/tools/lab/guarantees/after-run.ts';
import { Guarantee } from '../../../../node/tools/lab/guarantees/catalog.ts';
import {
  ClientGuarantee,
  checkClientGuarantees,
  LEDGER,
} from '../../../../node/tools/lab/guarantees/client-guarantees.ts';
import { conclude } from '../../../../node/tools/lab/guarantees/conclusion.ts';
import {
  checkFaultGuarantees,
  isGuaranteePending,
} from '../../../../node/tools/lab/guarantees/during-faults.ts';
import type { RunObservations } from '../../../../node/tools/lab/guarantees/observations.ts';
import type { RunEvent, TimedRequest, Verdict } from '../../../../node/tools/lab/record.ts';
import type { InjectedFault } from '../../../../node/tools/lab/run/injected-fault.ts';
import type { Znodes } from '../../../../node/tools/lab/run/lab-tree.ts';
import { parseScenario } from '../../../../node/tools/lab/scenario/read-scenario.ts';
import type { FinalState } from '../../../../node/tools/lab/workload.ts';
import { HistoryBuilder, zxidOf } from '../../../helpers/sim/history-builder.ts';

const PAUSE = 'writes pause for at most 1s';
const CUT: InjectedFault = {
  fault: { kind: 'partition', groups: [[3], [1, 2]] },
  sids: [3],
  text: 'A cut',
  leader: 3,
  caveat: undefined,
  requestedMs: 1000,
  fromMs: 1000,
  confirmedMs: 1000,
  toMs: 5000,
};

function write(atMs: number, board: number, outcome: TimedRequest['outcome'] = 'ok'): TimedRequest {
  return { client: 'c', type: 'write', board, atMs, tookMs: 10, outcome };
}

function leaderEvent(atMs: number, board: number, epoch: number): RunEvent {
  return { type: 'board', state: 'leading', atMs, board, epoch };
}

function createObservations(
  guarantee: string,
  records: readonly (TimedRequest | RunEvent)[],
  stalledMs = 0,
): RunObservations {
  return {
    scenario: parseScenario('f', `steps: wait 1s\nmust hold: ${guarantee}`),
    recorder: {
      requests: records.filter((it) => 'tookMs' in it),
      events: records.filter((it): it is RunEvent => !('tookMs' in it)),
    },
    clock: { stalledMs: () => stalledMs },
    faults: [CUT],
  };
}

function verdict(...run: Parameters<typeof createObservations>): Verdict | undefined {
  return checkFaultGuarantees(createObservations(...run))[run[0]]?.verdict;
}

/** Takes the ledger entries of each board. No journal is readable, as on real boards. */
function createFinalState(...ledgers: string[][]): FinalState {
  const stat = new ZnodeModel().statOf('/');
  assert.ok(stat);
  const treeOf = (ledger: string[]): Znodes =>
    new Map(ledger.map((data, n) => [`${LEDGER}/n${n}`, { data: Buffer.from(data), stat }]));
  return {
    trees: new Map(ledgers.map((ledger, index) => [index + 1, treeOf(ledger)])),
    committed: { reason: 'unread' },
    isPicketOnly: true,
  };
}

test('no guarantee is reported as held for an empty run', () => {
  const findings = {
    ...checkFaultGuarantees({ ...createObservations(PAUSE, []), faults: [] }),
    ...checkClientGuarantees(new HistoryBuilder().history, {
      ...createFinalState([]),
      committed: { value: [] },
    }),
  };
  assert.deepEqual(
    Object.values(findings).map((it) => it.verdict),
    Array(12).fill('not tried'),
  );
});

test('a write counts only if it is sent and acknowledged during the fault', () => {
  const boundaryWrites = [write(995, 3), write(2000, 3, 'unknown'), write(4995, 3)];
  assert.equal(verdict(Guarantee.writesContinue, boundaryWrites), 'broken');
  assert.equal(verdict(Guarantee.writesContinue, [write(2000, 1)]), 'held');
  assert.equal(verdict(Guarantee.minority, boundaryWrites), 'held');
  assert.equal(verdict(Guarantee.minority, [write(2000, 1)]), 'not tried');
  assert.equal(verdict(Guarantee.minority, [write(2000, 3)]), 'broken');
});

test('elections are counted by epoch, from the first step on', () => {
  const { noElection } = Guarantee;
  const start: RunEvent[] = [
    leaderEvent(100, 1, 1),
    leaderEvent(200, 3, 2),
    { type: 'phase', phase: 'running', atMs: 500 },
  ];
  assert.equal(verdict(noElection, []), 'not tried');
  assert.equal(verdict(noElection, [...start, leaderEvent(2000, 3, 2)]), 'held');
  assert.equal(verdict(noElection, [...start, leaderEvent(2000, 3, 3)]), 'broken');
  assert.equal(verdict(noElection, [...start, leaderEvent(2000, 3, 3)], 900), 'not tried');
  const twoElections = [...start, leaderEvent(2000, 2, 4)];
  assert.equal(verdict('at most 2 elections take place', twoElections), 'held');
  assert.equal(verdict('at most 1 election takes place', twoElections), 'broken');
  const resignation: RunEvent = { type: 'board', state: 'looking', board: 3, atMs: 2000 };
  assert.equal(verdict(noElection, [...start.slice(1), resignation]), 'not tried');
});

test('a new leader must be another board during the fault, in its own epoch', () => {
  assert.equal(verdict(Guarantee.newLeader, [leaderEvent(2000, 2, 2)]), 'held');
  assert.equal(
    verdict(Guarantee.newLeader, [
      leaderEvent(0, 1, 1),
      leaderEvent(2000, 3, 2),
      leaderEvent(6000, 2, 3),
    ]),
    'broken',
  );
  assert.equal(
    verdict(Guarantee.oneLeader, [leaderEvent(0, 3, 1), leaderEvent(2000, 2, 2)]),
    'held',
  );
  assert.equal(
    verdict(Guarantee.oneLeader, [leaderEvent(0, 3, 1), leaderEvent(2000, 2, 1)]),
    'broken',
  );
});

test('a board that led only between two pulled plugs is not a new leader', () => {
  const off: RunEvent = { type: 'board', state: 'off', atMs: 2500, board: 2 };
  const verdictFor = (...records: RunEvent[]) => {
    const run = {
      ...createObservations(Guarantee.newLeader, records),
      faults: [{ ...CUT, confirmedMs: 3000 }],
    };
    return checkFaultGuarantees(run)[Guarantee.newLeader]?.verdict;
  };
  assert.deepEqual(
    [verdictFor(leaderEvent(2000, 2, 2)), verdictFor(leaderEvent(2000, 2, 2), off)],
    ['held', 'broken'],
  );
});

test('a new leader is required after a cut from the majority, but not after a clock jump', () => {
  const requiresNewLeader = (...faults: InjectedFault['fault'][]): boolean => {
    const injected = faults.map((fault) => {
      return { ...CUT, fault, sids: sidsOf(fault).slice(0, 1) };
    });
    const run = { ...createObservations(Guarantee.newLeader, []), faults: injected };
    return checkFaultGuarantees(run)[Guarantee.newLeader]?.verdict === 'broken';
  };
  const cut = (...groups: number[][]): InjectedFault['fault'] => ({ kind: 'partition', groups });
  assert.equal(requiresNewLeader(cut([1, 2], [3])), true);
  assert.equal(requiresNewLeader(cut([3, 2], [1])), false);
  assert.equal(requiresNewLeader(cut([3], [1]), cut([3], [2])), true);
  assert.equal(requiresNewLeader({ kind: 'kill', sids: [1] }, cut([3], [2])), true);
  assert.equal(requiresNewLeader({ kind: 'oneWay', from: [1, 2], to: [3] }), true);
  assert.equal(requiresNewLeader({ kind: 'clock', sids: [3], byMs: 1000 }), false);
  assert.equal(requiresNewLeader({ kind: 'forgetfulCard', sids: [3] }), false);
});

test('a fault lasts until its guarantees are met, and lab stalls break none', () => {
  for (const guarantee of [Guarantee.writesContinue, Guarantee.newLeader]) {
    assert.equal(isGuaranteePending(createObservations(guarantee, []), CUT), true);
    assert.equal(
      isGuaranteePending(
        createObservations(guarantee, [write(2000, 1), leaderEvent(2000, 2, 2)]),
        CUT,
      ),
      false,
    );
  }
  const records = [
    write(0, 1),
    write(3000, 1),
    { type: 'client', client: 'c', state: 'expired', atMs: 3000 },
  ] as const;
  for (const guarantee of [PAUSE, Guarantee.sessions])
    assert.deepEqual(
      [verdict(guarantee, records), verdict(guarantee, records, 2000)],
      ['broken', 'not tried'],
    );
});

test('a broken pause limit describes the pause that broke it, not one during a lab stall', () => {
  const run = createObservations(PAUSE, [write(0, 1), write(9000, 1), write(11_000, 1)]);
  const clock = { stalledMs: (fromMs: number) => (fromMs < 9000 ? 8000 : 0) };
  const finding = checkFaultGuarantees({ ...run, clock })[PAUSE];
  assert.equal(finding?.atMs, 9010);
  assert.match(finding.evidence.join(), /lasted 2(\.0+)? s/);
});

test('without a journal, the trees reveal lost, replaced and duplicated writes', () => {
  const builder = new HistoryBuilder();
  builder.addResponse(
    builder.addRequest(
      builder.session('c', 1),
      createRequest(OpCode.create2, `${LEDGER}/n`, 'a', {}),
    ),
    zxidOf(2),
    { path: `${LEDGER}/n0` },
  );
  const verdicts = (...ledgers: string[][]): string => {
    const findings = checkClientGuarantees(builder.history, createFinalState(...ledgers));
    return [ClientGuarantee.durability, ClientGuarantee.appliedOnce, ClientGuarantee.responses]
      .map((it) => findings[it]?.verdict)
      .join();
  };
  assert.equal(verdicts(['a'], ['a']), 'held,held,not tried');
  assert.equal(verdicts(['a'], []), 'broken,held,not tried');
  assert.equal(verdicts(['b'], ['b']), 'broken,held,not tried');
  assert.equal(verdicts(['a', 'a']), 'held,broken,not tried');
  assert.equal(verdicts(), 'not tried,not tried,not tried');
  assert.match(
    findTreeDifferences(createFinalState(['a'], ['a', 'b']).trees).join(),
    /^\S+n1 is missing on board 1, but "b"/,
  );
});

test('journals may start later and end earlier, but must match where they overlap', () => {
  const journal = (base: number, ...zxids: number[]): Journal => ({
    base,
    entries: zxids.map((zxid) => ({ zxid, txn: Uint8Array.of(zxid) })),
  });
  const matchingJournals = [journal(1, 2, 3, 9), journal(0, 1, 2), journal(0, 1, 2, 3, 4)];
  checkJournalsAgree(new Map(matchingJournals.entries()), 3);
  assert.deepEqual(findCommitted(matchingJournals, 3), journal(0, 1, 2, 3).entries);
  assert.equal(findCommitted(matchingJournals.slice(0, 2), 3), null);
  assert.throws(
    () => checkJournalsAgree(new Map([...matchingJournals, journal(0, 1, 3)].entries()), 3),
    /has transaction 0x2 where .* has 0x3/,
  );
});

test("ZooKeeper's two forms of a failed multi count as the same transaction", () => {
  const deletion = { type: OpCode.delete, path: '/a' } as const;
  const failure = { type: OpCode.error, err: -101 } as const;
  const compare = (...multis: (typeof deletion | typeof failure)[][]): void => {
    const journals = multis.map((txns) => {
      const builder = new HistoryBuilder();
      builder.commit(builder.session('c', 1), 1, { type: OpCode.multi, txns });
      return { base: 0, entries: builder.agreement.committed };
    });
    checkJournalsAgree(new Map(journals.entries()), zxidOf(1));
  };
  compare([deletion, failure], [failure, failure]);
  assert.throws(() => compare([deletion, failure], [deletion, deletion]), /with the same zxid/);
});

test('the outcome depends on expectations, findings and skipped steps', () => {
  const cases = [
    ['held', 'held', undefined, 'held', 'as expected'],
    ['held', 'held', 'a step was left out', 'not tried', 'not tried'],
    ['held', 'broken', 'a step was left out', 'broken', 'broken'],
    ['held', 'not tried', undefined, 'not tried', 'not tried'],
    ['broken', 'broken', undefined, 'broken', 'as expected'],
    ['broken', 'held', undefined, 'held', 'not tried'],
  ] as const;
  for (const [expected, verdictFound, abortReason, ...expectedResult] of cases) {
    const { promises, outcome } = conclude(
      { guarantees: [{ promise: 'p', expected }] },
      { findings: { p: { verdict: verdictFound, evidence: [] } }, abortReason },
    );
    assert.deepEqual([promises[0]?.verdict, outcome], expectedResult);
  }
});
