/** The bundled scenario in which a spare replaces a dead board by reconfiguration. */
import assert from 'node:assert/strict';
import { test } from 'node:test';
import { runCourse } from '../../helpers/lab/lab-course.ts';

test('after the replacement, a minority of the first voters and the spare keep writing', async () => {
  // The relays must still carry the traffic: without them, the cut would depose nobody.
  const { promises, events } = await runCourse('dead-board', 'as expected', (text) =>
    text
      .replaceAll('wait 1s', 'wait 100ms')
      .replace('unplug the leader for 2s', 'cut the leader from the others for 100ms'),
  );
  const verdictOf = (name: string) => promises.find(({ promise }) => promise === name)?.verdict;
  assert.equal(verdictOf('writes go on during the fault'), 'held');
  assert.equal(verdictOf('another board takes the lead'), 'held');
  assert.ok(events.some((it) => it.type === 'note' && it.text.startsWith('Board 4 has replaced')));
});
