/** The lab's relays and its capture of votes, with TLS between the servers. */
import assert from 'node:assert/strict';
import { test } from 'node:test';
import { runCourse } from '../../helpers/lab/lab-course.ts';

test('the lab shows the votes of an encrypted election', async () => {
  const { promises, html } = await runCourse('election', 'as expected', (text) =>
    text.replace('settings:\n', 'settings:\n  picket.cluster.tls: require\n'),
  );
  assert.deepEqual(new Set(promises.map(({ verdict }) => verdict)), new Set(['held']));
  assert.match(html, /Board 1 votes for itself.*?0x\w+/);
});
