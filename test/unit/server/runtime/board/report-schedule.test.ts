/** When the leader sends its view to a learner, with 10 to 12 observers. */
import assert from 'node:assert/strict';
import { test } from 'node:test';
import { ViewSchedule } from '../../../../../node/server/runtime/board/report-schedule.ts';

const SLOWDOWN = 4;
const VOTER = { link: 1, isObserver: false, neverVotes: false };
const STANDBY = { ...VOTER, isObserver: true };
const OBSERVER = { ...STANDBY, neverVotes: true };

/** The time from one view to the next, if the leader checks every `stepMs`. */
function gapMs(to: typeof VOTER, stepMs: number, isChanged = false, awaitsAnswer = false): number {
  const schedule = new ViewSchedule(-1000);
  assert.ok(schedule.take(to, 0, SLOWDOWN, false));
  if (isChanged) schedule.onChange();
  let nowMs = 0;
  while (!schedule.take(to, nowMs, SLOWDOWN, awaitsAnswer)) nowMs += stepMs;
  return nowMs;
}

test('only observers get their periodic views less often', () => {
  assert.deepEqual(
    [VOTER, STANDBY, OBSERVER].map((it) => gapMs(it, 1000)),
    [5000, 20_000, 90_000],
  );
});

test('changes are batched, unless the learner waits for permission to halt', () => {
  assert.deepEqual([gapMs(VOTER, 10, true), gapMs(OBSERVER, 10, true)], [300, 900]);
  assert.equal(gapMs(OBSERVER, 10, true, true), 0);
});
