/** Tests the verdicts on observed outages and lost majorities, and the names of boards. */
import assert from 'node:assert/strict';
import { test } from 'node:test';
import { Guarantee } from '../../../../node/tools/lab/guarantees/catalog.ts';
import { checkFaultGuarantees } from '../../../../node/tools/lab/guarantees/during-faults.ts';
import { checkOutageGuarantees } from '../../../../node/tools/lab/guarantees/during-outages.ts';
import type { RunObservations } from '../../../../node/tools/lab/guarantees/observations.ts';
import type { RunEvent, TimedRequest } from '../../../../node/tools/lab/record.ts';
import { buildSummaryAnswers } from '../../../../node/tools/lab/report/answers.ts';
import { addBoardNames, boardName } from '../../../../node/tools/lab/report/format.ts';
import { parseScenario } from '../../../../node/tools/lab/scenario/read-scenario.ts';
import { sampleRecord, write } from '../../../helpers/lab/lab-record.ts';

function observe(events: readonly RunEvent[], requests: readonly TimedRequest[]): RunObservations {
  const frame: RunEvent[] = [
    { type: 'board', board: 3, state: 'leading', atMs: 0 },
    { type: 'phase', phase: 'settling', atMs: 100_000 },
  ];
  return {
    scenario: parseScenario('f', 'steps: wait 1s'),
    recorder: { events: [...frame, ...events], requests: [write(0, 1), ...requests] },
    clock: { stalledMs: () => 0 },
    faults: [],
  };
}

/** The verdicts on writes, on the new leader and on the minority, if the leader vanishes at 1 s. */
function judge(hasMajority: boolean, toMs: number, ...records: (RunEvent | TimedRequest)[]) {
  const events = records.filter((it): it is RunEvent => !('tookMs' in it));
  const run = observe(
    events,
    records.filter((it) => 'tookMs' in it),
  );
  const period = { sids: [3], hasMajority, fromMs: 1000, confirmedMs: 2000, toMs };
  const findings = checkOutageGuarantees(run, [period]);
  const { writesContinue, newLeader, minority } = Guarantee;
  return [writesContinue, newLeader, minority].map((it) => findings[it]?.verdict).join();
}

test('with a majority, only a long outage without progress breaks a guarantee', () => {
  const successor: RunEvent = { type: 'board', board: 2, state: 'leading', atMs: 1500 };
  assert.equal(judge(true, 5000, successor, write(3000, 10)), 'held,held,not tried');
  assert.equal(judge(true, 5000), 'not tried,not tried,not tried');
  assert.equal(judge(true, 60_000), 'broken,broken,not tried');
  assert.equal(judge(true, 60_000, write(3000, 10)), 'held,not tried,not tried');
});

test('without a majority, stopping is right and a write is wrong', () => {
  assert.equal(judge(false, 60_000), 'not tried,not tried,held');
  assert.equal(judge(false, 60_000, write(3000, 10)), 'not tried,not tried,broken');
  // The board may have returned between two polls.
  assert.equal(judge(false, 60_000, write(59_000, 10)), 'not tried,not tried,held');
});

test('a step that takes the majority down is explained, and nothing else went wrong', () => {
  const lost: RunEvent = { type: 'effect', effect: 'majority lost', text: 'Lost', atMs: 1000 };
  const times = { requestedMs: 1000, fromMs: 1000, confirmedMs: 1000, toMs: 5000 };
  const fault = { kind: 'power', sids: [1, 2] } as const;
  const faults = [{ fault, sids: fault.sids, text: 'Cut', leader: 3, caveat: undefined, ...times }];
  const finding = checkFaultGuarantees({ ...observe([lost], []), faults })[
    Guarantee.writesContinue
  ];
  assert.equal(finding?.verdict, 'broken');
  assert.match(finding.evidence.join(), /majority was lost, so stopping was right/);
  const [failed, , loss] = buildSummaryAnswers({
    ...sampleRecord(),
    events: [lost],
    promises: [
      { promise: 'p', expected: 'held', verdict: 'held', evidence: [], isAboutLoss: true },
      { promise: Guarantee.writesContinue, expected: 'held', ...finding },
    ],
  });
  assert.match(failed?.headline ?? '', /the majority was lost/);
  assert.equal(loss?.headline, 'No');
});

test('a real board is named beside its id', () => {
  const boards = [
    { id: 0, name: 'pi1', isObserver: false },
    { id: 4, name: 'board2', isObserver: false },
  ];
  assert.equal(boardName({ boards }, 4), 'board 4 (board2)');
  assert.equal(boardName({ boards }, 40), 'board 40');
  assert.equal(
    addBoardNames({ boards }, 'Boards 0 and 4 (the leader); board 0, 4 times'),
    'Boards 0 (pi1) and 4 (board2, the leader); board 0 (pi1), 4 times',
  );
});

test('the open-ended step stands alone, with clients that keep writing', () => {
  const step = 'let anyone pull any plug';
  assert.throws(() => parseScenario('f', `steps: [wait 1s, ${step}]`), /must be the only step/);
  assert.throws(() => parseScenario('f', `steps: {2 times: ${step}}`), /must be the only step/);
  assert.throws(() => parseScenario('f', `workload: registry\nsteps: ${step}`), /mixed or busy/);
  assert.throws(() => parseScenario('f', `steps: ${step} for 1h`), /more than 30 minutes/);
});
