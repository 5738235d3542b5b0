import assert from 'node:assert/strict';
import { test } from 'node:test';
import type {
  GuaranteeResult,
  RunEvent,
  TimedRequest,
  Verdict,
} from '../../../../node/tools/lab/record.ts';
import { buildSummaryAnswers } from '../../../../node/tools/lab/report/answers.ts';
import { renderHtmlReport } from '../../../../node/tools/lab/report/html-report.ts';
import {
  clientWaits,
  computeLatencies,
  writeGaps,
} from '../../../../node/tools/lab/report/waits.ts';
import { Recorder } from '../../../../node/tools/lab/run/recorder.ts';
import type { RunClock } from '../../../../node/tools/lab/run/run-clock.ts';
import { sampleRecord, write } from '../../../helpers/lab/lab-record.ts';

const unknown = { outcome: 'unknown' } as const;

test('the report claims no data loss only if a guarantee about loss held', () => {
  const guarantee = (verdict: Verdict, isAboutLoss = true): GuaranteeResult => {
    return { promise: 'p', expected: 'held', verdict, evidence: [], isAboutLoss };
  };
  const lost = (...promises: GuaranteeResult[]): string | undefined =>
    buildSummaryAnswers({ ...sampleRecord(), promises })[2]?.headline;
  assert.equal(lost(guarantee('held')), 'No');
  assert.equal(lost(guarantee('held'), { ...guarantee('broken'), expected: 'broken' }), 'Yes');
  assert.equal(lost(guarantee('held'), guarantee('not tried')), 'This run is inconclusive');
  assert.equal(lost(guarantee('held', false)), 'This run did not check');
  assert.equal(
    lost(guarantee('held'), guarantee('broken', false)),
    'No, but something else went wrong',
  );
});

test('a request in flight at the end of the run counts, and its client is named', () => {
  let nowMs = 1000;
  const clock = { nowMs: () => nowMs } as RunClock;
  const recorder = new Recorder(clock, () => undefined);
  recorder.startRequest('client 9', 'write');
  nowMs += 2900;
  const record = { ...sampleRecord(), events: [], requests: recorder.unanswered() };
  assert.equal(buildSummaryAnswers(record)[3]?.headline, 'Up to 2.9 s (client 9)');
});

test('concurrent leaders are reported', () => {
  const events = sampleRecord().events.filter(({ atMs }) => atMs !== 4000);
  const [, leaderSummary] = buildSummaryAnswers({ ...sampleRecord(), events });
  assert.equal(leaderSummary?.headline, 'Board 3, then board 2; two leaders for 3.0 s');
});

test('an old leader polled just after the new one is not a concurrent leader', () => {
  const events: RunEvent[] = [
    { atMs: 1000, type: 'board', board: 3, state: 'leading' },
    { atMs: 5000, type: 'board', board: 1, state: 'leading' },
    { atMs: 5100, type: 'board', board: 3, state: 'following' },
  ];
  const [, leaderSummary] = buildSummaryAnswers({ ...sampleRecord(), events });
  assert.deepEqual(leaderSummary?.details, ['1.0 s to 5.0 s: board 3', '5.0 s to 10.0 s: board 1']);
});

test('a write gap lies between completed writes, and only while a client waits', () => {
  assert.deepEqual(writeGaps([write(0, 10), write(5000, 10)]), []);
  const reader = write(20, 3000, { client: 'reader', type: 'read' });
  assert.deepEqual(writeGaps([write(0, 10), reader, write(5000, 10)]), []);
  const failover = [write(0, 10), write(5, 300, unknown), write(900, 10)];
  assert.deepEqual(writeGaps(failover), [{ atMs: 10, endMs: 910 }]);
  const neverCompletes = [write(0, 10), write(20, 4000, unknown)];
  assert.deepEqual(writeGaps(neverCompletes), [{ atMs: 20, endMs: 4020 }]);
  const othersContinue = [write(50, 10), write(130, 10), write(0, 200)];
  assert.deepEqual(writeGaps(othersContinue), []);
});

test('lost requests and the following disconnection form one wait', () => {
  const client = 'client 1';
  const events: RunEvent[] = [
    { atMs: 2000, type: 'client', client, state: 'disconnected' },
    { atMs: 3000, type: 'client', client, state: 'connected', board: 2 },
    { atMs: 8000, type: 'phase', phase: 'judging' },
    { atMs: 8100, type: 'client', client, state: 'disconnected' },
  ];
  const lost = [write(1000, 1000, unknown), write(1500, 500, unknown)];
  const requests = [...lost, write(5000, 200), write(5200, 200)];
  assert.deepEqual(clientWaits({ ...sampleRecord(), events, requests }, client), [
    { atMs: 1000, endMs: 3000 },
    { atMs: 5000, endMs: 5200 },
    { atMs: 5200, endMs: 5400 },
  ]);
});

