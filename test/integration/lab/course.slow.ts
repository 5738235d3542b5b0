/** Runs the course scenarios on real servers. The report test covers `quorum-of-two`. */
import assert from 'node:assert/strict';
import { describe, it } from 'node:test';
import type { RunRecord } from '../../../node/tools/lab/record.ts';
import { runCourse } from '../../helpers/lab/lab-course.ts';

/** Shortens a scenario by removing all kills except the leader's, and cutting the first wait. */
function shortenScenario(text: string): string {
  return text.replace(/ {2}- 3 times:\n(?: {6}.*\n)+/, '').replace('wait 1s to 2s', 'wait 0.5s');
}

function verdictsOf({ promises }: RunRecord): string {
  return promises.map(({ verdict }) => verdict).join(', ');
}

describe('course scenarios', { concurrency: 2, timeout: 600_000 }, () => {
  it('an elected command never runs twice at once', async () => {
    const run = await runCourse('elected-command', 'as expected');
    assert.match(verdictsOf(run), /^held(, held){6}$/);
  });

  it('the sum of the vector stays constant only for coordinated writers', async () => {
    const run = await runCourse('vector', 'as expected', shortenScenario);
    assert.equal(verdictsOf(run), 'held, held, held, broken');
  });

  it('state machine replicas stay equal when the leader is killed', async () => {
    const run = await runCourse('state-machine', 'as expected', shortenScenario);
    assert.equal(verdictsOf(run), 'held, held, held');
  });

  it('the election starts with board 1 one write ahead', async () => {
    const run = await runCourse('election', 'as expected');
    assert.equal(verdictsOf(run), 'held, held, held');
    const zxidOf = (board: number): number =>
      Number(new RegExp(`Board ${board} votes for itself.*?(0x\\w+)`).exec(run.html)?.[1]);
    assert.equal(zxidOf(1) - (zxidOf(2) || zxidOf(3)), 1);
  });

  it('two znodes created without a partition break no guarantee', async () => {
    const run = await runCourse('quorum-of-three', 'as expected', (text) =>
      text.replace('boards: 5', 'boards: 2').replace(/ {2}- (cut|wait) .*\n/g, ''),
    );
    assert.equal(verdictsOf(run), 'held, not tried, held');
  });

  it('a server that halts on a digest mismatch does not count as a crash', async () => {
    const run = await runCourse(
      'digests',
      'as expected',
      (text) => `${text.replace(/ {2}- wait .*\n/g, '')}  - no peer crashes`,
    );
    assert.equal(verdictsOf(run), 'held, held, held, held');
  });

  it('a corrupted majority wins the digest comparison', async () => {
    const run = await runCourse('digests', 'broken', (text) =>
      text.replace('stop a follower', 'stop boards 1 and 2'),
    );
    assert.equal(verdictsOf(run), 'broken, broken, held');
    assert.match(run.html, /Board 3 stops by itself, with exit code 27/);
  });
});
