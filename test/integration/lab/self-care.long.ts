/** The scenarios for data repair and automatic voters: as bundled, without their keys, and harder. */
import assert from 'node:assert/strict';
import { test } from 'node:test';
import { eventsOf } from '../../../node/tools/lab/report/spans.ts';
import { runCourse, withVerdict } from '../../helpers/lab/lab-course.ts';

const REPAIRED = 'damaged data is repaired within 10s';
const REPLACED = 'a standby replaces each failed voter';
const NOTHING_LOST = 'no acknowledged write is lost';
const SHORT_WAITS = ['--patience', '20s'];

test('damaged-data passes', async () => {
  assert.deepEqual(withVerdict(await runCourse('damaged-data', 'as expected'), 'not tried'), []);
});

test('damaged-data fails without picket.repair', async () => {
  const edit = (text: string): string => text.replace('repair: true', 'repair: false');
  const run = await runCourse('damaged-data', 'broken', edit, SHORT_WAITS);
  assert.deepEqual(withVerdict(run, 'broken'), ['the boards recover', REPAIRED]);
  assert.match(run.html, /exit code 20/);
});

test('seven-to-two passes, with one reason for each change', async () => {
  const run = await runCourse('seven-to-two', 'as expected');
  for (const name of [REPLACED, NOTHING_LOST]) assert.ok(withVerdict(run, 'held').includes(name));
  const untilReturn = run.events.slice(
    0,
    run.events.findIndex(({ type }) => type === 'repair'),
  );
  assert.equal(eventsOf(untilReturn, 'fault').length, 5);
  assert.equal(eventsOf(untilReturn, 'log').length, 4);
});

test('seven-to-two fails without picket.voters', async () => {
  const edit = (text: string): string => text.replace('voters: 3', 'voters: off');
  const run = await runCourse('seven-to-two', 'broken', edit, SHORT_WAITS);
  assert.deepEqual(withVerdict(run, 'broken'), [REPLACED]);
});

test('five voters shrink to three, and all boards return from a blackout in any order', async () => {
  const failure = ['unplug the leader', 'wait for a voter change'];
  const scenario = {
    boards: 7,
    observers: 'boards 6 and 7',
    settings: { 'picket.voters': 5, 'picket.voters.delayMs': 2000, 'picket.repair': true },
    steps: [
      'damage the data of the leader',
      'wait for the data repair',
      { '2 times': failure },
      // Four of five voters tolerate as many failures as three of three, so nothing changes.
      'unplug a follower',
      ...failure,
      { '3 times': ['unplug any board', 'wait 2s'] },
      { '7 times': ['repair any fault', 'wait 0s to 3s'] },
    ],
  };
  const run = await runCourse('seven-to-two', 'as expected', () => JSON.stringify(scenario));
  assert.ok(withVerdict(run, 'held').includes(NOTHING_LOST));
  assert.ok(eventsOf(run.events, 'voters').some(({ voters }) => voters.length === 3));
});