test('percentiles cover completed requests, and the maximum covers all requests', () => {
  const requests = Array.from({ length: 100 }, (_, index) => write(0, 100 - index));
  const expected = { answered: 100, unanswered: 1, medianMs: 50, p99Ms: 99, longestMs: 900 };
  assert.deepEqual(computeLatencies([...requests, write(0, 900, unknown)]), expected);
});

test('the report of a long run stays small, and that of an empty run has no invalid values', () => {
  const requests = Array.from({ length: 20_000 }, (_, index) => write(index * 200, 150));
  assert.ok(renderHtmlReport({ ...sampleRecord(), requests, durationMs: 4e6 }).length < 100_000);
  const empty = {
    events: [],
    requests: [],
    promises: [],
    exhibits: [],
    elections: [],
    durationMs: 0,
  };
  assert.doesNotMatch(renderHtmlReport({ ...sampleRecord(), ...empty }), /NaN|undefined|Infinity/);
});

/** Each term is a board, the start and end of its leadership, and optionally its epoch. */
function leaderAnswer(...terms: [number, number, number, number?][]): string | undefined {
  const events = terms.flatMap(([board, atMs, endMs, epoch]): RunEvent[] => [
    { type: 'board', board, atMs, state: 'leading', ...(epoch === undefined ? {} : { epoch }) },
    { type: 'board', board, atMs: endMs, state: 'silent' },
  ]);
  events.sort((a, b) => a.atMs - b.atMs);
  return buildSummaryAnswers({ ...sampleRecord(), events })[1]?.headline;
}

test('a deposed leader that resumes is not the next leader', () => {
  assert.equal(
    leaderAnswer([3, 0, 2000, 1], [2, 2500, 9000, 2], [3, 5000, 5200]),
    'Board 3, then board 2',
  );
  assert.equal(
    leaderAnswer([3, 0, 2000, 1], [2, 2500, 5400, 2], [3, 5000, 9000, 3]),
    'Board 3, then board 2, then board 3',
  );
});

test('leaders of a split ensemble are listed together, with their longest overlap', () => {
  assert.equal(
    leaderAnswer([3, 0, 5000], [5, 100, 5400], [4, 6000, 9000]),
    'Boards 3 and 5, then board 4; two leaders for 4.9 s',
  );
  assert.equal(
    leaderAnswer([3, 0, 9000], [5, 1000, 2000], [4, 3000, 8000]),
    'Boards 3, 5 and 4; two leaders for 5.0 s',
  );
});

test('idle time after a slow read or a lost write is not a wait', () => {
  const waitSummary = (requests: TimedRequest[], events: RunEvent[] = []) => {
    const { headline, details } =
      buildSummaryAnswers({ ...sampleRecord(), events, requests })[3] ?? {};
    return [headline, details?.find((line) => line.startsWith('All writes'))];
  };
  const expected = ['Up to 600 ms (client 1)', 'All writes stalled for 600 ms, at 0.0 s.'];
  assert.deepEqual(waitSummary([write(0, 600, { type: 'read' }), write(2290, 10)]), expected);
  const lost = write(0, 600, unknown);
  assert.deepEqual(waitSummary([lost, write(2290, 10, { client: 'client 2' })]), expected);
  const events: RunEvent[] = [
    { atMs: 300, type: 'client', client: 'client 1', state: 'disconnected' },
    { atMs: 600, type: 'client', client: 'client 1', state: 'connected', board: 2 },
  ];
  assert.deepEqual(waitSummary([write(0, 300, unknown), write(2290, 10)], events), expected);
});

test('the longest wait in the headline matches one bar in the timeline', () => {
  const record = { ...sampleRecord(), events: [], requests: [write(0, 3100), write(50, 3500)] };
  assert.deepEqual(clientWaits(record, 'client 1'), [{ atMs: 50, endMs: 3550 }]);
  assert.equal(buildSummaryAnswers(record)[3]?.headline, 'Up to 3.5 s (client 1)');
});

test('a fault that is injected twice is counted twice', () => {
  const fault = { type: 'fault', boards: [1], label: 'no power', text: '' } as const;
  const events = [1, 2].map((id) => ({ ...fault, id, atMs: 1000 * id }));
  assert.equal(
    buildSummaryAnswers({ ...sampleRecord(), events })[0]?.headline,
    'Board 1: no power, twice',
  );
});
