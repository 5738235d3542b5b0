/** Shortened runs of the scenarios for data repair and automatic voters. */
import assert from 'node:assert/strict';
import { test } from 'node:test';
import { eventsOf } from '../../../node/tools/lab/report/spans.ts';
import { runCourse, withVerdict } from '../../helpers/lab/lab-course.ts';

test('three boards repair their data in turn, and the report gives the reasons', async () => {
  const run = await runCourse('damaged-data', 'as expected', (text) =>
    text.replaceAll('wait 1s', 'wait 100ms').replace('within 10s', 'within 60s'),
  );
  assert.ok(withVerdict(run, 'held').includes('damaged data is repaired within 60s'));
  assert.ok(withVerdict(run, 'held').includes('every answer is right'));
  assert.deepEqual(
    eventsOf(run.events, 'log').map(({ board, subject }) => `${board} ${subject}`),
    [1, 2, 3].flatMap((board) => [`${board} damaged`, `${board} repaired`]),
  );
  assert.match(run.html, /<td>Board 3 reports: [^<]*journal/);
});

test('majorities are counted among the current voters', async () => {
  // Among the first voters, boards 3 and 4 would be a minority that acknowledges writes.
  const scenario = {
    boards: 4,
    observers: 'board 4',
    settings: { 'picket.voters': 3, 'picket.voters.delayMs': 1000 },
    steps: [
      'kill board 1',
      'wait for a voter change',
      'repair any fault',
      'wait for all boards',
      'cut boards 1 and 2 from boards 3 and 4 for 1s',
    ],
    'must hold': ['a standby replaces each failed voter', 'a minority acknowledges no write'],
  };
  const run = await runCourse('seven-to-two', 'as expected', () => JSON.stringify(scenario));
  assert.deepEqual(withVerdict(run, 'held'), scenario['must hold']);
  assert.deepEqual(
    eventsOf(run.events, 'voters')
      .slice(0, 2)
      .map(({ voters }) => voters.join()),
    ['1,2,3', '2,3,4'],
  );
  assert.match(run.html, /<td>[^<]*server 1[^<]*offline/i);
});
